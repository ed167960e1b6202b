import type { PeerRate } from "../../model/mod.ts";
import type { PeerCounts } from "../ports.ts";

/** Maximum number of rates in a report. */
const MAX_RATES = 16;

/** Turns readings that the agent makes anyway into rates. It exists only while the leader wants rates. */
export class RateMeter {
  #atMs = -Infinity;
  #bytes: ReadonlyMap<string, number> = new Map();
  #rates: readonly PeerRate[] = [];

  /** The highest rates between the last two different readings; none after the first reading. */
  take({ atMs, peers }: PeerCounts): readonly PeerRate[] {
    if (atMs <= this.#atMs) return this.#rates;
    const seconds = (atMs - this.#atMs) / 1000;
    const bytes = new Map<string, number>();
    const rates: PeerRate[] = [];
    for (const { networkId, nodeId, sentBytes, receivedBytes } of peers) {
      const key = `${networkId} ${nodeId}`;
      const total = sentBytes + receivedBytes;
      bytes.set(key, total);
      const bytesPerSecond = Math.round((total - (this.#bytes.get(key) ?? total)) / seconds);
      if (bytesPerSecond > 0) rates.push({ networkId, nodeId, bytesPerSecond });
    }
    this.#atMs = atMs;
    this.#bytes = bytes;
    this.#rates = rates.sort((a, b) => b.bytesPerSecond - a.bytesPerSecond).slice(0, MAX_RATES);
    return this.#rates;
  }
}
