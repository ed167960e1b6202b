import { decodeBase64url, type Id } from "../../../base/mod.ts";
import { EPOCH_TAGS, epochTag, isWeakKey, LIVE_EPOCHS_MAX, SLOTS } from "../../../lib/esp/mod.ts";
import type { BootKey, Network, NetworkKeys, Node, WaitingNumber } from "../../../model/mod.ts";
import type { Decide } from "../decision.ts";
import { reject, rejectValue } from "../rejected.ts";
import type { Tables } from "../tables.ts";
import { beginEpoch, everyHolder, newestEpoch, retire } from "./holders.ts";
import { withNewStances } from "./stances.ts";

/** An encrypted network, or the transit keys. */
interface Keyed {
  readonly id: Id;
  /** For people. */
  readonly name: string;
  readonly keys: NetworkKeys;
}

export const rotateNetwork: Decide<"network.rotate"> = (tables, body) => {
  const network = findEncrypted(tables, body.id);
  const rotate = planRotation(tables, network, body);
  return {
    commit: () => ({
      value: { ...network, keys: rotate() },
      // Nodes that have left keep their SAs, and get no new secret.
      touched: { nodes: tables.networkIndex(network.id).nodes.keys() },
    }),
  };
};

export const retireEpochs: Decide<"network.retire"> = (tables, { id, epochs }) => {
  const network = findEncrypted(tables, id);
  const retire = planRetirement(tables, network, epochs);
  if (retire === null) return { value: network };
  return {
    commit: () => ({
      value: { ...network, keys: retire() },
      touched: { nodes: network.keys.holders.map(({ nodeId }) => nodeId) },
    }),
  };
};

/** Returns the function that begins an epoch. @throws {Rejected} when it cannot begin */
export function planRotation(
  tables: Tables,
  { id, name, keys }: Keyed,
  { epoch, secret }: { readonly epoch: number; readonly secret: string },
): () => NetworkKeys {
  const newest = newestEpoch(keys);
  const refuse = (why: string): never =>
    reject("epoch-conflict", `Cannot start epoch ${epoch} of ${name}: ${why}`, {
      field: "/epoch",
      details: { newest },
    });
  if (epoch <= newest || epoch > newest + EPOCH_TAGS) refuse(`the newest epoch is ${newest}`);
  if (keys.epochs.some((one) => epochTag(epoch) === epochTag(one.epoch))) {
    refuse("a live epoch has the same SPI tag");
  }
  if (keys.epochs.length >= LIVE_EPOCHS_MAX) {
    refuse(`${LIVE_EPOCHS_MAX} epochs are live, so one must be retired first`);
  }
  return () => {
    const next = withNewStances(tables, beginEpoch(keys, epoch, tables.now));
    tables.putKeys(id, next);
    tables.keys.setSecrets(id, new Map([[epoch, secret], ...tables.keys.secretsOf(id)]));
    return next;
  };
}

/** Returns the function that retires epochs; null: none of them is live. @throws {Rejected} for the newest */
export function planRetirement(
  tables: Tables,
  { id, name, keys }: Keyed,
  epochs: readonly number[],
): (() => NetworkKeys) | null {
  const newest = newestEpoch(keys);
  if (epochs.includes(newest)) {
    reject(
      "epoch-conflict",
      `Epoch ${newest} is the newest epoch of ${name}, and cannot end until the next one begins`,
      { field: "/epochs", details: { newest } },
    );
  }
  const retired = new Set(
    keys.epochs.map(({ epoch }) => epoch).filter((one) => epochs.includes(one)),
  );
  if (retired.size === 0) return null;
  return () => {
    const next = retire(keys, retired);
    const secrets = [...tables.keys.secretsOf(id)].filter(([epoch]) => !retired.has(epoch));
    tables.putKeys(id, next);
    tables.keys.setSecrets(id, new Map(secrets));
    return next;
  };
}

/** The slot that new keys get. @throws {Rejected} when there is none */
export function freeSlot(tables: Tables): number {
  const slot = tables.keys.slots.peek();
  if (slot !== null) return slot;
  reject(
    "slots-exhausted",
    `All ${SLOTS} encrypted network slots are in use, or reserved until hosts confirm that ` +
      "their SAs are deleted. " +
      "Delete unused networks, and remove nodes that are permanently gone",
    { field: "/encryption" },
  );
}

export const publishKey: Decide<"node.publish-key"> = (tables, { id, incarnation, bootKey }) => {
  const node = tables.nodes.get(id);
  if (node === undefined) reject("not-found", `There is no node ${id}`, { field: "/id" });
  const cluster = tables.requireCluster();
  if (incarnation !== cluster.incarnation) {
    reject(
      "stale-key",
      `The boot key of ${node.facts.hostname} is of a different incarnation of the cluster. ` +
        "It must create a new one",
      { field: "/incarnation" },
    );
  }
  // Every peer would fail to make its SAs for this node, and so never report an epoch as installed.
  if (isWeakKey(decodeBase64url(bootKey.publicKey))) {
    rejectValue("/bootKey/publicKey", "The boot key is a point of low order");
  }
  const committed = node.bootKey;
  if (committed !== null) {
    const { publicKey, bootId } = bootKey;
    const same = committed.publicKey === publicKey;
    if (same && committed.bootId === bootId && committed.incarnation === incarnation) {
      return { value: { id } };
    }
    requireNewKey(node, committed, bootKey);
  }
  return {
    commit: (revision) => {
      tables.putNode({ ...node, bootKey: { ...bootKey, incarnation, revision }, revision });
      return { value: { id }, touched: { nodes: withSharedKeys(tables, id) } };
    },
  };
};

export const freeNumbers: Decide<"numbers.free"> = (tables, { slots, indexes, upTo }) => {
  const asked = [
    ...slots.map((number) => ({ kind: "slot" as const, number })),
    ...indexes.map((number) => ({ kind: "index" as const, number })),
  ];
  const found = new Set<WaitingNumber>();
  for (const one of asked) {
    const waiting = tables.keys.find(one);
    if (waiting !== undefined && waiting.revision <= upTo) found.add(waiting);
  }
  const value = { slots: numbersOf("slot", found), indexes: numbersOf("index", found) };
  if (found.size === 0) return { value };
  return {
    commit: () => {
      for (const waiting of found) tables.keys.endWait(waiting);
      // The `goneUpTo` of these nodes has changed.
      return { value, touched: { nodes: [...found].flatMap(({ nodes }) => nodes) } };
    },
  };
};

/**
 * All nodes whose projection shows this holder's boot key, and the holder itself. Nodes that have left a
 * network see only the addresses of its holders: see {@linkcode withSharedNetworks}.
 */
export function withSharedKeys(tables: Tables, nodeId: Id): Set<Id> {
  const nodes = new Set<Id>([nodeId, ...sharingTransit(tables, nodeId)]);
  for (const networkId of tables.keys.heldBy(nodeId)) {
    for (const other of tables.networkIndex(networkId).nodes.keys()) nodes.add(other);
  }
  return nodes;
}

/** All nodes that have, or had, keys in common with the node, and the node itself. */
export function withSharedNetworks(tables: Tables, nodeId: Id): Set<Id> {
  const nodes = new Set<Id>([nodeId, ...sharingTransit(tables, nodeId)]);
  for (const networkId of tables.keys.heldBy(nodeId)) {
    const keys = tables.networks.get(networkId)?.keys ?? null;
    for (const other of keys === null ? [] : everyHolder(keys)) nodes.add(other);
  }
  return nodes;
}

function sharingTransit({ transit }: Tables, nodeId: Id): readonly Id[] {
  const holders = transit === null ? [] : everyHolder(transit.keys);
  return holders.includes(nodeId) ? holders : [];
}

/**
 * A boot key is used for only one boot of one kernel, in one incarnation. Otherwise keys that were already
 * used would be derived again. A report that comes late, or from a copy of the machine, changes nothing.
 */
function requireNewKey(
  { facts: { hostname } }: Node,
  committed: BootKey,
  { publicKey, reportNumber }: Pick<BootKey, "publicKey" | "reportNumber">,
): void {
  if (committed.publicKey === publicKey) {
    reject(
      "stale-key",
      `${hostname} has used this boot key before, with a different boot or in a different ` +
        "incarnation. It must create a new one",
      { field: "/bootKey/publicKey" },
    );
  }
  if (reportNumber <= committed.reportNumber) {
    reject(
      "stale-key",
      `Report ${reportNumber} of ${hostname} is not after ${committed.reportNumber}, with which its ` +
        "present boot key came: it is late, or the machine was copied or restored",
      { field: "/bootKey/reportNumber" },
    );
  }
}

function findEncrypted(tables: Tables, id: Id): Network & Keyed {
  const network = tables.networks.get(id);
  if (network === undefined) reject("not-found", `There is no network ${id}`, { field: "/id" });
  const { keys } = network;
  if (keys === null) {
    reject(
      "not-encrypted",
      `${network.name} is not encrypted, so it has no keys to rotate`,
      { field: "/id" },
    );
  }
  return { ...network, keys };
}

function numbersOf(kind: WaitingNumber["kind"], all: ReadonlySet<WaitingNumber>): number[] {
  return [...all].filter((one) => one.kind === kind).map(({ number }) => number);
}
