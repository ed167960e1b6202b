/** A host's part in the trial by which the leader finds out whether managers would reach each other. */
import {
  type Cancel,
  type Clock,
  type Id,
  isObject,
  type Logger,
  messageOf,
  parseSocketAddress,
  scheduleTimeout,
} from "../../base/mod.ts";
import { showMark, type ShownMark, whither } from "../../lib/probe/mod.ts";
import { type Dialer, resolveAddress, TlsDialError } from "../../lib/tls/mod.ts";
import type { DialOrder, DialReport, DialResult, DialTarget } from "../../model/mod.ts";
import { isDialable } from "../../protocol/mod.ts";
import { answerOrder } from "./answer_order.ts";
import type { LeaderLink } from "./leader_link.ts";

/** How long a target may take to answer. The trial must end before its client repeats the request. */
const DIAL_MS = 2_500;
/** How long to listen if no next order comes: the leader may have died. */
const LISTEN_MS = 10_000;
/** Maximum length of a reason. */
const MAX_REASON = 1_000;

interface DialPorts {
  readonly dialer: Dialer;
  readonly clock: Clock;
}

/** Ports of {@linkcode DialOrders}. */
export interface DialOrdersOptions extends DialPorts {
  readonly link: Pick<LeaderLink, "request">;
  readonly logger: Logger;
  readonly controlAddress: () => string;
}

/** Carries out the leader's orders to dial, one after the other. */
export class DialOrders {
  readonly #options: DialOrdersOptions;
  #turn: Promise<void> = Promise.resolve();
  #lastId: Id | null = null;
  #listening: { readonly shown: ShownMark; readonly cancel: Cancel } | null = null;

  constructor(options: DialOrdersOptions) {
    this.#options = options;
  }

  /** Ignores a header that is no order, and an order that a second stream has brought again. */
  take(header: Readonly<Record<string, unknown>>): void {
    const { orderId, mark } = header;
    const targets = targetsOf(header.targets);
    if (typeof orderId !== "string" || targets === null || orderId === this.#lastId) return;
    this.#lastId = orderId;
    const order = { orderId, targets, mark: typeof mark === "string" ? mark : null };
    this.#turn = this.#turn.then(() => this.#run(order)).catch((error: unknown) => {
      this.#options.logger.warn("Cannot tell the leader which managers this host can reach", {
        reason: messageOf(error),
      });
    });
  }

  /** Frees the control port. */
  close(): void {
    this.#turn = this.#turn.then(() => this.#stopListening());
  }

  async #run({ orderId, mark, targets }: DialOrder): Promise<void> {
    await this.#stopListening();
    const listenFault = mark === null ? null : await this.#listen(mark).then(() => null, messageOf);
    const results = await dialTargets(targets, this.#options);
    const report: DialReport = { v: 1, orderId, listenFault, results };
    await answerOrder(this.#options.link, "dial", report);
  }

  async #listen(mark: string): Promise<void> {
    const { clock, controlAddress } = this.#options;
    const shown = await showMark(parseSocketAddress(controlAddress()).port, mark);
    this.#listening = { shown, cancel: clock.schedule(LISTEN_MS, () => this.close()) };
  }

  async #stopListening(): Promise<void> {
    const listening = this.#listening;
    this.#listening = null;
    listening?.cancel();
    await listening?.shown.close();
  }
}

/** Null when a value from the leader is not a list of targets. */
export function targetsOf(value: unknown): readonly DialTarget[] | null {
  const isTarget = (one: unknown): one is DialTarget =>
    isObject(one) && typeof one.id === "string" && typeof (one.mark ?? "") === "string" &&
    Array.isArray(one.addresses) && one.addresses.every(isDialable);
  return Array.isArray(value) && value.every(isTarget) ? value : null;
}

/** Dials all targets at once. No remembered address helps: a manager knows only those of the state. */
export function dialTargets(
  targets: readonly DialTarget[],
  ports: DialPorts,
): Promise<readonly DialResult[]> {
  return Promise.all(targets.map(async ({ id, addresses, mark }) => {
    const { outcome, reason } = await (mark === undefined
      ? dialManager(id, addresses, ports)
      : dialMarked(mark, addresses, ports));
    return { id, outcome, reason: reason.slice(0, MAX_REASON) };
  }));
}

type Finding = Omit<DialResult, "id">;

const REACHED: Finding = { outcome: "reached", reason: "" };

async function dialManager(
  id: Id,
  addresses: readonly string[],
  { dialer }: DialPorts,
): Promise<Finding> {
  try {
    const found = await dialer.search({ id, addresses, isOther: () => true }, DIAL_MS);
    if (found.isCertain) return REACHED;
    return { outcome: "elsewhere", reason: `The certificate at ${found.address} is not trusted` };
  } catch (error) {
    if (!(error instanceof TlsDialError)) throw error;
    const isElsewhere = error.code === "peer-rejected" || error.code === "protocol";
    return { outcome: isElsewhere ? "elsewhere" : "silent", reason: error.message };
  }
}

function dialMarked(
  mark: string,
  addresses: readonly string[],
  { clock }: DialPorts,
): Promise<Finding> {
  const { promise, resolve } = Promise.withResolvers<Finding>();
  const reasons = new Map(addresses.map((one) => [one, `No response from ${one}`]));
  const fail = () => resolve({ outcome: "silent", reason: [...reasons.values()].join(". ") });
  const cancel = scheduleTimeout(clock, DIAL_MS, fail);
  const dial = async (given: string) => {
    await Promise.all((await resolveAddress(given)).map(async (address) => {
      const found = await whither(parseSocketAddress(address), mark, clock);
      if (found === "here") resolve(REACHED);
      if (found === "elsewhere") reasons.set(given, `A different server answers at ${given}`);
    }));
  };
  const tries = addresses.map((one) => dial(one).catch((why) => reasons.set(one, messageOf(why))));
  void Promise.all(tries).then(fail);
  return promise.finally(cancel);
}
