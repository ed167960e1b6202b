import {
  type Bytes,
  encodeBase64url,
  type Id,
  newId,
  type Random,
  SecretBytes,
} from "../../../src/base/mod.ts";
import { afterBoot } from "../../../src/host/offline/kept/after_boot.ts";
import { keepsGrants } from "../../../src/host/offline/kept/grants.ts";
import { type InstalledSas, KeyExchange } from "../../../src/host/offline/keys/key_exchange.ts";
import { type Statements, withStatements } from "../../../src/host/offline/keys/statements.ts";
import { LinkExchange } from "../../../src/host/offline/links/link_exchange.ts";
import { buildIpsec } from "../../../src/kernel/build/build_ipsec.ts";
import type { DesiredEncryption, DesiredEpoch } from "../../../src/kernel/ipsec/mod.ts";
import {
  checkCsr,
  createKeyAndCsr,
  type NodeSigner,
  nodeSigner,
  signNextKey,
} from "../../../src/lib/ca/mod.ts";
import {
  type BootKeyPair,
  bootKeyPair,
  decideSa,
  epochsWithPeer,
  epochTag,
  type Installation,
  Journal,
  outboundEpoch,
} from "../../../src/lib/esp/mod.ts";
import type { EncryptionStatus, Projection } from "../../../src/model/mod.ts";
import { reachIn } from "../../../src/protocol/mod.ts";
import { NETWORK } from "./leader.ts";

/** How long a host is without a stream before it works alone. */
const PATIENCE_MS = 3_000;

/** What a host has of the world. */
export interface Surroundings {
  readonly random: Random;
  monotonicMs(): number;
  send(datagram: Bytes, from: string, to: string): void;
  /** An SA goes into a kernel. */
  installing(host: Host, installation: Installation): void;
}

/** All that a boot ends. */
export interface Memory {
  readonly pair: BootKeyPair;
  readonly bootKey: string;
  journal: Journal;
  statements: Statements;
  pairings: ReadonlyMap<Id, string>;
  projection: Projection | null;
  /** By direction, peer and tag. */
  readonly sas: Map<string, Installation>;
  /** By context, the network's secret that the key of an SA was derived from. */
  readonly secrets: Map<string, SecretBytes>;
  /** By peer, the SA that its policy names. */
  readonly sending: Map<Id, Installation>;
}

/** A new key of a node. */
export function newNodeKey(): { readonly privateKey: string; readonly hash: string } {
  const { privateKey, csr } = createKeyAndCsr();
  return { privateKey, hash: checkCsr(csr).spkiHash };
}

/** A host with the real exchange, desired state, journal and rules of SAs. Its kernel is two maps. */
export class Host {
  readonly nodeId: Id;
  readonly index: number;
  readonly vtepAddress: string;
  readonly nodeKey = newNodeKey();
  signer: NodeSigner = nodeSigner({ current: this.nodeKey.privateKey, pending: null, links: [] });
  /** The private key of its certificate, and the links that lead to it. */
  identity = { current: this.nodeKey.privateKey, links: [] };
  /** Null: it runs release 0.7.0. */
  links: LinkExchange | null;
  memory: Memory;
  disk: Projection | null = null;
  /** The epochs that it has logged as lent under X25519 alone. */
  readonly classicalLoans: number[] = [];
  /** Whether the run directory refuses writes. */
  isFull = false;
  exchange: KeyExchange | null = null;
  /** Whether the leader has answered a report of this process. */
  isAnswered = false;
  readonly #world: Surroundings;
  #projection: Projection | null = null;
  #installed: InstalledSas = { encryption: new Map() };
  #isChecked = false;
  /** Null while the stream is up. */
  #lostAtMs: number | null = 0;
  #tickAtMs = 0;

  constructor(world: Surroundings, index: number) {
    this.#world = world;
    this.nodeId = newId(world.random);
    this.index = index;
    this.vtepAddress = `192.0.2.${index}`;
    this.memory = this.#newMemory();
    this.links = this.#newLinks();
  }

  /** Replaces the node's key. Returns the new one's hash. */
  renew(): string {
    const { privateKey, hash } = newNodeKey();
    const { current, links } = this.identity;
    this.identity = { current: privateKey, links: [...links, signNextKey(current, hash)] };
    this.signer = nodeSigner({ ...this.identity, pending: null });
    return hash;
  }

  #newLinks(): LinkExchange {
    return new LinkExchange({
      clock: this.#world,
      signer: { prove: (bytes) => this.signer.prove(bytes) },
      links: () => this.identity.links,
      peerOf: (nodeId) => this.exchange?.peers.get(nodeId),
      addressOf: ({ address }) => address,
      send: (datagram, _, { address }) => this.#world.send(datagram, this.vtepAddress, address),
    });
  }

  get projection(): Projection | null {
    return this.#projection;
  }

  #merged = { from: [], value: undefined };

  /** What the kernel should have. It stays the same object until that changes. */
  get merged(): Projection | undefined {
    if (this.exchange === null) return undefined;
    const from = [this.#projection, this.exchange.statements, this.memory.bootKey];
    if (from.some((one, at) => one !== this.#merged.from[at])) {
      this.#merged = { from, value: withStatements(...from) };
    }
    return this.#merged.value;
  }

  get isConnected(): boolean {
    return this.#lostAtMs === null;
  }

  get isAlone(): boolean {
    return this.#lostAtMs !== null && this.#world.monotonicMs() - this.#lostAtMs >= PATIENCE_MS;
  }

  /** What the next report says of the SAs. */
  get status(): EncryptionStatus | null {
    return this.#isChecked && this.#mayInstall
      ? this.#installed.encryption.get(NETWORK) ?? null
      : null;
  }

  restartAgent(): void {
    this.exchange = this.#projection = null;
    this.links &&= this.#newLinks();
    this.#installed = { encryption: new Map() };
    this.isAnswered = this.#isChecked = false;
    this.#lostAtMs = this.#world.monotonicMs();
  }

  reboot(): void {
    this.memory = this.#newMemory();
    this.restartAgent();
  }

  loseLeader(): void {
    this.#lostAtMs ??= this.#world.monotonicMs();
  }

  /** Takes a projection of the leader. */
  take(projection: Projection): void {
    this.#lostAtMs = null;
    this.#projection = this.memory.projection = projection;
    if (this.disk && !keepsGrants(this.disk, projection)) this.writeDisk();
    this.#follow();
  }

  writeDisk(): void {
    this.disk = this.memory.projection ? afterBoot(this.memory.projection) : this.disk;
  }

  receive(datagram: Bytes, source: string): void {
    const situation = { projection: this.#projection, address: this.vtepAddress };
    if (this.exchange !== null) this.links?.receive(datagram, { address: source }, situation);
    this.exchange?.receive(datagram, source);
    this.#tickAtMs = Math.min(
      this.#tickAtMs,
      this.merged === this.#installed.projection ? Infinity : 0,
    );
  }

  /** The agent's timers. */
  work(): void {
    if (this.isAlone) this.#projection ??= this.memory.projection ?? this.disk;
    this.#follow();
    const nowMs = this.#world.monotonicMs();
    if (this.exchange !== null && nowMs >= this.#tickAtMs) {
      this.#tickAtMs = nowMs + this.exchange.tick();
    }
  }

  /** A round of the reconciler, if one is due. */
  reconcile(): void {
    const projection = this.merged;
    if (projection === undefined) return;
    if (projection === this.#installed.projection && this.#isChecked === this.#mayInstall) return;
    const desired = buildIpsec(projection, reachIn(projection)).encryptions.get(NETWORK);
    if (desired === undefined) throw new TypeError("The network is encrypted");
    const status = this.#apply(desired, projection.node.bootKey);
    this.#installed = { projection, encryption: new Map([[NETWORK, status]]) };
    this.#isChecked = this.#mayInstall;
    this.#tickAtMs = 0;
  }

  get #mayInstall(): boolean {
    const isCommitted = this.isAnswered && this.#projection?.node.bootKey === this.memory.bootKey;
    return isCommitted || (this.isAlone && this.merged !== this.#projection);
  }

  #followed: readonly unknown[] = [];

  #follow(): void {
    const [projection, isAlone, world] = [this.#projection, this.isAlone, this.#world];
    if (projection === null) return;
    const [before, wasAlone] = this.#followed;
    if (this.exchange !== null && before === projection && wasAlone === isAlone) return;
    this.#followed = [projection, isAlone];
    const situation = { projection, ownKey: this.memory.bootKey, isAlone };
    this.exchange ??= new KeyExchange({
      clock: world,
      random: world.random,
      signer: { prove: (bytes) => this.signer.prove(bytes) },
      laterKeys: this.links ?? undefined,
      statements: this.memory.statements,
      store: (statements) => !this.isFull && Boolean(this.memory.statements = statements),
      pairings: this.memory.pairings,
      storePairings: (pairings) => void (this.memory.pairings = new Map(pairings)),
      pairOf: () => this.memory.pair,
      onClassicalLoan: (_, loans) => this.classicalLoans.push(loans[NETWORK].epoch),
      addressOf: ({ address }) => address,
      installed: () => this.#installed,
      send: (datagram, { address }) => world.send(datagram, this.vtepAddress, address),
    }, situation);
    this.exchange.set(situation);
    this.#tickAtMs = 0;
  }

  #apply(
    { epochs: secrets, peers, upTo }: DesiredEncryption,
    ownKey: string | null,
  ): EncryptionStatus {
    const { sas, sending, journal } = this.memory;
    const epochs = secrets.map(({ epoch }) => epoch);
    const isWanted = (sa: Installation) =>
      peers.some(({ nodeId, borrowed }) =>
        nodeId === sa.peer && epochsWithPeer(epochs, borrowed?.epoch).map(epochTag).includes(sa.spi)
      );
    for (const [place, sa] of sas) if (!isWanted(sa)) sas.delete(place);
    const inUse = new Map(sending);
    sending.clear();
    let reached = upTo;
    for (const { nodeId, bootKey, receives, revision, borrowed } of peers) {
      if (bootKey === null) continue;
      const ofPair = epochsWithPeer(epochs, borrowed?.epoch);
      const both = [...borrowed ? [borrowed] : [], ...secrets]
        .filter(({ epoch }) => ofPair.includes(epoch)).map((one) => ({
          out: this.#make("out", nodeId, one, `${ownKey} ${bootKey}`, one === borrowed),
          in: this.#make("in", nodeId, one, `${bootKey} ${ownKey}`, one === borrowed),
        }));
      if (both.some((one) => one.in === "waiting")) reached = Math.min(reached, revision - 1);
      const usable = both.flatMap(({ out }) => typeof out === "string" ? [] : [out]);
      const kept = usable.filter(({ context }) => context === inUse.get(nodeId)?.context);
      const numbers = (all: readonly Installation[]) => all.map(({ epoch }) => epoch);
      const chosen = outboundEpoch(ofPair, numbers(usable), receives ?? numbers(kept));
      for (const sa of usable) if (sa.epoch === chosen) sending.set(nodeId, sa);
    }
    if (this.#mayInstall) journal.retireAllBut(new Map([[NETWORK, epochs]]));
    const sent = [...sending.values()].map(({ epoch }) => epoch);
    const oldestSending = sent.length === 0 ? null : Math.min(...sent, epochs[0]);
    return { installed: epochs.toReversed(), upTo: reached, oldestSending, wantsAfter: null };
  }

  #make(
    direction: "in" | "out",
    peer: Id,
    { epoch, secret }: DesiredEpoch,
    keys: string,
    isBorrowed: boolean,
  ): Installation | "waiting" | "closed" {
    const { sas, journal, bootKey } = this.memory;
    const [destination, spi] = [`${direction} ${peer}`, epochTag(epoch)];
    const sa: Installation = {
      ...(isBorrowed && { isBorrowed }),
      direction,
      peer,
      destination,
      spi,
      network: NETWORK,
      epoch,
      context: `${keys} ${epoch}`,
    };
    const place = `${destination} ${spi}`;
    const decision = decideSa(sas.has(place) ? "present" : "absent", sa, journal);
    if (decision === "adopt" || decision === "closed") return decision === "adopt" ? sa : decision;
    if (!this.#mayInstall || !keys.includes(bootKey)) return "waiting";
    journal.add(sa);
    this.memory.secrets.set(sa.context, secret);
    this.#world.installing(this, sa);
    sas.set(place, sa);
    return sa;
  }

  #newMemory(): Memory {
    const pair = bootKeyPair(new SecretBytes(this.#world.random.bytes(32)));
    const kernel = { sas: new Map(), secrets: new Map(), sending: new Map() };
    return {
      pair,
      bootKey: encodeBase64url(pair.publicKey),
      journal: new Journal(),
      statements: new Map(),
      pairings: new Map(),
      projection: null,
      ...kernel,
    };
  }
}
