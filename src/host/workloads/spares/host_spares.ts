import { type Id, present } from "../../../base/mod.ts";
import type {
  AttachmentRequest,
  EndpointNames,
  KnownFault,
  SpareCount,
} from "../../../model/mod.ts";
import type { WantedEndpoint } from "../../leader/leader_requests.ts";
import type { LeaderProjection, PlaceUses } from "../../ports.ts";
import type { AttachmentStore } from "../attachment_store.ts";
import type { DesiredPort, SpareSource } from "../attachments_options.ts";
import type { SpareFacts } from "./choose_spare.ts";
import { type Spare, usesOf } from "./spare.ts";
import { SpareKeeper, type SpareKeeperOptions } from "./spare_keeper.ts";
import { Spares } from "./spares.ts";

/** Ports and callbacks of {@linkcode HostSpares}. */
export interface HostSparesOptions extends Omit<SpareKeeperOptions, "spares"> {
  readonly store: AttachmentStore;
  /** The names on a spare have changed. */
  readonly refresh: () => void;
  readonly desired: DesiredPort;
}

/** Connects the spares of this host with its attachments and the leader. */
export class HostSpares implements SpareSource {
  readonly #options: HostSparesOptions;
  readonly #spares: Spares;
  readonly #keeper: SpareKeeper;
  #uses: { readonly of: readonly Spare[]; readonly value: PlaceUses } | null = null;

  /** Reads what an earlier process has kept. */
  constructor(options: HostSparesOptions) {
    this.#options = options;
    this.#spares = new Spares(options.store);
    this.#keeper = new SpareKeeper({ ...options, spares: this.#spares });
  }

  get all(): readonly Spare[] {
    return this.#spares.all;
  }

  /** It stays the same object until a spare changes. */
  get uses(): PlaceUses {
    if (this.#uses?.of !== this.all) this.#uses = { of: this.all, value: usesOf(this.all) };
    return this.#uses.value;
  }

  /** Whether this host has any, free or not. */
  get exist(): boolean {
    return this.#spares.all.length > 0;
  }

  get areLent(): boolean {
    return this.exist && this.#options.desired.connection.isOffline;
  }

  /** How many are left on each network. */
  get counts(): readonly SpareCount[] {
    return this.#spares.counts(this.#options.projection.value);
  }

  isUnclaimed(endpointId: Id): boolean {
    return this.#spares.isUnclaimed(endpointId);
  }

  lend(wanted: readonly WantedEndpoint[], request: AttachmentRequest): readonly Spare[] {
    const { name, netns, container, handover = false } = request;
    const key = name ?? (handover ? null : container ?? netns ?? null);
    return this.#spares.lend(wanted, { key, tellsAliasesLater: handover }, this.#facts());
  }

  /** Replaces the names of an endpoint that the leader has as a spare. @throws {HostError} */
  rename(endpointId: Id, names: EndpointNames): void {
    const before = this.#spares.all;
    this.#spares.rename(endpointId, names, this.#facts());
    if (this.#spares.all === before) return;
    this.#options.refresh();
  }

  /** Those that the leader should delete. */
  gone(): readonly Id[] {
    return this.#spares.gone();
  }

  /** The leader has deleted these endpoints. */
  forget(endpointIds: readonly Id[]): void {
    if (endpointIds.length > 0) this.#spares.forget(endpointIds);
  }

  /** Takes a projection that the leader has just sent. */
  take(projection: LeaderProjection): void {
    this.#spares.follow(projection);
  }

  /** The attachments or the projection have changed, or a leader answers. */
  changed(): void {
    if (this.exist) this.#spares.freeAllBut(this.#options.records.used());
    this.#keeper.changed();
  }

  /** Forgets the earlier names that no peer has any more. */
  confirm(): void {
    const { desired } = this.#options;
    if (this.exist) this.#spares.confirm((id) => desired.unconfirmedOn(id).length === 0);
  }

  faults(): readonly KnownFault[] {
    return this.#keeper.faults();
  }

  close(): void {
    this.#keeper.close();
  }

  #facts(): Omit<SpareFacts, "spares"> {
    const { desired, records } = this.#options;
    this.changed();
    this.confirm();
    return {
      projection: present(desired.merged, "The desired state of a host with spares"),
      used: records.running(),
      unconfirmedOn: (id) => desired.unconfirmedOn(id),
    };
  }
}
