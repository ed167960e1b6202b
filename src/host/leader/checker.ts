import { type Frame, type Id, type Logger, messageOf } from "../../base/mod.ts";
import type { CheckOrder, CheckReport, Projection } from "../../model/mod.ts";
import { answerOrder } from "./answer_order.ts";
import type { LeaderLink } from "./leader_link.ts";

/** Maximum number of frames to one peer that an order can ask for. */
const MAX_COUNT_FRAMES = 256;

/** Ports of {@linkcode Checker}. */
export interface CheckerOptions {
  readonly link: LeaderLink;
  readonly logger: Logger;
  readonly projection: () => Projection | null;
  /** Probes the peers of a network. If it cannot, the report says why. */
  readonly check: (order: CheckOrder, projection: Projection | null) => Promise<CheckReport>;
  /** The leader has the result of a check. */
  readonly onReported: () => void;
}

/** Runs the checks that the leader orders, and reports the results to it. */
export class Checker {
  readonly #options: CheckerOptions;
  /** The last check of each network: checks of one network run one after the other. */
  readonly #turns = new Map<Id, Promise<void>>();
  readonly #closing = new AbortController();

  constructor(options: CheckerOptions) {
    this.#options = options;
  }

  /** Runs the check when earlier ones of the same network are done. */
  take(header: Frame["header"]): void {
    const order = orderOf(header);
    if (order === null) return;
    const { networkId } = order;
    const turn = (this.#turns.get(networkId) ?? Promise.resolve()).then(() => this.#run(order));
    this.#turns.set(networkId, turn);
    void turn.then(() => {
      if (this.#turns.get(networkId) === turn) this.#turns.delete(networkId);
    });
  }

  /** Begins no more checks, and sends no more reports. */
  close(): void {
    this.#closing.abort();
  }

  /** Never rejects: the leader lists the hosts whose report is missing. */
  async #run(order: CheckOrder): Promise<void> {
    const { check, projection, link, logger } = this.#options;
    const { signal } = this.#closing;
    if (signal.aborted) return;
    try {
      const report = await check(order, projection());
      if (signal.aborted) return;
      await answerOrder(link, "check", report);
      this.#options.onReported();
    } catch (error) {
      if (signal.aborted) return;
      logger.warn("Cannot send check results to the leader", {
        network: order.networkId,
        reason: messageOf(error),
      });
    }
  }
}

/** @returns null when the frame's header is not an order */
function orderOf(header: Readonly<Record<string, unknown>>): CheckOrder | null {
  const { networkId, checkId, nodeIds, farPeers, countFrames, maxWays } = header;
  if (typeof networkId !== "string" || typeof checkId !== "string") return null;
  if (nodeIds !== null && !isIdList(nodeIds)) return null;
  const counts = typeof countFrames === "number" && countFrames >= 0 &&
    countFrames <= MAX_COUNT_FRAMES;
  return {
    networkId,
    checkId,
    nodeIds,
    ...(isIdList(farPeers) && { farPeers }),
    ...(counts && { countFrames }),
    ...(header.sendsBurst === true && { sendsBurst: true }),
    ...(typeof maxWays === "number" && maxWays >= 1 && { maxWays }),
  };
}

function isIdList(value: unknown): value is readonly Id[] {
  return Array.isArray(value) && value.every((id) => typeof id === "string");
}
