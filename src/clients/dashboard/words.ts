import { plainDuration, plainTime, truncate } from "../../base/mod.ts";
import type { Labels, Timestamp } from "../../model/mod.ts";
import type { Excerpt, ShownTime } from "./summary.ts";

/** Maximum length of a text that a host or a person has chosen. */
const MAX_TEXT_LENGTH = 600;

/** Maximum number of labels that are shown of one object, and the maximum length of each. */
const MAX_LABELS = { count: 4, length: 40 };

/** Orders `host2` before `host10`. */
export const compareNames = new Intl.Collator("en", { numeric: true }).compare;

/** Cuts a long text. */
export function clipped(text: string): string {
  return truncate(text, MAX_TEXT_LENGTH);
}

/** Each label as `rack=b`, ordered. */
export function labelTexts(labels: Labels): readonly string[] {
  return Object.entries(labels).map(([key, value]) => `${key}=${value}`).sort(compareNames);
}

/** The first labels, and the number of the others. `claimed` has the keys of those that a worker gave itself. */
export function someLabels(labels: Labels, claimed: readonly string[] = []): readonly string[] {
  const all = labelTexts(labels);
  const claims = new Set(claimed.map((key) => `${key}=${labels[key]}`));
  const shown = all.slice(0, MAX_LABELS.count).map((text) =>
    truncate(text, MAX_LABELS.length) + (claims.has(text) ? " (only claimed)" : "")
  );
  const more = all.length - shown.length;
  return more === 0 ? shown : [...shown, counted(more, "more label")];
}

/** `1,000` */
export const formatCount: (count: number) => string = new Intl.NumberFormat("en").format;

/** `1 host`, `1,000 hosts`. */
export function counted(count: number, noun: string): string {
  return `${formatCount(count)} ${noun}${count === 1 ? "" : "s"}`;
}

/** A time in the past. It has no seconds, so that the page stays still. */
export function pastTime(time: Timestamp, nowMs: number): ShownTime {
  const atMs = Date.parse(time);
  const text = ["just now", "a minute ago"][Math.max(0, Math.floor((nowMs - atMs) / 60_000))];
  return { text: text ?? `${plainDuration(nowMs - atMs)} ago`, exact: plainTime(atMs) };
}

/** Makes rows of the first `limit` items, and counts all. */
export function excerptOf<Item, Row>(
  all: readonly Item[],
  limit: number,
  rowOf: (item: Item) => Row,
): Excerpt<Row> {
  return { items: all.slice(0, limit).map(rowOf), total: all.length };
}
