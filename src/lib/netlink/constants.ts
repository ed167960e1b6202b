/** Netlink itself: <linux/netlink.h>, <linux/socket.h> and <asm-generic/errno.h>. */
import type { ErrnoName } from "./errors.ts";

export const NLMSG_ERROR = 2;
export const NLMSG_DONE = 3;
/** Types below this one are control messages. */
export const NLMSG_MIN_TYPE = 16;

/** Set on every request. */
export const NLM_F_REQUEST = 0x1;
export const NLM_F_MULTI = 0x2;
/** Asks for an acknowledgement on success, too. */
export const NLM_F_ACK = 0x4;
export const NLM_F_DUMP_INTR = 0x10;
// Of requests that read:
export const NLM_F_ROOT = 0x100;
export const NLM_F_MATCH = 0x200;
/** Asks for all matching objects. */
export const NLM_F_DUMP = NLM_F_ROOT | NLM_F_MATCH;
// Of requests that make:
export const NLM_F_REPLACE = 0x100;
export const NLM_F_EXCL = 0x200;
export const NLM_F_CREATE = 0x400;
export const NLM_F_APPEND = 0x800;
// Of acks:
export const NLM_F_CAPPED = 0x100;
export const NLM_F_ACK_TLVS = 0x200;

export const NLMSGERR_ATTR_MSG = 1;
export const NLMSGERR_ATTR_OFFS = 2;
export const NLMSGERR_ATTR_MISS_TYPE = 5;
export const NLMSGERR_ATTR_MISS_NEST = 6;

/**
 * `struct nlattr`, in the machine's byte order: every machine this runs on is little-endian.
 *
 * | offset | bytes | field                                                 |
 * |--------|-------|-------------------------------------------------------|
 * | 0      | 2     | length, this header included, padding excluded        |
 * | 2      | 2     | type; the two highest bits are flags                  |
 * | 4      | …     | value, padded to 4 bytes                              |
 */
export const NLA_HDRLEN = 4;
export const NLA_F_NESTED = 0x8000;
export const NLA_TYPE_MASK = 0x3fff;

export const AF_UNSPEC = 0;
export const AF_INET = 2;
export const AF_BRIDGE = 7;
export const AF_INET6 = 10;

/** Error numbers of the network stack; the same on x86-64 and arm64. */
export const ERRNO: Readonly<Record<Exclude<ErrnoName, "unknown">, number>> = {
  EPERM: 1,
  ENOENT: 2,
  ESRCH: 3,
  EINTR: 4,
  EIO: 5,
  ENXIO: 6,
  E2BIG: 7,
  EBADF: 9,
  EAGAIN: 11,
  ENOMEM: 12,
  EACCES: 13,
  EFAULT: 14,
  EBUSY: 16,
  EEXIST: 17,
  EXDEV: 18,
  ENODEV: 19,
  EINVAL: 22,
  ENFILE: 23,
  ENOSPC: 28,
  EDOM: 33,
  ERANGE: 34,
  ENAMETOOLONG: 36,
  ENOSYS: 38,
  ELOOP: 40,
  ENODATA: 61,
  ENOLINK: 67,
  EPROTO: 71,
  EBADMSG: 74,
  EOVERFLOW: 75,
  EMSGSIZE: 90,
  EPROTONOSUPPORT: 93,
  EOPNOTSUPP: 95,
  EPFNOSUPPORT: 96,
  EAFNOSUPPORT: 97,
  EADDRINUSE: 98,
  EADDRNOTAVAIL: 99,
  ENETDOWN: 100,
  ENETUNREACH: 101,
  ENOBUFS: 105,
  EISCONN: 106,
  ENOTCONN: 107,
  EHOSTUNREACH: 113,
  EALREADY: 114,
  ESTALE: 116,
};
