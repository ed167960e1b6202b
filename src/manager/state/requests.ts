import { plainDuration } from "../../base/mod.ts";
import type { CommandEntry, Outcome, RequestRecord } from "../../model/mod.ts";
import { RecordQuota } from "./nodes/record_quota.ts";

/** How long a generated id is remembered, and how old its request may be. */
export const GENERATED_TTL_MS = 60_000;
/** How long a client's own key is remembered. */
export const KEYED_TTL_MS = 24 * 60 * 60 * 1000;
/** Maximum number of own keys that are remembered for one principal. */
export const MAX_KEYED = 10_000;
/**
 * Maximum time that a request may be ahead of the state. Steady time stops without a leader, so a host's estimate
 * may be ahead. The answer then has to be kept for longer.
 */
export const MAX_AHEAD_MS = 10 * 60 * 1000;
/** Maximum number of expired records that an entry drops, of each kind. It adds only one. */
const MAX_DROPPED = 1000;
/** Maximum number of records from ahead that an entry moves out of the way. */
const MAX_MOVED = 4;

/** The role in the principal of a node. */
const NODE = /^(manager|worker):/;

type RequestName = Pick<CommandEntry, "principal" | "requestId" | "bodyHash">;

/** The fields of an entry by which a repeated request is recognized. */
export type RequestFields = Pick<
  CommandEntry,
  "requestId" | "principal" | "bodyHash" | "from" | "at"
>;

/** What to do with a request. */
export type Verdict =
  | { readonly kind: "new" }
  | { readonly kind: "repeated"; readonly outcome: Outcome }
  | { readonly kind: "refused"; readonly outcome: Outcome };

/**
 * Keeps answers, oldest first, so that a repeated request is done only once. All times are steady time.
 *
 * An id belongs to its caller, whatever role that has by now. A client may also repeat its request at a different
 * host's socket: there the same key with the same request gets the same answer.
 */
export class AnsweredRequests {
  readonly generated: Map<string, RequestRecord> = new Map();
  readonly keyed: Map<string, RequestRecord> = new Map();
  /** The keyed records that answer for all nodes. */
  readonly #shared = new Map<string, RequestRecord>();
  readonly #keyedCount = new Map<string, number>();
  readonly #quotas = { generated: new RecordQuota(), keyed: new RecordQuota() };

  /** Tells whether a request is new at this time. Call it before the request is done. */
  judge(envelope: RequestFields, timeMs: number, level: number): Verdict {
    const { from, principal } = envelope;
    const ageMs = from === null ? 0 : timeMs - from;
    if (ageMs > GENERATED_TTL_MS) {
      return refuse(
        "request-expired",
        `The request was made ${plainDuration(ageMs)} ago and may already have been applied. ` +
          "Check whether it was, and send a new request if not",
      );
    }
    if (-ageMs > MAX_AHEAD_MS) {
      // Steady time never goes back, so no earlier try was done either: the sender may date it anew.
      const rejection = {
        code: "invalid-value",
        message: `The request's timestamp is ${
          plainDuration(-ageMs)
        } ahead of the cluster. Send it again`,
        details: { steadyMs: timeMs },
      } as const;
      return { kind: "refused", outcome: { ok: false, rejection } };
    }
    const record = this.#find(keyOf(envelope), timeMs) ?? this.#findShared(envelope, timeMs);
    if (record !== undefined) {
      if (record.bodyHash === envelope.bodyHash) {
        return { kind: "repeated", outcome: record.outcome };
      }
      return refuse(
        "request-reused",
        "The request ID was already used for a different request. Use a new ID for each request",
      );
    }
    if (from === null && (this.#keyedCount.get(principal) ?? 0) >= MAX_KEYED) {
      return refuse(
        "too-many-requests",
        `This caller has reached the limit of ${MAX_KEYED} idempotency keys, each kept for a ` +
          "day. Try again later, or omit the key",
      );
    }
    if (this.#quotas[from === null ? "keyed" : "generated"].isExhausted(principal, level)) {
      const caller = NODE.test(principal) ? "worker" : "operator";
      return refuse(
        "too-many-requests",
        `This ${caller} has sent too many requests recently. Try again later`,
      );
    }
    return { kind: "new" };
  }

  /** The record by which a request would be judged; null if it is new. Changes nothing. */
  kept(request: RequestName, timeMs: number): RequestRecord | null {
    const key = keyOf(request);
    const record = this.generated.get(key) ?? this.keyed.get(key);
    if (record !== undefined && record.expiresAtMs >= timeMs) return record;
    return this.#findShared(request, timeMs) ?? null;
  }

  /** Keeps the answer of a request that {@linkcode judge} found to be new. */
  keep(envelope: RequestFields, timeMs: number, outcome: Outcome): void {
    const { requestId, principal, bodyHash, from } = envelope;
    // By the later of the two: a request from ahead of the state stays acceptable for longer.
    const expiresAtMs = from === null
      ? timeMs + KEYED_TTL_MS
      : Math.max(timeMs, from) + GENERATED_TTL_MS;
    const record = { requestId, principal, bodyHash, expiresAtMs, outcome };
    this.restore(record, from === null ? this.keyed : this.generated);
  }

  /** Adds a record as the newest. */
  restore(record: RequestRecord, records: Map<string, RequestRecord>): void {
    records.set(keyOf(record), record);
    this.#quotaOf(records).add(record);
    if (records === this.keyed) {
      // A worker that guesses a key must not make the request of a different host fail.
      const isShared = record.outcome.ok
        ? NODE.test(record.principal)
        : record.principal.startsWith("manager:");
      if (isShared) this.#shared.set(sharedKeyOf(record), record);
      this.#keyedCount.set(record.principal, (this.#keyedCount.get(record.principal) ?? 0) + 1);
    }
  }

  /** Forgets a limited number of expired records, oldest first. */
  drop(timeMs: number): void {
    // A request that was dated ahead must not keep the expired records behind it.
    for (const [key, record] of this.generated.entries().take(MAX_MOVED)) {
      if (record.expiresAtMs <= timeMs + GENERATED_TTL_MS) break;
      this.generated.delete(key);
      this.generated.set(key, record);
    }
    for (const records of [this.generated, this.keyed]) {
      let dropped = 0;
      for (const [key, record] of records) {
        if (record.expiresAtMs >= timeMs || dropped++ >= MAX_DROPPED) break;
        this.#forget(key, record, records);
      }
    }
  }

  #find(key: string, timeMs: number): RequestRecord | undefined {
    for (const records of [this.generated, this.keyed]) {
      const record = records.get(key);
      if (record === undefined) continue;
      if (record.expiresAtMs >= timeMs) return record;
      this.#forget(key, record, records);
    }
  }

  #findShared(request: RequestName, timeMs: number): RequestRecord | undefined {
    const record = NODE.test(request.principal)
      ? this.#shared.get(sharedKeyOf(request))
      : undefined;
    return record !== undefined && record.expiresAtMs >= timeMs ? record : undefined;
  }

  #quotaOf(records: Map<string, RequestRecord>): RecordQuota {
    return this.#quotas[records === this.keyed ? "keyed" : "generated"];
  }

  #forget(key: string, record: RequestRecord, records: Map<string, RequestRecord>): void {
    records.delete(key);
    this.#quotaOf(records).remove(record);
    if (records !== this.keyed) return;
    if (this.#shared.get(sharedKeyOf(record)) === record) this.#shared.delete(sharedKeyOf(record));
    const left = (this.#keyedCount.get(record.principal) ?? 0) - 1;
    if (left > 0) this.#keyedCount.set(record.principal, left);
    else this.#keyedCount.delete(record.principal);
  }
}

/** The length makes the key unambiguous for any two texts. */
function keyOf(of: { readonly principal: string; readonly requestId: string }): string {
  const caller = of.principal.replace(NODE, "node:");
  return `${caller.length}:${caller}${of.requestId}`;
}

function sharedKeyOf({ bodyHash, requestId }: RequestName): string {
  return `${bodyHash.length}:${bodyHash}${requestId}`;
}

function refuse(
  code: "request-expired" | "request-reused" | "too-many-requests",
  message: string,
): Verdict {
  return { kind: "refused", outcome: { ok: false, rejection: { code, message } } };
}
