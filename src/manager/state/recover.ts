import type { Id } from "../../base/mod.ts";
import type { CommandBodies, Node } from "../../model/mod.ts";
import { siteOf } from "../../protocol/mod.ts";
import { noteDeparture } from "./authority/root_history.ts";
import type { Decide } from "./decision.ts";
import { expireAllDevices } from "./devices/devices.ts";
import { beginEpoch, newestEpoch, retire } from "./keys/holders.ts";
import { discardTransit } from "./keys/transit.ts";
import { dropMember, newMember } from "./nodes/nodes.ts";
import { reject, rejectValue } from "./rejected.ts";
import { isSpokeSite } from "./sites/site_table.ts";
import { requireFitForSpoke } from "./spokes/joining.ts";
import type { Tables } from "./tables.ts";

/**
 * Begins a new incarnation. The state may have been rolled back, by a backup or by a manager that lagged
 * behind. So epochs, slots and indexes may be given out a second time, and secrets in the state may be known
 * to others. Keys are new all the same: the incarnation goes into every key, and all secrets and boot keys
 * are replaced.
 */
export const recoverCluster: Decide<"cluster.recover"> = (tables, body) => {
  const cluster = tables.requireCluster();
  const { incarnation, node, secrets } = body;
  if (incarnation === cluster.incarnation) {
    rejectValue("/incarnation", "The cluster already has this incarnation ID. Generate a new one");
  }
  const leaving = leavingManagers(tables, body);
  if (node !== undefined && isSpokeSite(tables, siteOf(node))) {
    requireFitForSpoke([node], siteOf(node), "/node/site");
  }
  const addMember = node === undefined ? () => {} : newMember(tables, node, null, leaving);
  const encrypted = [...tables.networks.values()]
    .filter(({ keys }) => keys !== null)
    .map(({ id }) => id).sort();
  if (secrets.length !== encrypted.length) {
    rejectValue(
      "/secrets",
      `There are ${secrets.length} secrets for ${encrypted.length} encrypted networks`,
    );
  }
  return {
    commit: (revision) => {
      discardTransit(tables, revision);
      tables.keys.loans.clear();
      let removedEndpoints = 0;
      for (const manager of leaving) {
        removedEndpoints += dropMember(tables, manager, revision).endpoints;
      }
      addMember(revision);
      // A token with approval is in images, and admits nobody by itself.
      const tokens = [...tables.tokens.values()]
        .filter(({ needsApproval, operatorId }) => !needsApproval || operatorId !== undefined);
      for (const token of tokens) tables.deleteToken(token);
      tables.operators.clear();
      expireAllDevices(tables, revision);
      // The lost writes may have stopped a rollout, or withdrawn its release.
      tables.rollouts.cancel(() => true);
      for (const [place, networkId] of encrypted.entries()) {
        beginAnew(tables, networkId, secrets[place] ?? "");
      }
      const generation = cluster.generation + 1;
      tables.setCluster({ ...cluster, incarnation, generation });
      // A rotation would make the backup useless while a person may still need it for a second try.
      for (const manager of leaving) noteDeparture(tables, manager, { keepRoot: true });
      const removed = leaving.map(({ id }) => id);
      return {
        value: {
          generation,
          removed,
          removedEndpoints,
          removedTokens: tokens.length,
          rekeyed: encrypted.length,
        },
        touched: { nodes: tables.nodes.keys(), removedNodes: removed, managers: true },
      };
    },
  };
};

/** Every manager but the one that stays. */
function leavingManagers(
  tables: Tables,
  { keep, node }: CommandBodies["cluster.recover"],
): readonly Node[] {
  if ((keep === undefined) === (node === undefined)) {
    rejectValue("", "Specify either the manager to keep, or a host that replaces all managers");
  }
  if (node !== undefined && node.role !== "manager") {
    rejectValue("/node/role", "The host that replaces all managers must be a manager");
  }
  if (keep !== undefined && tables.nodes.get(keep)?.role !== "manager") {
    reject("not-found", `There is no manager ${keep} in this state of the cluster`, {
      field: "/keep",
    });
  }
  return [...tables.nodes.values()].filter(({ id, role }) => role === "manager" && id !== keep);
}

/** Retires all epochs at once. Nodes that have left the network have no live secret then. */
function beginAnew(tables: Tables, networkId: Id, secret: string): void {
  const network = tables.networks.get(networkId);
  const keys = network?.keys ?? null;
  if (network === undefined || keys === null) return;
  const epoch = newestEpoch(keys) + 1;
  const begun = beginEpoch(keys, epoch, tables.now);
  const retired = new Set(keys.epochs.map((one) => one.epoch));
  tables.putNetwork({ ...network, keys: retire(begun, retired) });
  tables.keys.setSecrets(networkId, new Map([[epoch, secret]]));
}
