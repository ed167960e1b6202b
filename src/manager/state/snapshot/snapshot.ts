import {
  assert,
  type Bytes,
  concatBytes,
  type Id,
  InvariantError,
  present,
} from "../../../base/mod.ts";
import { OWN_LEVEL } from "../../../protocol/mod.ts";
import { type Check, pointer } from "../check.ts";
import { type ClusterState, type Internals, internalsOf, stateOf } from "../cluster_state.ts";
import { notUnderstood, StateDecodeError } from "../decode_error.ts";
import { savedDevice, savedGateway } from "../devices/checks.ts";
import { requireLevel } from "../entry.ts";
import { event, eventGap } from "../events/event_list.ts";
import { savedContainer } from "../listings/checks.ts";
import { abandonedAddress } from "../nodes/abandoned_addresses.ts";
import { revokedPlace } from "../networks/revoked_places.ts";
import { lastContact } from "../nodes/contacts.ts";
import { savedDeparture } from "../nodes/departed_nodes.ts";
import { formerAddress } from "../nodes/former_addresses.ts";
import { Rejected, UnknownField } from "../rejected.ts";
import { AnsweredRequests } from "../requests.ts";
import { keyStatement, savedRun, savedTurn, withdrawal } from "../rollout/checks.ts";
import { StoredRun } from "../rollout/rollout_table.ts";
import { savedRoute } from "../routes/checks.ts";
import { savedRules } from "../rules/checks.ts";
import { savedService, verdict } from "../services/checks.ts";
import { Tables } from "../tables.ts";
import { id } from "../validate.ts";
import {
  endpoint,
  head,
  network,
  node,
  operator,
  request,
  savedSite,
  token,
} from "./snapshot_checks.ts";
import {
  networkSecrets,
  restoreLoans,
  restoreNumbers,
  restoreSecrets,
  restoreTransit,
  saveTransit,
  secretsOf,
  waitingNumber,
} from "./snapshot_keys.ts";
import { JsonSliceReader, jsonSlices } from "./snapshot_slices.ts";

/** Encodes the state at once. A manager that runs uses {@linkcode captureSnapshot} instead. */
export function encodeSnapshot(state: ClusterState): Bytes {
  return concatBytes(...captureSnapshot(state));
}

/**
 * The state as it is now, in slices that are encoded while they are read. Entries may be applied in between. Equal
 * logs give equal bytes.
 *
 * This call only copies references, which is enough because objects of the state never change. A new table does the
 * same: it neither sorts nor converts here. It comes after the tables that it refers to.
 */
export function captureSnapshot(state: ClusterState): Iterable<Bytes> {
  const { tables, requests } = internalsOf(state);
  const routes = tables.routes.all();
  const rules = tables.rules.all();
  const revoked = tables.revoked.all();
  const abandoned = tables.abandoned.all();
  const evicted = tables.evicted.all();
  const removed = tables.removed.all();
  const deletedNetworks = tables.deletedNetworks.all();
  const services = tables.services.all();
  const deviceGateways = [...tables.devices.values()].map(({ gateway }) => gateway);
  const devices = [...tables.devices.values()].flatMap((table) => table.all());
  const drained = [...tables.services.drained];
  const verdicts = [...tables.services.verdicts.values()];
  const containers = tables.listings.all().map(({ id, metadata }) => ({ id, metadata }));
  const sites = [...tables.storedSites.values()];
  const { runs, statements, withdrawals } = tables.rollouts;
  const [newestRun, ...earlierRuns] = runs.map(({ rollout, turns }) => ({
    rollout,
    turns: [...turns.values()],
  }));
  const contacts = [...tables.lastContacts.values()];
  const events = tables.events.save();
  const { staticSeed, chains } = tables.keys.loans;
  const snapshot: Head & Omit<Lists, (typeof LATER_LISTS)[number]> = {
    v: tables.level,
    timeMs: tables.timeMs,
    steadyMs: tables.steadyMs,
    revision: tables.revision,
    autolock: tables.autolock,
    cluster: tables.cluster,
    nodes: [...tables.nodes.values()],
    networks: [...tables.networks.values()],
    endpoints: [...tables.endpoints.values()],
    ...(routes.length > 0 && { routes }),
    ...(rules.length > 0 && { rules }),
    ...(services.length > 0 && { services }),
    ...(deviceGateways.length > 0 && { deviceGateways, devices }),
    ...(drained.length > 0 && { drained }),
    ...(verdicts.length > 0 && { verdicts }),
    ...(containers.length > 0 && { containers }),
    ...(revoked.length > 0 && { revoked }),
    ...(abandoned.length > 0 && { abandoned }),
    ...(evicted.length > 0 && { evicted }),
    ...(removed.length > 0 && { removed }),
    ...(deletedNetworks.length > 0 && { deletedNetworks }),
    ...(sites.length > 0 && { sites }),
    ...(contacts.length > 0 && { contacts }),
    ...newestRun,
    ...(earlierRuns.length > 0 && { earlierRuns }),
    ...(withdrawals.length > 0 && { withdrawals: [...withdrawals] }),
    ...(statements.length > 0 && { keyStatements: [...statements] }),
    formerAddresses: tables.former.all(),
    tokens: [...tables.tokens.values()],
    operators: [...tables.operators.values()],
    events: events.common,
    ...(events.ofOperators.length > 0 && { operatorEvents: events.ofOperators }),
    ...(events.gaps.length > 0 && { eventGaps: events.gaps }),
    secrets: secretsOf(tables),
    ...(tables.transit !== null && { transit: saveTransit(tables, tables.transit) }),
    ...(staticSeed !== null && { loanSeed: staticSeed }),
    ...(chains !== null && { loanChains: chains }),
    waiting: [...tables.keys.waiting],
    nodeIndexes: tables.keys.indexes.save(),
    slots: tables.keys.slots.save(),
    vnis: tables.vnis.save(),
    generated: [...requests.generated.values()],
    keyed: [...requests.keyed.values()],
  };
  return jsonSlices(snapshot);
}

/**
 * Reads what {@linkcode encodeSnapshot} has written. The state then behaves exactly like the saved one.
 *
 * @throws {StateDecodeError} when the bytes are not a snapshot, or are one of a later version
 */
export function decodeSnapshot(bytes: Uint8Array, ownLevel: number = OWN_LEVEL): ClusterState {
  const decoder = new SnapshotDecoder(ownLevel);
  decoder.push(bytes);
  return decoder.finish();
}

/**
 * Does the work of {@linkcode decodeSnapshot} part by part, and throws the same errors. A manager that receives a large
 * state thus goes on answering.
 */
export class SnapshotDecoder {
  readonly #internals: Internals = { tables: new Tables(), requests: new AnsweredRequests() };
  readonly #members = new Map<string, unknown>();
  readonly #reader = new JsonSliceReader({
    member: (key, value) => {
      if (key === "v") requireLevel(value, "A snapshot", this.#ownLevel);
      this.#members.set(key, value);
    },
    item: (key, value) => {
      if (!isList(key)) throw new UnknownField(pointer("", key));
      LISTS[key](this.#internals, value, `/${key}`);
    },
  });

  readonly #ownLevel: number;

  /** `ownLevel` is the highest level that the reader understands. */
  constructor(ownLevel: number = OWN_LEVEL) {
    this.#ownLevel = ownLevel;
  }

  /** Reads the next bytes. They may end anywhere. */
  push(bytes: Uint8Array): void {
    decoding(() => this.#reader.push(bytes));
  }

  /** The state, after the last bytes. */
  finish(): ClusterState {
    this.#reader.finish();
    decoding(() => {
      for (const key of Object.keys(LISTS)) {
        const isOptional = LATER_LISTS.some((one) => one === key);
        assert(this.#members.delete(key) || isOptional, `it has the list ${key}`);
      }
      restoreHead(this.#internals.tables, head(Object.fromEntries(this.#members), ""));
    });
    return stateOf(this.#internals);
  }
}

function decoding(work: () => void): void {
  try {
    work();
  } catch (cause) {
    if (cause instanceof UnknownField) {
      throw notUnderstood(`A snapshot has the field ${cause.rejection.field}`);
    }
    if (cause instanceof Rejected) {
      const { field, message } = cause.rejection;
      throw new StateDecodeError("malformed", `A snapshot is malformed at ${field}: ${message}`, {
        cause,
      });
    }
    if (cause instanceof InvariantError) {
      throw new StateDecodeError("malformed", `A snapshot is inconsistent: ${cause.message}`, {
        cause,
      });
    }
    throw cause;
  }
}

/** A snapshot below their levels must not have these lists, so an empty one is left out. */
const LATER_LISTS = [
  "routes",
  "rules",
  "services",
  "deviceGateways",
  "devices",
  "drained",
  "verdicts",
  "containers",
  "revoked",
  "abandoned",
  "evicted",
  "removed",
  "deletedNetworks",
  "sites",
  "contacts",
  "turns",
  "earlierRuns",
  "withdrawals",
  "keyStatements",
  "operatorEvents",
  "eventGaps",
] as const;

/** How an item of each list is restored. Lists are ordered by age, oldest first. */
const LISTS = {
  nodes: list(node, ({ tables }, one) => tables.putNode(newIn(tables.nodes, one))),
  networks: list(network, ({ tables }, one) => tables.putNetwork(newIn(tables.networks, one))),
  endpoints: list(endpoint, ({ tables }, one) => tables.addEndpoint(one)),
  routes: list(savedRoute, ({ tables }, one) => tables.putRoute(one)),
  rules: list(savedRules, ({ tables }, one) => tables.putRules(one.networkId, one.rules)),
  services: list(savedService, ({ tables }, one) => tables.putService(one)),
  deviceGateways: list(savedGateway, ({ tables }, one) => tables.putGateway(one)),
  devices: list(
    savedDevice,
    ({ tables }, one) =>
      present(tables.devices.get(one.networkId), "The gateway of a device").put(one),
  ),
  drained: list(id, ({ tables }, one) => tables.services.drained.add(one)),
  verdicts: list(verdict, ({ tables }, one) => tables.services.verdicts.set(one.id, one)),
  containers: list(
    savedContainer,
    ({ tables }, { id, metadata }) =>
      tables.listings.set(
        present(tables.endpoints.get(id), "The endpoint of a container"),
        metadata,
      ),
  ),
  revoked: list(revokedPlace, ({ tables }, one) => tables.revoked.add(one)),
  abandoned: list(abandonedAddress, ({ tables }, one) => tables.abandoned.add(one)),
  evicted: list(savedDeparture, ({ tables }, one) => tables.evicted.add(one)),
  removed: list(savedDeparture, ({ tables }, one) => tables.removed.add(one)),
  deletedNetworks: list(id, ({ tables }, one) => tables.deletedNetworks.add(one)),
  sites: list(savedSite, ({ tables }, one) => tables.storedSites.set(one.name, one)),
  contacts: list(lastContact, ({ tables }, one) => tables.lastContacts.set(one.id, one)),
  turns: list(savedTurn, ({ tables }, one) => tables.rollouts.restoredTurns.push(one)),
  earlierRuns: list(
    savedRun,
    ({ tables }, one) => tables.rollouts.runs.push(new StoredRun(one.rollout, one.turns)),
  ),
  withdrawals: list(withdrawal, ({ tables }, one) => tables.rollouts.withdrawals.push(one)),
  keyStatements: list(keyStatement, ({ tables }, one) => tables.rollouts.statements.push(one)),
  formerAddresses: list(formerAddress, ({ tables }, one) => tables.former.add(one)),
  tokens: list(token, ({ tables }, one) => tables.putToken(newIn(tables.tokens, one))),
  operators: list(
    operator,
    ({ tables }, one) => tables.operators.set(one.id, newIn(tables.operators, one)),
  ),
  events: list(event, ({ tables }, one) => tables.events.add(one)),
  operatorEvents: list(event, ({ tables }, one) => tables.events.addOfOperator(one)),
  eventGaps: list(eventGap, ({ tables }, one) => tables.events.noteGap(one)),
  secrets: list(networkSecrets, ({ tables }, one) => restoreSecrets(tables, one)),
  waiting: list(waitingNumber, ({ tables }, one) => tables.keys.wait(one)),
  generated: list(request, ({ requests }, one) => requests.restore(one, requests.generated)),
  keyed: list(request, ({ requests }, one) => requests.restore(one, requests.keyed)),
};

type Head = ReturnType<typeof head>;
type Lists = { readonly [Key in keyof typeof LISTS]: Iterable<ReturnType<typeof LISTS[Key]>> };

function list<Item>(check: Check<Item>, add: (to: Internals, item: Item) => void) {
  return (to: Internals, value: unknown, at: string): Item => {
    const item = check(value, at);
    add(to, item);
    return item;
  };
}

function isList(key: string): key is keyof Lists {
  return Object.hasOwn(LISTS, key);
}

function newIn<Item extends { readonly id: Id }>(table: ReadonlyMap<Id, Item>, item: Item): Item {
  assert(!table.has(item.id), "no two objects have one id");
  return item;
}

function restoreHead(tables: Tables, from: Head): void {
  tables.level = from.v;
  tables.timeMs = from.timeMs;
  tables.steadyMs = from.steadyMs;
  tables.revision = from.revision;
  tables.autolock = from.autolock;
  if (from.rollout !== undefined) tables.rollouts.restoreNewest(from.rollout);
  tables.setCluster(from.cluster);
  if (from.transit !== undefined) restoreTransit(tables, from.transit);
  restoreLoans(tables, from);
  restoreNumbers(tables, from);
  tables.vnis.restore(from.vnis, tables.networks.values().map(({ vni }) => vni));
}
