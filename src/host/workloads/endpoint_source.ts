/**
 * The one source of a new attachment's endpoints. For each network, a workload gets the first of these:
 *
 * 1. The endpoint that a person has reserved for its name.
 * 2. Its own kept place.
 * 3. With a leader, a new endpoint. Without one, a spare.
 * 4. Without a leader, the kept place of a workload that it replaces.
 *
 * Without a leader, `AddressHandover` may withhold the place of a different container.
 *
 * A leader that answers decides about names and ports. Otherwise the host decides, and `PlaceKeeper` tells the leader later.
 */
import { type Id, present } from "../../base/mod.ts";
import type { AttachmentRequest } from "../../model/mod.ts";
import { unlessAborted } from "../abort.ts";
import { HostError } from "../host_error.ts";
import { OVERLOAD_DEADLINE_MS, type WantedEndpoint } from "../leader/leader_requests.ts";
import { inClientTerms, wantedEndpoints, withPlace, withSpares } from "./attachment_draft.ts";
import { type AttachmentRecords, withNetworks } from "./attachment_records.ts";
import { type AttachedEndpoint, type AttachmentRecord, isOfHost } from "./attachment_store.ts";
import type { AttachmentsOptions, AttachOrigin } from "./attachments_options.ts";
import { after } from "./endpoint_life.ts";
import type { AddressHandover } from "./identity/address_handover.ts";
import {
  findOwnPlace,
  findReplacedPlace,
  grantUse,
  type HostPlace,
  identityOf,
  mayBeSame,
  placesOf,
  runsAs,
  useOf,
} from "./kept_places.ts";

/** How long to wait until a new endpoint is in a projection, unless the leader is only slow. */
const PROJECTION_DEADLINE_MS = 10_000;
/** How long a workload that has its places waits for the leader. The host may not have noticed yet that its line is dead. */
const PATIENCE_MS = 5_000;
/** How long a failed search for the leader also counts for Docker's next requests. */
const RECENT_FAILURE_MS = 2_000;

/** What {@linkcode EndpointSource} needs of the attachments. */
export interface EndpointSourceParts {
  readonly handover: Pick<AddressHandover, "unawareHosts">;
  /** Locates the workload, and makes a record in the phase `asking` that is not written yet. */
  draft(request: AttachmentRequest, origin: AttachOrigin): AttachmentRecord;
  /** Gives up a record in that phase. `refused`: the leader has created nothing. */
  fail(record: AttachmentRecord, event: "unanswered" | "ended" | "refused"): void;
}

/** Supplies endpoints, with a leader or without. */
export class EndpointSource {
  readonly #options: AttachmentsOptions;
  readonly #parts: EndpointSourceParts;
  readonly #records: AttachmentRecords;
  #failedSearch: { readonly error: unknown; readonly atMs: number } | null = null;

  constructor(options: AttachmentsOptions, parts: EndpointSourceParts) {
    this.#options = options;
    this.#parts = parts;
    this.#records = options.records;
  }

  /** Writes a record in the phase `present`. @throws {HostError} then the workload has nothing */
  async supply(request: AttachmentRequest, origin: AttachOrigin): Promise<AttachmentRecord> {
    const { connection } = this.#options.desired;
    const lacksLeader = (error: unknown): boolean =>
      error instanceof HostError && error.code === "unavailable" && !origin.signal.aborted;
    // The leader may be back although the host does not know yet, or be lost while it is asked.
    const early = connection.isConnected
      ? null
      : await this.#fromHost(request, origin).catch((error) => {
        if (
          lacksLeader(error) || (error instanceof HostError && !connection.isOffline)
        ) return null;
        throw error;
      });
    return early ?? await this.#fromLeader(request, origin).catch(async (error) => {
      const late = lacksLeader(error) ? await this.#fromHost(request, origin) : null;
      if (late === null) throw error;
      return late;
    });
  }

  /** Null: the host has nothing for this workload. */
  async #fromHost(
    request: AttachmentRequest,
    origin: AttachOrigin,
  ): Promise<AttachmentRecord | null> {
    const { overlay, spares, workloads, projection, refresh } = this.#options;
    if (origin.host !== undefined || projection.value === null) return null;
    if (this.#records.kept().length === 0 && !spares.areLent) return null;
    // The kernel must have let go of the predecessor, or its end would count as that of the successor.
    await unlessAborted(overlay.settled(), origin.signal);
    const draft = this.#parts.draft(request, origin);
    let isWritten = false;
    try {
      const granted = this.#grant(draft, request, origin);
      if (granted === null) return null;
      const record = after(granted, "granted");
      this.#records.putForThisBoot(record);
      isWritten = true;
      return record;
    } finally {
      if (!isWritten) {
        workloads.release(draft.workload);
        refresh();
      }
    }
  }

  #grant(
    draft: AttachmentRecord,
    request: AttachmentRequest,
    origin: AttachOrigin,
  ): AttachmentRecord | null {
    const { spares } = this.#options;
    let withheld: HostError | null = null;
    const unlessWithheld = (place: HostPlace | undefined): HostPlace | undefined => {
      const refusal = place && this.#refusalOf(draft, place);
      withheld ??= refusal ?? null;
      return refusal ? undefined : place;
    };
    const resumed = this.#resume(
      draft,
      request,
      (wanted, kept) => unlessWithheld(findOwnPlace(draft, wanted, kept)),
    );
    const { wanted, places } = wantedEndpoints(resumed, request);
    if (wanted.length === 0) return resumed;
    let lack: HostError | null = null;
    try {
      if (spares.areLent) return withSpares(resumed, spares.lend(wanted, request), places);
    } catch (error) {
      if (!(error instanceof HostError)) throw error;
      lack = inClientTerms(error, places);
      if (lack.code !== "unavailable") throw lack;
    }
    // An election is no reason to take the place of a different workload.
    if (!this.#options.desired.connection.isOffline) return null;
    const replacing = this.#resume(
      resumed,
      request,
      (one, kept) => unlessWithheld(findReplacedPlace(one, kept, origin.together ?? [])),
    );
    if (wantedEndpoints(replacing, request).wanted.length === 0) return replacing;
    const refusal = withheld ?? lack;
    if (refusal !== null) throw refusal;
    return null;
  }

  /** Why a proxy could take this workload for the last one on a place. Null: none could. */
  #refusalOf(draft: AttachmentRecord, place: HostPlace): HostError | null {
    const projection = present(this.#options.projection.value, "The projection of a kept endpoint");
    const hosts = this.#parts.handover.unawareHosts(draft, place, projection);
    return hosts.length === 0 ? null : new HostError(
      "unavailable",
      `A proxy may still send another container's requests to ${place.own.ip} on ${place.network.name}. ` +
        `The address becomes available once the agent at ${
          hosts.join(", ")
        } responds, or a leader does`,
    );
  }

  /** The draft with kept places for those endpoints that it lacks, as far as the host may give them. */
  #resume(
    draft: AttachmentRecord,
    request: AttachmentRequest,
    find: (wanted: WantedEndpoint, kept: readonly HostPlace[]) => HostPlace | undefined,
  ): AttachmentRecord {
    const projection = present(
      this.#options.desired.merged,
      "The desired state of a host with kept endpoints",
    );
    const facts = { projection, used: this.#records.running() };
    const { wanted, places } = wantedEndpoints(draft, request);
    return wanted.reduce((record, one, position) => {
      const place = find(one, this.#freePlaces(record));
      try {
        const use = place && grantUse(draft, one, place, facts, `/endpoints/${position}`);
        if (!place || !use) return record;
        // A container that restarts has its former aliases before Docker tells them, and so its hostname.
        const { hostname = use.aliases.find((alias) => alias === place.record.hostname) } = record;
        const resumed = onPlace({ ...record, hostname }, one.id, place, { use, isUnclaimed: true });
        return use.ports.length === 0 ? resumed : { ...resumed, sparePorts: use.ports };
      } catch (error) {
        throw error instanceof HostError ? inClientTerms(error, places) : error;
      }
    }, draft);
  }

  /** The kept places that neither this draft nor a different request is taking. */
  #freePlaces({ endpoints }: AttachmentRecord): readonly HostPlace[] {
    return this.#records.keptPlaces(this.#options.projection.value).filter(({ attached, own }) =>
      !attached.reserved && own.isSpare !== true &&
      !endpoints.some(({ endpointId }) => endpointId === own.id)
    );
  }

  async #fromLeader(request: AttachmentRequest, origin: AttachOrigin): Promise<AttachmentRecord> {
    const { clock, desired: { connection } } = this.#options;
    const impatience = new AbortController();
    const cancel = clock.schedule(PATIENCE_MS, () => {
      if (this.#hasPlaces(request, origin)) impatience.abort();
    });
    const signal = AbortSignal.any([origin.signal, impatience.signal]);
    try {
      // A request that may have left needs a record until a leader answers, and a unit may try every few seconds for weeks.
      if (connection.isOffline || (!connection.isConnected && this.#records.gone().length > 0)) {
        await this.#searchForLeader(request, signal);
      }
      await this.#finishLeaving(signal);
      return await this.#ask(request, { ...origin, signal }, "resume").catch((error) => {
        // The place has yielded, and the projection does not show that yet.
        if (!(error instanceof HostError) || error.field?.endsWith("/resumes") !== true) {
          throw error;
        }
        return this.#ask(request, { ...origin, signal }, "create");
      });
    } catch (cause) {
      if (!impatience.signal.aborted || origin.signal.aborted) throw cause;
      throw new HostError("unavailable", "The leader did not respond in time. Try again", {
        cause,
      });
    } finally {
      cancel();
    }
  }

  /**
   * dockerd sends a network's requests one at a time, so each container would wait for the timeouts of all earlier ones.
   * Other clients always wait, because a unit that fails quickly would reach systemd's start limit.
   */
  async #searchForLeader({ handover }: AttachmentRequest, signal: AbortSignal): Promise<void> {
    const { clock, desired: { connection }, reachLeader } = this.#options;
    const last = this.#failedSearch;
    const isRecent = last !== null && clock.monotonicMs() - last.atMs < RECENT_FAILURE_MS;
    if (isRecent && handover && connection.isOffline) throw last.error;
    try {
      await reachLeader(signal);
    } catch (error) {
      if (!signal.aborted) this.#failedSearch = { error, atMs: clock.monotonicMs() };
      throw error;
    }
  }

  /** Whether the workload has had a place on each of its networks, while the host takes its leader for present. */
  #hasPlaces(
    { name, container, netns, networks }: AttachmentRequest,
    { owner }: AttachOrigin,
  ): boolean {
    const { projection, desired } = this.#options;
    const identity = owner ?? name ?? container ?? netns;
    const places = this.#records.kept().filter((record) => identityOf(record) === identity)
      .flatMap((record) => placesOf(record, projection.value));
    return !desired.connection.isOffline &&
      networks.every((wanted) =>
        places.some(({ network }) => [network.id, network.name].includes(wanted.network))
      );
  }

  /** Waits for workloads that have ended: they may still hold the wanted name, address or interface. */
  async #finishLeaving(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const { tellLeader, overlay } = this.#options;
    const isUntold = this.#untold().length > 0;
    if (!isUntold && this.#records.kept().length === 0) return;
    await unlessAborted(Promise.all([isUntold && tellLeader(), overlay.settled()]), signal);
  }

  #untold(): readonly Id[] {
    return [...this.#records.gone(), ...this.#records.stopped(this.#options.projection.value)];
  }

  async #ask(
    request: AttachmentRequest,
    origin: AttachOrigin,
    mode: "resume" | "create",
  ): Promise<AttachmentRecord> {
    const { projection, workloads } = this.#options;
    let record = this.#parts.draft(request, origin);
    const mayResume = mode === "resume" && projection.value?.keepsPlaces === true &&
      !isOfHost(record);
    const { wanted: fresh, places } = wantedEndpoints(record, request);
    const wanted = fresh.map((one): WantedEndpoint => {
      const place = mayResume ? findOwnPlace(record, one, this.#freePlaces(record)) : undefined;
      // A different workload gets a new endpoint, to which the place yields its address.
      if (place === undefined || !mayBeSame(record, place)) return one;
      // If the request fails, the place stays.
      record = onPlace(record, one.id, place, { reserved: true });
      return { ...one, id: place.own.id, resumes: true };
    });
    // The disk must know of each endpoint that the leader may create.
    const put = (next: AttachmentRecord): void =>
      wanted.every(({ resumes }) => resumes)
        ? this.#records.putForThisBoot(next)
        : this.#records.put(next);
    try {
      put(record);
    } catch (error) {
      workloads.release(record.workload);
      throw error;
    }
    let event: "unanswered" | "ended" = "unanswered";
    try {
      const made = await this.#createEndpoints(record, wanted, places, origin.signal);
      event = "ended";
      await this.#awaitProjection(made, wanted, origin.signal);
      const endpoints = made.endpoints.map((endpoint): AttachedEndpoint => {
        const asked = wanted.find(({ id }) => id === endpoint.endpointId);
        return asked === undefined ? endpoint : { ...endpoint, reserved: false, use: useOf(asked) };
      });
      const placed = withPlace(after({ ...made, endpoints }, "granted"), projection.value);
      put(placed);
      return placed;
    } catch (error) {
      this.#parts.fail(record, event);
      throw error;
    }
  }

  async #createEndpoints(
    record: AttachmentRecord,
    wanted: readonly WantedEndpoint[],
    places: readonly number[],
    signal: AbortSignal,
  ): Promise<AttachmentRecord> {
    if (wanted.length === 0) return record;
    const ended = [
      ...this.#records.gone(),
      ...this.#records.kept().flatMap(({ endpoints }) =>
        endpoints.flatMap(({ endpointId, reserved }) => reserved ? [] : endpointId)
      ),
    ];
    try {
      const networkIds = await this.#options.createEndpoints(wanted, signal);
      return withNetworks(record, new Map(wanted.map(({ id }, at) => [id, networkIds[at]])));
    } catch (error) {
      if (!(error instanceof HostError) || error.code === "unavailable") throw error;
      this.#parts.fail(record, "refused");
      if (!ended.some((id) => id === error.details?.endpoint)) throw inClientTerms(error, places);
      // A leader that has just come back got this request before the report.
      const message = `${error.message}, but that endpoint is being deleted. Try again`;
      throw new HostError("unavailable", message, { cause: error });
    }
  }

  async #awaitProjection(
    record: AttachmentRecord,
    wanted: readonly WantedEndpoint[],
    signal: AbortSignal,
  ): Promise<void> {
    const { projection, desired } = this.#options;
    const isShown = (): boolean =>
      placesOf(record, projection.value).filter(({ own }) => {
        const asked = wanted.find(({ id }) => id === own.id);
        return asked?.resumes !== true || runsAs(own, useOf(asked));
      }).length === record.endpoints.length;
    for (let leftMs = OVERLOAD_DEADLINE_MS; leftMs > 0; leftMs -= PROJECTION_DEADLINE_MS) {
      if (await projection.until(isShown, { deadlineMs: PROJECTION_DEADLINE_MS, signal })) return;
      if (!desired.connection.isConnected) break;
    }
    throw new HostError(
      "unavailable",
      "Timed out waiting for the leader to send the new endpoints to this host, so they " +
        "are being deleted. Try again",
    );
  }
}

/** The record with a kept place instead of the endpoint that would be created. */
function onPlace(
  record: AttachmentRecord,
  drawnId: Id,
  { own, network }: HostPlace,
  fields: Partial<AttachedEndpoint>,
): AttachmentRecord {
  const endpoints = record.endpoints.map((one) =>
    one.endpointId === drawnId
      ? { ...one, ...fields, endpointId: own.id, networkId: network.id, isResumed: true }
      : one
  );
  return { ...record, endpoints };
}
