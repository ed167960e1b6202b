import { assert, type Id } from "../../../base/mod.ts";
import { SLOTS } from "../../../lib/esp/mod.ts";
import type { BootKey, NetworkKeys, WaitingNumber } from "../../../model/mod.ts";
import { array, type Check, integer, nullable, object, oneOf, text } from "../check.ts";
import type { RoundRobinState } from "../networks/round_robin.ts";
import { rotationIntervalMs } from "../settings.ts";
import type { Tables } from "../tables.ts";
import { id, key32, moment, revision, time } from "../validate.ts";

const ANY = Number.MAX_SAFE_INTEGER;

/** Secrets of a network's epochs, newest first. */
export interface NetworkSecrets {
  readonly networkId: Id;
  readonly epochs: readonly { readonly epoch: number; readonly secret: string }[];
}

const epoch = integer(1, ANY);

export const bootKey: Check<BootKey> = object({
  publicKey: key32,
  bootId: text(1, 64),
  incarnation: id,
  reportNumber: revision,
  revision,
}, {});

export const keys: Check<NetworkKeys> = object({
  slot: integer(0, SLOTS - 1),
  rotationIntervalMs: nullable(rotationIntervalMs),
  epochs: array(object({ epoch, since: moment, supersededMs: nullable(time) }, {}), 1, 6),
  holders: array(object({ nodeId: id, since: revision, leftAtEpoch: nullable(epoch) }, {}), 0, ANY),
  formerHolders: array(id, 0, ANY),
  rotation: oneOf("by-interval", "due"),
}, {});

export const networkSecrets: Check<NetworkSecrets> = object({
  networkId: id,
  epochs: array(object({ epoch, secret: key32 }, {}), 1, 6),
}, {});

export const waitingNumber: Check<WaitingNumber> = object({
  kind: oneOf("slot", "index"),
  number: integer(0, 65535),
  revision,
  nodes: array(id, 1, ANY),
}, {});

/** All secrets as they are now. They are converted while they are read. */
export function secretsOf(tables: Tables): Iterable<NetworkSecrets> {
  return [...tables.keys.secrets].values().map(([networkId, secrets]) => ({
    networkId,
    epochs: [...secrets].map(([epoch, secret]) => ({ epoch, secret })),
  }));
}

/**
 * Restores the secrets of a network, after that network and its endpoints.
 *
 * @throws {InvariantError} when secrets or holders do not match the network
 */
export function restoreSecrets(tables: Tables, { networkId, epochs }: NetworkSecrets): void {
  const keys = tables.networks.get(networkId)?.keys ?? null;
  assert(keys !== null, "no network but an encrypted one has secrets");
  const secrets = new Map(epochs.map(({ epoch, secret }) => [epoch, secret]));
  assert(
    keys.epochs.map(({ epoch }) => epoch).join() === [...secrets.keys()].join(),
    "every epoch has a secret, and every secret an epoch",
  );
  const { nodes } = tables.networkIndex(networkId);
  const attached = keys.holders.filter(({ leftAtEpoch }) => leftAtEpoch === null);
  assert(
    attached.length === nodes.size && attached.every(({ nodeId }) => nodes.has(nodeId)),
    "a node with an endpoint on an encrypted network is a holder of its keys",
  );
  tables.keys.setSecrets(networkId, secrets);
}

/**
 * Restores which slots and indexes are free, after all lists.
 *
 * @throws {InvariantError} when an encrypted network has no secrets
 */
export function restoreNumbers(
  tables: Tables,
  from: { readonly nodeIndexes: RoundRobinState; readonly slots: RoundRobinState },
): void {
  const slots = [...tables.networks.values()].flatMap(({ keys }) => keys?.slot ?? []);
  assert(slots.length === tables.keys.secrets.size, "every encrypted network has secrets");
  const waiting = (kind: WaitingNumber["kind"]) =>
    [...tables.keys.waiting].filter((one) => one.kind === kind).map(({ number }) => number);
  const indexes = [...tables.nodes.values()].map(({ index }) => index);
  tables.keys.indexes.restore(from.nodeIndexes, [...indexes, ...waiting("index")]);
  tables.keys.slots.restore(from.slots, [...slots, ...waiting("slot")]);
}
