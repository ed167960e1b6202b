import type { Id, MacText } from "../../base/mod.ts";
import type { FdbEntry, InterfaceAddress, Link, Route } from "../../lib/netlink/mod.ts";
import { LINK_GROUP } from "../access/mod.ts";
import type { Sender } from "../filters/mod.ts";
import {
  BRIDGE,
  type DesiredNetwork,
  FAR_VXLAN,
  isDetour,
  networkOfAlias,
  VXLAN,
  VXLAN_INDEX,
} from "../round/mod.ts";

/** The parts of a sandbox that matter to us. */
export interface Sandbox {
  /** By ifindex. */
  readonly links: ReadonlyMap<number, Link>;
  /** Its IPv4 addresses. */
  readonly addresses: readonly InterfaceAddress[];
  /** Id that the host's namespace has in this one; null when it has none. */
  readonly hostNamespaceId: number | null;
  /** The same of `agent_far`. */
  readonly farNamespaceId: number | null;
  /** By name, below `/proc/sys`; settings that the kernel does not have are left out. */
  readonly settings: ReadonlyMap<string, string>;
  /** The addresses that each port lets through, by its name; null when its table was changed. */
  readonly senders: ReadonlyMap<string, Sender | null>;
  /** FDB entries of the bridge. Permanent ones are addresses of the bridge itself and of its ports. */
  readonly bridgeEntries: ReadonlyMap<MacText, BridgeEntry>;
  /** FDB entries of the VXLAN device. */
  readonly vxlanEntries: ReadonlyMap<MacText, VxlanEntry>;
  /** FDB entries of the second VXLAN device. */
  readonly farEntries: ReadonlyMap<MacText, VxlanEntry>;
  /** FDB entries of the devices of a detour, by ifindex. They count only while the device exists. */
  readonly detourEntries?: ReadonlyMap<number, ReadonlyMap<MacText, VxlanEntry>>;
  /** The VTEPs to which each VXLAN device copies multicast and broadcast, by its ifindex. */
  readonly copies: ReadonlyMap<number, ReadonlySet<string>>;
  /** Permanent neighbours of the first VXLAN device, which answers ARP and solicitations for both: MAC address by IP address. */
  readonly neighbours: ReadonlyMap<string, MacText>;
  /** Permanent neighbours of the near device of a detour. They count only while the device exists. */
  readonly detourNeighbours?: ReadonlyMap<string, MacText>;
}

/** What is known of a sandbox's entries and neighbours without a look at each. */
export interface CheckedEntries {
  /** They were right for this network, and no other program has changed those of its VXLAN devices since. */
  readonly network: Pick<DesiredNetwork, "remotes" | "far" | "balancer" | "switchover">;
  /** The addresses for which other ports of the bridge have got an entry since. */
  readonly localMacs: ReadonlySet<MacText>;
}

/** Where a bridge sends frames for a MAC address. */
export interface BridgeEntry {
  /** Ifindex of the port. */
  readonly port: number;
  readonly state: FdbEntry["state"];
}

/** Where a VXLAN device sends frames for a MAC address. */
export interface VxlanEntry {
  /** Null: not to a VTEP. */
  readonly vtepAddress: string | null;
  readonly state: FdbEntry["state"];
}

/** The parts of a workload's namespace that matter to us. */
export interface WorkloadNamespace {
  /** Id that the namespace has in the sandbox; null when it has none: then no veth connects the two. */
  readonly namespaceId: number | null;
  /** By ifindex. */
  readonly links: ReadonlyMap<number, Link>;
  readonly addresses: readonly InterfaceAddress[];
  /** Only ours: see `endpoint_routes.ts`. Absent: none. */
  readonly routes?: readonly Route[];
}

/** Whether an endpoint's target exists, and what is in it. */
export type TargetState =
  | { readonly kind: "here"; readonly workload: WorkloadNamespace }
  /** The path stands for no namespace, or the process has ended. */
  | { readonly kind: "absent" };

/** A sandbox just made: only `lo`, and the kernel's defaults. */
export const EMPTY_SANDBOX: Sandbox = {
  links: new Map(),
  addresses: [],
  hostNamespaceId: null,
  farNamespaceId: null,
  settings: new Map(),
  senders: new Map(),
  bridgeEntries: new Map(),
  vxlanEntries: new Map(),
  farEntries: new Map(),
  copies: new Map(),
  neighbours: new Map(),
};

/**
 * The network that the sandbox belongs to, by the alias of `lo`. If that was removed, the bridge and the
 * VXLAN device have it too. Null when the sandbox is not ours.
 */
export function networkOf(sandbox: Sandbox): Id | null {
  let found: Id | null = null;
  for (const link of sandbox.links.values()) {
    const id = networkOfAlias(link.alias);
    if (id !== null && link.loopback) return id;
    if (id !== null && (link.name === BRIDGE || link.name === VXLAN)) found = id;
  }
  return found;
}

/** Whether we made the link. Either mark is enough, so that the other can be restored. */
export function isOurs(link: Link, alias: string): boolean {
  return link.alias === alias || link.group === LINK_GROUP;
}

const BY_NAME = new WeakMap<ReadonlyMap<number, Link>, ReadonlyMap<string, Link>>();

/** These links by ifindex, such that {@linkcode linkNamed} need not search them: a sandbox can have hundreds. */
export function indexLinks(links: readonly Link[]): ReadonlyMap<number, Link> {
  const byIndex = new Map<number, Link>();
  const byName = new Map<string, Link>();
  for (const link of links) {
    byIndex.set(link.index, link);
    byName.set(link.name, link);
  }
  BY_NAME.set(byIndex, byName);
  return byIndex;
}

/** The link of this name, or null. */
export function linkNamed(links: ReadonlyMap<number, Link>, name: string): Link | null {
  const byName = BY_NAME.get(links);
  return (byName ? byName.get(name) : links.values().find((link) => link.name === name)) ?? null;
}

/** Whether a link has this address. */
export function hasAddress(
  addresses: readonly InterfaceAddress[],
  { index }: { readonly index: number },
  { ip, prefixLength }: { readonly ip: string; readonly prefixLength: number },
): boolean {
  return addresses.some((one) =>
    one.index === index && one.prefixLength === prefixLength && `${one.address}` === ip
  );
}

/** A free ifindex above those that the kernel assigns; never the VXLAN device's, which is reserved. */
export function freeIndex(links: ReadonlyMap<number, Link>): number {
  return Math.max(VXLAN_INDEX, ...links.keys()) + 1;
}

/** The sandbox after a link has been deleted. The entries of a bridge or a VXLAN device go too. Those of a port lead nowhere. */
export function withoutLink(sandbox: Sandbox, index: number): Sandbox {
  const links = indexLinks([...sandbox.links.values()].filter((link) => link.index !== index));
  const deleted = sandbox.links.get(index);
  const isBridge = deleted?.info?.kind === "bridge";
  const isFar = deleted?.name === FAR_VXLAN;
  const isVxlan = deleted?.info?.kind === "vxlan" && !isFar && !isDetour(deleted);
  const bridgeEntries = isBridge || isFar || deleted?.info?.kind === "vxlan"
    ? new Map([...sandbox.bridgeEntries].filter(([, { port }]) => !isBridge && port !== index))
    : sandbox.bridgeEntries;
  return {
    ...sandbox,
    links,
    addresses: sandbox.addresses.filter((address) => address.index !== index),
    bridgeEntries,
    vxlanEntries: isVxlan ? new Map() : sandbox.vxlanEntries,
    farEntries: isFar ? new Map() : sandbox.farEntries,
    copies: new Map([...sandbox.copies].filter(([device]) => device !== index)),
    neighbours: isVxlan ? new Map() : sandbox.neighbours,
  };
}
