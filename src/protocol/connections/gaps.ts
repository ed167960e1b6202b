import type { LogGap } from "../../model/mod.ts";

/** Joins the gaps of each reason that touch. If more than `max` remain, each reason gets one gap that spans all of its own. */
export function mergeGaps(gaps: readonly LogGap[], max: number): readonly LogGap[] {
  const ordered = gaps.toSorted((one, other) => one.from < other.from ? -1 : 1);
  const merge = (joins: (last: LogGap, next: LogGap) => boolean): LogGap[] =>
    [...Map.groupBy(ordered, ({ reason }) => reason).values()].flatMap((own) => {
      const merged: LogGap[] = [];
      for (const gap of own) {
        const last = merged.at(-1);
        if (last === undefined || !joins(last, gap)) merged.push(gap);
        else if (gap.to > last.to) merged[merged.length - 1] = { ...last, to: gap.to };
      }
      return merged;
    });
  const touching = merge((last, next) => next.from <= last.to);
  return touching.length <= max ? touching : merge(() => true);
}
