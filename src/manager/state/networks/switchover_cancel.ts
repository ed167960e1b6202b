/** Cancels a switchover. That is safe until the step `send`, because the plain devices still carry the traffic within each site. */
import { type Id, present } from "../../../base/mod.ts";
import type { Network } from "../../../model/mod.ts";
import { isBefore } from "../../../protocol/mod.ts";
import { everyHolder, newestEpoch } from "../keys/holders.ts";
import { areInSeveralSites } from "../nodes/sites.ts";
import { rejectValue } from "../rejected.ts";
import type { Tables } from "../tables.ts";

/** The network after an operator has cancelled its switchover. @throws {Rejected} when it is too late */
export function withCancellation(tables: Tables, network: Network): Network {
  const { id, name, keys, switchover } = network;
  if (keys === null || switchover?.isCancelled) return network;
  if (switchover === undefined || !isBefore(switchover.step, "send")) {
    rejectValue(
      "/cancelEncryption",
      `Cannot cancel the encryption of ${name}: its traffic is already encrypted, and that cannot be undone`,
    );
  }
  const hosts = [...tables.networkIndex(id).nodes.keys()].flatMap((one) =>
    tables.nodes.get(one) ?? []
  );
  if (switchover.step !== "test" || !areInSeveralSites(hosts)) return asPlain(network);
  // Traffic between sites already takes the detour. All hosts must leave it before any of them removes it.
  return {
    ...network,
    switchover: {
      ...switchover,
      step: "connect",
      revision: tables.revision + 1,
      isCancelled: true,
    },
  };
}

/** The network without its switchover and its keys. Commit it together with {@linkcode releaseKeys}. */
export function asPlain({ switchover: _, keys, ...network }: Network): Network {
  return {
    ...network,
    keys: null,
    cancelledEpoch: newestEpoch(present(keys, "The keys of a switchover")),
  };
}

/** Frees a network's slot once its holders have deleted their SAs. Returns those holders. */
export function releaseKeys(tables: Tables, { keys }: Network, revision: number): readonly Id[] {
  if (keys === null) return [];
  const nodes = everyHolder(keys);
  tables.keys.release({ kind: "slot", number: keys.slot }, revision, nodes);
  return nodes;
}

/** A request for encryption must not succeed on a network that is about to become plain. @throws {Rejected} */
export function requireNotCancelled({ name, switchover }: Network): void {
  if (!switchover?.isCancelled) return;
  rejectValue(
    "/encrypted",
    `The encryption of ${name} is being cancelled. To wait until that finishes, run: agent ` +
      `network update ${name} --cancel-encryption --wait`,
  );
}
