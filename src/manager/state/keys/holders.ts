import { findOrdered, type Id, mergeOrdered, present, withoutShared } from "../../../base/mod.ts";
import type { KeyHolder, Moment, NetworkKeys, NodeFacts } from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";

/**
 * The nodes that may have SAs of an encrypted network. A node is one of them from its first endpoint on the
 * network until none of its SAs can be left:
 *
 *     (none) ─► attached ◄─► left ─► former ─► (the network is deleted, and the node has confirmed it)
 *                  ▲                   │
 *                  └───────────────────┘
 *
 * `left`: its SAs stay in its kernel, because a key is never installed twice and its endpoint may come back.
 * `former`: all epochs of which it has secrets are retired, so it is told to delete its SAs. Whether it has
 * done so is not known, because it may be switched off.
 */

/** Keys in their first epoch, without holders. */
export function firstKeys(slot: number, now: Moment, epoch = 1): NetworkKeys {
  return {
    slot,
    rotationIntervalMs: null,
    epochs: [{ epoch, since: now, supersededMs: null }],
    holders: [],
    formerHolders: [],
    rotation: "by-interval",
  };
}

/** The entry of a node among the holders, or null. */
export function holderOf({ holders }: NetworkKeys, id: Id): KeyHolder | null {
  return findOrdered(holders, ({ nodeId }) => nodeId, id);
}

/** Whether a node's agent tells peers its boot key without a leader. Then they need the key of its certificate. */
export function exchangesKeys({ featureLevel }: NodeFacts): boolean {
  return featureLevel >= Level.edge;
}

/** Whether it also tells them its address and its places. Then all peers need that key, on any network. */
export function signsStatements({ featureLevel }: NodeFacts): boolean {
  return featureLevel >= Level.services;
}

/** The newest epoch. There always is one. */
export function newestEpoch({ epochs }: NetworkKeys): number {
  return present(epochs[0], "The newest epoch").epoch;
}

/** All nodes that may still have SAs of the network. */
export function everyHolder({ holders, formerHolders }: NetworkKeys): Id[] {
  return [...holders.map(({ nodeId }) => nodeId), ...formerHolders];
}

/** The nodes whose entries among the holders may differ. */
export function changedHolders(before: NetworkKeys | null, after: NetworkKeys | null): Set<Id> {
  const [old, now] = [before?.holders ?? [], after?.holders ?? []];
  const idOf = ({ nodeId }: KeyHolder): Id => nodeId;
  return new Set([...withoutShared(old, now, idOf), ...withoutShared(now, old, idOf)].map(idOf));
}

/** These nodes now have an endpoint on the network, and had none before. */
export function attach(keys: NetworkKeys, nodeIds: ReadonlySet<Id>, revision: number): NetworkKeys {
  const earlier = new Set([...nodeIds].flatMap((id) => holderOf(keys, id) ?? []));
  const others = earlier.size === 0
    ? keys.holders
    : keys.holders.filter((one) => !earlier.has(one));
  const attached = [...nodeIds].sort().map((nodeId) => ({
    ...holderOf(keys, nodeId),
    nodeId,
    since: revision,
    leftAtEpoch: null,
  }));
  return {
    ...keys,
    holders: mergeOrdered(others, attached, ({ nodeId }) => nodeId),
    formerHolders: keys.formerHolders.filter((nodeId) => !nodeIds.has(nodeId)),
  };
}

/** The last endpoints of these nodes on the network were deleted. */
export function leave(keys: NetworkKeys, nodeIds: ReadonlySet<Id>): NetworkKeys {
  const leftAtEpoch = newestEpoch(keys);
  return {
    ...keys,
    holders: keys.holders.map((holder) =>
      nodeIds.has(holder.nodeId) ? { ...holder, leftAtEpoch } : holder
    ),
  };
}

/** The node is no longer a member: a new epoch must make the secrets that it knows useless soon. */
export function remove(keys: NetworkKeys, nodeId: Id): NetworkKeys {
  const known = holderOf(keys, nodeId) !== null;
  return {
    ...keys,
    holders: keys.holders.filter((holder) => holder.nodeId !== nodeId),
    formerHolders: keys.formerHolders.filter((id) => id !== nodeId),
    rotation: known ? "due" : keys.rotation,
  };
}

/** A holder stays a member, but can no longer keep its SAs. If it comes back, it needs a new epoch. */
export function dismiss(keys: NetworkKeys, nodeId: Id): NetworkKeys {
  return { ...remove(keys, nodeId), formerHolders: [...keys.formerHolders, nodeId].sort() };
}

/** Begins an epoch, which is the newest from now on. */
export function beginEpoch(keys: NetworkKeys, epoch: number, now: Moment): NetworkKeys {
  const older = keys.epochs.map((one) => ({
    ...one,
    supersededMs: one.supersededMs ?? now.steadyMs,
  }));
  return {
    ...keys,
    epochs: [{ epoch, since: now, supersededMs: null }, ...older],
    rotation: "by-interval",
  };
}

/** Retires epochs. A node that left before the oldest live epoch becomes a former holder. */
export function retire(keys: NetworkKeys, retired: ReadonlySet<number>): NetworkKeys {
  const epochs = keys.epochs.filter(({ epoch }) => !retired.has(epoch));
  const oldest = present(epochs.at(-1), "The oldest epoch").epoch;
  const isGone = ({ leftAtEpoch }: KeyHolder) => leftAtEpoch !== null && leftAtEpoch < oldest;
  const gone = keys.holders.filter(isGone).map(({ nodeId }) => nodeId);
  return {
    ...keys,
    epochs,
    holders: keys.holders.filter((holder) => !isGone(holder)),
    formerHolders: [...keys.formerHolders, ...gone].sort(),
  };
}
