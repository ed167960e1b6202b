import { type Clock, type Id, Slicer } from "../../base/mod.ts";
import type { NetworkTraffic } from "../../kernel/mod.ts";
import type { HostRate, ProjectedNetwork } from "../../model/mod.ts";

/** Minimum time between two readings. */
const REFRESH_MS = 2_000;
/** Maximum age of a reading that still counts. After a longer pause, a rate would be the mean of the pause. */
const FRESH_MS = 10_000;
/** Maximum number of networks that are read: each needs a socket in its sandbox. */
const MAX_NETWORKS = 256;
/** Maximum number of rates in a report. */
const MAX_RATES = 16;

type Counts = Pick<NetworkTraffic, "sentBytes" | "receivedBytes">;
type Network = Pick<ProjectedNetwork, "id" | "name" | "encryption">;

/** The rates of this host's plain networks. It reads the kernel only while it is asked. */
export class PlainRates {
  readonly #read: (networkName: string) => Counts | null;
  readonly #clock: Clock;
  #atMs = -Infinity;
  #counts: ReadonlyMap<Id, Counts> = new Map();
  #rates: readonly HostRate[] = [];
  #isReading = false;

  /** @param read returns null for a network that is not up */
  constructor(read: (networkName: string) => Counts | null, clock: Clock) {
    this.#read = read;
    this.#clock = clock;
  }

  /** The highest rates between the last two readings. Begins the next reading if it is due. */
  take(networks: readonly Network[]): readonly HostRate[] {
    const ageMs = this.#clock.monotonicMs() - this.#atMs;
    if (ageMs > FRESH_MS) [this.#counts, this.#rates] = [new Map(), []];
    if (ageMs >= REFRESH_MS && !this.#isReading) {
      this.#isReading = true;
      // A reading fails when the agent has no descriptor left. That is a fault of its own, and the next one tries again.
      this.#measure(networks).catch(() => {}).finally(() => this.#isReading = false);
    }
    return this.#rates;
  }

  async #measure(networks: readonly Network[]): Promise<void> {
    const atMs = this.#clock.monotonicMs();
    const perSecond = (bytes: number): number =>
      Math.max(0, Math.round(1000 * bytes / (atMs - this.#atMs)));
    const plain = networks.filter(({ encryption }) => encryption === null).slice(0, MAX_NETWORKS);
    const slicer = new Slicer(this.#clock);
    const counts = new Map<Id, Counts>();
    const rates: HostRate[] = [];
    for (const { id, name } of plain) {
      await slicer.pause();
      const now = this.#read(name);
      if (now === null) continue;
      counts.set(id, now);
      const before = this.#counts.get(id) ?? now;
      rates.push({
        networkId: id,
        sentBytesPerSecond: perSecond(now.sentBytes - before.sentBytes),
        receivedBytesPerSecond: perSecond(now.receivedBytes - before.receivedBytes),
      });
    }
    this.#atMs = atMs;
    this.#counts = counts;
    this.#rates = rates.filter((rate) => sumOf(rate) > 0).sort((a, b) => sumOf(b) - sumOf(a))
      .slice(0, MAX_RATES);
  }
}

function sumOf({ sentBytesPerSecond, receivedBytesPerSecond }: HostRate): number {
  return sentBytesPerSecond + receivedBytesPerSecond;
}
