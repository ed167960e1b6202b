/**
 * The holders' stances on ChaCha20-Poly1305. A stance changes with a new epoch, so that a pair changes its cipher as it changes
 * its keys: without a lost packet.
 */
import { type Id, present } from "../../../base/mod.ts";
import { withStance } from "../../../lib/esp/mod.ts";
import type { KeyHolder, NetworkKeys, NodeFacts } from "../../../model/mod.ts";
import type { Tables } from "../tables.ts";
import { holderOf, newestEpoch } from "./holders.ts";

/** Gives the epoch that has just begun the present stance of each holder. */
export function withNewStances(tables: Tables, keys: NetworkKeys): NetworkKeys {
  const live = keys.epochs.map(({ epoch }) => epoch);
  const from = newestEpoch(keys);
  return { ...keys, holders: keys.holders.map((holder) => follow(tables, holder, from, live)) };
}

/** A new holder has no SAs yet, so its stance holds for all epochs. */
export function withFirstStances(
  tables: Tables,
  keys: NetworkKeys,
  newHolders: ReadonlySet<Id>,
): NetworkKeys {
  if (tables.requireCluster().settings.cipher !== "auto") return keys;
  const holders = keys.holders.map((holder) =>
    newHolders.has(holder.nodeId) ? follow(tables, holder, 1, []) : holder
  );
  return { ...keys, holders };
}

/**
 * A host that has lost the cipher, by an older program or a different kernel, cannot wait for the next epoch. Its pairs
 * replace their SAs at once. That is safe, because each cipher has keys of its own.
 *
 * @returns whether a holder has changed
 */
export function dropLostStances(
  tables: Tables,
  nodeId: Id,
  { chacha = "none" }: NodeFacts,
): boolean {
  if (chacha !== "none") return false;
  const ids = new Set([
    ...tables.keys.heldBy(nodeId),
    ...tables.transit ? [tables.transit.id] : [],
  ]);
  let hasChanged = false;
  for (const id of ids) {
    const keys = present(tables.keysOf(id), "The keys of a holder");
    const own = holderOf(keys, nodeId);
    if (own?.chacha === undefined) continue;
    const { chacha: _, ...plain } = own;
    tables.putKeys(id, { ...keys, holders: keys.holders.map((one) => one === own ? plain : one) });
    hasChanged = true;
  }
  return hasChanged;
}

function follow(
  tables: Tables,
  holder: KeyHolder,
  from: number,
  live: readonly number[],
): KeyHolder {
  const isAllowed = tables.requireCluster().settings.cipher === "auto";
  const stance = (isAllowed ? tables.nodes.get(holder.nodeId)?.facts.chacha : undefined) ?? "none";
  const chacha = withStance(holder.chacha, { from, stance }, live);
  if (chacha === holder.chacha) return holder;
  const { chacha: _, ...plain } = holder;
  return { ...plain, ...(chacha && { chacha }) };
}
