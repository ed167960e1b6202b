/** Numbers of IP protocols, as rules compare them (`IPPROTO_…` of `linux/in.h`). */
export const IPPROTO = { icmp: 1, igmp: 2, tcp: 6, udp: 17, icmpv6: 58 } as const;

/** Types of Ethernet frames (`ETH_P_…` of `linux/if_ether.h`). */
export const ETH_P = { ip: 0x0800, arp: 0x0806, ipv6: 0x86dd } as const;
