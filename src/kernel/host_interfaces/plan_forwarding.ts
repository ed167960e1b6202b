/** What passes through the host to and from its links. Each chain that is jumped to ends with a verdict. Pure. */
import { Cidr, IpAddress } from "../../base/mod.ts";
import { conntrackState, type NftChain, type NftRule, packetField } from "../../lib/netlink/mod.ts";
import { DNS_PORT } from "../../protocol/mod.ts";
import { GATEWAY_LINK, POD_BRIDGE } from "../access/mod.ts";
import { ICMP_ERRORS, type SubnetGuard, subtractPrefixes } from "../filters/mod.ts";
import { LINK_LOCAL, metadataRefusals, toPorts } from "../gateway/mod.ts";
import {
  from,
  FROM_VXLAN,
  IS_ANSWER,
  IS_ORIGINAL,
  IS_TRANSLATED,
  REFUSE,
  to,
  TO_VXLAN,
} from "../host_namespace/mod.ts";
import type { DesiredInterface, HostPods } from "../round/mod.ts";
import { forwards } from "./desired.ts";
import { HAS_NO_CONNECTION, HAS_TRANSLATION } from "./plan_mapping.ts";
import { type LanWay, planLanWays } from "./plan_ways.ts";

/** The rules for forwarded packets. */
export interface Forwarding {
  /** Most packets are those of pods, so they leave the chain `forward` first. */
  readonly first: readonly NftRule[];
  /** The other rules of that chain. */
  readonly forward: readonly NftRule[];
  /** The chains that they jump to. */
  readonly chains: readonly NftChain[];
  /** Those that translate sources. They come after those of kube-proxy, and see only what it has left. */
  readonly translations: readonly NftRule[];
}

/** An interface by which packets of a network reach the host: its link, or the bridge of its pods. */
interface Side {
  readonly name: string;
  readonly link: DesiredInterface;
  readonly ways: readonly LanWay[];
}

const { ctState, ipDaddr, ipSaddr } = packetField;

/** What pods may send to link-local addresses. Clouds have their name servers there, and nodes their caches for names. */
export function toLinkLocal({ linkLocal = [], openMetadata = [] }: HostPods): readonly NftRule[] {
  const opened = [...new Set([...linkLocal, ...openMetadata])].map((one) => IpAddress.parse(one))
    .filter((one) => LINK_LOCAL.contains(one));
  return [
    ...(["udp", "tcp"] as const).map((protocol): NftRule => [
      { field: ipDaddr, is: LINK_LOCAL },
      ...toPorts({ protocol, first: DNS_PORT, last: DNS_PORT }),
    ]),
    ...opened.map((is): NftRule => [{ field: ipDaddr, is }]),
  ];
}

/** The rules for these links, on a host with these routes of its own. */
export function planForwarding(
  links: readonly DesiredInterface[],
  { own, open }: SubnetGuard,
): Forwarding {
  const routing = links.filter(forwards).map((link): Side => (
    { name: link.name, link, ways: planLanWays(link, own) }
  ));
  const sides = routing.flatMap((side) =>
    side.link.pods === null ? [side] : [side, { ...side, name: POD_BRIDGE }]
  );
  const first = links.flatMap(({ name, pods }): NftRule[] =>
    pods === null ? [] : [
      [from(POD_BRIDGE), to(name), "accept"],
      [from(name), to(POD_BRIDGE), "accept"],
      [from(POD_BRIDGE), to(POD_BRIDGE), "accept"],
    ]
  );
  const forward: NftRule[] = [
    ...links.filter((link) => !forwards(link))
      .flatMap(({ name }): NftRule[] => [[from(name), REFUSE], [to(name), REFUSE]]),
    ...sides.map(({ name }): NftRule => [from(name), { jump: `out_of_${name}` }]),
    ...sides.map(({ name }): NftRule => [to(name), { jump: `into_${name}` }]),
  ];
  const chains = sides.flatMap((side): NftChain[] => [
    { name: `out_of_${side.name}`, rules: outOf(side, sides, open) },
    { name: `into_${side.name}`, rules: into(side) },
  ]);
  const translations = [
    ...sides.flatMap(translateToLans),
    ...links.flatMap((link) => link.pods === null ? [] : translatePods(link, link.pods)),
  ];
  return { first, forward, chains, translations };
}

function outOf(
  { name, link, ways }: Side,
  sides: readonly Side[],
  open: readonly Cidr[],
): readonly NftRule[] {
  const others = sides.filter((side) => side.link !== link);
  const common: readonly NftRule[] = [
    ...others.map((other): NftRule => [to(other.name), REFUSE]),
    [...TO_VXLAN, "drop"],
    // NAT keeps a source port, and what peers send to that port would count as an answer.
    [...FROM_VXLAN, "drop"],
    // The kernel does not translate such a packet: it would leave with the sender's address.
    [{ field: ctState, hasAnyOf: conntrackState.invalid }, "drop"],
    ...ways.map((
      way,
    ): NftRule => [...toLan(way), ...way.mapped ? [HAS_TRANSLATION] : [], "accept"]),
  ];
  if (link.pods === null) return [...common, [REFUSE]];
  if (name === link.name) {
    return [...common, [IS_TRANSLATED, IS_ANSWER, "accept"], [IS_TRANSLATED, to(name), "accept"], [
      REFUSE,
    ]];
  }
  const real = (link.pods.realPrefixes ?? []).map((prefix) => Cidr.parse(prefix));
  return [
    ...common,
    // A published port of this host. The gateway has a link-local address.
    [IS_TRANSLATED, to(GATEWAY_LINK), "accept"],
    [to(GATEWAY_LINK), REFUSE],
    ...(link.pods.hasWayOut ? toLinkLocal(link.pods) : []).map((
      rule,
    ): NftRule => [...rule, "accept"]),
    [{ field: ipDaddr, is: LINK_LOCAL }, REFUSE],
    ...metadataRefusals(link.pods.openMetadata),
    // Pods keep what their host has a route to, as they do with any route.
    ...subtractPrefixes(real, open).flatMap((is): NftRule[] => [
      [{ field: ipDaddr, is }, IS_TRANSLATED, "accept"],
      [{ field: ipDaddr, is }, IS_ORIGINAL, REFUSE],
    ]),
    // The API server is a Service whose endpoints are outside.
    ...(link.pods.hasWayOut
      ? [["accept"]] as const
      : [[IS_TRANSLATED, "accept"], [REFUSE]] as const),
  ];
}

function into({ name, link, ways }: Side): readonly NftRule[] {
  return [
    // It would keep its real address, and port security would report a forgery.
    ...ways.filter(({ mapped }) => mapped).map((
      { prefix },
    ): NftRule => [{ field: ipSaddr, is: prefix }, HAS_NO_CONNECTION, "drop"]),
    ...ways.map(({ prefix, interfaceName, isOutbound }): NftRule => [
      from(interfaceName),
      { field: ipSaddr, is: prefix },
      ...isOutbound ? [IS_ANSWER] : [],
      "accept",
    ]),
    // From a router on the way to a LAN. Port security gives it the host's address.
    ...(ways.length === 0 ? [] : ICMP_ERRORS).map((error): NftRule => [
      ...error,
      { field: ctState, hasAnyOf: conntrackState.related },
      "accept",
    ]),
    ...(link.pods === null ? [] : [[IS_TRANSLATED, "accept"]] as const),
    ...(name === POD_BRIDGE ? [[IS_ANSWER, "accept"]] as const : []),
    ["drop"],
  ];
}

function toLan({ prefix, interfaceName }: LanWay): NftRule {
  return [to(interfaceName), { field: ipDaddr, is: prefix }];
}

function translateToLans({ name, ways }: Side): readonly NftRule[] {
  return ways.filter(({ isOutbound }) => !isOutbound).map((
    way,
  ) => [from(name), ...toLan(way), way.keepsSource ? "accept" : "masquerade"]);
}

function translatePods({ name, ip, lans }: DesiredInterface, pods: HostPods): readonly NftRule[] {
  const address = IpAddress.parse(ip);
  const own = Cidr.parse(pods.prefix);
  const allowed = [address, own, ...lans.map(({ prefix }) => Cidr.parse(prefix))];
  return [
    // Port security would drop it: a client of a NodePort, or a program that is bound to a different address.
    [to(name), ...allowed.map((isNot) => ({ field: ipSaddr, isNot })), { snat: { address } }],
    ...[name, POD_BRIDGE, "lo"].map((inside): NftRule => [to(inside), "accept"]),
    [{ field: ipSaddr, is: own }, "masquerade"],
    // From the host to a Service whose endpoints are outside.
    [{ field: ipSaddr, is: address }, IS_TRANSLATED, "masquerade"],
  ];
}
