import {
  type Clock,
  type Id,
  messageOf,
  newId,
  type Random,
  RepeatingTask,
} from "../../../base/mod.ts";
import type { KnownFault, ProjectedNetwork, Projection } from "../../../model/mod.ts";
import { HostError } from "../../host_error.ts";
import type { LeaderRequests } from "../../leader/leader_requests.ts";
import type { NewestProjection } from "../../leader/newest_projection.ts";
import type { AttachmentRecords } from "../attachment_records.ts";
import { publishOf, withoutRefused } from "./claim.ts";
import { isFree, ownSparesOn, wantedOn } from "./spare.ts";
import type { Spares } from "./spares.ts";

/** How long to wait after a failure that may pass. */
const RETRY_MS = 5_000;
/** How long new spares may take to be in a projection. */
const PROJECTION_MS = 10_000;
/** Maximum number of endpoints in one request. */
const AT_ONCE = 16;

/** Ports and callbacks of a {@linkcode SpareKeeper}. */
export interface SpareKeeperOptions {
  readonly spares: Spares;
  readonly projection: NewestProjection;
  readonly requests: Pick<LeaderRequests, "createEndpoints" | "renameEndpoint">;
  readonly records: Pick<AttachmentRecords, "own" | "used" | "running">;
  /** The endpoints that the leader may know by names and ports that they no longer have. */
  readonly untold: () => readonly Id[];
  readonly isConnected: () => boolean;
  /** Sends a report now; resolves when it was accepted or has failed. */
  readonly tellLeader: () => Promise<void>;
  readonly clock: Clock;
  readonly random: Random;
}

/** Why the leader gave no further spare, and how the network was then. */
interface Refusal {
  readonly reason: string;
  readonly wanted: number;
  readonly endpoints: number;
}

/** While a leader answers: tells it of the workloads on spares, and keeps as many spares as each network asks for. */
export class SpareKeeper {
  readonly #options: SpareKeeperOptions;
  readonly #task: RepeatingTask;
  readonly #closing = new AbortController();
  /** By network. An idle host does not ask again. */
  readonly #refusals = new Map<Id, Refusal>();
  #failure: string | null = null;

  constructor(options: SpareKeeperOptions) {
    this.#options = options;
    this.#task = new RepeatingTask(options.clock, () => this.#settle());
  }

  /** The leader has sent a projection. */
  changed(): void {
    const { spares, projection } = this.#options;
    if (spares.all.length > 0 || projection.value?.networks.some(({ spare }) => spare)) {
      this.#task.later(0);
    }
  }

  /** The networks on which this host has too few. */
  faults(): readonly KnownFault[] {
    const { spares, projection: { value } } = this.#options;
    return spares.counts(value).flatMap(({ network, free, wanted }): KnownFault[] => {
      const id = value?.networks.find(({ name }) => name === network)?.id ?? "";
      const reason = spares.failure ??
        (free < wanted ? this.#refusals.get(id)?.reason ?? this.#failure : null);
      const figures = { free: `${spares.failure === null ? free : 0}`, wanted: `${wanted}` };
      return reason === null
        ? []
        : [{ code: "spares-lacking", subject: network, arguments: { ...figures, reason } }];
    });
  }

  close(): void {
    this.#task.close();
    this.#closing.abort();
  }

  async #settle(): Promise<void> {
    const { spares, projection, isConnected } = this.#options;
    if (!isConnected() || projection.received === null) return;
    try {
      const unclaimed = spares.all.filter(({ state, use }) => state !== "claimed" && use !== null);
      for (const { id } of unclaimed) await this.#claim(id);
      for (const { id } of projection.received.networks) await this.#fill(id);
      this.#failure = null;
    } catch (error) {
      const lacksLeader = error instanceof HostError && error.code === "unavailable";
      this.#failure = lacksLeader ? null : messageOf(error);
      this.#task.later(RETRY_MS);
    }
  }

  /** The workload runs on without a name or a port that was taken meanwhile. */
  async #claim(id: Id): Promise<void> {
    const { spares, records, untold, requests, tellLeader } = this.#options;
    // An earlier workload of this host may still have the name at the leader.
    const gone = untold();
    if (gone.length > 0) await tellLeader();
    let use = spares.useOf(id);
    if (use === null) return;
    spares.offer([id]);
    records.own(id);
    for (;;) {
      const { name, aliases, ports } = use;
      const publish = publishOf(ports);
      try {
        return await requests.renameEndpoint(
          id,
          { name, aliases, claim: { publish } },
          this.#closing.signal,
        );
      } catch (error) {
        if (!(error instanceof HostError) || gone.some((one) => one === error.details?.endpoint)) {
          throw error;
        }
        if (error.code === "not-found") return;
        use = withoutRefused(use, error);
      }
    }
  }

  async #fill(networkId: Id): Promise<void> {
    const { spares, projection: { received }, tellLeader } = this.#options;
    const network = received?.networks.find(({ id }) => id === networkId);
    if (received === null || network?.spareHosts === undefined) return;
    const wanted = wantedOn(network, received);
    const free = spares.all.filter((one) => one.networkId === networkId && isFree(one));
    if (free.length > wanted) {
      spares.offer(free.slice(wanted).map(({ id }) => id));
      return await tellLeader();
    }
    const refusal = this.#refusals.get(networkId);
    if (refusal?.wanted === wanted && network.endpoints.length >= refusal.endpoints) return;
    this.#refusals.delete(networkId);
    await this.#askFor(wanted - ownSparesOn(network, received).length, network, received);
  }

  /** New spares bring a projection, and so the next round. */
  async #askFor(lacking: number, network: ProjectedNetwork, received: Projection): Promise<void> {
    const { requests, projection, random } = this.#options;
    const { signal } = this.#closing;
    for (let count = Math.min(lacking, AT_ONCE); count > 0; count = Math.floor(count / 2)) {
      const ids = Array.from({ length: count }, () => newId(random));
      try {
        await requests.createEndpoints(
          ids.map((id) => ({ id, network: network.id, isSpare: true })),
          signal,
        );
        return void await projection.including(ids, { deadlineMs: PROJECTION_MS, signal });
      } catch (error) {
        if (!(error instanceof HostError) || error.code === "unavailable") throw error;
        if (count > 1) continue;
        const wanted = wantedOn(network, received);
        this.#refusals.set(network.id, {
          reason: error.message,
          wanted,
          endpoints: network.endpoints.length,
        });
      }
    }
  }
}
