import type { DnsRecord } from "../../model/mod.ts";
import type { Remark } from "./summary.ts";
import { clipped, formatCount } from "./words.ts";

/** Maximum number of records on a card among others, and on the only card. */
const MAX_SHOWN = { among: 3, alone: 20 };

/** The first DNS records of a network, and how many more there are. */
export function* recordRemarks(
  network: string,
  records: readonly DnsRecord[],
  cardCount: number,
): Iterable<Remark> {
  const shown = records.slice(0, MAX_SHOWN[cardCount === 1 ? "alone" : "among"]);
  for (const { name, to } of shown) {
    yield {
      tone: "neutral",
      text: `DNS record ${clipped(name)} points to ${clipped(to.join(", "))}`,
    };
  }
  if (records.length === shown.length) return;
  const more = formatCount(records.length - shown.length);
  yield { tone: "neutral", text: `${more} more: agent record ls ${network}` };
}
