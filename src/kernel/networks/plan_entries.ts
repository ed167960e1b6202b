import {
  changesBetween,
  grouping,
  type MacText,
  type Table,
  tableOf,
  walk,
} from "../../base/mod.ts";
import type { Reach } from "../../protocol/mod.ts";
import {
  type DesiredEndpoint,
  type DesiredNetwork,
  DETOUR_DEVICES,
  endpointOfAlias,
  networkAlias,
  type RemoteEndpoint,
  sendingDevice,
  virtualNeighboursOf,
} from "../round/mod.ts";
import { ipv6AddressesOf } from "./ipv6.ts";
import { type CheckedEntries, isOurs, type Sandbox, type VxlanEntry } from "./model.ts";
import type { Device, Operation } from "./operation.ts";
import { type EntryPlan, planCopies } from "./plan_copies.ts";

/** The endpoints of this host on one network, by the names of their ports. */
export type EndpointsByPort = ReadonlyMap<string, DesiredEndpoint>;

/** One of a network's VXLAN devices, with the entries that it should have and those that it has. */
interface Side {
  readonly side: Reach["side"];
  readonly device: Device;
  readonly remotes: readonly RemoteEndpoint[];
  readonly found: ReadonlyMap<MacText, VxlanEntry>;
}

/** A VXLAN device that answers ARP and solicitations, with the neighbours that it has. */
interface Responder {
  readonly device: Device;
  readonly found: ReadonlyMap<string, MacText>;
}

/** The part of a sandbox that a plan looks at, and the remote endpoints that belong in this part. */
interface Scope {
  readonly near: readonly RemoteEndpoint[];
  readonly far: readonly RemoteEndpoint[];
  readonly sandbox: Sandbox;
}

const NO_REMOTES: Table<RemoteEndpoint> = tableOf([]);
const BY_VTEP = grouping<RemoteEndpoint>(({ vtepAddress }) => [vtepAddress]);

/**
 * Plans forwarding entries and neighbours for a network's remote endpoints, and removes those of endpoints
 * that are gone. The entries of local endpoints are planned with their ports. Pure.
 *
 * An ARP request or a neighbour solicitation is flooded, so it reaches the VXLAN device, which answers from its
 * neighbours, also for endpoints in other sites. Only on a network with multicast do the devices forward other broadcasts.
 *
 * @param vxlan the device of the network; it may not exist yet
 * @param far its second device; null when it has no endpoint in a different site
 * @param checked limits the plan to what has changed since; null: it goes over all entries
 */
export function planEntries(
  network: DesiredNetwork,
  endpoints: EndpointsByPort,
  whole: Sandbox,
  vxlan: Device,
  far: Device | null = null,
  checked: CheckedEntries | null = null,
): EntryPlan {
  const farRemotes = (far && network.far?.remotes) ?? NO_REMOTES;
  const scope = checked === null || touchesRemote(checked, whole)
    ? { near: walk(network.remotes), far: walk(farRemotes), sandbox: whole }
    : changedSince(checked, network, whole);
  const { sandbox } = scope;
  const sides: Side[] = [{
    side: "near",
    device: vxlan,
    remotes: scope.near,
    found: sandbox.vxlanEntries,
  }];
  if (far !== null) {
    sides.push({ side: "far", device: far, remotes: scope.far, found: sandbox.farEntries });
  }
  const { switchover } = network;
  if (switchover) sides.push(...sides.map((one) => detourOf(one, sandbox)));
  const sends = ({ side, device }: Side): boolean =>
    sendingDevice(side, switchover?.step).name === device.name;
  const remotes = new Set<MacText>();
  const { balancer } = network;
  const virtual = balancer === undefined ? [] : virtualNeighboursOf(balancer);
  const wantedNeighbours = new Set(virtual.map(({ ip }) => ip));
  for (const side of sides) {
    for (const remote of side.remotes) {
      remotes.add(remote.mac);
      for (const ip of addressesOf(remote)) wantedNeighbours.add(ip);
    }
  }
  const removals: Operation[] = [];
  const alias = networkAlias(network.id);
  for (const [mac, { port, state }] of sandbox.bridgeEntries) {
    if (state === "permanent" || remotes.has(mac)) continue;
    if (mac === balancer?.frontMac || mac === balancer?.backMac) continue;
    const link = sandbox.links.get(port);
    if (link === undefined || endpoints.get(link.name)?.mac === mac) continue;
    if (!isOurs(link, alias) && endpointOfAlias(link.alias) === null) continue;
    removals.push({ kind: "delete-bridge-entry", mac, device: { index: port, name: link.name } });
  }
  for (const { device, remotes: ofSide, found } of sides) {
    const wanted = far === null ? remotes : new Set(ofSide.map(({ mac }) => mac));
    for (const mac of found.keys()) {
      if (!wanted.has(mac)) removals.push({ kind: "delete-vxlan-entry", mac, device });
    }
  }
  const responders = respondersOf(network, sandbox, vxlan);
  for (const { device, found } of responders) {
    for (const ip of found.keys()) {
      if (!wantedNeighbours.has(ip)) removals.push({ kind: "delete-neighbour", ip, device });
    }
  }
  const copies = sides.map((one) => {
    const { side, device } = one;
    const all = side === "near" ? network.remotes : farRemotes;
    const hosts = network.multicast && sends(one) ? walk(BY_VTEP.all(all)).map(({ id }) => id) : [];
    return planCopies(hosts, sandbox.copies.get(device.index), device);
  });
  const ended = copies.flatMap((plan) => plan.removals);
  return {
    removals: switchover ? removals : [...ended, ...removals],
    additions: [
      ...sides.flatMap((side) => planRemotes(side, sandbox, sends(side) ? responders : null)),
      ...copies.flatMap((plan) => plan.additions),
      // Copies that move to a different device have no gap.
      ...switchover ? ended : [],
      ...virtual.flatMap(({ ip, mac }) => planNeighbour(ip, mac, responders)),
    ],
  };
}

/** A switchover replaces the network's own device, and the agent may die halfway. So the detour answers, too. */
function respondersOf(
  { switchover }: DesiredNetwork,
  { links, neighbours, detourNeighbours }: Sandbox,
  { index, name }: Device,
): readonly Responder[] {
  const own = { device: { index, name }, found: neighbours };
  if (switchover === undefined) return [own];
  const device = DETOUR_DEVICES.near;
  const found = links.has(device.index) ? detourNeighbours : undefined;
  return [own, { device, found: found ?? new Map() }];
}

function planNeighbour(ip: string, mac: MacText, responders: readonly Responder[]): Operation[] {
  return responders.filter(({ found }) => found.get(ip) !== mac)
    .map(({ device }) => ({ kind: "replace-neighbour", ip, mac, device }));
}

function detourOf({ side, remotes }: Side, { links, detourEntries }: Sandbox): Side {
  const device = DETOUR_DEVICES[side];
  const found = links.has(device.index) ? detourEntries?.get(device.index) : undefined;
  return { side, device, remotes, found: found ?? new Map() };
}

/** Whether a local port has had the MAC address of a remote endpoint. That endpoint need not be among the changes, but keeps its entries. */
function touchesRemote(
  { localMacs }: CheckedEntries,
  { vxlanEntries, farEntries }: Sandbox,
): boolean {
  return [...localMacs].some((mac) => vxlanEntries.has(mac) || farEntries.has(mac));
}

/** All other entries are as the last plan has left them: no two endpoints of a network share an address. */
function changedSince(checked: CheckedEntries, network: DesiredNetwork, sandbox: Sandbox): Scope {
  const before = checked.network;
  const near = changesBetween(before.remotes, network.remotes);
  const far = changesBetween(before.far?.remotes ?? NO_REMOTES, network.far?.remotes ?? NO_REMOTES);
  const changed = [...near.removed, ...near.added, ...far.removed, ...far.added];
  const balancers = [before, network].flatMap(({ balancer }) => balancer ?? []);
  const macs = [
    ...changed.map(({ mac }) => mac),
    ...balancers.flatMap(({ frontMac, backMac }) => [frontMac, backMac]),
    ...checked.localMacs,
  ];
  const ips = [
    ...changed.flatMap(addressesOf),
    ...balancers.flatMap(virtualNeighboursOf).map(({ ip }) => ip),
  ];
  return {
    near: near.added,
    far: far.added,
    sandbox: {
      ...sandbox,
      bridgeEntries: only(macs, sandbox.bridgeEntries),
      vxlanEntries: only(macs, sandbox.vxlanEntries),
      farEntries: only(macs, sandbox.farEntries),
      detourEntries: new Map(
        [...sandbox.detourEntries ?? []].map(([index, entries]) => [index, only(macs, entries)]),
      ),
      neighbours: only(ips, sandbox.neighbours),
      detourNeighbours: only(ips, sandbox.detourNeighbours ?? new Map()),
    },
  };
}

function only<Value>(
  keys: readonly string[],
  all: ReadonlyMap<string, Value>,
): ReadonlyMap<string, Value> {
  const some = new Map<string, Value>();
  for (const key of keys) {
    const value = all.get(key);
    if (value !== undefined) some.set(key, value);
  }
  return some;
}

/** @param responders null: the bridge sends by a different device of this side */
function planRemotes(
  { remotes, found, device: { index, name } }: Side,
  sandbox: Sandbox,
  responders: readonly Responder[] | null,
): Operation[] {
  const device = { index, name };
  const additions: Operation[] = [];
  for (const remote of remotes) {
    const { mac, vtepAddress } = remote;
    const entry = found.get(mac);
    if (entry?.vtepAddress !== vtepAddress || entry.state !== "permanent") {
      additions.push({ kind: "replace-vxlan-entry", mac, vtepAddress, device });
    }
    if (responders === null) continue;
    for (const ip of addressesOf(remote)) additions.push(...planNeighbour(ip, mac, responders));
    if (!isBridgeEntryRight(mac, sandbox, device)) {
      additions.push({ kind: "replace-bridge-entry", mac, device });
    }
  }
  return additions;
}

function addressesOf(remote: RemoteEndpoint): readonly string[] {
  if (remote.ip6 === undefined) return [remote.ip];
  return [remote.ip, ...ipv6AddressesOf(remote).map(({ ip }) => ip)];
}

/** Plans the entry with which the bridge sends frames for a MAC address to one port only. */
export function planBridgeEntry(mac: MacText, sandbox: Sandbox, device: Device): Operation[] {
  return isBridgeEntryRight(mac, sandbox, device)
    ? []
    : [{ kind: "replace-bridge-entry", mac, device }];
}

function isBridgeEntryRight(mac: MacText, sandbox: Sandbox, device: Device): boolean {
  const entry = sandbox.bridgeEntries.get(mac);
  return entry?.port === device.index && entry.state === "static";
}
