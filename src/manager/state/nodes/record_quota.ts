import { LIMITED_PREFIX } from "../../../base/mod.ts";
import type { RequestRecord } from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";

/** Maximum size of one worker's records, in characters of JSON: about 7,000 new endpoints. */
const MAX_WORKER_SIZE = 4_000_000;
/** Maximum size of a limited operator's records: enough for all of its idempotency keys, unless its responses are unusually large. */
const MAX_LIMITED_OPERATOR_SIZE = 16_000_000;
/** The length that is charged for any rejection's message. */
const NOMINAL_MESSAGE_LENGTH = 256;

interface Usage {
  /** With each message at its real length. */
  readonly literal: number;
  /** With each message at {@linkcode NOMINAL_MESSAGE_LENGTH}. */
  readonly nominal: number;
}

/**
 * Limits the size of the responses that the state remembers for each worker, and for each limited operator.
 *
 * All managers must reach the limit at the same entry, even if their releases word a rejection differently. So from
 * `Level.unattended` on, every message counts the same. Both totals are kept, so that the level can rise at any entry.
 *
 * Below that level the real length counts, as it does in older releases. There, a rejection that `apply` can give to a
 * worker's command must keep its length: reword it only behind `tables.level`. That includes the feature names in
 * `levels.ts`, and the messages of the body checks, whose failures are in logs of level 2.
 */
export class RecordQuota {
  readonly #usage = new Map<string, Usage>();

  /** Whether new requests from this caller must be refused, at the cluster's format level. */
  isExhausted(principal: string, level: number): boolean {
    const usage = this.#usage.get(principal);
    if (usage === undefined) return false;
    const max = principal.startsWith(LIMITED_PREFIX) ? MAX_LIMITED_OPERATOR_SIZE : MAX_WORKER_SIZE;
    return (level >= Level.unattended ? usage.nominal : usage.literal) >= max;
  }

  /** Charges a record to its caller. */
  add(record: RequestRecord): void {
    this.#charge(record, 1);
  }

  /** Undoes {@linkcode add}. */
  remove(record: RequestRecord): void {
    this.#charge(record, -1);
  }

  #charge(record: RequestRecord, sign: 1 | -1): void {
    const { principal } = record;
    if (!principal.startsWith("worker:") && !principal.startsWith(LIMITED_PREFIX)) return;
    const before = this.#usage.get(principal) ?? { literal: 0, nominal: 0 };
    const size = usageOf(record);
    const literal = before.literal + sign * size.literal;
    const nominal = before.nominal + sign * size.nominal;
    if (literal > 0) this.#usage.set(principal, { literal, nominal });
    else this.#usage.delete(principal);
  }
}

function usageOf(record: RequestRecord): Usage {
  const literal = JSON.stringify(record).length;
  if (record.outcome.ok) return { literal, nominal: literal };
  const messageLength = JSON.stringify(record.outcome.rejection.message).length;
  return { literal, nominal: literal - messageLength + NOMINAL_MESSAGE_LENGTH };
}
