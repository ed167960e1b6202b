/**
 * The table `inet agent_border`. It judges every packet by the first one of its connection, and keeps no verdict. So one
 * transaction ends the connections that have lost their rule. Each direction has its own base chains, because a connection
 * can leave one workload and enter a second. Pure.
 */
import type { Cidr, IpAddress, IpFamily } from "../../base/mod.ts";
import {
  addressField,
  conntrackState,
  type NftBaseChain,
  type NftChain,
  type NftRule,
  type NftSet,
  type NftSetId,
  type NftTable,
  type NftTableId,
  packetField,
} from "../../lib/netlink/mod.ts";
import type { BorderDirection } from "../../model/mod.ts";
import { BORDER_DIRECTIONS } from "../../protocol/mod.ts";
import { kindsSet } from "../rules/counts.ts";
import { IS_FIRST } from "../rules/table.ts";
import type { BorderPolicy } from "./desired.ts";
import { type BorderLookups, ENDS, type Subject } from "./lookups.ts";

/** The same in the gateway's namespace and in the host's. */
export const BORDER_TABLE: NftTableId = { family: "inet", name: "agent_border" };

/** Connections that each rule has allowed, by the rule's number. */
export const PASSED: NftSetId = { name: "allowed", key: ["classid"] };

/** What one namespace has to judge. */
export interface BorderScene {
  readonly hooks: readonly Omit<NftBaseChain, "rules">[];
  readonly subjects: readonly Subject[];
  /** Addresses of workloads that have lost their endpoints, and may still have their links. */
  readonly closed: readonly IpAddress[];
  /** Sources that stand in for the clients of published ports. */
  readonly proxies: readonly Cidr[];
  /** What the namespace needs beside that: chains of this table, and a table of the family `bridge`. */
  readonly chains: readonly NftChain[];
  readonly bridge: NftTable | null;
}

const FAMILIES: readonly IpFamily[] = [4, 6];
const ACTIONS = ["deny", "count"] as const;
const NFPROTO = { 4: 2, 6: 10 } as const;

const { ctProtocol, ctState, metaPriority, nfproto } = packetField;
const CLEAR = { set: metaPriority, to: 0 } as const;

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

/** The whole table. */
export function planBorderTable(scene: BorderScene, lookups: BorderLookups): NftTable {
  const numbers = [...lookups.permits.keys()].map((number) => [number]);
  return {
    ...BORDER_TABLE,
    sets: [
      { ...PASSED, counting: true, elements: numbers },
      ...BORDER_DIRECTIONS.flatMap((direction) => setsOf(scene, direction)),
      ...lookups.sets,
    ],
    chains: [
      ...scene.chains,
      ...BORDER_DIRECTIONS.flatMap((direction) => chainsOf(scene, direction)),
      ...lookups.chains(scene.proxies),
      {
        name: "allowed",
        rules: [[IS_FIRST, { fields: [metaPriority], in: PASSED.name }], [CLEAR, "accept"]],
      },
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

function chainsOf(scene: BorderScene, direction: BorderDirection): readonly NftChain[] {
  const { inner, outer, port } = ENDS[direction];
  const used = new Set(
    setsOf(scene, direction).filter(({ elements }) => elements.length > 0).map(({ name }) => name),
  );
  const rules = FAMILIES.flatMap((family) =>
    ACTIONS.flatMap((action): NftRule[] => {
      const { name } = subjectSet(direction, action, family);
      if (!used.has(name)) return [];
      const judge = [{ fields: [inner[family]], in: name }, { jump: `${direction}_${action}` }];
      // A packet without a connection has no tuple to be judged by.
      return action === "count" ? [judge] : [judge, [
        { field: ctState, hasAnyOf: conntrackState.invalid | conntrackState.untracked },
        { field: nfproto, is: NFPROTO[family] },
        { fields: [addressField[family][direction === "egress" ? "saddr" : "daddr"]], in: name },
        "drop",
      ]];
    })
  );
  const count = FAMILIES.map((family): NftRule => [IS_FIRST, {
    fields: [inner[family], outer[family], ctProtocol, port],
    countIn: refusedSet(direction, family).name,
  }]);
  return [
    ...scene.hooks.map((hook) => ({ ...hook, name: `${direction}_${hook.name}`, rules })),
    ...ACTIONS.map((action): NftChain => ({
      name: `${direction}_${action}`,
      rules: [
        [{ jump: `find_${direction}` }],
        ...count,
        action === "deny" ? ["drop"] : [CLEAR, "accept"],
      ],
    })),
  ];
}
