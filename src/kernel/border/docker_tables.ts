/**
 * What makes an address on `docker_gwbridge` as good as one in the gateway. Pure.
 *
 * - The port of a container that is denied anything passes only IPv4, only with the container's own addresses, and nothing
 *   to or from other ports.
 * - On Docker's other bridges, such a container still reaches the other ports. To and from the host, the same holds.
 * - Docker tells no driver of that port. So while such a container has none, the bridge **holds** every new port, until the
 *   agent has seen whose it is. Not all kernels can tell a frame's bridge in the family `bridge`, and none can tell its port in
 *   the family `inet`. So the two tables tell each other by the packet's priority, which a veth clears.
 */
import { IpAddress } from "../../base/mod.ts";
import {
  ETH_P,
  type NftChain,
  type NftKey,
  type NftRule,
  type NftSetId,
  type NftTable,
  type NftTableId,
  packetField,
} from "../../lib/netlink/mod.ts";
import { HOOKS } from "../access/mod.ts";
import { from, to } from "../host_namespace/mod.ts";
import { BORDER_TABLE } from "./table.ts";

export const PORTS_TABLE: NftTableId = { ...BORDER_TABLE, family: "bridge" };
/** The ports that are filtered. */
export const GUARDED: NftSetId = { name: "guarded", key: ["ifname"] };
/** The addresses of each of them. One without any passes nothing. */
export const SENDERS: NftSetId = { name: "senders", key: ["ifname", "ether_addr", "ipv4_addr"] };
/** The ports on other bridges that are filtered. */
export const BESIDE: NftSetId = { name: "beside", key: ["ifname"] };
const SEEN: NftSetId = { name: "seen", key: ["ifname"] };

/** Priorities that no class of a queue is likely to have. */
const [FROM_SEEN, TO_BRIDGE] = [0xa9e70001, 0xa9e70002];

/** What shows `flush_guard.ts` that a frame has passed the table. On the way into the host, the mark belongs to other programs. */
export const STAMP = { source: "02:00:00:00:00:00", mark: 0xa9e70003 } as const;

/** The ports of the bridge, by name. */
export interface DockerPorts {
  readonly guarded: readonly string[];
  readonly senders: readonly NftKey[];
  /** Those whose container is known. Null: none is held. */
  readonly seen: readonly string[] | null;
  /** The bridges that hold new ports meanwhile. */
  readonly holding: readonly string[];
  /** The filtered ports on other bridges. */
  readonly beside?: readonly string[];
}

const { arpSaddrIp, etherDaddr, etherSaddr, etherType, iifname, ipDaddr, ipSaddr } = packetField;
const { metaMark, metaPriority, oifname } = packetField;
const [IS_IP, IS_ARP] = [{ field: etherType, is: ETH_P.ip }, { field: etherType, is: ETH_P.arp }];

/** The table of the family `bridge`. */
export function planPortsTable({ guarded, senders, seen, beside = [] }: DockerPorts): NftTable {
  const ifBeside = <Item>(...items: readonly Item[]): readonly Item[] =>
    beside.length === 0 ? [] : items;
  const [fromBeside, toBeside] = [{ fields: [iifname], in: BESIDE.name }, {
    fields: [oifname],
    in: BESIDE.name,
  }];
  const fromSender: readonly NftRule[] = [
    [IS_IP, { fields: [iifname, etherSaddr, ipSaddr], in: SENDERS.name }, "accept"],
    [IS_ARP, { fields: [iifname, etherSaddr, arpSaddrIp], in: SENDERS.name }, "accept"],
  ];
  const whileHeld = (...rules: readonly NftRule[]) => seen === null ? [] : rules;
  const fromGuarded = { fields: [iifname], in: GUARDED.name };
  const toGuarded = { fields: [oifname], in: GUARDED.name };
  const isHeld = { field: metaPriority, is: TO_BRIDGE };
  return {
    ...PORTS_TABLE,
    sets: [
      { ...GUARDED, counting: false, elements: guarded.map((name) => [name]) },
      { ...SENDERS, counting: false, elements: senders },
      { ...SEEN, counting: false, elements: seen?.map((name) => [name]) ?? [] },
      ...ifBeside({ ...BESIDE, counting: false, elements: beside.map((name) => [name]) }),
    ],
    chains: [
      ...ifBeside<NftChain>({
        ...HOOKS.border.toHost,
        rules: [...fromSender, [fromBeside, "drop"]],
      }),
      {
        ...HOOKS.border.fromPort,
        rules: [
          ...whileHeld([{ fields: [iifname], in: SEEN.name }, {
            set: metaPriority,
            to: FROM_SEEN,
          }]),
          ...fromSender,
          [fromGuarded, "drop"],
        ],
      },
      {
        ...HOOKS.border.betweenPorts,
        rules: [[fromGuarded, "drop"], [toGuarded, "drop"]],
      },
      {
        ...HOOKS.border.toPort,
        rules: [
          ...whileHeld(
            [isHeld, { fields: [oifname], in: SEEN.name }, { set: metaPriority, to: 0 }],
            [isHeld, "drop"],
          ),
          [IS_IP, { fields: [oifname, etherDaddr, ipDaddr], in: SENDERS.name }, "accept"],
          [IS_ARP, "accept"],
          [toGuarded, "drop"],
          ...ifBeside<NftRule>([toBeside, "drop"]),
        ],
      },
      {
        ...HOOKS.border.stampFrom,
        rules: [fromGuarded, ...ifBeside(fromBeside)].map((
          is,
        ) => [is, { rewrite: etherSaddr, to: STAMP.source }]),
      },
      {
        ...HOOKS.border.stampTo,
        rules: [toGuarded, ...ifBeside(toBeside)].map((
          is,
        ) => [is, { set: metaMark, to: STAMP.mark }]),
      },
    ],
  };
}

/** The chains of the family `inet` that hold new ports. */
export function planHold({ seen, holding }: DockerPorts): readonly NftChain[] {
  const held = seen === null ? [] : holding;
  return [{
    ...HOOKS.border.holdFrom,
    rules: held.map((name) => [from(name), { field: metaPriority, isNot: FROM_SEEN }, "drop"]),
  }, {
    ...HOOKS.border.holdTo,
    rules: held.map((name) => [to(name), { set: metaPriority, to: TO_BRIDGE }]),
  }];
}

/**
 * In a container: closes dockerd's resolver, which asks outside from the host's namespace. Queries that the agent
 * intercepts have a different address by then. Unlike the interception, this outlasts the agent.
 */
export const RESOLVER_TABLE: NftTable = {
  ...BORDER_TABLE,
  family: "ip",
  sets: [],
  chains: [{
    ...HOOKS.border.input,
    rules: [[{ field: ipDaddr, is: IpAddress.parse("127.0.0.11") }, "drop"]],
  }],
};
