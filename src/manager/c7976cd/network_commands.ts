/** What c7976cd did with the commands about networks and their keys. */
import { canonicalJson, type Id, present } from "../../base/mod.ts";
import { find, ipv4Of, type OldTables, type Range, rangeOf, type Run } from "./tables.ts";
import type { OldNetwork, OldNetworkKeys, OldNode } from "./types.ts";
import { need } from "./values.ts";

/** Maximum distance from the oldest live epoch to a new one. */
const MAX_EPOCH_SPAN = 5;

const hostRangesByFacts = new WeakMap<OldNode["facts"], readonly Range[]>();

export const createNetwork: Run<"network.create"> = (tables, body) => {
  const { id, name, labels, allowedNodes, encryption } = body;
  const { networks, numbers, timeMs } = tables;
  need(!networks.has(id));
  need(!networks.values().some((other) => other.name === name), "name-taken");
  needMembers(tables, allowedNodes);
  const subnet = body.subnet === undefined ? freeSubnet(tables) : chosenSubnet(tables, body.subnet);
  need(!numbers.vni.isExhausted, "vnis-exhausted");
  need(encryption === undefined || !numbers.slot.isExhausted, "slots-exhausted");
  const network: OldNetwork = {
    id,
    name,
    vni: numbers.vni.take(),
    subnet,
    labels,
    mtuBytes: body.mtuBytes ?? null,
    allowedNodes,
    keys: encryption === undefined ? null : {
      slot: numbers.slot.take(),
      rotationIntervalMs: encryption.rotationIntervalMs ?? null,
      epochs: [],
      holders: [],
      formerHolders: [],
      rotation: "by-interval",
    },
    createdAtMs: timeMs,
    revision: tables.change(),
  };
  tables.addNetwork(network);
  return encryption === undefined ? network : beginEpoch(tables, id, 1, encryption.secret);
};

export const updateNetwork: Run<"network.update"> = (tables, body) => {
  const network = find(tables.networks, body);
  const { id, ifRevision: _, rotationIntervalMs, ...given } = body;
  let { keys } = network;
  if (rotationIntervalMs !== undefined) keys = { ...keysOf(network), rotationIntervalMs };
  if (given.allowedNodes !== undefined) {
    needMembers(tables, given.allowedNodes);
    for (const nodeId of tables.use(id).nodes.keys()) {
      need(isAllowed(given.allowedNodes, find(tables.nodes, { id: nodeId })), "in-use");
    }
  }
  const textOf = ({ labels, mtuBytes, allowedNodes, keys }: OldNetwork): string =>
    canonicalJson([labels, mtuBytes, allowedNodes, keys?.rotationIntervalMs ?? null]);
  const updated = { ...network, ...given, keys };
  if (textOf(updated) === textOf(network)) return network;
  return put(tables, { ...updated, revision: tables.change() });
};

export const deleteNetwork: Run<"network.delete"> = (tables, body) => {
  const { id, vni, keys } = find(tables.networks, body);
  need(tables.use(id).nodes.size === 0, "in-use");
  tables.change();
  for (const table of [tables.networks, tables.uses, tables.secrets]) table.delete(id);
  tables.numbers.vni.release(vni);
  if (keys !== null) tables.release("slot", keys.slot, holdersOf(keys));
  return { id };
};

export const rotateNetwork: Run<"network.rotate"> = (tables, { id, epoch, secret }) => {
  const keys = keysOf(find(tables.networks, { id }));
  need(epoch === newestEpoch(keys) + 1, "epoch-conflict");
  need(keys.epochs.every((live) => epoch - live.epoch <= MAX_EPOCH_SPAN), "epoch-conflict");
  tables.change();
  return beginEpoch(tables, id, epoch, secret);
};

export const retireEpochs: Run<"network.retire"> = (tables, { id, epochs }) => {
  const network = find(tables.networks, { id });
  const keys = keysOf(network);
  need(!epochs.includes(newestEpoch(keys)), "epoch-conflict");
  if (!keys.epochs.some(({ epoch }) => epochs.includes(epoch))) return network;
  tables.change();
  return endEpochs(tables, id, epochs);
};

export const freeNumbers: Run<"numbers.free"> = (tables, body) => {
  const found = (kind: string, numbers: readonly number[]) =>
    [...new Set(numbers)].flatMap((number) =>
      tables.waiting.filter((one) =>
        one.kind === kind && one.number === number && one.revision <= body.upTo
      )
    );
  const slots = found("slot", body.slots);
  const indexes = found("index", body.indexes);
  if (slots.length + indexes.length > 0) tables.change();
  for (const waiting of [...slots, ...indexes]) tables.endWait(waiting);
  return { slots: slots.map(({ number }) => number), indexes: indexes.map(({ number }) => number) };
};

function beginEpoch(tables: OldTables, id: Id, epoch: number, secret: string): OldNetwork {
  const network = find(tables.networks, { id });
  const keys = keysOf(network);
  const secrets = [{ epoch, secret }, ...tables.secrets.get(id)?.epochs ?? []];
  tables.secrets.set(id, { networkId: id, epochs: secrets });
  const epochs = [{ epoch, sinceMs: tables.timeMs }, ...keys.epochs];
  return put(tables, { ...network, keys: { ...keys, epochs, rotation: "by-interval" } });
}

/** A holder that has left becomes a former one when no epoch of its time lives. */
function endEpochs(tables: OldTables, id: Id, ended: readonly number[]): OldNetwork {
  const network = find(tables.networks, { id });
  const keys = keysOf(network);
  const lives = ({ epoch }: { readonly epoch: number }): boolean => !ended.includes(epoch);
  const secrets = present(tables.secrets.get(id), "the secrets").epochs.filter(lives);
  tables.secrets.set(id, { networkId: id, epochs: secrets });
  const epochs = keys.epochs.filter(lives);
  const oldest = present(epochs.at(-1), "the oldest epoch").epoch;
  const gone = keys.holders.filter(({ leftAtEpoch }) => (leftAtEpoch ?? oldest) < oldest);
  const holders = keys.holders.filter((holder) => !gone.includes(holder));
  const formerHolders = [...keys.formerHolders, ...gone.map(({ nodeId }) => nodeId)].sort();
  return put(tables, { ...network, keys: { ...keys, epochs, holders, formerHolders } });
}

export function newestEpoch({ epochs }: OldNetworkKeys): number {
  return present(epochs[0], "the newest epoch").epoch;
}

/** All nodes that may have SAs of a network. */
export function holdersOf({ holders, formerHolders }: OldNetworkKeys): Id[] {
  return [...holders.map(({ nodeId }) => nodeId), ...formerHolders];
}

export function isAllowed(
  allowed: OldNetwork["allowedNodes"],
  node: Pick<OldNode, "id" | "labels">,
): boolean {
  if (allowed === "any" || allowed.ids.includes(node.id)) return true;
  const wanted = Object.entries(allowed.labels);
  return wanted.length > 0 && wanted.every(([key, value]) => node.labels[key] === value);
}

function put(tables: OldTables, network: OldNetwork): OldNetwork {
  tables.networks.set(network.id, network);
  return network;
}

function keysOf({ keys }: OldNetwork): OldNetworkKeys {
  need(keys !== null, "not-encrypted");
  return keys;
}

function needMembers(tables: OldTables, allowed: OldNetwork["allowedNodes"]): void {
  need(allowed === "any" || allowed.ids.every((id) => tables.nodes.has(id)), "not-found");
}

/** The lowest subnet of the pool that overlaps no network, and no route or address of a host. */
function freeSubnet(tables: OldTables): string {
  const { addressPool, subnetPrefixLength } = tables.requireCluster().settings;
  const pool = rangeOf(addressPool);
  const size = 2 ** (32 - subnetPrefixLength);
  const taken = [...tables.uses.values(), ...hostRanges(tables)].sort((a, b) => a.start - b.start);
  let { start } = pool;
  for (const range of taken) {
    if (overlap(range, { start, end: start + size })) start = Math.ceil(range.end / size) * size;
  }
  need(start + size <= pool.end, "pool-exhausted");
  return `${ipv4Of(start)}/${subnetPrefixLength}`;
}

function chosenSubnet(tables: OldTables, subnet: string): string {
  const chosen = rangeOf(subnet);
  need(!tables.uses.values().some((range) => overlap(range, chosen)), "subnet-taken");
  need(!hostRanges(tables).some((range) => overlap(range, chosen)), "subnet-in-use-on-host");
  return subnet;
}

function hostRanges(tables: OldTables): Range[] {
  return [...tables.nodes.values()].flatMap(({ facts }) => {
    const addresses = [facts.vtepAddress, facts.controlAddress.replace(/:[0-9]+$/, "")];
    const ranges = hostRangesByFacts.get(facts) ??
      [...facts.hostRoutes, ...addresses.map((address) => `${address}/32`)]
        .filter((prefix) => !prefix.includes(":")).map(rangeOf);
    hostRangesByFacts.set(facts, ranges);
    return ranges;
  });
}

function overlap(one: Range, other: Range): boolean {
  return one.start < other.end && other.start < one.end;
}
