/**
 * How the entry host of an ingress port draws a connection's bucket, and so its host.
 *
 * A workload that has just crashed refuses connections until its check has failed. So the first reset that answers a SYN is dropped,
 * and the host that has sent it is noted. Conntrack forgets a connection that is refused. When the client repeats its SYN after a
 * second, that goes to a different host. A second reset passes.
 */
import {
  conntrackDirection,
  conntrackStatus,
  conntrackTuple,
  type NftChain,
  type NftRule,
  type NftSet,
  type NftType,
  packetField,
} from "../../../lib/netlink/mod.ts";
import type { DesiredGateway } from "../desired.ts";
import { familyOf } from "../families/family.ts";
import { UPLINK, VERDICT_MARKS } from "../names.ts";
import {
  BUCKETS,
  CHOOSE_BUCKET,
  OTHER_HOST,
  PORT_AND_BUCKET,
  PROTOCOLS,
  targetsOf,
  type TunnelGroup,
} from "../port_maps.ts";

const {
  ctDirection,
  ctMark,
  ctStatus,
  iifname,
  l4proto,
  metaMark,
  oifname,
  tcpFlags,
  thDport,
  thSport,
} = packetField;

/** How long a refusal is remembered. That covers the next two SYNs. */
const REFUSAL_MS = 8_000;
/** Maximum number of remembered refusals. Beyond it, a reset passes. */
const MAX_REFUSALS = 65_536;
const TCP_RST = 4;

const FROM_UPLINK = { field: iifname, is: UPLINK };
const IS_TCP = { field: l4proto, is: PROTOCOLS.tcp };

/** Parts of the gateway's table. The rules come first in the chains of their names. */
export interface GatewayRules {
  readonly sets: readonly NftSet[];
  readonly chains: readonly NftChain[];
  readonly prerouting: readonly NftRule[];
  readonly forward: readonly NftRule[];
}

/** After these rules, the first packet of a connection from the outside has its bucket in its mark. */
export function hostChoice(desired: DesiredGateway, groups: readonly TunnelGroup[]): GatewayRules {
  const { addressType, saddr, daddr } = familyOf(desired);
  const ports = targetsOf(desired);
  const sticky: NftSet = {
    name: "sticky",
    key: ["inet_proto", "inet_service", "mark"],
    data: ["mark"],
    counting: false,
    elements: ports.filter(({ port }) => port.hasAffinity).flatMap(({ port }) =>
      Array.from({ length: BUCKETS }, (_, at) => [PROTOCOLS[port.protocol], port.hostPort, at, at])
    ),
  };
  // Only a service asks for the hash, whose module a kernel may lack.
  const ofAffinity = sticky.elements.length > 0 ? [sticky] : [];
  const byAddress = { type: "mark", from: "hash", of: [saddr], modulus: BUCKETS } as const;
  const retried: NftSet = {
    name: "with_second_choice",
    key: ["inet_service"],
    counting: false,
    elements: ports.filter((one) => one.hasSecondChoice).map(({ port }) => [port.hostPort]),
  };
  const remembered = (name: string, ...more: readonly NftType[]): NftSet => ({
    name,
    key: [addressType, "inet_service", ...more],
    counting: false,
    elements: [],
    maxElements: MAX_REFUSALS,
    timeoutMs: REFUSAL_MS,
  });
  const [clients, hosts] = [remembered("refused_clients"), remembered("refused_by", "mark")];
  return {
    sets: [...ofAffinity, retried, clients, hosts],
    chains: [{
      name: "choose_again",
      rules: [
        ...groups.filter(({ local }) => local !== null).map(({ map }): NftRule => [
          { set: ctMark, to: { fields: PORT_AND_BUCKET, map: map.name } },
        ]),
        [{ fields: [saddr, thSport, ctMark], in: hosts.name }, {
          set: metaMark,
          to: { withBits: OTHER_HOST },
        }],
        [{ set: ctMark, to: 0 }],
      ],
    }, {
      name: "refusal",
      rules: [
        [{ fields: [daddr, thDport], in: clients.name }, "return"],
        // The border marks connections to this host's own workloads.
        [{ field: { ...ctMark, mask: VERDICT_MARKS.mask }, is: VERDICT_MARKS.first }, {
          set: ctMark,
          to: 0,
        }],
        [
          { fields: [daddr, thDport], addTo: clients.name },
          { fields: [daddr, thDport, ctMark], addTo: hosts.name },
          "drop",
        ],
      ],
    }],
    prerouting: [
      [FROM_UPLINK, CHOOSE_BUCKET],
      ...ofAffinity.map(({ name }): NftRule => [
        FROM_UPLINK,
        { set: metaMark, to: { fields: [l4proto, thDport, byAddress], map: name } },
      ]),
      [FROM_UPLINK, IS_TCP, { fields: [thDport], in: retried.name }, {
        fields: [saddr, thSport],
        in: clients.name,
      }, { jump: "choose_again" }],
    ],
    forward: [[
      IS_TCP,
      { field: tcpFlags, hasAnyOf: TCP_RST },
      { field: oifname, is: UPLINK },
      { field: ctDirection, is: conntrackDirection.reply },
      { field: { ...ctStatus, mask: conntrackStatus.assured }, is: 0 },
      { fields: [conntrackTuple("original").port], in: retried.name },
      { jump: "refusal" },
    ]],
  };
}
