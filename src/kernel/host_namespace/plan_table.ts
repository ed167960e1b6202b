/**
 * Joins the shares of one family into a table. Pure.
 *
 * Releases up to 0.2.0 have three tables: they make `agent_host`, then `agent_containers`, and `agent_gateway` last. So the one
 * table has the last name. An agent that goes back replaces it only when the other two are installed, and no rule is ever
 * missing. That agent deletes the host's interfaces if it misses `ip agent_host`. So this name stays, without chains.
 */
import { Cidr, type IpFamily } from "../../base/mod.ts";
import {
  type NftChain,
  type NftRule,
  type NftSet,
  type NftSetId,
  type NftTable,
  type NftTableId,
  packetField,
} from "../../lib/netlink/mod.ts";
import { HOOKS } from "../access/mod.ts";
import { ALL_LINKS } from "./plan_ipv6_forwarding.ts";
import { COMMON_CHAINS, countersOf, type HostShare, listShares, type Shares } from "./share.ts";
import { from, IS_ANSWER, IS_NEW, IS_TRANSLATED, to } from "./statements.ts";

/** The table of each family. */
export const HOST_TABLES: Readonly<Record<IpFamily, NftTableId>> = {
  4: { family: "ip", name: "agent_gateway" },
  6: { family: "ip6", name: "agent_gateway" },
};

/** Lists the host's interfaces in {@linkcode GUARDED}. */
export const LIST_TABLE: NftTableId = { family: "ip", name: "agent_host" };

/** The tables in which earlier releases have rules. They go in the transaction that makes the one table. */
export const FORMER_TABLES: Readonly<Record<IpFamily, readonly NftTableId[]>> = {
  4: [LIST_TABLE, { family: "ip", name: "agent_containers" }],
  6: [{ family: "ip6", name: "agent_host" }],
};

/** Names of the interfaces that forward packets only because of the agent. */
export const OPENED: NftSetId = { name: "opened", key: ["ifname"] };

/** Names of the bridges that are no runtime's. A table with the share of containers has it. */
export const LAN_BRIDGES: NftSetId = { name: "lan_bridges", key: ["ifname"] };

/** No rule uses this set. It tells a later agent what to take out of other firewalls. */
export const GUARDED: NftSetId = { name: "guarded", key: ["ifname"] };

/** Bridge netfilter shows the frames of a bridge to the hook `forward` as packets from that bridge to itself. */
const BETWEEN_BRIDGES: NftRule = [
  { field: packetField.iifkind, is: "bridge" },
  { field: packetField.oifkind, is: "bridge" },
];

/**
 * Drops those packets between bridges that are routed. Only this hook can tell them apart: `br_nf_post_routing` names no
 * incoming interface, and `ip6_output` does since Linux 5.5. It also names one for the host's own neighbour discovery and
 * MLD. But a routed packet has lost a hop, and is for no group.
 */
const ONLY_BRIDGED: NftChain = {
  ...HOOKS.host.onlyBridged,
  rules: [
    [{ field: packetField.ip6Daddr, is: Cidr.parse("ff00::/8") }, "accept"],
    [...BETWEEN_BRIDGES, { field: packetField.ip6Hoplimit, isNot: 255 }, "drop"],
  ],
};

/**
 * The table of these shares; null when there are none.
 *
 * @param opened the interfaces that forward only for the agent
 * @param lanBridges the elements of {@linkcode LAN_BRIDGES}
 * @param exempt as in a plan of forwarding
 */
export function planTable(
  family: IpFamily,
  shares: Shares,
  opened: readonly string[],
  lanBridges: readonly string[] = [],
  exempt: readonly string[] = [],
): NftTable | null {
  const offered = listShares(shares);
  if (offered.length === 0) return null;
  const all = offered.some(({ forwarding }) => forwarding)
    ? [...offered, closing(opened, exempt)]
    : offered;
  const common = COMMON_CHAINS.map((name): NftChain => ({
    ...HOOKS.host[name],
    rules: [
      ...all.flatMap(({ first }) => first?.[name] ?? []),
      ...all.flatMap(({ rules }) => rules[name] ?? []),
    ],
  }));
  return {
    ...HOST_TABLES[family],
    sets: [
      ...new Map(all.flatMap(({ sets = [] }) => sets).map((set) => [set.name, set])).values(),
      ...shares.containers ? [setOf(LAN_BRIDGES, lanBridges)] : [],
    ],
    chains: [
      ...common.filter(({ rules }) => rules.length > 0),
      ...all.flatMap(({ chains = [] }) => chains),
      ...countingChains("input", all),
      ...countingChains("forward", all),
    ],
  };
}

/** The table {@linkcode LIST_TABLE}; null when the host has no interface on a network. */
export function planListTable({ interfaces }: Shares): NftTable | null {
  const names = interfaces?.openings?.input;
  return names ? { ...LIST_TABLE, sets: [setOf(GUARDED, names)], chains: [] } : null;
}

/** Drops all else that the opened interfaces would forward. */
function closing(opened: readonly string[], exempt: readonly string[]): HostShare {
  const sets = [setOf(OPENED, opened)];
  const ofRuntimes = exempt.flatMap((name): NftRule[] => [
    [from(name), "accept"],
    [to(name), IS_ANSWER, "accept"],
    [to(name), IS_TRANSLATED, "accept"],
  ]);
  return opened.includes(ALL_LINKS)
    ? {
      sets,
      rules: { forward: [...ofRuntimes, [...BETWEEN_BRIDGES, "accept"], ["drop"]] },
      chains: [{ ...ONLY_BRIDGED, rules: [...ofRuntimes, ...ONLY_BRIDGED.rules] }],
    }
    : {
      sets,
      rules: {
        forward: [
          // Bridge netfilter shows this chain a bridge's own frames, too.
          ...exempt.map((name): NftRule => [from(name), to(name), "accept"]),
          [{ fields: [packetField.iifname], in: OPENED.name }, "drop"],
        ],
      },
    };
}

function setOf(set: NftSetId, names: readonly string[]): NftSet {
  return { ...set, counting: false, elements: names.map((name) => [name]) };
}

/** All features share two base chains at a hook. Later packets of a connection leave them without a jump. */
function countingChains(hook: "input" | "forward", all: readonly HostShare[]): readonly NftChain[] {
  const counted = all.flatMap(({ watched }) => watched?.counted ?? []).flatMap(({ name, at }) =>
    at?.hook === hook ? [{ names: countersOf(name), matches: at.matches }] : []
  );
  if (counted.length === 0) return [];
  return ([0, 1] as const).flatMap((side): NftChain[] => [
    {
      ...HOOKS.host[side === 0 ? `${hook}Before` as const : `${hook}After` as const],
      rules: counted.map(({ names }) => [IS_NEW, { jump: names[side] }]),
    },
    ...counted.map(({ names, matches }): NftChain => (
      { name: names[side], rules: matches.map((match) => [...match, "counter"]) }
    )),
  ]);
}
