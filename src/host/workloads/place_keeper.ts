import { type Clock, type Id, messageOf, RepeatingTask } from "../../base/mod.ts";
import type { KnownFault } from "../../model/mod.ts";
import { MAX_KEPT_PLACES } from "../../protocol/mod.ts";
import { HostError } from "../host_error.ts";
import type { LeaderRequests } from "../leader/leader_requests.ts";
import type { PlaceUse } from "../ports.ts";
import { publishOf, withoutRefused } from "./spares/claim.ts";
import type { AttachmentRecords } from "./attachment_records.ts";
import type { DesiredPort } from "./attachments_options.ts";
import {
  type HostPlace,
  isUnclaimed,
  lastUseOf,
  ownerOf,
  placesOf,
  runsAs,
  superseded,
} from "./kept_places.ts";

const HOUR_MS = 3_600_000;
/** How long a place is kept, in hours in which its host runs with a leader. */
export const KEPT_HOURS = 7 * 24;
/** How long to wait after a claim has got no answer. */
const RETRY_MS = 5_000;
/** How long to wait after the leader has refused a claim. Each try is an entry of its log. */
const REFUSED_MS = 60_000;
/** How long a claim may take to be in a projection. */
const PROJECTION_MS = 10_000;

/** Ports and callbacks of a {@linkcode PlaceKeeper}. */
export interface PlaceKeeperOptions {
  readonly records: AttachmentRecords;
  readonly desired: DesiredPort;
  readonly requests: Pick<LeaderRequests, "createEndpoints">;
  /** Sends a report now; resolves when it was accepted or has failed. */
  readonly tellLeader: () => Promise<void>;
  /** The records have changed. */
  readonly refresh: () => void;
  readonly clock: Clock;
}

/** While a leader answers: tells it of the workloads that have resumed their places, and ends the places that are not needed. */
export class PlaceKeeper {
  readonly #options: PlaceKeeperOptions;
  readonly #claims: RepeatingTask;
  readonly #hours: RepeatingTask;
  readonly #closing = new AbortController();
  /** By endpoint. */
  readonly #refusals = new Map<Id, { readonly reason: string; readonly untilMs: number }>();

  constructor(options: PlaceKeeperOptions) {
    this.#options = options;
    this.#claims = new RepeatingTask(options.clock, () => this.#claimAll());
    this.#hours = new RepeatingTask(options.clock, () => {
      if (options.desired.connection.isConnected) options.records.age();
      this.changed();
    });
  }

  /** The running workloads whose names and ports the leader may lack. */
  unclaimed(): readonly HostPlace[] {
    const { records, desired } = this.#options;
    return records.present().flatMap((record) => placesOf(record, desired.leader.value)).filter(
      isUnclaimed,
    );
  }

  /** The records or the projection have changed, or a leader answers. */
  changed(): void {
    const { records, desired: { connection, leader: { received } } } = this.#options;
    if (!connection.isConnected || received === null) return;
    if (this.unclaimed().length > 0) this.#claims.later(0);
    const kept = records.keptPlaces(received);
    if (kept.length === 0) return;
    this.#hours.later(HOUR_MS);
    const needless = kept.filter((place, position) =>
      received.keepsPlaces !== true || ownerOf(place) === null || place.own.isSpare === true ||
      (place.record.keptHours ?? 0) >= KEPT_HOURS || position < kept.length - MAX_KEPT_PLACES
    );
    this.end([...needless.map(({ own }) => own.id), ...superseded(kept, records.present())]);
  }

  /** Gives kept places up. */
  end(endpointIds: readonly Id[]): void {
    if (endpointIds.length === 0) return;
    this.#options.records.endPlaces(new Set(endpointIds));
    this.#options.refresh();
    void this.#options.tellLeader();
  }

  faults(): readonly KnownFault[] {
    return (this.#refusals.size === 0 ? [] : this.unclaimed()).flatMap((place): KnownFault[] => {
      const reason = this.#refusals.get(place.own.id)?.reason;
      const subject = ownerOf(place) ?? place.own.ip;
      return reason === undefined
        ? []
        : [{ code: "place-refused", subject, arguments: { reason } }];
    });
  }

  close(): void {
    this.#claims.close();
    this.#hours.close();
    this.#closing.abort();
  }

  async #claimAll(): Promise<void> {
    const { desired, clock } = this.#options;
    for (const [id, { untilMs }] of this.#refusals) {
      if (untilMs <= clock.monotonicMs()) this.#refusals.delete(id);
      else this.#claims.later(untilMs - clock.monotonicMs());
    }
    for (const { own: { id } } of this.unclaimed()) {
      if (!desired.connection.isConnected || this.#claims.isClosed) return;
      try {
        if (!this.#refusals.has(id)) await this.#claim(id);
      } catch (error) {
        this.#claims.later(RETRY_MS);
        if (error instanceof HostError && error.code === "unavailable") return;
        this.#refusals.set(id, {
          reason: messageOf(error),
          untilMs: clock.monotonicMs() + REFUSED_MS,
        });
      }
    }
  }

  async #claim(id: Id): Promise<void> {
    const { records, desired: { leader }, refresh } = this.#options;
    const place = this.#find(id);
    if (place === undefined) return;
    let use = lastUseOf(place);
    if (leader.value?.keepsPlaces === true && !runsAs(place.own, use)) {
      use = await this.#askFor(place, use);
      const isShown = (): boolean =>
        placesOf(place.record, leader.value).every(({ own }) => own.id !== id || runsAs(own, use));
      if (
        !await leader.until(isShown, { deadlineMs: PROJECTION_MS, signal: this.#closing.signal })
      ) {
        return this.#claims.later(RETRY_MS);
      }
    }
    // The workload may have restarted or got different names meanwhile.
    if (place.attached.isUnclaimed !== true || this.#find(id)?.attached !== place.attached) return;
    records.noteUse(id, { use, isUnclaimed: false });
    refresh();
  }

  /** Returns what the leader has granted: the workload runs on without a name or a port that was taken meanwhile. */
  async #askFor(place: HostPlace, wanted: PlaceUse): Promise<PlaceUse> {
    const { records, desired: { leader }, tellLeader } = this.#options;
    const ended = (): Id[] => [...records.gone(), ...records.stopped(leader.value)];
    if (ended().length > 0) await tellLeader();
    for (let use = wanted;;) {
      try {
        await this.#resume(place, use);
        return use;
      } catch (error) {
        if (!(error instanceof HostError)) throw error;
        const holder = `${error.details?.endpoint}`;
        if (ended().includes(holder)) throw new HostError("unavailable", error.message);
        const other = holder === place.own.id ? undefined : this.#find(holder);
        // Two workloads of this host have swapped their places.
        if (other !== undefined) await this.#resume(other, { name: null, aliases: [], ports: [] });
        else use = withoutRefused(use, error);
      }
    }
  }

  async #resume(
    { own: { id }, network }: HostPlace,
    { name, aliases, ports }: PlaceUse,
  ): Promise<void> {
    const names = { ...(name !== null && { name }), aliases, publish: publishOf(ports) };
    await this.#options.requests.createEndpoints([{
      id,
      network: network.id,
      resumes: true,
      // Proxies already send to this workload, and would drop its routes for a moment.
      ...(network.shareLabels && { keepsMetadata: true }),
      ...names,
    }], this.#closing.signal);
  }

  #find(id: Id): HostPlace | undefined {
    return this.unclaimed().find(({ own }) => own.id === id);
  }
}
