/** <linux/netfilter/nfnetlink_conntrack.h>. */

// Types of messages: the subsystem, NFNL_SUBSYS_CTNETLINK, is the upper byte.
export const IPCTNL_MSG_CT_NEW = 0x0100;
export const IPCTNL_MSG_CT_GET = 0x0101;
export const IPCTNL_MSG_CT_DELETE = 0x0102;

export const CTA_TUPLE_ORIG = 1;
export const CTA_TUPLE_REPLY = 2;
export const CTA_STATUS = 3;
export const CTA_PROTOINFO = 4;
export const CTA_TIMEOUT = 7;
export const CTA_MARK = 8;

/** Bits of the status (<linux/netfilter/nf_conntrack_common.h>). */
export const IPS_SEEN_REPLY = 2;
export const IPS_DST_NAT = 32;

export const CTA_TUPLE_IP = 1;
export const CTA_TUPLE_PROTO = 2;

export const CTA_IP_V4_SRC = 1;
export const CTA_IP_V4_DST = 2;
export const CTA_IP_V6_SRC = 3;
export const CTA_IP_V6_DST = 4;

export const CTA_PROTO_NUM = 1;
export const CTA_PROTO_SRC_PORT = 2;
export const CTA_PROTO_DST_PORT = 3;

export const CTA_PROTOINFO_TCP = 1;
export const CTA_PROTOINFO_TCP_STATE = 1;
export const CTA_PROTOINFO_TCP_FLAGS_ORIGINAL = 4;
export const CTA_PROTOINFO_TCP_FLAGS_REPLY = 5;

/** The flag of the side that has sent the first FIN. */
export const IP_CT_TCP_FLAG_CLOSE_INIT = 4;

/** States (<linux/netfilter/nf_conntrack_tcp.h>). `FIN_WAIT` follows the first FIN of either side, and `CLOSE_WAIT` its ACK. */
export const TCP_CONNTRACK_SYN_SENT = 1;
export const TCP_CONNTRACK_FIN_WAIT = 4;
export const TCP_CONNTRACK_CLOSE_WAIT = 5;
export const TCP_CONNTRACK_LAST_ACK = 6;
export const TCP_CONNTRACK_TIME_WAIT = 7;
export const TCP_CONNTRACK_CLOSE = 8;

/** The states after both sides have closed, or one has reset. */
export const TCP_CONNTRACK_ENDED: readonly number[] = [
  TCP_CONNTRACK_LAST_ACK,
  TCP_CONNTRACK_TIME_WAIT,
  TCP_CONNTRACK_CLOSE,
];
