import type { Connection, Link, NftSetId, NftTableId } from "../../lib/netlink/mod.ts";
import { type Host, isHostLink, isLack, type Namespace } from "../access/mod.ts";
import type { SubnetGuard } from "../filters/subnet_guard.ts";
import {
  findDefaultLink,
  findWaysOut,
  forwardingOf,
  GATEWAY_TABLE,
  HOST_LINK_TABLE,
  interfacesToOpen,
  IP_FORWARD,
  OPENED,
  readHost,
  readNames,
} from "../gateway/mod.ts";
import { POD_BRIDGE } from "../names.ts";
import type { HostLink } from "../round/desired.ts";
import { forwards } from "./desired.ts";
import { planLinkSettings } from "./plan_settings.ts";
import { GUARDED } from "./plan_table.ts";
import { planLanWays } from "./plan_ways.ts";

/** The host's namespace, open. */
export interface OpenHost {
  readonly host: Host;
  readonly namespace: Namespace;
  /** An rtnetlink connection in it. */
  readonly connection: Connection;
}

/** What matters to the host's links. */
export interface FoundHost {
  readonly links: readonly Link[];
  /** Interfaces that lead to other hosts. */
  readonly waysOut: readonly string[];
  /** Interfaces that forward only for the agent, or will. */
  readonly opened: readonly string[];
  /** Those that have done so, and no longer need to. */
  readonly closed: readonly string[];
  /** The interfaces that the kernel's table guards. */
  readonly guarded: readonly string[];
  /** The settings that this and the links depend on. */
  readonly settingNames: readonly string[];
}

/** What a reading is for. */
export interface HostReading {
  readonly links: readonly HostLink[];
  /** Null when there are no links. */
  readonly guard: SubnetGuard | null;
  /** {@linkcode FoundHost.opened} of the last reading; null: there was none, or nothing is left of former links. */
  readonly openedBefore: readonly string[] | null;
}

/**
 * Reads the host. The gateway opens interfaces, too. Each of the two takes over what the other has opened, and the
 * last one closes it.
 *
 * @param rules gives a connection for the host's nftables
 * @returns null when the host has no links, and nothing is left of any
 */
export function readFoundHost(
  { host, namespace, connection }: OpenHost,
  rules: () => Connection,
  { links, guard, openedBefore }: HostReading,
): FoundHost | null {
  const read = (set: NftSetId, table: NftTableId = HOST_LINK_TABLE) => {
    try {
      return readNames(rules(), table, set);
    } catch (error) {
      // A kernel without netfilter has no table.
      if (links.length === 0 || isLack(error)) return null;
      throw error;
    }
  };
  const guarded = read(GUARDED);
  if (links.length === 0 && guarded === null && openedBefore === null) return null;
  const plain = readHost(connection);
  const present = [...plain.links.values()];
  const forwarding = [IP_FORWARD, ...present.map(({ name }) => forwardingOf(name))];
  const found = { ...plain, settings: host.readSysctls(namespace, forwarding) };
  const isOn = ({ name }: Link) => found.settings.get(forwardingOf(name)) === "1";
  // After a flush that no agent has seen, a link that forwards shows that the others do so for it.
  const own = read(OPENED) ?? openedBefore ??
    (present.filter(isHostLink).some(isOn)
      ? interfacesToOpen(found, new Set(present.map(({ name }) => name)))
      : []);
  const ofGateway = read(OPENED, GATEWAY_TABLE) ?? [];
  const waysOut = findWaysOut(found, findDefaultLink(connection));
  const needed = links.filter(forwards).flatMap((link) => [
    ...planLanWays(link, guard?.own ?? []).map(({ interfaceName }) => interfaceName),
    ...(link.pods === null ? [] : [...waysOut, POD_BRIDGE]),
  ]);
  const opened = interfacesToOpen(found, new Set([...own, ...ofGateway]))
    .filter((name) => needed.includes(name));
  const closed = found.settings.get(IP_FORWARD) === "1"
    ? []
    : present.filter((link) =>
      isOn(link) && !isHostLink(link) && own.includes(link.name) && !opened.includes(link.name) &&
      !ofGateway.includes(link.name)
    ).map(({ name }) => name);
  const settingNames = [
    IP_FORWARD,
    ...new Set(needed.map(forwardingOf)),
    ...links.flatMap(planLinkSettings).map(([name]) => name),
  ];
  return { links: present, waysOut, opened, closed, guarded: guarded ?? [], settingNames };
}
