import type { Labels } from "../model/mod.ts";

/** Whether labels match a filter: `KEY=VALUE`, or `KEY` for any value. */
export function hasLabel(labels: Labels, filter: string): boolean {
  const at = filter.indexOf("=");
  return at < 0
    ? Object.hasOwn(labels, filter)
    : labels[filter.slice(0, at)] === filter.slice(at + 1);
}
