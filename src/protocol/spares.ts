import type { SpareCount } from "../model/mod.ts";

/** What a host has left, for people: `3 of 4 left on shop`. */
export function formatSpares(counts: readonly SpareCount[]): string {
  return counts.map(({ network, free, wanted }) => `${free} of ${wanted} left on ${network}`).join(
    ", ",
  );
}
