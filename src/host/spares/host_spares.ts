import {
  type Bytes,
  type Id,
  type Logger,
  messageOf,
  present,
  RepeatingTask,
} from "../../base/mod.ts";
import type {
  AttachmentRequest,
  EndpointNames,
  KnownFault,
  Projection,
  SpareCount,
} from "../../model/mod.ts";
import { PeerLine, type PeerLineOptions } from "../exchange/peer_line.ts";
import { StatementsFile } from "../exchange/statements_file.ts";
import { SPARE_NAMES_FILE } from "../files/mod.ts";
import type { Overlay, RunFiles } from "../ports.ts";
import type { WantedEndpoint } from "../workloads/attachment_draft.ts";
import type { AttachmentStore } from "../workloads/attachment_store.ts";
import type { Attachments } from "../workloads/attachments.ts";
import type { SpareSource } from "../workloads/attachments_options.ts";
import type { SpareFacts } from "./choose_spare.ts";
import { NameExchange, type NamePeer } from "./name_exchange.ts";
import { isSpareNames, type SpareNames } from "./name_message.ts";
import { withSpareNames } from "./named_projection.ts";
import type { Spare } from "./spare.ts";
import { SpareKeeper, type SpareKeeperOptions } from "./spare_keeper.ts";
import { Spares } from "./spares.ts";

/** How long to wait after the exchange has failed, or while this machine may be a copy. */
const RETRY_MS = 1_000;
const NOTHING_HEARD: ReadonlyMap<Id, SpareNames> = new Map();

/** Ports and callbacks of {@linkcode HostSpares}. */
export interface HostSparesOptions extends PeerLineOptions, Omit<SpareKeeperOptions, "spares"> {
  readonly store: AttachmentStore;
  readonly attachments: () => Pick<Attachments, "gone" | "own" | "usedEndpoints">;
  readonly runFiles?: RunFiles | undefined;
  /** The kernel's boot id. */
  readonly bootId: string;
  readonly overlay: Pick<Overlay, "settled">;
  readonly isAlone: () => boolean;
  /** False on a machine that may be a copy of the node. */
  readonly isNode: () => boolean;
  /** The kernel has to get {@linkcode HostSpares.amend} of the projection again. */
  readonly onChange: () => void;
  readonly logger: Logger;
}

/** Connects the spares of this host with its attachments, its peers and the leader. */
export class HostSpares implements SpareSource {
  readonly #options: HostSparesOptions;
  readonly #spares: Spares;
  readonly #keeper: SpareKeeper;
  readonly #line: PeerLine;
  readonly #file: StatementsFile<SpareNames> | null;
  readonly #ticks: RepeatingTask;
  #running: { readonly exchange: NameExchange; readonly incarnation: Id } | null = null;
  readonly #unsent: (readonly [Bytes, NamePeer])[] = [];
  #named: { readonly from: readonly unknown[]; readonly projection: Projection } | null = null;

  /** Reads what an earlier process has kept. */
  constructor(options: HostSparesOptions) {
    const { store, runFiles: files, bootId, clock, logger } = this.#options = options;
    this.#spares = new Spares(store);
    this.#keeper = new SpareKeeper({ ...options, spares: this.#spares });
    this.#line = new PeerLine(
      options,
      (datagram, source) => this.#run((one) => one.receive(datagram, source)),
    );
    this.#file = files
      ? new StatementsFile({
        files,
        name: SPARE_NAMES_FILE,
        subject: "names",
        bootId,
        isStatement: isSpareNames,
        logger,
      })
      : null;
    this.#ticks = new RepeatingTask(clock, () => this.#run((one) => this.#ticks.later(one.tick())));
  }

  /** Whether this host has any, free or not. */
  get exist(): boolean {
    return this.#spares.all.length > 0;
  }

  get areLent(): boolean {
    return this.exist && this.#options.isAlone();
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
    if (this.#spares.all !== before) this.#options.onChange();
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
  take(projection: Projection): void {
    this.#spares.follow(projection);
  }

  /** The attachments or the projection have changed. Returns the projection as the kernel should have it. */
  amend(projection: Projection): Projection {
    if (this.exist) this.#spares.freeAllBut(this.#options.attachments().usedEndpoints());
    this.changed();
    return this.named(projection);
  }

  /** A projection with the names that spares have now. It stays the same object until those change. */
  named(projection: Projection): Projection {
    const [own, heard] = [this.#spares.all, this.#running?.exchange.heard ?? NOTHING_HEARD];
    const from = [projection, own, heard];
    if (this.#named === null || this.#named.from.some((one, at) => one !== from[at])) {
      this.#named = { from, projection: withSpareNames(projection, own, heard) };
    }
    return this.#named.projection;
  }

  /** The host has lost or found its leader. */
  changed(): void {
    this.#keeper.changed();
    if (this.#follow() !== null) this.#ticks.later(0);
  }

  /** The node has a new key. */
  renewed(): void {
    this.#line.renewed();
  }

  faults(): readonly KnownFault[] {
    return this.#keeper.faults();
  }

  close(): void {
    this.#keeper.close();
    this.#ticks.close();
    this.#line.listenAt(null);
  }

  #facts(): Omit<SpareFacts, "spares"> {
    const { projection, attachments } = this.#options;
    return {
      projection: this.amend(present(projection.value, "The projection of a host with spares")),
      used: attachments().usedEndpoints(),
      unconfirmedOn: (id) =>
        this.#running?.exchange.unconfirmedOn(id).map(({ address }) => address) ?? [],
    };
  }

  /** Tells the exchange how things are. Null: no network has spares. */
  #follow(): NameExchange | null {
    const { projection: { value: projection }, isAlone } = this.#options;
    if (this.#ticks.isClosed || projection === null) return null;
    const { incarnation, networks, node } = projection;
    const situation = { projection, spares: this.#spares.all, isAlone: isAlone() };
    if (this.#running?.incarnation === incarnation) this.#running.exchange.set(situation);
    else if (networks.every(({ spareHosts }) => spareHosts === undefined)) this.#running = null;
    else {
      const exchange = new NameExchange({
        ...this.#options,
        signer: this.#line,
        heard: this.#file?.read(incarnation) ?? NOTHING_HEARD,
        store: (heard) => this.#file?.write(incarnation, heard) ?? true,
        send: (datagram, peer) => this.#unsent.push([datagram, peer]),
      }, situation);
      this.#running = { exchange, incarnation };
    }
    const exchange = this.#running?.exchange ?? null;
    this.#line.listenAt(exchange?.hasPeers ? node.vtepAddress : null);
    if (exchange !== null) this.#spares.confirm((id) => exchange.unconfirmedOn(id).length === 0);
    return exchange;
  }

  /** Runs a step of the exchange, and gives the kernel what follows from it. */
  #run(step: (exchange: NameExchange) => void): void {
    const { isNode, onChange, overlay, logger } = this.#options;
    const exchange = this.#follow();
    if (exchange === null) return;
    if (!isNode()) return this.#ticks.later(RETRY_MS);
    const { heard } = exchange;
    try {
      step(exchange);
    } catch (error) {
      logger.warn("The exchange of names with a peer has failed", { reason: messageOf(error) });
      this.#ticks.later(RETRY_MS);
    }
    this.#follow();
    if (exchange.heard !== heard) onChange();
    const unsent = this.#unsent.splice(0);
    if (unsent.length === 0) return;
    void overlay.settled().then(() => {
      for (const one of this.#ticks.isClosed ? [] : unsent) this.#line.send(...one);
    });
  }
}
