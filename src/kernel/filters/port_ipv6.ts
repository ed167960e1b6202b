/**
 * What a workload may send in IPv6, once its source addresses have passed. It can pose neither as a router nor as a
 * neighbour. TCP and UDP pass first. A later fragment passes, because it cannot change the type in the first one.
 *
 * Every field is read at a fixed place, so nothing depends on two parsers agreeing about a chain of headers, which is how
 * filters of router advertisements are evaded (RFC 7113). The price: a packet has at most one extension header, and ICMPv6
 * has none but that of a fragment. Neighbour discovery needs neither (RFC 6980).
 */
import type { IpAddress } from "../../base/mod.ts";
import {
  IPPROTO,
  type NftChain,
  type NftField,
  type NftRule,
  type NftStatement,
  packetField,
} from "../../lib/netlink/mod.ts";

/** The chain that gives a verdict on each IPv6 packet. */
export const IPV6_CHAIN = "ipv6";

/** Types of ICMPv6 (RFC 4443, RFC 4861). */
export const ICMPV6 = {
  echoRequest: 128,
  routerSolicitation: 133,
  routerAdvertisement: 134,
  neighbourSolicitation: 135,
  neighbourAdvertisement: 136,
  redirect: 137,
} as const;

const FRAGMENT = 44;

/** The headers behind which a receiver looks for more without a key: hop-by-hop, routing, fragment, AH, destination. */
const EXTENSIONS = [0, 43, FRAGMENT, 51, 60];

const HEADER_BYTES = 40;

/** Where a chain finds the packet, and what it does with one that must not pass. */
export interface Ipv6Reading
  extends Pick<Extract<NftField, { offset: number }>, "from" | "offset"> {
  readonly refusal: NftStatement;
  /** Begins the name of each chain. `nft` cannot load a chain that is called `icmpv6`. */
  readonly prefix: string;
}

const AT_PORT: Ipv6Reading = { from: "network", offset: 0, refusal: "drop", prefix: "" };

/** The chains for a sender that may advertise these addresses. Pure. */
export function ipv6Chains(
  own: readonly IpAddress[],
  { from, offset, refusal, prefix }: Ipv6Reading = AT_PORT,
): readonly NftChain[] {
  // A load beyond the packet's end ends the rule.
  const at = (bytes: number, type: NftField["type"]): NftField => ({
    type,
    from,
    offset: offset + bytes,
  });
  const behind = (bytes: number, type: NftField["type"]) => at(HEADER_BYTES + bytes, type);
  const firstIs = (is: number) => ({ field: at(packetField.ip6Nexthdr.offset, "inet_proto"), is });
  // Each extension header begins with the number of the next header.
  const secondIs = (is: number) => ({ field: behind(0, "inet_proto"), is });
  const typeIs = (is: number) => ({ field: behind(0, "icmpv6_type"), is });
  const { routerSolicitation, routerAdvertisement, neighbourAdvertisement, redirect } = ICMPV6;
  const inFragment = [firstIs(FRAGMENT), secondIs(IPPROTO.icmpv6)];
  return [{
    name: prefix + IPV6_CHAIN,
    rules: [
      ...[IPPROTO.tcp, IPPROTO.udp].map((one): NftRule => [firstIs(one), "accept"]),
      [firstIs(IPPROTO.icmpv6), { jump: `${prefix}icmpv6` }],
      [...inFragment, { field: behind(2, "integer16"), hasAnyOf: 0xfff8 }, "accept"],
      [...inFragment, { field: behind(8, "icmpv6_type"), below: routerSolicitation }, "accept"],
      ...EXTENSIONS.map((one): NftRule => [firstIs(one), { jump: `${prefix}extension` }]),
      ["accept"],
    ],
  }, {
    name: `${prefix}icmpv6`,
    rules: [
      ...own.map((is): NftRule => [
        typeIs(neighbourAdvertisement),
        { field: behind(8, "ipv6_addr"), is },
        "accept",
      ]),
      ...[routerAdvertisement, neighbourAdvertisement, redirect]
        .map((one): NftRule => [typeIs(one), refusal]),
      ["accept"],
    ],
  }, {
    name: `${prefix}extension`,
    rules: [
      ...[IPPROTO.icmpv6, ...EXTENSIONS].map((one): NftRule => [secondIs(one), refusal]),
      ["accept"],
    ],
  }];
}
