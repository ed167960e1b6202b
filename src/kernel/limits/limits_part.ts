import { type Clock, isSameJson, shortageOf } from "../../base/mod.ts";
import type { ConnectionLimitName, KnownFault } from "../../model/mod.ts";
import { CONNECTION_LIMITS } from "../../protocol/mod.ts";
import { dockerBridgeOf } from "../filters/mod.ts";
import { type Desired, type KernelPart, RisingCount, type Round } from "../round/mod.ts";
import { LimitedPlace, type LimitedPlaceOptions } from "./limited_place.ts";
import { addressesInUse, type DockerSources, type Egress, sourcesAt } from "./sources.ts";
import { limitsOf, type NetworkLimit, refusedSet } from "./table.ts";

/** How often the counters are read, while a network of this host has a limit. */
const READING_MS = 5_000;

/** What one limit has refused on this host, since it got its value. */
export interface LimitedConnections {
  readonly networkName: string;
  readonly limit: ConnectionLimitName;
  /** A datagram that is sent again counts again. */
  readonly attempts: number;
}

interface Reading {
  readonly limit: NetworkLimit;
  readonly attempts: bigint;
  readonly rising: RisingCount;
}

/**
 * Enforces the networks' connection limits. It comes after the gateway, whose namespace it needs. A limit guards against accidents
 * and is no border: if the kernel refuses it, workloads keep their egress, and a fault says so.
 */
export class LimitsPart implements KernelPart {
  hasWork = false;
  readonly #clock: Clock;
  readonly #docker: DockerSources;
  readonly #places: readonly LimitedPlace[];
  /** What the tables were last set for. Null: they must be set again. */
  #applied: { readonly desired: Desired; readonly verified: unknown } | null = null;
  #limits: readonly NetworkLimit[] = [];
  /** By the name of the counter. */
  #readings: ReadonlyMap<string, Reading> = new Map();
  #readAtMs = -Infinity;
  /** The limits that have lately refused connections. */
  #reached: readonly NetworkLimit[] = [];
  #isBusy = false;

  constructor(
    options: LimitedPlaceOptions & { readonly docker: DockerSources },
  ) {
    const onNews = (): void => {
      this.#applied = null;
      this.hasWork = true;
      options.onNews();
    };
    this.#clock = options.clock;
    this.#docker = options.docker;
    this.#places = (["host", "gateway"] as const)
      .map((place) => new LimitedPlace(place, { ...options, onNews }));
  }

  /** As of the last reading. An operator's limit and the administrator's count together. */
  get refused(): readonly LimitedConnections[] {
    const sums = new Map<string, LimitedConnections>();
    for (const { limit: { network, name }, attempts } of this.#readings.values()) {
      const key = `${network.id} ${name}`;
      const sum = (sums.get(key)?.attempts ?? 0) + Number(attempts);
      sums.set(key, { networkName: network.name, limit: name, attempts: sum });
    }
    return [...sums.values()];
  }

  readAgain(): void {
    this.#applied = null;
    for (const place of this.#places) place.readAgain();
  }

  poll(): readonly string[] {
    const isDue = this.#clock.monotonicMs() - this.#readAtMs >= READING_MS;
    if (this.#limits.length === 0 || this.#isBusy || !isDue) return [];
    const before = this.#reached.map(faultOfReached);
    this.#read();
    this.hasWork ||= !isSameJson(before, this.#reached.map(faultOfReached)) ||
      this.#places.some(({ review }) => review.isDue);
    return [];
  }

  async plan({ desired }: Round): Promise<readonly string[]> {
    const limits = limitsOf(desired.networks);
    const lines: string[] = [];
    this.#isBusy = true;
    for (const place of this.#places) {
      lines.push(...await place.plan(limits, this.#egressAt(place, desired, limits)));
    }
    return lines;
  }

  async apply(round: Round): Promise<void> {
    this.hasWork = false;
    await this.#setTables(round);
    for (const place of this.#places.filter(({ review }) => review.isDue)) {
      this.#isBusy = true;
      const { sources } = this.#egressAt(place, round.desired, this.#limits);
      await place.review.run(this.#limits, sources).catch(ignoreUnlessShortage);
    }
  }

  faults(): readonly KnownFault[] {
    const unenforced = new Map(
      this.#places.flatMap((place) => place.unenforced).map(({ limit, reason }) => [limit, reason]),
    );
    return [...unenforced].map(([{ network, name }, reason]): KnownFault => ({
      code: "connection-limit-unenforced",
      subject: network.name,
      arguments: { option: CONNECTION_LIMITS[name].option, reason },
    })).concat(this.#reached.flatMap((limit) => [
      faultOfReached(limit),
      ...this.#places.flatMap(({ review }) => review.causeOf(limit) ?? []),
    ]));
  }

  endRound(): void {
    this.#isBusy = false;
  }

  close(): void {
    for (const place of this.#places) place.close();
  }

  /** Removes all limits from the kernel, after {@linkcode close}. @throws {NetlinkError} */
  deleteTables(): void {
    for (const place of this.#places) place.deleteTable();
  }

  async #setTables(round: Round): Promise<void> {
    const [{ desired }, { verified }] = [round, this.#docker];
    const isSame = this.#applied?.desired === desired && this.#applied.verified === verified;
    if (isSame && (this.#limits.length === 0 || !this.#places.some((one) => one.hasMoved))) return;
    const limits = this.#limits = limitsOf(desired.networks);
    this.#applied = { desired, verified };
    this.#isBusy = true;
    try {
      for (const place of this.#places) {
        const egress = this.#egressAt(place, desired, limits);
        const findInUse = (): ReadonlySet<string> | null =>
          addressesInUse(place.place, desired, this.#docker);
        await place.deleteOrphanedFlows(limits, egress.sources, findInUse).catch(
          ignoreUnlessShortage,
        );
        const outcome = await place.apply(limits, egress);
        const repairs = outcome === "repaired" ? ["set the connection limits"] : [];
        if (outcome !== "right") round.note(place.place, 1, repairs);
      }
    } catch (error) {
      this.#applied = null;
      throw error;
    }
    // A new counter needs a first reading, before it can be seen to rise.
    const isKnown = limits.length === this.#readings.size &&
      limits.every((limit) => this.#readings.has(refusedSet(limit).name));
    if (!isKnown) this.#read();
  }

  #egressAt(
    { place }: LimitedPlace,
    desired: Desired,
    limits: readonly NetworkLimit[],
  ): Egress {
    return {
      sources: limits.length === 0 ? [] : sourcesAt(place, desired, this.#docker),
      dockerBridge: dockerBridgeOf(desired),
    };
  }

  #read(): void {
    const nowMs = this.#readAtMs = this.#clock.monotonicMs();
    let counts: readonly ReadonlyMap<NetworkLimit, bigint>[];
    try {
      counts = this.#places.map((place) => place.readRefusals());
    } catch {
      // A different program has changed the table, which begins a round.
      return;
    }
    for (const [at, { review }] of this.#places.entries()) review.note(counts[at] ?? new Map());
    this.#readings = new Map(this.#limits.map((limit) => {
      const { name } = refusedSet(limit);
      const attempts = counts.reduce((sum, ofPlace) => sum + (ofPlace.get(limit) ?? 0n), 0n);
      const rising = this.#readings.get(name)?.rising ?? new RisingCount();
      rising.note(attempts, nowMs);
      return [name, { limit, attempts, rising }];
    }));
    this.#reached = [...this.#readings.values()].filter(({ rising }) => rising.hasRisen(nowMs))
      .map(({ limit }) => limit);
  }
}

function faultOfReached({ network, name, value }: NetworkLimit): KnownFault {
  return {
    code: "connection-limit-reached",
    subject: network.name,
    arguments: { option: CONNECTION_LIMITS[name].option, limit: `${value}` },
  };
}

/** A count that is too high is no reason to stop a round. The next audit or refusal tries again, and a fault shows the refusals. */
function ignoreUnlessShortage(error: unknown): void {
  if (shortageOf(error) !== null) throw error;
}
