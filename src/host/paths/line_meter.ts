/**
 * Measures a host's line with the pings that it sends anyway to the relays of other sites. A bad line affects all of them, so the
 * best relay counts: what only some of them show is their own problem. Pure.
 */
import type { Id } from "../../base/mod.ts";
import type { FoundPath } from "../../lib/paths/mod.ts";
import type { LineMeasurement } from "../../model/mod.ts";
import { compareLines, SLOW_PATH_MS } from "../../protocol/mod.ts";

/** Number of pings over which loss is averaged: 100 seconds with traffic, and 17 minutes or more without. */
const WINDOW_PINGS = 200;
/** Minimum number of pings for a loss ratio. */
const MIN_PINGS = 20;
/** Minimum number of separate bursts in the window for a line to become lossy. The restart of a relay makes one or two. */
const MIN_BURSTS = 6;
/** How long after a lost ping further ones belong to the same burst. */
const BURST_MS = 2_000;
/** The values at which a condition begins and ends. The gap keeps notices and alerts from flapping. */
const LOSS_RATIO = { raise: 0.05, clear: 0.02 } as const;
const ROUND_TRIP_MS = { raise: 1.5 * SLOW_PATH_MS, clear: SLOW_PATH_MS } as const;
/** How long a condition lasts before it is reported. */
const HOLD_MS = 30_000;

/** What the meter needs of the path to a relay. */
export type MeteredPath = Pick<
  FoundPath,
  "nodeId" | "pings" | "smoothedRoundTripMs" | "seenAddress"
>;

/** The averages for all relays. */
export class LineMeter {
  #meters: ReadonlyMap<Id, RelayMeter> = new Map();

  /** To be called every few seconds. Null: no relay answers. */
  measure(paths: readonly MeteredPath[], nowMs: number): LineMeasurement | null {
    const before = this.#meters;
    const meters = this.#meters = new Map<Id, RelayMeter>();
    const lines = paths.flatMap((path) => {
      const meter = before.get(path.nodeId) ?? new RelayMeter();
      meters.set(path.nodeId, meter);
      return meter.measure(path, nowMs) ?? [];
    });
    const counted = lines.filter(({ lossRatio }) => lossRatio !== null);
    return (counted.length > 0 ? counted : lines).sort(compareLines)[0] ?? null;
  }
}

class RelayMeter {
  #totals: MeteredPath["pings"] = { answered: 0, lost: 0 };
  /** Sums that decay with each new ping. */
  #recent = { pings: 0, lost: 0, bursts: 0 };
  #burstAtMs = -Infinity;
  #lossySinceMs = Infinity;
  #congestedSinceMs = Infinity;

  measure(path: MeteredPath, nowMs: number): LineMeasurement | null {
    this.#count(path.pings, nowMs);
    const { smoothedRoundTripMs: roundTripMs, seenAddress: publicAddress } = path;
    if (roundTripMs === null) return null;
    const { pings, lost, bursts } = this.#recent;
    const ratio = lost / Math.max(pings, 1);
    if (ratio < LOSS_RATIO.clear) this.#lossySinceMs = Infinity;
    if (ratio >= LOSS_RATIO.raise && bursts >= MIN_BURSTS) {
      this.#lossySinceMs = Math.min(this.#lossySinceMs, nowMs);
    }
    if (roundTripMs < ROUND_TRIP_MS.clear) this.#congestedSinceMs = Infinity;
    if (roundTripMs >= ROUND_TRIP_MS.raise) {
      this.#congestedSinceMs = Math.min(this.#congestedSinceMs, nowMs);
    }
    return {
      condition: this.#conditionAt(nowMs),
      lossRatio: pings < MIN_PINGS ? null : Math.round(ratio * 1000) / 1000,
      roundTripMs: Math.round(roundTripMs * 10) / 10,
      publicAddress,
    };
  }

  /** A full queue also drops packets, so congestion comes first. */
  #conditionAt(nowMs: number): LineMeasurement["condition"] {
    if (nowMs - this.#congestedSinceMs >= HOLD_MS) return "congested";
    return nowMs - this.#lossySinceMs >= HOLD_MS ? "lossy" : "ok";
  }

  #count(totals: MeteredPath["pings"], nowMs: number): void {
    const lost = totals.lost - this.#totals.lost;
    const answered = totals.answered - this.#totals.answered;
    this.#totals = totals;
    // The totals start again when a pair is recreated.
    if (lost < 0 || answered < 0) return;
    const isNewBurst = lost > 0 && nowMs - this.#burstAtMs >= BURST_MS;
    if (isNewBurst) this.#burstAtMs = nowMs;
    const decay = Math.exp(-(lost + answered) / WINDOW_PINGS);
    this.#recent = {
      pings: this.#recent.pings * decay + lost + answered,
      lost: this.#recent.lost * decay + lost,
      bursts: this.#recent.bursts * decay + Number(isNewBurst),
    };
  }
}
