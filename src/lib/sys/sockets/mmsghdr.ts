/**
 * The memory layout of `recvmmsg(2)` and `sendmmsg(2)`, on 64-bit machines.
 *
 * ```
 * struct mmsghdr                  struct iovec
 *  0 pointer name                  0 pointer
 *  8 u32     name length           8 u64 length
 * 16 pointer iovec
 * 24 u64     iovec count
 * 32 pointer control
 * 40 u64     control length
 * 48 i32     flags
 * 56 u32     received
 * ```
 *
 * @module
 */
export const HEADER_BYTES = 64;
export const NAMELEN = 8;
export const IOVEC = 16;
export const IOVEC_COUNT = 24;
export const CONTROL = 32;
export const CONTROLLEN = 40;
export const RECEIVED = 56;

export const IOVEC_BYTES = 16;
export const IOVEC_LENGTH = 8;
