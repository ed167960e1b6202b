/**
 * The table `inet agent_border`. It judges every packet by the first one of its connection. So one transaction ends the
 * connections that have lost their rule. Pure.
 *
 * - On the host, each direction has its own base chains, because a connection can leave one container and enter a second.
 * - In the gateway, a connection has only one workload. An allowed one gets a mark that stands for the present rules, and its
 *   later packets need no lookup. One base chain judges and marks, so that no transaction can come between the two.
 */
import type { Cidr, IpAddress, IpFamily } from "../../base/mod.ts";
import {
  addressField,
  conntrackState,
  IPPROTO,
  isOfFamily,
  type NftBaseChain,
  type NftChain,
  type NftField,
  type NftRule,
  type NftSet,
  type NftSetId,
  type NftTable,
  type NftTableId,
  packetField,
} from "../../lib/netlink/mod.ts";
import type { BorderDirection } from "../../model/mod.ts";
import { BORDER_DIRECTIONS } from "../../protocol/mod.ts";
import { HAS_VERDICT, VERDICT_MARKS } from "../gateway/mod.ts";
import { from, to } from "../host_namespace/mod.ts";
import { IS_FIRST, IS_REOPENING, kindsSet } from "../rules/mod.ts";
import type { BorderPolicy, DesiredBorder } from "../round/mod.ts";
import { planBans } from "./bans.ts";
import { type BorderLookups, CLEAR, ENDS, type Subject } from "./lookups.ts";

/** The same in the gateway's namespace and in the host's. */
export const BORDER_TABLE: NftTableId = { family: "inet", name: "agent_border" };

/** What one namespace has to judge. */
export interface BorderScene {
  readonly hooks: readonly Omit<NftBaseChain, "rules">[];
  readonly subjects: readonly Subject[];
  /** Addresses of workloads that have lost their endpoints, and may still have their links. */
  readonly closed: readonly IpAddress[];
  /** Sources that stand in for the clients of published ports. */
  readonly proxies: readonly Cidr[];
  /** The prefixes of the host's links that look public. Absent: no rule needs them. */
  readonly lans?: readonly Cidr[];
  readonly bans?: DesiredBorder["bans"];
  /** Bridges whose ports reach each other. Bridge netfilter shows the table those frames, too. */
  readonly openBridges?: readonly string[];
  /** Whether it is the gateway. On the host, the marks of connections belong to other programs. */
  readonly keepsVerdicts: boolean;
  /** What the namespace needs beside that: chains of this table, and a table of the family `bridge`. */
  readonly chains: readonly NftChain[];
  readonly bridge: NftTable | null;
}

const FAMILIES: readonly IpFamily[] = [4, 6];
const ACTIONS = ["deny", "count"] as const;

const { ctMark, ctProtocol, ctState, l4proto, thSport } = packetField;
const WITH_PORTS = [IPPROTO.tcp, IPPROTO.udp];

/** The addresses that are judged in one way. */
export function subjectSet(
  direction: BorderDirection,
  action: BorderPolicy["action"],
  family: IpFamily,
): NftSetId {
  return { name: `${direction}_${action}_ip${family}`, key: [`ipv${family}_addr`] };
}

/** What no rule has allowed, by the workload, the other end, the protocol and the port. */
export function refusedSet(direction: BorderDirection, family: IpFamily): NftSet {
  return kindsSet(`${direction}_refused_ip${family}`, `ipv${family}_addr`);
}

/** The whole table. @param digest of the rules and the scene: a different one has all connections judged again */
export function planBorderTable(
  scene: BorderScene,
  lookups: BorderLookups,
  digest: number,
): NftTable {
  const mark = VERDICT_MARKS.first + (digest & ~VERDICT_MARKS.mask);
  // A connection through a tunnel keeps the mark of its peer.
  const marking = (scene.keepsVerdicts ? [HAS_VERDICT, { field: ctMark, is: 0 }] : [])
    .map((isFree): NftRule => [isFree, { set: ctMark, to: mark }]);
  const bans = planBans(scene.subjects, scene.bans);
  return {
    ...BORDER_TABLE,
    sets: [
      ...BORDER_DIRECTIONS.flatMap((direction) => setsOf(scene, direction)),
      ...lookups.sets,
      ...bans.sets,
    ],
    chains: [
      ...scene.chains,
      ...baseChainsOf(scene, mark, bans.rules),
      ...BORDER_DIRECTIONS.flatMap(chainsOf),
      ...BORDER_DIRECTIONS.flatMap((direction) => lookups.chains(direction, scene, marking)),
    ],
  };
}

function setsOf({ subjects, closed }: BorderScene, direction: BorderDirection): readonly NftSet[] {
  return FAMILIES.flatMap((family) => [
    refusedSet(direction, family),
    ...ACTIONS.map((action): NftSet => ({
      ...subjectSet(direction, action, family),
      counting: false,
      elements: subjects.filter((one) => one[direction]?.action === action)
        .map(({ address }) => address).concat(action === "deny" ? closed : [])
        .filter((address) => address.family === family).map((address) => [address]),
    })),
  ]);
}

function baseChainsOf(
  scene: BorderScene,
  mark: number,
  bans: readonly NftRule[],
): readonly NftChain[] {
  const parts = BORDER_DIRECTIONS.map((direction) => ({
    direction,
    rules: [...direction === "ingress" ? bans : [], ...entryRules(scene, direction)],
  }));
  const known: NftRule = [{ field: ctMark, is: mark }, {
    field: ctState,
    hasAnyOf: conntrackState.established,
  }, "accept"];
  const reopened: NftRule = [...IS_REOPENING, HAS_VERDICT, { set: ctMark, to: 0 }];
  const within = (scene.openBridges ?? []).map((name): NftRule => [from(name), to(name), "accept"]);
  return scene.hooks.flatMap((hook) =>
    scene.keepsVerdicts
      ? [{ ...hook, rules: [reopened, known, ...parts.flatMap(({ rules }) => rules)] }]
      : parts.map(({ direction, rules }) => ({
        ...hook,
        name: `${direction}_${hook.name}`,
        rules: [...hook.hook === "forward" ? within : [], ...rules],
      }))
  );
}

function entryRules(scene: BorderScene, direction: BorderDirection): readonly NftRule[] {
  const { inner } = ENDS[direction];
  const used = new Set(
    setsOf(scene, direction).filter(({ elements }) => elements.length > 0).map(({ name }) => name),
  );
  return FAMILIES.flatMap((family) =>
    ACTIONS.flatMap((action): NftRule[] => {
      const { name } = subjectSet(direction, action, family);
      if (!used.has(name)) return [];
      const judge = [{ fields: [inner[family]], in: name }, { jump: `${direction}_${action}` }];
      // A packet without a connection has no tuple to be judged by.
      return action === "count" ? [judge] : [judge, [
        { field: ctState, hasAnyOf: conntrackState.invalid | conntrackState.untracked },
        isOfFamily(family),
        { fields: [addressField[family][direction === "egress" ? "saddr" : "daddr"]], in: name },
        "drop",
      ]];
    })
  );
}

function chainsOf(direction: BorderDirection): readonly NftChain[] {
  const { inner, outer, port } = ENDS[direction];
  const count = FAMILIES.flatMap((family): NftRule[] => {
    const countBy = (last: NftField) => ({
      fields: [inner[family], outer[family], ctProtocol, last],
      countIn: refusedSet(direction, family).name,
    });
    return [
      ...WITH_PORTS.map((is) => [IS_FIRST, { field: l4proto, is }, countBy(port)]),
      [...IS_REOPENING, countBy(port)],
      [IS_FIRST, ...WITH_PORTS.map((isNot) => ({ field: ctProtocol, isNot })), countBy(thSport)],
    ];
  });
  return [
    errorChain(direction),
    ...ACTIONS.map((action): NftChain => ({
      name: `${direction}_${action}`,
      rules: [
        [{ jump: `find_${direction}` }],
        [{ field: ctState, hasAnyOf: conntrackState.related }, { jump: `${direction}_errors` }],
        ...count,
        action === "deny" ? ["drop"] : [CLEAR, "accept"],
      ],
    })),
  ];
}

/** No rule with ports covers an ICMP error. Paths need those of routers, but a workload could carry data in its own. */
function errorChain(direction: BorderDirection): NftChain {
  return {
    name: `${direction}_errors`,
    rules: [
      ...FAMILIES.map((
        family,
      ): NftRule => [isOfFamily(family), {
        fields: [addressField[family].saddr],
        in: subjectSet(direction, "deny", family).name,
      }, "return"]),
      ...[IPPROTO.icmp, IPPROTO.icmpv6].map((
        is,
      ): NftRule => [{ field: l4proto, is }, CLEAR, "accept"]),
    ],
  };
}
