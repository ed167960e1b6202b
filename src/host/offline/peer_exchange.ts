import {
  type Bytes,
  type Clock,
  type Id,
  type Logger,
  messageOf,
  type Random,
  RepeatingTask,
} from "../../base/mod.ts";
import type { KnownFault, Projection } from "../../model/mod.ts";
import { SPARE_NAMES_FILE, STATEMENTS_FILE } from "../files/mod.ts";
import type { BootKeys } from "../keys/boot_keys.ts";
import type { NewestProjection } from "../leader/newest_projection.ts";
import type { Overlay, RunFiles } from "../ports.ts";
import type { Spare, SpareNames } from "../spares/spare.ts";
import { exchangeFaults } from "./keys/exchange_faults.ts";
import { KeyExchange } from "./keys/key_exchange.ts";
import { exchangedKeysOf } from "./keys/peers.ts";
import { isStatement, type Statement } from "./keys/statements.ts";
import type { PeersWord } from "./merge/merge.ts";
import { NameExchange } from "./names/name_exchange.ts";
import { isSpareNames } from "./names/name_message.ts";
import { PeerLine, type PeerLineOptions } from "./peer_line.ts";
import type { SigningPeer } from "./signed_datagram.ts";
import { StatementsFile } from "./statements_file.ts";

/** How long a change waits while no peer's word is in use: a busy cluster sends many projections in a second. */
const CALM_MS = 1_000;
const NOTHING: ReadonlyMap<Id, never> = new Map<Id, never>();

/** Ports and callbacks of {@linkcode PeerExchange}. */
export interface PeerExchangeOptions extends PeerLineOptions {
  readonly runFiles?: RunFiles | undefined;
  /** The kernel's boot id. */
  readonly bootId: string;
  readonly bootKeys: Pick<BootKeys, "publicKey" | "needIn" | "setVouched">;
  readonly overlay: Pick<Overlay, "status" | "settled">;
  readonly leader: NewestProjection;
  readonly spares: () => readonly Spare[];
  readonly isOffline: () => boolean;
  /** False on a machine that may be a copy of the node. */
  readonly isNode: () => boolean;
  /** A peer may have said or confirmed something. */
  readonly onStep: () => void;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** A pure protocol between peers. */
type Protocol = Pick<KeyExchange, "receive" | "tick">;

/** The one driver of the pure protocols between peers: it gives them the socket, the files, the boot key and the clock. */
export class PeerExchange {
  readonly #options: PeerExchangeOptions;
  readonly #keysFile: StatementsFile<Statement>;
  readonly #namesFile: StatementsFile<SpareNames>;
  readonly #line: PeerLine;
  readonly #ticks: RepeatingTask;
  /** These confirm what was heard, so they leave when the kernel has that. */
  readonly #unsent: (readonly [Bytes, SigningPeer])[] = [];
  #incarnation: Id | null = null;
  #keys: KeyExchange | null = null;
  #names: NameExchange | null = null;

  /** Nothing happens before the first projection. */
  constructor(options: PeerExchangeOptions) {
    const { runFiles: files, bootId, clock, logger } = this.#options = options;
    const place = { files, bootId, logger };
    this.#keysFile = new StatementsFile({
      ...place,
      name: STATEMENTS_FILE,
      subject: "keys",
      isStatement,
    });
    this.#namesFile = new StatementsFile({
      ...place,
      name: SPARE_NAMES_FILE,
      subject: "names",
      isStatement: isSpareNames,
    });
    this.#line = new PeerLine(
      options,
      (datagram, source) => this.#run((one) => one.receive(datagram, source)),
    );
    this.#ticks = new RepeatingTask(clock, () => this.#tick());
  }

  /** Each part stays the same object until it changes. */
  get word(): PeersWord {
    return { keys: this.#keys?.statements ?? NOTHING, spareNames: this.#names?.heard ?? NOTHING };
  }

  /** Whether an earlier process has exchanged the present boot key with a peer. */
  hasStatements(incarnation: Id): boolean {
    const statements = [...this.#keysFile.read(incarnation).values()];
    return statements.some(({ ownKey }) => ownKey === this.#options.bootKeys.publicKey);
  }

  /** The addresses of the peers on a network that may know an endpoint of this host by a name that it no longer has. */
  unconfirmedOn(networkId: Id): readonly string[] {
    this.#follow();
    return this.#names?.unconfirmedOn(networkId).map(({ address }) => address) ?? [];
  }

  /** The projection, the workloads or the kernel have changed, or the host has lost or found its leader. */
  changed(): void {
    const isFirst = this.#incarnation === null;
    this.#follow();
    if (this.#keys === null && this.#names === null) return;
    const isCalm = !isFirst && this.word.keys.size === 0 && this.#names === null &&
      !this.#options.isOffline();
    this.#ticks.later(isCalm ? CALM_MS : 0);
  }

  /** The node has a new key. */
  renewed(): void {
    this.#line.renewed();
  }

  /** The networks on which a host without a leader lacks keys. */
  faults(): readonly KnownFault[] {
    const { leader: { value: projection }, isOffline, bootKeys } = this.#options;
    if (projection === null || !isOffline()) return [];
    const { bootKey } = projection.node;
    return exchangeFaults(projection, this.#keys?.closedPairs() ?? [], {
      peers: this.#keys?.peers ?? NOTHING,
      isKeyCommitted: bootKey !== null && bootKey === bootKeys.publicKey,
    });
  }

  close(): void {
    this.#ticks.close();
    this.#line.listenAt(null);
  }

  /** Tells the protocols how things are. */
  #follow(): void {
    const projection = this.#options.leader.value;
    if (projection === null || this.#ticks.isClosed) return;
    if (projection.incarnation !== this.#incarnation) this.#keys = this.#names = null;
    this.#incarnation = projection.incarnation;
    this.#followKeys(projection);
    this.#followNames(projection);
  }

  #followKeys(projection: Projection): void {
    const { bootKeys, runFiles, datagrams, overlay } = this.#options;
    if (runFiles === undefined || datagrams === undefined) return;
    const { incarnation } = projection;
    const isAlone = this.#options.isOffline();
    if (isAlone && bootKeys.publicKey === null && exchangedKeysOf(projection).length > 0) {
      bootKeys.needIn(incarnation);
    }
    const ownKey = bootKeys.publicKey;
    if (ownKey === null) this.#keys = null;
    else if (this.#keys !== null) this.#keys.set({ projection, ownKey, isAlone });
    else {
      this.#keys = new KeyExchange({
        ...this.#options,
        signer: this.#line,
        statements: this.#keysFile.read(incarnation),
        store: (statements) => this.#keysFile.write(incarnation, statements),
        installed: () => overlay.status,
        send: (datagram, peer) => this.#line.send(datagram, peer),
      }, { projection, ownKey, isAlone });
    }
    const isVouched = isAlone && this.word.keys.keys().some((id) => this.#keys?.peers.has(id));
    bootKeys.setVouched(isVouched ? ownKey : null);
  }

  #followNames(projection: Projection): void {
    const { spares, isOffline } = this.#options;
    const { incarnation, networks } = projection;
    const situation = { projection, spares: spares(), isAlone: isOffline() };
    if (this.#names !== null) this.#names.set(situation);
    else if (networks.some(({ spareHosts }) => spareHosts !== undefined)) {
      this.#names = new NameExchange({
        ...this.#options,
        signer: this.#line,
        heard: this.#namesFile.read(incarnation),
        store: (heard) => this.#namesFile.write(incarnation, heard),
        send: (datagram, peer) => this.#unsent.push([datagram, peer]),
      }, situation);
    }
  }

  #tick(): void {
    this.#run((protocol) => {
      const hasPeers = this.#names?.hasPeers === true || (this.#keys?.peers.size ?? 0) > 0;
      this.#line.listenAt(hasPeers ? this.#options.leader.value?.node.vtepAddress ?? null : null);
      const nextMs = protocol.tick();
      if (nextMs < Infinity) this.#ticks.later(nextMs);
    });
  }

  /** Runs a step of each protocol, and passes on what follows from it. */
  #run(step: (protocol: Protocol) => void): void {
    const { isNode, onStep, overlay, logger } = this.#options;
    if (this.#ticks.isClosed) return;
    if (!isNode()) return this.#ticks.later(CALM_MS);
    this.#follow();
    for (const protocol of [this.#keys, this.#names]) {
      try {
        if (protocol !== null) step(protocol);
      } catch (error) {
        logger.warn("The exchange with a peer has failed", { reason: messageOf(error) });
        this.#ticks.later(CALM_MS);
      }
    }
    this.#follow();
    onStep();
    const unsent = this.#unsent.splice(0);
    if (unsent.length === 0) return;
    void overlay.settled().then(() => {
      for (const one of this.#ticks.isClosed ? [] : unsent) this.#line.send(...one);
    });
  }
}
