import type { MacText } from "../../base/mod.ts";
import { endpointOfAlias, networkAlias, portName } from "../names.ts";
import type { DesiredEndpoint, DesiredNetwork, RemoteEndpoint } from "../round/desired.ts";
import { isOurs, type Sandbox } from "./model.ts";
import type { Device, Operation } from "./operation.ts";

/** Changes of forwarding entries and neighbours. */
export interface EntryPlan {
  readonly removals: readonly Operation[];
  readonly additions: readonly Operation[];
}

/**
 * Plans forwarding entries and neighbours for a network's remote endpoints, and removes those of endpoints
 * that are gone. The entries of local endpoints are planned with their ports. Pure.
 *
 * An ARP request for a remote address is a broadcast, so it reaches the VXLAN device, which answers from its
 * neighbours. The device has no default entry, so it forwards no broadcast.
 *
 * @param vxlan the device of the network; it may not exist yet
 */
export function planEntries(
  network: DesiredNetwork,
  endpoints: readonly DesiredEndpoint[],
  sandbox: Sandbox,
  vxlan: Device,
): EntryPlan {
  const remotes = new Set<MacText>();
  for (const { mac } of network.remotes) remotes.add(mac);
  const removals: Operation[] = [];
  const ports = ourPorts(network, sandbox);
  const locals = new Map(endpoints.map(({ mac, id }) => [mac, portName(id)]));
  for (const [mac, { port, state }] of sandbox.bridgeEntries) {
    if (state === "permanent" || remotes.has(mac)) continue;
    const name = ports.get(port);
    if (name === undefined || locals.get(mac) === name) continue;
    removals.push({ kind: "delete-bridge-entry", mac, device: { index: port, name } });
  }
  for (const mac of sandbox.vxlanEntries.keys()) {
    if (!remotes.has(mac)) removals.push({ kind: "delete-vxlan-entry", mac, device: vxlan });
  }
  const wantedNeighbours = new Set<string>();
  for (const { ip } of network.remotes) wantedNeighbours.add(ip);
  for (const ip of sandbox.neighbours.keys()) {
    if (!wantedNeighbours.has(ip)) removals.push({ kind: "delete-neighbour", ip, device: vxlan });
  }
  return { removals, additions: planRemotes(network.remotes, sandbox, vxlan) };
}

/** Names of the links that entries of ours may lead to, by ifindex. */
function ourPorts({ id }: DesiredNetwork, { links }: Sandbox): ReadonlyMap<number, string> {
  const alias = networkAlias(id);
  const ports = new Map<number, string>();
  for (const link of links.values()) {
    if (isOurs(link, alias) || endpointOfAlias(link.alias) !== null) {
      ports.set(link.index, link.name);
    }
  }
  return ports;
}

function planRemotes(
  remotes: readonly RemoteEndpoint[],
  sandbox: Sandbox,
  vxlan: Device,
): Operation[] {
  const device = { index: vxlan.index, name: vxlan.name };
  const additions: Operation[] = [];
  for (const { ip, mac, vtepAddress } of remotes) {
    const entry = sandbox.vxlanEntries.get(mac);
    if (entry?.vtepAddress !== vtepAddress || entry.state !== "permanent") {
      additions.push({ kind: "replace-vxlan-entry", mac, vtepAddress, device });
    }
    if (sandbox.neighbours.get(ip) !== mac) {
      additions.push({ kind: "replace-neighbour", ip, mac, device });
    }
    if (!isBridgeEntryRight(mac, sandbox, device)) {
      additions.push({ kind: "replace-bridge-entry", mac, device });
    }
  }
  return additions;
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
