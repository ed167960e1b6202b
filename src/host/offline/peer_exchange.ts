import {
  type Bytes,
  type Clock,
  type Id,
  type Logger,
  messageOf,
  pause,
  type Random,
  RepeatingTask,
} from "../../base/mod.ts";
import type { KnownFault, Projection } from "../../model/mod.ts";
import { faultIf } from "../../protocol/mod.ts";
import {
  PAIRINGS_FILE,
  PEER_PLACES_FILE,
  SPARE_NAMES_FILE,
  STATEMENTS_FILE,
} from "../files/mod.ts";
import type { BootKeys } from "../keys/boot_keys.ts";
import type { NewestProjection } from "../leader/newest_projection.ts";
import type {
  AddressState,
  DatagramSource,
  MergedProjection,
  Overlay,
  RunFiles,
} from "../ports.ts";
import type { SpareNames } from "../workloads/spares/spare.ts";
import { exchangeFaults } from "./keys/exchange_faults.ts";
import { KeyExchange } from "./keys/key_exchange.ts";
import { exchangedKeysOf } from "./keys/peers.ts";
import { isStatement, type Statement } from "./keys/statements.ts";
import { WornKeys } from "./keys/worn_keys.ts";
import { LinkExchange } from "./links/link_exchange.ts";
import type { OwnMove } from "./merge/addresses.ts";
import type { PeersWord } from "./merge/merge.ts";
import { NameExchange } from "./names/name_exchange.ts";
import { isSpareNames } from "./names/name_message.ts";
import { PeerLine, type PeerLineOptions } from "./peer_line.ts";
import type { PeerTarget, SigningPeer } from "./signed_datagram.ts";
import { type HostStatement, isHostStatement } from "./statement/statement.ts";
import { StatementExchange, type StatementSituation } from "./statement/statement_exchange.ts";
import { StatementsFile } from "./statements_file.ts";

/** How long a change waits while no peer's word is in use: a busy cluster sends many projections in a second. */
const CALM_MS = 1_000;
/** How long a tick waits for further datagrams. */
const GATHER_MS = 100;
/** Maximum number of silent peers that a fault names. */
const MAX_NAMED = 4;
/** How long {@linkcode PeerExchange.probe} waits. */
const PROBE_MS = 2_000;
const NOTHING: ReadonlyMap<Id, never> = new Map<Id, never>();

/** Ports and callbacks of {@linkcode PeerExchange}. */
export interface PeerExchangeOptions extends PeerLineOptions {
  readonly runFiles?: RunFiles | undefined;
  /** The kernel's boot id. */
  readonly bootId: string;
  readonly bootKeys: Pick<
    BootKeys,
    "publicKey" | "pairOf" | "needIn" | "setVouched" | "moved" | "saEnded"
  >;
  readonly overlay: Pick<Overlay, "status" | "settled">;
  readonly leader: NewestProjection;
  readonly addresses: Pick<AddressState, "vtepAddress">;
  readonly own: () => Pick<StatementSituation, "uses" | "verdicts" | "spares">;
  readonly isLed: () => boolean;
  readonly isOffline: () => boolean;
  /** False on a machine that may be a copy of the node. */
  readonly isNode: () => boolean;
  /** A peer may have said or confirmed something. */
  readonly onStep: () => void;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** The one driver of the pure protocols between peers: it gives them the socket, the files, the boot key and the clock. */
export class PeerExchange {
  readonly #options: PeerExchangeOptions;
  readonly #hostsFile: StatementsFile<HostStatement>;
  readonly #pairingsFile: StatementsFile<string>;
  readonly #keysFile: StatementsFile<Statement>;
  readonly #namesFile: StatementsFile<SpareNames>;
  readonly #line: PeerLine;
  readonly #links: LinkExchange;
  readonly #ticks: RepeatingTask;
  readonly #worn: WornKeys;
  /** These confirm what was heard, so they leave when the kernel has that. */
  readonly #unsent: (readonly [Bytes, SigningPeer, PeerTarget])[] = [];
  #incarnation: Id | null = null;
  /** The VTEP address that the kernel has. */
  #address: string | null = null;
  #hosts: StatementExchange | null = null;
  #keys: KeyExchange | null = null;
  #names: NameExchange | null = null;

  /** Nothing happens before the first projection. */
  constructor(options: PeerExchangeOptions) {
    const { runFiles: files, bootId, clock, logger } = this.#options = options;
    const open = <Said>(
      name: string,
      subject: string,
      isStatement: (value: unknown) => value is Said,
    ) => new StatementsFile({ files, bootId, logger, name, subject, isStatement });
    this.#hostsFile = open(PEER_PLACES_FILE, "statements", isHostStatement);
    this.#keysFile = open(STATEMENTS_FILE, "keys", isStatement);
    this.#pairingsFile = open(PAIRINGS_FILE, "pairings", (value) => typeof value === "string");
    this.#namesFile = open(SPARE_NAMES_FILE, "names", isSpareNames);
    this.#line = new PeerLine(options, (datagram, source) => this.#receive(datagram, source));
    this.#links = new LinkExchange({
      clock,
      signer: this.#line,
      links: () => options.identity.readKeyLinks(),
      peerOf: (nodeId) => this.#hosts?.peerOf(nodeId) ?? this.#keys?.peers.get(nodeId),
      addressOf: (peer) => this.#sourceOf(peer)?.address ?? null,
      send: (...all) => this.#line.send(...all),
    });
    this.#worn = new WornKeys(clock);
    this.#ticks = new RepeatingTask(clock, () => this.#tick());
  }

  /** Each part stays the same object until it changes. */
  get word(): PeersWord {
    return {
      statements: this.#hosts?.statements ?? NOTHING,
      keys: this.#keys?.statements ?? NOTHING,
      spareNames: this.#names?.heard ?? NOTHING,
    };
  }

  /** As {@linkcode StatementExchange.move}. */
  get move(): OwnMove | null {
    return this.#hosts?.move ?? null;
  }

  /** Whether an earlier process has exchanged the present boot key with a peer. */
  hasStatements(incarnation: Id): boolean {
    const statements = [...this.#keysFile.read(incarnation).values()];
    return statements.some(({ ownKey }) => ownKey === this.#options.bootKeys.publicKey);
  }

  /** The addresses of the peers on a network that may know an endpoint of this host by a name that it no longer has. */
  unconfirmedOn(networkId: Id): readonly string[] {
    this.#follow();
    return [
      ...this.#hosts?.unconfirmedOn(networkId) ?? [],
      ...this.#names?.unconfirmedOn(networkId).map(({ address }) => address) ?? [],
    ];
  }

  /** Whether a peer has answered recently and after that moment, while one of the two hosts has no leader. */
  answersOffline(nodeId: Id, sinceMs: number): boolean {
    this.#follow();
    return this.#hosts?.answersOffline(nodeId, sinceMs) === true;
  }

  /** The projection, the workloads or the kernel have changed, or the host has lost or found its leader. */
  changed(): void {
    const isFirst = this.#incarnation === null;
    this.#follow();
    if (this.#hosts === null && this.#names === null) return;
    const isCalm = !isFirst && this.word.keys.size === 0 && this.#names?.hasPeers !== true &&
      this.#hosts?.isIdle !== false;
    this.#ticks.later(isCalm ? CALM_MS : 0);
  }

  /** The addresses of the peers of this site that do not answer within 2 s. Of a large site, it asks about 80. */
  async probe(signal: AbortSignal): Promise<readonly string[]> {
    this.#hosts?.probe(PROBE_MS);
    this.#tick();
    if (this.#hosts?.silentPeers(0).length) await pause(this.#options.clock, PROBE_MS, signal);
    return this.#hosts?.silentPeers(PROBE_MS / 2) ?? [];
  }

  /** The node has a new key. */
  renewed(): void {
    this.#line.renewed();
  }

  /** The peers that a host without a leader does not find, the networks on which it lacks keys, and the keys that wear out. */
  faults(merged: MergedProjection | null): readonly KnownFault[] {
    const { leader, isOffline, bootKeys } = this.#options;
    if (merged === null) return [];
    const worn = this.#worn.faults(merged, { isOffline: isOffline() });
    if (!isOffline()) return worn;
    const bootKey = leader.value?.node.bootKey ?? null;
    const silent = this.#hosts?.silentPeers() ?? [];
    const more = silent.length > MAX_NAMED ? ` and ${silent.length - MAX_NAMED} more` : "";
    return [
      ...worn,
      ...faultIf("peers-silent", silent.slice(0, MAX_NAMED).join(", ") + more || null),
      ...exchangeFaults(merged, this.#keys?.closedPairs() ?? [], {
        peers: this.#keys?.peers ?? NOTHING,
        isUnrecognized: (peer) => this.#links.isUnrecognized(peer),
        isKeyCommitted: bootKey !== null && bootKey === bootKeys.publicKey,
      }),
    ];
  }

  close(): void {
    this.#ticks.close();
    this.#line.listenAt(null);
  }

  /** Tells the protocols how things are. */
  #follow(): void {
    const projection = this.#options.leader.value;
    if (projection === null || this.#ticks.isClosed) return;
    if (projection.incarnation !== this.#incarnation) this.#hosts = this.#keys = this.#names = null;
    this.#incarnation = projection.incarnation;
    this.#followStatements(projection);
    this.#followMove(projection);
    this.#followWear();
    this.#followKeys(projection);
    this.#followNames(projection);
  }

  /** After a new boot key, the kernel's status is about the earlier one until the next round. */
  #followWear(): void {
    const { bootKeys, overlay: { status: { wornKeys = [], projection } } } = this.#options;
    this.#worn.set(projection?.node.bootKey === bootKeys.publicKey ? wornKeys : []);
  }

  /** Only a leader begins an epoch. But a new boot key gives each pair of this host new keys, too. */
  #renewEndedKeys(projection: Projection): void {
    const wouldOpen = (peer: Id, sinceMs: number): boolean =>
      this.#keys?.peers.has(peer) === true && this.#hosts?.answersOffline(peer, sinceMs) === true;
    if (this.#worn.takeRenewal(projection, wouldOpen)) {
      this.#options.bootKeys.saEnded();
      this.#follow();
    }
    if (this.#worn.hasEndedKeys) this.#ticks.later(CALM_MS);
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
    const isMoving = this.move !== null;
    if (ownKey === null) this.#keys = null;
    else if (this.#keys !== null) this.#keys.set({ projection, ownKey, isAlone, isMoving });
    else {
      this.#keys = new KeyExchange({
        ...this.#options,
        signer: this.#line,
        laterKeys: this.#links,
        statements: this.#keysFile.read(incarnation),
        store: (statements) => this.#keysFile.write(incarnation, statements),
        installed: () => overlay.status,
        pairOf: (key) => bootKeys.pairOf(key),
        pairings: this.#pairingsFile.read(incarnation),
        storePairings: (pairings) => this.#pairingsFile.write(incarnation, pairings),
        addressOf: (peer) => this.#sourceOf(peer)?.address ?? null,
        send: (datagram, peer) =>
          this.#line.send(datagram, peer, this.#sourceOf(peer) ?? "projected"),
        onClassicalLoan: ({ address, shared }, loans) =>
          this.#options.logger.warn(
            "An epoch was lent under X25519 alone, so a future quantum computer could recover it " +
              "from a recording. Upgrade both hosts, and connect them to a leader",
            {
              peer: address,
              epochs: shared.flatMap(({ id, name }) =>
                loans[id] ? `${name} ${loans[id].epoch}` : []
              )
                .join(", "),
            },
          ),
      }, { projection, ownKey, isAlone, isMoving });
    }
    const isVouched = isAlone && this.word.keys.keys().some((id) => this.#keys?.peers.has(id));
    bootKeys.setVouched(isVouched ? ownKey : null);
  }

  #followNames(projection: Projection): void {
    const { own, isOffline } = this.#options;
    const { incarnation, networks } = projection;
    const situation = { projection, spares: own().spares, isAlone: isOffline() };
    if (this.#names !== null) this.#names.set(situation);
    else if (networks.some(({ spareHosts }) => spareHosts !== undefined)) {
      this.#names = new NameExchange({
        ...this.#options,
        signer: this.#line,
        laterKeys: this.#links,
        heard: this.#namesFile.read(incarnation),
        store: (heard) => this.#namesFile.write(incarnation, heard),
        send: (datagram, peer) => this.#unsent.push([datagram, peer, "projected"]),
      }, situation);
    }
  }

  #followStatements(projection: Projection): void {
    const { own, isOffline, isLed, addresses, datagrams, leader: { revision } } = this.#options;
    if (datagrams === undefined) return;
    const { incarnation, node } = projection;
    const address = addresses.vtepAddress ?? node.vtepAddress;
    const situation = {
      ...own(),
      projection,
      revision,
      address,
      isOffline: isOffline(),
      isLed: isLed(),
    };
    if (this.#hosts !== null) return this.#hosts.set(situation);
    this.#hosts = new StatementExchange({
      ...this.#options,
      signer: this.#line,
      laterKeys: this.#links,
      statements: this.#hostsFile.read(incarnation),
      store: (statements) => this.#hostsFile.write(incarnation, statements),
      send: (...all) => this.#unsent.push(all),
    }, situation);
  }

  /**
   * SAs within a site have the host's address in them, and no key is installed twice. So a move needs a boot key that no peer
   * has known at the old address. A new epoch would do, but either host may lose the leader before it has that.
   */
  #followMove({ node }: Projection): void {
    const { bootKeys } = this.#options;
    const before = this.#address;
    this.#address = this.move?.address ?? node.vtepAddress;
    if (before === null || before === this.#address) return;
    if (this.#keys?.peers.values().some(({ isFar }) => !isFar)) bootKeys.moved();
    // A peer without a leader would find this host only by a broadcast.
    this.#hosts?.probe(PROBE_MS);
  }

  #sourceOf(peer: SigningPeer): DatagramSource | null {
    return this.#hosts?.sourceOf(peer) ?? null;
  }

  #tick(): void {
    this.#run(() => {
      const projection = this.#options.leader.value;
      if (projection === null) return;
      const hasPeers = projection.networks.some(({ signers = [] }) => signers.length > 1) ||
        this.#names?.hasPeers === true || (this.#keys?.peers.size ?? 0) > 0;
      this.#line.listenAt(hasPeers ? projection.node.vtepAddress : null);
      this.#renewEndedKeys(projection);
      for (const protocol of [this.#hosts, this.#keys, this.#names]) {
        this.#ticks.later(protocol?.tick() ?? Infinity);
      }
    });
  }

  #receive(datagram: Uint8Array, source: DatagramSource): void {
    this.#run(() => {
      const { leader: { value: projection }, addresses } = this.#options;
      if (projection === null) return;
      const address = addresses.vtepAddress ?? projection.node.vtepAddress;
      this.#links.receive(datagram, source, { projection, address });
      this.#hosts?.receive(datagram, source);
      this.#keys?.receive(datagram, source.address);
      this.#names?.receive(datagram, source.address);
      if (this.#hosts?.isIdle === false) this.#ticks.later(GATHER_MS);
    });
  }

  /** Runs a step of the protocols, and passes on what follows from it. */
  #run(step: () => void): void {
    const { isNode, onStep, overlay, logger } = this.#options;
    if (this.#ticks.isClosed) return;
    this.#follow();
    try {
      if (isNode()) step();
      else this.#ticks.later(CALM_MS);
    } catch (error) {
      logger.warn("The exchange with a peer has failed", { reason: messageOf(error) });
      this.#ticks.later(CALM_MS);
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
