/** The rules and the border count what they refuse themselves. This turns their counts into verdicts. */
import type { NftElement } from "../../lib/netlink/mod.ts";
import type { ConnectionVerdict } from "../../model/mod.ts";
import { type AddressKind, kindOfKey } from "./counters.ts";

/** Maximum number of kinds that wait for their traffic. */
const MAX_FLAGGED = 8192;
/** How long a flag outlasts the last traffic of its kind. */
const FLAG_MS = 150_000;

/** The rules' counts only rise, so the log remembers how much of each it has. */
export type RefusalBaseline = Readonly<Record<string, number>>;

/** The attempts that are new since the baseline. A count that has fallen began again. */
export function risesOf(
  elements: readonly NftElement[],
  baseline: RefusalBaseline,
): readonly (readonly [AddressKind, attempts: number])[] {
  return elements.flatMap(({ key, packets }) => {
    const [now, before] = [Number(packets), baseline[key.join(" ")] ?? 0];
    return now === before ? [] : [[kindOfKey(key), now > before ? now - before : now] as const];
  });
}

export function baselineOf(elements: readonly NftElement[]): RefusalBaseline {
  return Object.fromEntries(elements.map(({ key, packets }) => [key.join(" "), Number(packets)]));
}

/** With the action `count`, a connection that no rule allows is also counted as traffic. That traffic gets its verdict here. */
export class WouldRefuse {
  /** By kind: the connections whose traffic has not been seen yet. */
  readonly #flags = new Map<string, { unseen: number; atMs: number }>();

  flag(key: string, connections: number, nowMs: number): void {
    const unseen = (this.#flags.get(key)?.unseen ?? 0) + connections;
    this.#flags.delete(key);
    this.#flags.set(key, { unseen, atMs: nowMs });
    for (const [oldest, { atMs }] of this.#flags) {
      if (this.#flags.size <= MAX_FLAGGED && nowMs - atMs < FLAG_MS) break;
      this.#flags.delete(oldest);
    }
  }

  /** Older connections keep their verdict, until a new one of their kind is allowed. */
  verdictOf(key: string, connections: number, nowMs: number): ConnectionVerdict {
    const flag = this.#flags.get(key);
    if (flag === undefined) return "allowed";
    if (flag.unseen === 0 && (connections > 0 || nowMs - flag.atMs >= FLAG_MS)) {
      this.#flags.delete(key);
      return "allowed";
    }
    this.#flags.delete(key);
    this.#flags.set(key, { unseen: Math.max(0, flag.unseen - connections), atMs: nowMs });
    return "would-refuse";
  }
}
