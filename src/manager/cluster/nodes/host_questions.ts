import { type Clock, type Id, scheduleTimeout } from "../../../base/mod.ts";
import type { OrderOf, QuestionKind, ReportOf } from "../../../model/mod.ts";
import { QUESTIONS } from "../../../protocol/mod.ts";

/** How long a client's request waits for the reports of hosts: a base, and more for each. The maximum is below a client's timeout. */
const PATIENCE_MS = { base: 2_000, perHost: 2, most: 8_000 };

/** How long to wait for the reports of this many hosts, while a client waits. */
export function patienceForAll(hostCount: number): number {
  const { base, perHost, most } = PATIENCE_MS;
  return Math.min(base + perHost * hostCount, most);
}

/** What {@linkcode HostQuestions} needs. */
export interface HostQuestionsOptions {
  readonly clock: Clock;
  /** Puts an order on a node's stream, if it has one. */
  readonly send: <Kind extends QuestionKind>(nodeId: Id, kind: Kind, order: OrderOf<Kind>) => void;
}

/** One question to some hosts. */
export interface QuestionToHosts<Kind extends QuestionKind> {
  readonly nodeIds: readonly Id[];
  /** Is called once for each of them. */
  orderFor(nodeId: Id): OrderOf<Kind>;
  /** How long to wait for the reports. */
  readonly patienceMs: number;
  /** Gets the first report of each host, as it comes. */
  onReport(nodeId: Id, report: ReportOf<Kind>): void;
  /** Ends the wait early. */
  readonly signal?: AbortSignal;
}

/** The one way in which the leader asks hosts: an order on the stream, and a report by a route. Nothing is in the log. */
export class HostQuestions {
  readonly #options: HostQuestionsOptions;
  /** The reports that are still missing, by {@linkcode keyOf}. */
  readonly #awaited = new Map<string, { take(report: ReportOf<QuestionKind>): void }>();
  readonly #ends = new Set<() => void>();
  #closed = false;

  constructor(options: HostQuestionsOptions) {
    this.#options = options;
  }

  /** Resolves when all hosts have reported, the time is over, or the leadership ends. */
  async ask<Kind extends QuestionKind>(kind: Kind, question: QuestionToHosts<Kind>): Promise<void> {
    const { clock, send } = this.#options;
    const { nodeIds, patienceMs, signal } = question;
    if (this.#closed || signal?.aborted || nodeIds.length === 0) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const missing = new Set<string>();
    const end = () => {
      for (const key of missing) this.#awaited.delete(key);
      this.#ends.delete(end);
      signal?.removeEventListener("abort", end);
      cancel();
      resolve();
    };
    const cancel = scheduleTimeout(clock, patienceMs, end);
    this.#ends.add(end);
    signal?.addEventListener("abort", end);
    for (const nodeId of nodeIds) {
      const order = question.orderFor(nodeId);
      const key = keyOf(kind, nodeId, order);
      missing.add(key);
      this.#awaited.set(key, {
        take: (report: ReportOf<Kind>) => {
          this.#awaited.delete(key);
          missing.delete(key);
          question.onReport(nodeId, report);
          if (missing.size === 0) end();
        },
      });
      send(nodeId, kind, order);
    }
    await promise;
  }

  /** Asks one host. Null: no report has come in time. */
  async askOne<Kind extends QuestionKind>(
    nodeId: Id,
    kind: Kind,
    order: OrderOf<Kind>,
    patienceMs: number,
  ): Promise<ReportOf<Kind> | null> {
    let answer: ReportOf<Kind> | null = null;
    await this.ask(kind, {
      nodeIds: [nodeId],
      orderFor: () => order,
      patienceMs,
      onReport: (_, report) => answer = report,
    });
    return answer;
  }

  /** Ignores a report unless the leader waits for it from this node. */
  take<Kind extends QuestionKind>(nodeId: Id, kind: Kind, report: ReportOf<Kind>): void {
    this.#awaited.get(keyOf(kind, nodeId, report))?.take(report);
  }

  /** Ends all waits, and begins no new ones. */
  close(): void {
    this.#closed = true;
    for (const end of this.#ends) end();
  }
}

function keyOf<Kind extends QuestionKind>(
  kind: Kind,
  nodeId: Id,
  message: OrderOf<Kind> | ReportOf<Kind>,
): string {
  return `${kind} ${nodeId} ${QUESTIONS[kind].idOf(message)}`;
}
