/**
 * The transit keys. They have a slot, epochs and holders as an encrypted network has. Their holders are all members that
 * can have far peers.
 */
import { type Id, present } from "../../../base/mod.ts";
import type { NetworkKeys, Node, Transit } from "../../../model/mod.ts";
import type { Decide, Decision } from "../decision.ts";
import { lackForSites } from "../nodes/site_index.ts";
import { reject, rejectValue } from "../rejected.ts";
import type { Tables } from "../tables.ts";
import { attach, dismiss, everyHolder, firstKeys, holderOf } from "./holders.ts";
import { freeSlot, planRetirement, planRotation } from "./keys.ts";
import { withFirstStances } from "./stances.ts";

const NAME = "the transit keys";

/** Whether there are packets that only the transit keys can encrypt. */
export function needsTransit(tables: Tables): boolean {
  return tables.sites.areSeveral || tables.hasEncryptedIngress;
}

export const openTransit: Decide<"transit.open"> = (tables, { id, secret }) => {
  // The leader has decided on an earlier state.
  if (tables.transit !== null || !needsTransit(tables)) return { value: {} };
  if (tables.networks.has(id)) rejectValue("/id", "A network with this ID already exists");
  const slot = freeSlot(tables);
  return change((revision) => {
    const able = [...tables.nodes.values()].filter(({ facts }) => lackForSites(facts) === null);
    const ids = new Set(able.map(({ id }) => id));
    const keys = withFirstStances(tables, attach(firstKeys(slot, tables.now), ids, revision), ids);
    tables.keys.slots.take(slot);
    tables.keys.setSecrets(id, new Map([[1, secret]]));
    tables.setTransit({ id, keys });
  });
};

export const closeTransit: Decide<"transit.close"> = (tables, { id }) => {
  if (tables.transit?.id !== id || needsTransit(tables)) return { value: {} };
  return change((revision) => discardTransit(tables, revision));
};

export const rotateTransit: Decide<"transit.rotate"> = (tables, body) =>
  change(planRotation(tables, { ...findTransit(tables, body.id), name: NAME }, body));

export const retireTransitEpochs: Decide<"transit.retire"> = (tables, { id, epochs }) => {
  const retire = planRetirement(tables, { ...findTransit(tables, id), name: NAME }, epochs);
  return retire === null ? { value: {} } : change(retire);
};

/** Hosts now delete their SAs. The slot is free when all have confirmed that. */
export function discardTransit(tables: Tables, revision: number): void {
  if (tables.transit === null) return;
  const { keys } = tables.transit;
  tables.setTransit(null);
  tables.keys.release({ kind: "slot", number: keys.slot }, revision, everyHolder(keys));
}

/** A member is new, or has new facts: it is a holder exactly while it can have far peers. */
export function followAbility(
  tables: Tables,
  { id, facts }: Pick<Node, "id" | "facts">,
  revision: number,
): void {
  const isAble = lackForSites(facts) === null;
  changeTransitKeys(tables, (keys) => {
    if (isAble === (holderOf(keys, id) !== null)) return keys;
    if (isAble) return attach(keys, new Set([id]), revision);
    // A spoke could repeat this at will. When it is back, it asks for the epoch that it needs.
    const isSpoke = tables.spokeOfNode(id) !== undefined;
    return { ...dismiss(keys, id), ...(isSpoke && { rotation: keys.rotation }) };
  });
}

/** Peers that change sides delete their SAs. If they change back, those keys must not be installed again. */
export function makeRotationsDue(tables: Tables, nodeId: Id): void {
  const due = (keys: NetworkKeys): NetworkKeys =>
    holderOf(keys, nodeId) === null ? keys : { ...keys, rotation: "due" };
  for (const networkId of [...tables.keys.heldBy(nodeId)]) {
    tables.putKeys(networkId, due(present(tables.keysOf(networkId), "The keys of a holder")));
  }
  changeTransitKeys(tables, due);
}

/** Does nothing while the cluster has no transit keys. */
export function changeTransitKeys(tables: Tables, next: (keys: NetworkKeys) => NetworkKeys): void {
  if (tables.transit === null) return;
  const { id, keys } = tables.transit;
  const changed = next(keys);
  if (changed !== keys) tables.putKeys(id, changed);
}

function findTransit({ transit }: Tables, id: Id): Transit {
  if (transit?.id !== id) reject("not-found", `There are no transit keys ${id}`, { field: "/id" });
  return transit;
}

/** The tables note by themselves that all projections change. */
function change(make: (revision: number) => unknown): Decision<"transit.open"> {
  return {
    commit: (revision) => {
      make(revision);
      return { value: {}, touched: {} };
    },
  };
}
