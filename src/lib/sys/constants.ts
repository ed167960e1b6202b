/**
 * The kernel's numbers, under the kernel's names. All of them are the same on x86-64 and aarch64
 * (include/uapi/asm-generic); flags that differ there, such as `O_DIRECTORY`, are not used.
 *
 * @module
 */

// asm-generic/errno.h: only those that are compared where making an error object is too slow, or that
// this folder reports without a system call
export const ESRCH = 3;
export const EAGAIN = 11;
export const EEXIST = 17;
export const EINVAL = 22;
export const EINPROGRESS = 115;
export const EMSGSIZE = 90;
export const ENOBUFS = 105;

// fcntl.h
export const O_RDONLY = 0;
export const O_WRONLY = 1;
export const O_RDWR = 2;
export const O_APPEND = 0o2000;
export const O_CREAT = 0o100;
export const O_EXCL = 0o200;
export const O_CLOEXEC = 0o2000000;
export const O_PATH = 0o10000000;
export const F_SETFD = 2;
export const LOCK_EX = 2;
export const LOCK_NB = 4;

// sched.h, linux/nsfs.h, linux/magic.h
export const CLONE_FS = 0x200;
export const CLONE_NEWNS = 0x20000;
export const CLONE_NEWNET = 0x40000000;
export const NS_GET_NSTYPE = 0xb703;
export const NSFS_MAGIC = 0x6e736673;

// sys/mount.h
export const MS_NOSUID = 2;
export const MS_NODEV = 4;
export const MS_NOEXEC = 8;
export const MS_BIND = 0x1000;
export const MS_REC = 0x4000;
export const MS_SLAVE = 0x80000;
export const MS_SHARED = 0x100000;
export const MNT_DETACH = 2;

// sys/socket.h, asm-generic/socket.h
export const AF_UNIX = 1;
export const AF_INET = 2;
export const AF_INET6 = 10;
export const AF_NETLINK = 16;
export const AF_PACKET = 17;
export const SOCK_STREAM = 1;
export const SOCK_DGRAM = 2;
export const SOCK_RAW = 3;
export const SOCK_CLOEXEC = O_CLOEXEC;
export const SOCK_NONBLOCK = 0o4000;
export const IPPROTO_IP = 0;
export const IPPROTO_ICMP = 1;
export const IPPROTO_TCP = 6;
export const IPPROTO_UDP = 17;
export const IPPROTO_IPV6 = 41;
export const IP_PKTINFO = 8;
export const IPV6_CHECKSUM = 7;
export const IP_MTU_DISCOVER = 10;
export const IPV6_MTU_DISCOVER = 23;
export const IP_PMTUDISC_DO = 2;
export const IPV6_RECVPKTINFO = 49;
export const IPV6_PKTINFO = 50;
export const TCP_MAXSEG = 2;
export const IPV6_V6ONLY = 26;
export const SOL_SOCKET = 1;
export const SO_ACCEPTCONN = 30;
export const SO_REUSEADDR = 2;
export const SO_SNDBUF = 7;
export const SO_RCVBUF = 8;
export const SO_ATTACH_FILTER = 26;
export const SO_SNDBUFFORCE = 32;
export const SO_RCVBUFFORCE = 33;
export const SO_MARK = 36;
export const SO_NETNS_COOKIE = 71;
export const MSG_TRUNC = 0x20;
export const MSG_DONTWAIT = 0x40;
export const MSG_NOSIGNAL = 0x4000;

// linux/netlink.h
export const NETLINK_ROUTE = 0;
export const NETLINK_XFRM = 6;
export const NETLINK_NETFILTER = 12;
export const NETLINK_GENERIC = 16;
export const SOL_NETLINK = 270;
export const NETLINK_ADD_MEMBERSHIP = 1;
export const NETLINK_LISTEN_ALL_NSID = 8;
export const NETLINK_CAP_ACK = 10;
export const NETLINK_EXT_ACK = 11;
export const NETLINK_GET_STRICT_CHK = 12;

// linux/if_packet.h, linux/if_ether.h, linux/filter.h, linux/bpf_common.h
export const SOL_PACKET = 263;
export const PACKET_OUTGOING = 4;
export const PACKET_VNET_HDR = 15;
export const PACKET_IGNORE_OUTGOING = 23;
export const ETH_P_ALL = 3;
export const ETH_P_IP = 0x0800;
export const ETH_P_IPV6 = 0x86dd;
export const BPF_LD_H_ABS = 0x28;
export const BPF_LD_W_ABS = 0x20;
export const BPF_LD_H_IND = 0x48;
export const BPF_LD_W_IND = 0x40;
export const BPF_LDX_W_IMM = 0x01;
export const BPF_LDX_B_MSH = 0xb1;
export const BPF_JMP_JA = 0x05;
export const BPF_JMP_JEQ_K = 0x15;
export const BPF_RET_K = 0x06;

// poll.h, sys/eventfd.h, signal.h
export const POLLIN = 1;
export const EFD_CLOEXEC = O_CLOEXEC;
export const EFD_NONBLOCK = 0o4000;

// linux/inotify.h
export const IN_CLOEXEC = O_CLOEXEC;
export const IN_NONBLOCK = 0o4000;
export const IN_CREATE = 0x100;
export const IN_ONESHOT = 0x8000_0000;
export const SIGHUP = 1;
export const SIGINT = 2;
export const SIGUSR1 = 10;
export const SIGPIPE = 13;
export const SIGTERM = 15;
export const SIG_DFL = 0n;
export const SIG_IGN = 1n;

// sys/resource.h
export const RLIMIT_NOFILE = 7;

// sys/prctl.h
export const PR_SET_DUMPABLE = 4;

// asm-generic/unistd.h; numbers since 424 are the same on every architecture. Called by number, because
// only glibc 2.36 and newer have a wrapper.
export const SYS_pidfd_open = 434;

// linux/tcp.h, net/tcp_states.h, sys/socket.h
export const TCP_INFO = 11;
export const TCP_REPAIR = 19;
export const TCP_REPAIR_QUEUE = 20;
export const TCP_QUEUE_SEQ = 21;
export const TCP_SEND_QUEUE = 2;
export const TCP_ESTABLISHED = 1;
export const TCP_FIN_WAIT2 = 5;
export const SO_LINGER = 13;
export const SHUT_WR = 1;

// linux/openat2.h, linux/magic.h. The call has the same number on x86-64 and ARM64.
export const SYS_openat2 = 437;
export const RESOLVE_NO_MAGICLINKS = 0x02;
export const RESOLVE_IN_ROOT = 0x10;
export const FUSE_SUPER_MAGIC = 0x65735546;
