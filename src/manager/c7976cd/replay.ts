import { decodeUtf8 } from "../../base/mod.ts";
import { BODIES, DAY_MS, envelope, type Kind, type OldEnvelope } from "./bodies.ts";
import { createEndpoints, deleteEndpoints } from "./endpoint_commands.ts";
import * as networks from "./network_commands.ts";
import * as nodes from "./node_commands.ts";
import { OldTables, type Run } from "./tables.ts";
import type { OldOutcome, OldRequestRecord, OldSnapshot } from "./types.ts";
import { need, Refused } from "./values.ts";

/** How long a generated request id was remembered, and how old its request could be. */
const GENERATED_TTL_MS = 60_000;
/** Maximum time that a request could be ahead of the state. */
const MAX_AHEAD_MS = 600_000;
/** Maximum number of own keys that were remembered for one principal. */
const MAX_KEYED = 10_000;
/** Maximum number of expired records that an entry dropped, of each kind. */
const MAX_DROPPED = 1000;

const COMMANDS: { readonly [Of in Kind]: Run<Of> } = {
  "cluster.create": nodes.createCluster,
  "cluster.update": nodes.updateCluster,
  "token.create": nodes.createToken,
  "token.delete": nodes.deleteToken,
  "node.join": nodes.joinNode,
  "node.certify": nodes.certifyNode,
  "node.describe": nodes.describeNode,
  "node.update": nodes.updateNode,
  "node.remove": nodes.removeNode,
  "node.publish-key": nodes.publishKey,
  "network.create": networks.createNetwork,
  "network.update": networks.updateNetwork,
  "network.delete": networks.deleteNetwork,
  "network.rotate": networks.rotateNetwork,
  "network.retire": networks.retireEpochs,
  "numbers.free": networks.freeNumbers,
  "endpoints.create": createEndpoints,
  "endpoints.delete": deleteEndpoints,
};

/** The state before the first entry. */
export const EMPTY: OldSnapshot = {
  timeMs: 0,
  revision: 0,
  cluster: null,
  nodes: [],
  networks: [],
  endpoints: [],
  tokens: [],
  secrets: [],
  waiting: [],
  nodeIndexes: { next: 1, freed: [] },
  slots: { next: 0, freed: [] },
  vnis: { next: 4096, freed: [] },
  generated: [],
  keyed: [],
};

/** Null when the bytes are not an entry of c7976cd. */
export function decodeEnvelope(bytes: Uint8Array): OldEnvelope | null {
  try {
    return envelope(JSON.parse(decodeUtf8(bytes)));
  } catch (error) {
    if (error instanceof Refused) return null;
    throw error;
  }
}

/** The state machine of c7976cd. */
export class OldMachine {
  readonly #tables: OldTables;
  /** Answers to requests, oldest first. */
  readonly #generated: Map<string, OldRequestRecord>;
  readonly #keyed: Map<string, OldRequestRecord>;

  constructor(saved: OldSnapshot) {
    this.#tables = new OldTables(saved);
    this.#generated = new Map(saved.generated.map((record) => [keyOf(record), record]));
    this.#keyed = new Map(saved.keyed.map((record) => [keyOf(record), record]));
  }

  /** The state now. An object that has not changed since the last call is the same object. */
  save(): OldSnapshot {
    const requests = { generated: [...this.#generated.values()], keyed: [...this.#keyed.values()] };
    return { ...this.#tables.save(), ...requests };
  }

  apply(entry: OldEnvelope): void {
    const { requestId, principal, bodyHash, from } = entry;
    const timeMs = this.#tables.timeMs = Math.max(this.#tables.timeMs, entry.at);
    for (const records of [this.#generated, this.#keyed]) {
      for (const [key, { expiresAtMs }] of records.entries().take(MAX_DROPPED)) {
        if (expiresAtMs >= timeMs) break;
        records.delete(key);
      }
    }
    if (!this.#isNew(entry, timeMs)) return;
    const expiresAtMs = from === null ? timeMs + DAY_MS : Math.max(timeMs, from) + GENERATED_TTL_MS;
    const record = { requestId, principal, bodyHash, expiresAtMs, outcome: this.#outcomeOf(entry) };
    (from === null ? this.#keyed : this.#generated).set(keyOf(entry), record);
  }

  #isNew(entry: OldEnvelope, timeMs: number): boolean {
    const ageMs = timeMs - (entry.from ?? timeMs);
    if (ageMs > GENERATED_TTL_MS || -ageMs > MAX_AHEAD_MS) return false;
    for (const records of [this.#generated, this.#keyed]) {
      if ((records.get(keyOf(entry))?.expiresAtMs ?? -1) >= timeMs) return false;
      records.delete(keyOf(entry));
    }
    if (entry.from !== null || this.#keyed.size < MAX_KEYED) return true;
    const own = this.#keyed.values().filter(({ principal }) => principal === entry.principal);
    return own.toArray().length < MAX_KEYED;
  }

  #outcomeOf({ kind, body }: OldEnvelope): OldOutcome {
    try {
      need(isKind(kind), "unknown-command");
      need(kind === "cluster.create" || this.#tables.cluster !== null, "no-cluster");
      const run = COMMANDS[kind] as (tables: OldTables, body: unknown) => object;
      const value = run(this.#tables, BODIES[kind](body));
      return { ok: true, revision: this.#tables.revision, value };
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      return { ok: false, rejection: { code: error.message } };
    }
  }
}

function isKind(kind: string): kind is Kind {
  return Object.hasOwn(COMMANDS, kind);
}

function keyOf({ principal, requestId }: Pick<OldEnvelope, "principal" | "requestId">): string {
  return `${principal.length}:${principal}${requestId}`;
}
