import { assert, type Id } from "../../../base/mod.ts";
import { SLOTS } from "../../../lib/esp/mod.ts";
import type {
  BootKey,
  NetworkKeys,
  ProjectedEpoch,
  Transit,
  WaitingNumber,
} from "../../../model/mod.ts";
import { array, type Check, flag, integer, nullable, object, oneOf, text } from "../check.ts";
import type { ChainValue, LoanChains, LoanSeed } from "../keys/loan_tables.ts";
import type { RoundRobinState } from "../networks/round_robin.ts";
import { rotationIntervalMs } from "../settings.ts";
import type { Tables } from "../tables.ts";
import { chachaStance, id, key32, moment, revision, time } from "../validate.ts";

const ANY = Number.MAX_SAFE_INTEGER;

/** Secrets of a network's epochs, newest first. */
export interface NetworkSecrets {
  readonly networkId: Id;
  readonly epochs: readonly ProjectedEpoch[];
}

/** The transit keys with their secrets. */
export interface SavedTransit extends Transit {
  readonly secrets: NetworkSecrets["epochs"];
}

const epoch = integer(1, ANY);
const secrets = array(object({ epoch, secret: key32 }, { loanSecret: key32 }), 1, 6);

export const bootKey: Check<BootKey> = object({
  publicKey: key32,
  bootId: text(1, 64),
  incarnation: id,
  reportNumber: revision,
  revision,
}, {});

const holder = object({ nodeId: id, since: revision, leftAtEpoch: nullable(epoch) }, {
  chacha: array(object({ from: epoch, stance: chachaStance }, {}), 1, 6),
});

export const keys: Check<NetworkKeys> = object({
  slot: integer(0, SLOTS - 1),
  rotationIntervalMs: nullable(rotationIntervalMs),
  epochs: array(object({ epoch, since: moment, supersededMs: nullable(time) }, {}), 1, 6),
  holders: array(holder, 0, ANY),
  formerHolders: array(id, 0, ANY),
  rotation: oneOf("by-interval", "due"),
}, {});

export const networkSecrets: Check<NetworkSecrets> = object({ networkId: id, epochs: secrets }, {});

export const savedTransit: Check<SavedTransit> = object({ id, keys, secrets }, {});

export const loanSeed: Check<LoanSeed> = object({ id, secret: key32 }, {});

export const loanChains: Check<LoanChains> = object(
  { id, seed: key32, staticId: id, isStaticWithdrawn: flag, revision },
  {},
);

export const waitingNumber: Check<WaitingNumber> = object({
  kind: oneOf("slot", "index"),
  number: integer(0, 65535),
  revision,
  nodes: array(id, 1, ANY),
}, {});

/** The secrets of all networks as they are now. They are converted while they are read. */
export function secretsOf({ keys, transit }: Tables): Iterable<NetworkSecrets> {
  const values = new Map(keys.loans.values);
  return [...keys.secrets].values().filter(([id]) => id !== transit?.id)
    .map(([networkId, secrets]) => ({ networkId, epochs: listOf(secrets, values.get(networkId)) }));
}

export function saveTransit({ keys }: Tables, transit: Transit): SavedTransit {
  const { id } = transit;
  return { ...transit, secrets: listOf(keys.secretsOf(id), keys.loans.values.get(id)) };
}

/**
 * Restores the transit keys, after all lists.
 *
 * @throws {InvariantError} when their secrets or holders do not match
 */
export function restoreTransit(tables: Tables, { id, keys, secrets }: SavedTransit): void {
  assert(!tables.networks.has(id), "no network has the id of the transit keys");
  assert(
    keys.holders.every(({ nodeId }) => tables.nodes.has(nodeId)),
    "a holder of the transit keys is a member",
  );
  tables.setTransit({ id, keys });
  putSecrets(tables, id, secrets, keys);
}

/**
 * Restores the secrets of a network, after that network and its endpoints.
 *
 * @throws {InvariantError} when secrets or holders do not match the network
 */
export function restoreSecrets(tables: Tables, { networkId, epochs }: NetworkSecrets): void {
  const keys = tables.networks.get(networkId)?.keys ?? null;
  assert(keys !== null, "no network but an encrypted one has secrets");
  const { nodes } = tables.networkIndex(networkId);
  const attached = keys.holders.filter(({ leftAtEpoch }) => leftAtEpoch === null);
  assert(
    attached.length === nodes.size && attached.every(({ nodeId }) => nodes.has(nodeId)),
    "a node with an endpoint on an encrypted network is a holder of its keys",
  );
  putSecrets(tables, networkId, epochs, keys);
}

/**
 * Restores the seeds of the loan secrets, after all secrets.
 *
 * @throws {InvariantError} when they do not match the networks' loan secrets
 */
export function restoreLoans(
  { keys: { loans, secrets } }: Tables,
  from: { readonly loanSeed?: LoanSeed; readonly loanChains?: LoanChains },
): void {
  loans.setStaticSeed(from.loanSeed ?? null);
  loans.chains = from.loanChains ?? null;
  assert(
    loans.values.size === (loans.chains === null ? 0 : secrets.size),
    "every encrypted network has a loan secret exactly if the loan chains have begun",
  );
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
  const slots = [...tables.networks.values(), tables.transit].flatMap((one) =>
    one?.keys?.slot ?? []
  );
  assert(slots.length === tables.keys.secrets.size, "every encrypted network has secrets");
  const waiting = (kind: WaitingNumber["kind"]) =>
    [...tables.keys.waiting].filter((one) => one.kind === kind).map(({ number }) => number);
  const indexes = [...tables.nodes.values()].map(({ index }) => index);
  tables.keys.indexes.restore(from.nodeIndexes, [...indexes, ...waiting("index")]);
  tables.keys.slots.restore(from.slots, [...slots, ...waiting("slot")]);
}

function listOf(
  secrets: ReadonlyMap<number, string>,
  value: ChainValue | undefined,
): NetworkSecrets["epochs"] {
  return [...secrets].map(([epoch, secret]) => (
    { epoch, secret, ...(value?.epoch === epoch && { loanSecret: value.secret }) }
  ));
}

function putSecrets(
  tables: Tables,
  id: Id,
  listed: NetworkSecrets["epochs"],
  keys: NetworkKeys,
): void {
  const secrets = new Map(listed.map(({ epoch, secret }) => [epoch, secret]));
  assert(
    keys.epochs.map(({ epoch }) => epoch).join() === [...secrets.keys()].join(),
    "every epoch has a secret, and every secret an epoch",
  );
  tables.keys.setSecrets(id, secrets);
  const [newest] = listed;
  if (newest?.loanSecret === undefined) return;
  tables.keys.loans.values.set(id, { epoch: newest.epoch, secret: newest.loanSecret });
}
