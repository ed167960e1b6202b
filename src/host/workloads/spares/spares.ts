import { type Id, isSameJson, messageOf } from "../../../base/mod.ts";
import type { EndpointNames, Projection, SpareCount } from "../../../model/mod.ts";
import { HostError } from "../../host_error.ts";
import type { WantedEndpoint } from "../../leader/leader_requests.ts";
import type { AttachmentStore } from "../attachment_store.ts";
import { LIFE } from "../endpoint_life.ts";
import { chooseSpares, requireFreeNames, type SpareFacts, type SpareUser } from "./choose_spare.ts";
import {
  endpointOf,
  followLeader,
  isFree,
  namesOf,
  rightsOf,
  type Spare,
  wantedOn,
  withUse,
} from "./spare.ts";

/** Maximum size of the names on a host's spares, as JSON: peers get them in one datagram. */
const MAX_NAME_BYTES = 48 * 1024;

/**
 * The spare endpoints of this host. A projection on the disk may have spares that the leader has deleted since, so only these
 * records vouch for one. Whatever takes a spare away or gives it a name is on the disk before anyone hears of it.
 */
export class Spares {
  readonly #store: Pick<AttachmentStore, "readSpares" | "writeSpares">;
  /** Endpoints that the leader has deleted, while the projection still has them. */
  readonly #deleted = new Map<Id, Spare>();
  #all: readonly Spare[];
  #failure: string | null = null;

  /** Reads the records of an earlier process. */
  constructor(store: Pick<AttachmentStore, "readSpares" | "writeSpares">) {
    this.#store = store;
    this.#all = store.readSpares();
  }

  /** The one that was used longest ago comes first. It stays the same object until one changes. */
  get all(): readonly Spare[] {
    return this.#all;
  }

  /** Why the disk lacks the last change; null: it has it. */
  get failure(): string | null {
    return this.#failure;
  }

  /** Whether the leader does not know the names of this endpoint yet. */
  isUnclaimed(endpointId: Id): boolean {
    return this.#all.some(({ id, state }) => id === endpointId && state !== "claimed");
  }

  /** Those that the leader should delete. */
  gone(): readonly Id[] {
    return this.#all.flatMap(({ id, state, use }) =>
      LIFE[state].report === "gone" && use === null ? id : []
    );
  }

  /** How many are left on each network that has or wants some, ordered by name. */
  counts(projection: Projection | null): readonly SpareCount[] {
    if (projection === null) return [];
    return projection.networks.flatMap((network): SpareCount[] => {
      const own = this.#all.filter(({ networkId, state }) =>
        networkId === network.id && state === "spare"
      );
      const free = own.filter((one) => isFree(one) && endpointOf(one, projection) !== null).length;
      const wanted = wantedOn(network, projection);
      return wanted === 0 && own.length === 0 ? [] : [{ network: network.name, free, wanted }];
    }).sort((one, other) => one.network < other.network ? -1 : 1);
  }

  /** Takes a projection that the leader has just sent. */
  follow(projection: Projection): void {
    for (const [id, spare] of this.#deleted) {
      if (endpointOf(spare, projection) === null) this.#deleted.delete(id);
    }
    this.#note(followLeader(this.#all, projection, new Set(this.#deleted.keys())));
  }

  /** The leader has deleted these endpoints. */
  forget(endpointIds: readonly Id[]): void {
    const deleted = this.#all.filter(({ id }) => endpointIds.includes(id));
    for (const spare of deleted) this.#deleted.set(spare.id, spare);
    this.#note(this.#all.filter((one) => !deleted.includes(one)));
  }

  /** Ends the use of those that no workload has any more. */
  freeAllBut(used: ReadonlySet<Id>): void {
    this.#note(
      this.#all.map((one) => one.use === null || used.has(one.id) ? one : { ...one, use: null }),
    );
  }

  /** Forgets the earlier names on the networks whose peers all have the present ones. */
  confirm(isConfirmedOn: (networkId: Id) => boolean): void {
    this.#note(this.#all.map((one) => {
      const knownAs = rightsOf(one.use);
      return !isSameJson(knownAs, one.knownAs) && isConfirmedOn(one.networkId)
        ? { ...one, knownAs }
        : one;
    }));
  }

  /** Gives a workload a spare for each wanted endpoint, or none. @throws {HostError} as {@linkcode chooseSpares} */
  lend(
    wanted: readonly WantedEndpoint[],
    user: SpareUser,
    facts: Omit<SpareFacts, "spares">,
  ): readonly Spare[] {
    const chosen = chooseSpares(wanted, user, { ...facts, spares: this.#all });
    this.#putLast(chosen);
    return chosen;
  }

  /** Replaces the names of one that a workload has. @throws {HostError} */
  rename(
    endpointId: Id,
    names: EndpointNames,
    facts: Pick<SpareFacts, "projection" | "used">,
  ): void {
    const spare = this.#all.find(({ id }) => id === endpointId);
    const network = facts.projection.networks.find(({ id }) => id === spare?.networkId);
    if (!spare?.use || network === undefined) {
      throw new HostError("not-found", `No workload has the endpoint ${endpointId}`);
    }
    requireFreeNames(names, endpointId, network, facts, "");
    this.#putLast([withUse(spare, { ...spare.use, ...names }, names.name ?? spare.lastUser)]);
  }

  /** From now on no further workload takes these, and the leader may be told of them. @throws {HostError} */
  offer(endpointIds: readonly Id[]): void {
    this.#put(
      this.#all.map((one) =>
        endpointIds.includes(one.id)
          ? { ...one, state: LIFE[one.state].next.offered ?? one.state }
          : one
      ),
    );
  }

  /** What the workload on an endpoint has asked for; null: none has it. */
  useOf(endpointId: Id): Spare["use"] {
    return this.#all.find(({ id }) => id === endpointId)?.use ?? null;
  }

  #putLast(changed: readonly Spare[]): void {
    const next = [
      ...this.#all.filter((one) => !changed.some(({ id }) => id === one.id)),
      ...changed,
    ];
    if (JSON.stringify(namesOf(next)).length > MAX_NAME_BYTES) {
      throw new HostError(
        "unavailable",
        `The names on this host's spare endpoints are limited to ${MAX_NAME_BYTES} bytes ` +
          "in total",
      );
    }
    this.#put(next);
  }

  /** Durable when it returns. @throws {HostError} then nothing has changed */
  #put(next: readonly Spare[]): void {
    if (this.#failure === null && isSameJson(next, this.#all)) return;
    this.#store.writeSpares(next);
    this.#all = next;
    this.#failure = null;
  }

  /** For a change that the next process would find again. */
  #note(next: readonly Spare[]): void {
    try {
      this.#put(next);
    } catch (error) {
      this.#failure = messageOf(error);
      if (!isSameJson(next, this.#all)) this.#all = next;
    }
  }
}
