import type { Id } from "../../base/mod.ts";
import type { BorderDirection } from "../../model/mod.ts";
import type { Desired } from "../round/mod.ts";

/** When a host has begun to count in each direction of a network, in milliseconds since 1970. */
export type CountingStarts = Partial<Record<BorderDirection | "inside", number>>;

/** Since when this host has counted. An empty list of refused connections proves nothing about the time before. */
export class CountingTimes {
  /** By network. */
  readonly starts = new Map<Id, CountingStarts>();

  /**
   * @param hasCounts whether counts are left of a network that the host is no longer on
   * @returns whether anything has changed
   */
  update(
    { networks, border }: Desired,
    nowMs: number,
    hasCounts: (networkId: Id) => boolean,
  ): boolean {
    const gone = new Set(this.starts.keys());
    let hasChanged = false;
    for (const { id, rules } of networks) {
      const judged = [...border?.directions?.[id] ?? [], ...rules ? ["inside"] as const : []];
      if (judged.length === 0) continue;
      gone.delete(id);
      const before = this.starts.get(id) ?? {};
      if (Object.keys(before).join() === judged.join()) continue;
      this.starts.set(id, Object.fromEntries(judged.map((one) => [one, before[one] ?? nowMs])));
      hasChanged = true;
    }
    for (const id of gone) {
      // The counts of the inside end with the sandbox.
      const isKept = this.starts.get(id)?.inside === undefined && hasCounts(id);
      if (!isKept) hasChanged = this.starts.delete(id);
    }
    return hasChanged;
  }

  /** For how long all directions of a network have been counted; undefined: they are not. */
  ageMsOf(networkId: Id, nowMs: number): number | undefined {
    const starts = this.starts.get(networkId);
    return starts && Math.max(0, nowMs - Math.max(...Object.values(starts)));
  }
}
