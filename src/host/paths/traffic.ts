import { type Clock, Slicer } from "../../base/mod.ts";
import type { CarrierTables, SaPackets } from "../../kernel/far/mod.ts";
import type { Link } from "../../lib/netlink/mod.ts";
import type { TrafficReading } from "../../lib/paths/mod.ts";

/** How many times its own duration passes between two readings, so that they take at most 2 % of a large host's time. */
const PAUSE_FACTOR = 50;
/** Maximum of that pause. The duration includes waits for other work. */
const LONGEST_PAUSE_MS = 5_000;

/** Tells from the kernel's counters which peers this host has exchanged packets with. */
export class PeerTraffic {
  readonly #clock: Clock;
  #carried = 0n;
  #counted: ReadonlyMap<string, SaPackets> = new Map();
  /** `Infinity` during a reading. */
  #nextAtMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Those with packets since the last reading; null: it is too early. No SA is read while the carrier is silent. */
  async read(
    tables: Pick<CarrierTables, "countPackets">,
    carriers: readonly Pick<Link, "statistics">[],
  ): Promise<TrafficReading | null> {
    const carried = carriers.reduce((sum, { statistics }) => {
      const { sentPackets = 0n, receivedPackets = 0n, sendDropped = 0n, sendErrors = 0n } =
        statistics ?? {};
      // The carrier drops the packets for a peer without a path.
      return sum + sentPackets + receivedPackets + sendDropped + sendErrors;
    }, 0n);
    const beganAtMs = this.#clock.monotonicMs();
    const busy = { sent: new Set<number>(), received: new Set<number>() };
    if (carried === this.#carried) return busy;
    if (beganAtMs < this.#nextAtMs) return null;
    this.#nextAtMs = Infinity;
    try {
      const slicer = new Slicer(this.#clock);
      const counted = await tables.countPackets(() => slicer.pause());
      for (const [key, { index, isOutbound, packets }] of counted) {
        if (packets === (this.#counted.get(key)?.packets ?? 0n)) continue;
        busy[isOutbound ? "sent" : "received"].add(index);
      }
      this.#counted = counted;
      this.#carried = carried;
      return busy;
    } finally {
      const tookMs = this.#clock.monotonicMs() - beganAtMs;
      this.#nextAtMs = beganAtMs + Math.min(LONGEST_PAUSE_MS, PAUSE_FACTOR * tookMs);
    }
  }
}
