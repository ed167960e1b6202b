import { assert, type Bytes, concatBytes, type Id, InvariantError, isObject } from "../base/mod.ts";
import { SLOTS } from "../esp/mod.ts";
import type {
  Autolock,
  ClusterEvent,
  Endpoint,
  Network,
  Node,
  Operator,
  Outcome,
  RequestRecord,
  Token,
  WaitingNumber,
} from "../model/mod.ts";
import { array, type Check, flag, integer, nullable, object, text } from "./check.ts";
import { type ClusterState, internalsOf, stateOf } from "./cluster_state.ts";
import { StateDecodeError } from "./decode_error.ts";
import { parseVersioned } from "./entry.ts";
import { events } from "./event_list.ts";
import { type FormerAddress, formerAddresses } from "./former_addresses.ts";
import { Rejected, rejectValue } from "./rejected.ts";
import { AnsweredRequests } from "./requests.ts";
import type { RoundRobinState } from "./round_robin.ts";
import { settings } from "./settings.ts";
import {
  bootKey,
  keys,
  type NetworkSecrets,
  networkSecrets,
  restoreKeys,
  secretsOf,
  waitingNumber,
} from "./snapshot_keys.ts";
import { jsonSlices, type Lazy } from "./snapshot_slices.ts";
import { rootHistory } from "./root_history.ts";
import { subnet } from "./subnet.ts";
import { type Cluster, Tables } from "./tables.ts";
import {
  aliases,
  allowedNodes,
  authority,
  certificateRecord,
  endpointName,
  id,
  key32,
  labels,
  mac,
  moment,
  mtuBytes,
  name,
  nodeFacts,
  nodeIds,
  operatorRole,
  overlayAddress,
  ports,
  revision,
  role,
  sha256Text,
  time,
} from "./validate.ts";

const VERSION = 2;
const ANY = Number.MAX_SAFE_INTEGER;

/** Encodes the state at once. A manager that runs uses {@linkcode captureSnapshot} instead. */
export function encodeSnapshot(state: ClusterState): Bytes {
  return concatBytes(...captureSnapshot(state));
}

/**
 * The state as it is now, in slices that are encoded while they are read. Entries may be applied in between. Equal
 * logs give equal bytes.
 *
 * This call only copies references, which is enough because objects of the state never change. A new table does the
 * same: it neither sorts nor converts here.
 */
export function captureSnapshot(state: ClusterState): Iterable<Bytes> {
  const { tables, requests } = internalsOf(state);
  const snapshot: Lazy<Contents> = {
    v: VERSION,
    timeMs: tables.timeMs,
    steadyMs: tables.steadyMs,
    revision: tables.revision,
    autolock: tables.autolock,
    cluster: tables.cluster,
    nodes: [...tables.nodes.values()],
    networks: [...tables.networks.values()],
    endpoints: [...tables.endpoints.values()],
    formerAddresses: tables.former.all(),
    tokens: [...tables.tokens.values()],
    operators: [...tables.operators.values()],
    events: tables.events.all(),
    secrets: secretsOf(tables),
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
export function decodeSnapshot(bytes: Uint8Array): ClusterState {
  const value = parseVersioned(bytes, "A snapshot", VERSION);
  try {
    return restore(contents(value, ""));
  } catch (cause) {
    if (cause instanceof Rejected) {
      const { field, message } = cause.rejection;
      throw new StateDecodeError("malformed", `A snapshot is malformed at ${field}: ${message}`, {
        cause,
      });
    }
    if (cause instanceof InvariantError) {
      throw new StateDecodeError("malformed", `A snapshot contradicts itself: ${cause.message}`, {
        cause,
      });
    }
    throw cause;
  }
}

/** What a snapshot holds. Lists are ordered by age, oldest first. */
interface Contents {
  readonly v: number;
  readonly timeMs: number;
  readonly steadyMs: number;
  readonly revision: number;
  readonly autolock: Autolock;
  readonly cluster: Cluster | null;
  readonly nodes: readonly Node[];
  readonly networks: readonly Network[];
  readonly endpoints: readonly Endpoint[];
  readonly formerAddresses: readonly FormerAddress[];
  readonly tokens: readonly Token[];
  readonly operators: readonly Operator[];
  readonly events: readonly ClusterEvent[];
  readonly secrets: readonly NetworkSecrets[];
  /** In the order in which they came. */
  readonly waiting: readonly WaitingNumber[];
  readonly nodeIndexes: RoundRobinState;
  readonly slots: RoundRobinState;
  readonly vnis: RoundRobinState;
  readonly generated: readonly RequestRecord[];
  readonly keyed: readonly RequestRecord[];
}

const cluster: Check<Cluster> = object({
  clusterId: id,
  incarnation: id,
  generation: integer(0, ANY),
  authority,
  rootHistory,
  settings,
  settingsRevision: revision,
}, {});

const node: Check<Node> = object({
  id,
  index: integer(1, 65535),
  role,
  labels,
  facts: nodeFacts,
  certificates: array(certificateRecord, 1, 2),
  bootKey: nullable(bootKey),
  underlayRevision: revision,
  tokenId: nullable(id),
  joinedAs: text(1, 253),
  joinedAtMs: time,
  revision,
}, {});

const network: Check<Network> = object({
  id,
  name,
  vni: integer(4096, 2 ** 24 - 1),
  subnet: subnet(8, 29),
  labels,
  mtuBytes: nullable(mtuBytes),
  allowedNodes,
  unguardedNodes: nodeIds,
  keys: nullable(keys),
  createdAtMs: time,
  revision,
  internal: flag,
}, {});

const endpoint: Check<Endpoint> = object({
  id,
  networkId: id,
  nodeId: id,
  name: nullable(endpointName),
  ip: overlayAddress,
  mac,
  createdAtMs: time,
  revision,
  aliases,
  ports,
}, {});

const token: Check<Token> = object({
  id,
  secretHash: sha256Text,
  role,
  created: moment,
  lifetimeMs: integer(0, ANY),
  usesLeft: integer(0, 100_000),
  revision,
}, { operatorId: id, rootNumber: revision });

const operator: Check<Operator> = object({
  id,
  name,
  role: operatorRole,
  secretHash: sha256Text,
  spkiHash: nullable(sha256Text),
  created: moment,
  lifetimeMs: integer(0, ANY),
  revision,
}, {});

/** `apply` has made this answer, so its content is not checked again. */
const outcome: Check<Outcome> = (value, at) => {
  if (!isObject(value) || typeof value.ok !== "boolean") rejectValue(at, "This is not an outcome");
  if (!isObject(value.ok ? value.value : value.rejection)) {
    rejectValue(at, "This is not an outcome");
  }
  return value as unknown as Outcome;
};

const request: Check<RequestRecord> = object({
  requestId: text(1, 128),
  principal: text(1, 128),
  bodyHash: text(1, 128),
  expiresAtMs: integer(0, ANY),
  outcome,
}, {});

function roundRobin(first: number, last: number): Check<RoundRobinState> {
  const value = integer(first, last);
  return object({ next: value, freed: array(value, 0, ANY) }, {});
}

const contents: Check<Contents> = object({
  v: integer(VERSION, VERSION),
  timeMs: time,
  steadyMs: time,
  revision,
  autolock: object({ lockKey: nullable(key32), revision }, {}),
  cluster: nullable(cluster),
  nodes: array(node, 0, ANY),
  networks: array(network, 0, ANY),
  endpoints: array(endpoint, 0, ANY),
  formerAddresses,
  tokens: array(token, 0, ANY),
  operators: array(operator, 0, ANY),
  events,
  secrets: array(networkSecrets, 0, ANY),
  waiting: array(waitingNumber, 0, ANY),
  nodeIndexes: roundRobin(1, 65535),
  slots: roundRobin(0, SLOTS - 1),
  vnis: roundRobin(4096, 2 ** 24 - 1),
  generated: array(request, 0, ANY),
  keyed: array(request, 0, ANY),
}, {});

function restore(from: Contents): ClusterState {
  const tables = new Tables();
  tables.timeMs = from.timeMs;
  tables.steadyMs = from.steadyMs;
  tables.revision = from.revision;
  tables.autolock = from.autolock;
  tables.setCluster(from.cluster);
  for (const one of distinct(from.nodes, "nodes")) tables.putNode(one);
  for (const one of distinct(from.networks, "networks")) tables.putNetwork(one);
  for (const one of distinct(from.endpoints, "endpoints")) tables.addEndpoint(one);
  for (const one of from.formerAddresses) tables.former.add(one);
  for (const one of distinct(from.tokens, "tokens")) tables.putToken(one);
  for (const one of distinct(from.operators, "operators")) tables.operators.set(one.id, one);
  for (const one of from.events) tables.events.add(one);
  restoreKeys(tables, from);
  tables.vnis.restore(from.vnis, from.networks.map(({ vni }) => vni));
  const requests = new AnsweredRequests();
  for (const record of from.generated) requests.restore(record, requests.generated);
  for (const record of from.keyed) requests.restore(record, requests.keyed);
  return stateOf({ tables, requests });
}

function distinct<T extends { readonly id: Id }>(all: readonly T[], what: string): readonly T[] {
  assert(new Set(all.map(({ id }) => id)).size === all.length, `two ${what} have one id`);
  return all;
}
