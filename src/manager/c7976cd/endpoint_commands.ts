/** What c7976cd did with the commands about endpoints. */
import { formatMac } from "../../base/mod.ts";
import type { Body } from "./bodies.ts";
import { isAllowed, newestEpoch } from "./network_commands.ts";
import { find, ipv4Of, needRevision, numberOf, type OldTables, type Run } from "./tables.ts";
import type { OldEndpoint } from "./types.ts";
import { need } from "./values.ts";

type NewEndpoint = Body<"endpoints.create">["endpoints"][number];

/** Takes a name or an address for an endpoint of the command. False: an earlier one of them has it. */
type Claim = (endpoint: NewEndpoint, what: string | number) => boolean;

export const createEndpoints: Run<"endpoints.create"> = (tables, { endpoints: asked }) => {
  const [claimName, claimIp, claimMac] = [claims(), claims(), claims()];
  for (const [place, one] of asked.entries()) {
    need(!tables.endpoints.has(one.id) && asked.findIndex(({ id }) => id === one.id) === place);
    const { allowedNodes, keys } = find(tables.networks, { id: one.networkId });
    const node = find(tables.nodes, { id: one.nodeId });
    need(isAllowed(allowedNodes, node), "node-not-allowed");
    need(keys === null || node.facts.encryption === "ok", "encryption-unavailable");
    if (one.name === undefined) continue;
    need(!tables.use(one.networkId).names.has(one.name) && claimName(one, one.name), "name-taken");
  }
  // Chosen addresses come first, so that no automatic one takes them.
  const made = asked.map((one) => ({ one, ip: chosenAddress(tables, one, claimIp) }))
    .map(({ one, ip }) => ({ one, ip: ip ?? freeAddress(tables, one, claimIp) }))
    .map(({ one, ip }) => ({ one, ip, mac: macOf(tables, one, ip, claimMac) }));
  const revision = tables.change();
  const endpoints = made.map(({ one, ip, mac }): OldEndpoint => {
    if (one.ip === undefined) tables.use(one.networkId).lowestFree = ip + 1;
    const name = one.name ?? null;
    return { ...one, name, ip: ipv4Of(ip), mac, createdAtMs: tables.timeMs, revision };
  });
  for (const endpoint of endpoints) tables.addEndpoint(endpoint);
  for (const endpoint of endpoints) updateHolder(tables, endpoint);
  return { endpoints };
};

export const deleteEndpoints: Run<"endpoints.delete"> = (tables, { ids, ifRevision }) => {
  const found = [...new Set(ids)].flatMap((id) => tables.endpoints.get(id) ?? []);
  for (const { revision } of found) needRevision(revision, ifRevision);
  if (found.length > 0) tables.change();
  for (const endpoint of found) tables.deleteEndpoint(endpoint);
  for (const endpoint of found) updateHolder(tables, endpoint);
  return { ids: found.map(({ id }) => id) };
};

function claims(): Claim {
  const taken = new Set<string>();
  return ({ networkId }, what) => taken.size < taken.add(`${networkId} ${what}`).size;
}

function chosenAddress(tables: OldTables, one: NewEndpoint, claim: Claim): number | null {
  if (one.ip === undefined) return null;
  const { start, end, ips } = tables.use(one.networkId);
  const ip = numberOf(one.ip);
  need(ip >= start && ip < end, "address-outside-subnet");
  need(ip >= start + 2 && ip < end - 1);
  need(!ips.has(ip) && claim(one, ip), "address-taken");
  return ip;
}

function freeAddress(tables: OldTables, one: NewEndpoint, claim: Claim): number {
  const { start, end, ips, lowestFree } = tables.use(one.networkId);
  for (let ip = Math.max(lowestFree, start + 2);; ip++) {
    need(ip < end - 1, "subnet-exhausted");
    if (!ips.has(ip) && claim(one, ip)) return ip;
  }
}

/** The default is `02`, the VNI's low byte and the address. The default of a different address cannot be chosen. */
function macOf(tables: OldTables, one: NewEndpoint, ip: number, claim: Claim): string {
  const { start, end, macs } = tables.use(one.networkId);
  const { vni } = find(tables.networks, { id: one.networkId });
  const own = formatMac(Uint8Array.of(2, vni, ip >>> 24, ip >>> 16, ip >>> 8, ip));
  if (one.mac === undefined) return own;
  const owner = parseInt(one.mac.slice(6).replaceAll(":", ""), 16);
  const isDefault = one.mac.startsWith(own.slice(0, 6)) && owner >= start && owner < end;
  need(!isDefault || owner === ip, "mac-taken");
  need(!macs.has(one.mac) && claim(one, one.mac), "mac-taken");
  return one.mac;
}

/** A node holds a network's keys from its first endpoint on, and has left with its last one. */
function updateHolder(tables: OldTables, { networkId, nodeId }: OldEndpoint): void {
  const network = find(tables.networks, { id: networkId });
  const { keys } = network;
  if (keys === null) return;
  const before = keys.holders.find((holder) => holder.nodeId === nodeId);
  const isAttached = tables.use(networkId).nodes.has(nodeId);
  if (isAttached === (before?.leftAtEpoch === null)) return;
  const holder = isAttached || before === undefined
    ? { nodeId, since: tables.revision, leftAtEpoch: null }
    : { ...before, leftAtEpoch: newestEpoch(keys) };
  const holders = [...keys.holders.filter((other) => other !== before), holder]
    .sort((left, right) => left.nodeId < right.nodeId ? -1 : 1);
  const formerHolders = keys.formerHolders.filter((id) => id !== nodeId);
  tables.networks.set(networkId, { ...network, keys: { ...keys, holders, formerHolders } });
}
