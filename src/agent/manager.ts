import { dirname } from "node:path";
import {
  hostOf,
  type Id,
  type Logger,
  parseSocketAddress,
  RefusalLog,
  socketAddress,
} from "../base/mod.ts";
import { StoreLevel } from "../host/files/mod.ts";
import { IdentityStore, type NodeRecord, type OwnLeader } from "../host/mod.ts";
import type { LockableFiles } from "../lib/autolock/mod.ts";
import type { Trust } from "../lib/ca/mod.ts";
import { PACKET_PROTOCOL } from "../lib/paths/mod.ts";
import { ProgramStore } from "../lib/releases/mod.ts";
import { descriptorUse, limitSegments, systemClock, systemRandom } from "../lib/sys/mod.ts";
import {
  type ByteStream,
  createManagerStreams,
  Dialer,
  type Listener,
  type ManagerStreams,
  type PeerInfo,
  startListener,
  type TlsIdentity,
} from "../lib/tls/mod.ts";
import {
  answerUnlisted,
  KnownManagers,
  LeaderPolls,
  ManagerTrust,
  principalOf,
  standingOf,
  standingOfManager,
} from "../manager/access/mod.ts";
import { type ClusterApp, createClusterApp } from "../manager/api/mod.ts";
import { ClusterMachine, ControlPlane, openMigrated } from "../manager/cluster/mod.ts";
import type { Applied, ClusterState } from "../manager/state/mod.ts";
import {
  DataLostError,
  NotUnderstoodError,
  openStore,
  type Store,
  type StoreFailedError,
  type StoreOptions,
  timingFor,
} from "../manager/store/mod.ts";
import type { OwnManager } from "../model/mod.ts";
import type { AppCounters, AppOptions } from "../protocol/http/mod.ts";
import { Level, NOT_LEADING, scopeOf, siteOf } from "../protocol/mod.ts";
import { ManagerKeys } from "../protocol/trust/mod.ts";
import { followAutolock } from "./follow_autolock.ts";
import { AGENT_VERSION } from "./version.ts";

/** Maximum size of a TCP segment on the control port. It passes a link of 1280 bytes that sends no ICMP. */
const MAX_SEGMENT_BYTES = 1200;

/**
 * How long the connections of a removed node stay open, so that a node that leaves still gets its answer. Its
 * next request is refused anyway, because the state no longer has the node.
 */
const LAST_WORDS_MS = 200;
const GRACE_MS = 500;

/** Ports and callbacks of {@linkcode Manager.start}. */
export interface ManagerOptions extends Pick<AppOptions, "metrics"> {
  readonly record: NodeRecord;
  readonly files: LockableFiles;
  /** The disk now follows a changed setting of autolock. */
  readonly onAutolock?: (() => void) | undefined;
  /** Directory of the store. */
  readonly directory: string;
  readonly logger: Logger;
  /** A peer with a manager's certificate was refused: there may be a manager at this address. */
  readonly onStranger: (address: string) => void;
  /** A member has connected for its packets. */
  readonly onPackets: (stream: ByteStream) => void;
  /** The store can no longer acknowledge anything. `lost`: the disk has lost acknowledged data, or this program is too old for it. `error` is the store's own. */
  readonly onFailure: (kind: "failed" | "lost", error?: Error) => void;
}

interface Parts {
  readonly record: NodeRecord;
  readonly known: KnownManagers;
  readonly keys: ManagerKeys;
  readonly files: LockableFiles;
  readonly onStranger: (address: string) => void;
  readonly logger: Logger;
  readonly machine: ClusterMachine;
  readonly dialer: Dialer;
  readonly streams: ManagerStreams;
  readonly store: Store<Applied>;
}

/** The parts that only a manager has: the store, streams to the other managers, and the control port. */
export class Manager implements OwnLeader {
  readonly #parts: Parts;
  readonly #plane: ControlPlane;
  #app: ClusterApp | null = null;
  #listener: Listener | null = null;
  readonly #trust: ManagerTrust;
  readonly #polls = new LeaderPolls(systemClock);

  private constructor(parts: Parts, trust: Trust, programs: ProgramStore) {
    this.#parts = parts;
    this.#trust = new ManagerTrust(() => parts.machine.state, trust, parts.dialer);
    const { store, machine, logger } = parts;
    this.#plane = new ControlPlane({
      store,
      machine,
      clock: systemClock,
      random: systemRandom,
      logger,
      programs,
      keyLinks: () => new IdentityStore(parts.files).readKeyLinks(),
      onRemoved: (ids) => void systemClock.schedule(LAST_WORDS_MS, () => this.#endPeers(ids)),
    });
    store.watch((results) => this.#trust.onApplied(results));
    store.watchLeader((id) => this.#polls.setLeader(id));
  }

  /** @throws {DataLostError} when the disk has lost acknowledged data */
  static async start(options: ManagerOptions): Promise<Manager> {
    const { record, files, directory, logger, onStranger, onFailure } = options;
    const machine = new ClusterMachine();
    const { identity, trust } = new IdentityStore(files).readTls();
    const known = new KnownManagers(() => machine.state, record);
    const keys = new ManagerKeys(() => known.list(), systemClock);
    const dialer = new Dialer({
      identity,
      trust,
      clock: systemClock,
      // Without a leader, this is the only way to learn the root of the other managers' certificates.
      onLaterRoots: (later) => manager.#listener?.setTrust(later),
      screen: async (peer, address) =>
        await keys.prove(peer, address) ? null : "its key does not belong to a known manager",
    });
    const addressOf = (id: Id) => known.addressOf(id);
    const streams = await createManagerStreams({
      selfId: record.nodeId,
      dialer,
      clock: systemClock,
      random: systemRandom,
      logger,
      addressOf,
      publicAddressesOf: (id) => known.publicAddressesOf(id),
      ownAddress: () => record.controlAddress,
      isOnRecord: (peer) => keys.has(peer),
    });
    const storeOptions: StoreOptions<Applied> = {
      directory,
      machine,
      lockedKeys: files.lockedKeys,
      memberId: record.nodeId,
      random: systemRandom,
      clock: systemClock,
      transport: streams,
      tickMs: () => tickMsOf(machine.state),
      logger,
      addressOf,
      isNewMember: (id) => known.has(id),
      onFailure: (error: StoreFailedError | DataLostError) => {
        logger.error(error.message);
        const isFinal = error instanceof DataLostError || error instanceof NotUnderstoodError;
        onFailure(isFinal ? "lost" : "failed", error);
      },
    };
    const store = await openMigrated(storeOptions, () => openStore(storeOptions));
    followAutolock(store, machine, options);
    store.watch(new StoreLevel(directory).follow(() => machine.state.level));
    const parts = {
      record,
      known,
      keys,
      files,
      onStranger,
      logger,
      machine,
      dialer,
      streams,
      store,
    };
    const manager: Manager = new Manager(parts, trust, new ProgramStore(dirname(directory)));
    try {
      await manager.#listen(identity, options);
    } catch (error) {
      await manager.close();
      throw error;
    }
    return manager;
  }

  async certify(...[request]: Parameters<OwnLeader["certify"]>): ReturnType<OwnLeader["certify"]> {
    return await this.#plane.leader().certify(this.#principal, request);
  }

  leads(): boolean {
    return this.#plane.leads;
  }

  async fetch(request: Request): Promise<Response | null> {
    if (this.#app === null || !this.#plane.leads) return null;
    const peer = { principal: this.#principal, address: "local" };
    const response = await this.#app.fetch(request, peer);
    if (!NOT_LEADING.includes(response.status)) return response;
    await response.body?.cancel();
    return null;
  }

  /** Those of the API on the control port. */
  get counters(): AppCounters | undefined {
    return this.#app?.counters;
  }

  /** Raft status of this manager. */
  status(): OwnManager {
    const { role, leader, term, lastIndex, commitIndex, appliedIndex, voters, learners } = this
      .#parts
      .store.status();
    return {
      role: role === "pre-candidate" ? "candidate" : role,
      term,
      leaderId: leader?.id ?? null,
      lastIndex,
      commitIndex,
      appliedIndex,
      voters,
      learners,
    };
  }

  /** A different manager has answered at this address, which the state may lack. */
  relocate(id: Id, address: string): void {
    this.#parts.streams.relocate(id, address);
  }

  /** Control addresses of all members; with `silent`, of those that may have no leader. */
  async memberAddresses(which: "all" | "silent"): Promise<readonly string[]> {
    let nodes = [...this.#plane.state.nodes.values()];
    if (which === "silent" && this.#parts.store.leader !== null) {
      const view = this.#plane.leads ? await this.#plane.leader().read() : null;
      nodes = nodes.filter(({ id }) => view?.liveness(id).alive === false);
    }
    const own = siteOf(this.#plane.state.nodes.get(this.#parts.store.status().id) ?? {});
    // A private address of a different site would lead to a stranger here.
    return nodes.filter((node) =>
      siteOf(node) === own || scopeOf(hostOf(node.facts.controlAddress)) !== "private"
    )
      .map(({ facts }) => facts.controlAddress);
  }

  /** The managers in this host's record have changed. */
  setRecord(record: NodeRecord): void {
    const { known, streams } = this.#parts;
    const before = known.list();
    known.record = record;
    for (const { id } of before) if (!known.has(id)) streams.closePeer(id);
  }

  setIdentity(identity: TlsIdentity, trust: Trust): void {
    const { dialer, streams } = this.#parts;
    this.#trust.setHostTrust(trust);
    this.#listener?.setIdentity(identity);
    dialer.setIdentity(identity);
    streams.renew();
  }

  async close(): Promise<void> {
    const { store, streams, dialer } = this.#parts;
    // Close the store first, while the streams are open: a leader hands over to a different manager.
    await store.close();
    await this.#plane.close();
    this.#trust.close();
    this.#polls.close();
    streams.close();
    await this.#listener?.close({ graceMs: GRACE_MS });
    dialer.closeAll();
    this.#parts.keys.close();
  }

  get #principal() {
    return { kind: "node", id: this.#parts.record.nodeId, role: "manager" } as const;
  }

  async #listen(identity: TlsIdentity, { metrics, onPackets }: ManagerOptions): Promise<void> {
    const { record, logger, streams, known, store } = this.#parts;
    const app = createClusterApp(this.#plane, {
      logger,
      denials: new RefusalLog(systemClock, logger),
      agentVersion: AGENT_VERSION,
      metrics,
    });
    this.#app = app;
    this.#listener = await startListener({
      port: portOf(record),
      identity,
      trust: this.#trust.present,
      clock: systemClock,
      logger,
      maxOpenFiles: descriptorUse().maxOpenFiles,
      isMemberAddress: (address) => this.#plane.state.isMemberAddress(address),
      isManagerAddress: (address) => this.#plane.state.isManagerAddress(address),
      memberCount: () => this.#plane.state.nodes.size,
      authorize: (peer) => this.#authorize(peer),
      isToldOfKey: ({ role, spkiHash }) =>
        ["manager", "worker"].includes(role) &&
        this.#plane.state.nodeBySpki(spkiHash) === undefined,
      answerRefused: (request, peer) => {
        const answer = answerUnlisted(this.#plane, request, peer);
        return answer && known.describe(request, answer, store.leader?.id);
      },
      handle: (request, peer, standing) =>
        this.#polls.serve(request, standing) ?? app.fetch(request, {
          principal: principalOf(this.#plane.state, peer),
          address: peer.address,
        }).then((response) => known.describe(request, response, store.leader?.id)),
      upgrades: [streams.upgrade, {
        protocol: PACKET_PROTOCOL,
        isForWorkers: true,
        // An older leader would refuse the reports of such paths.
        accept: (one) => this.#plane.state.level >= Level.edge ? onPackets(one) : one.close(),
      }],
    });
    try {
      limitSegments(this.#listener.port, MAX_SEGMENT_BYTES);
    } catch (error) {
      logger.warn("Hosts behind a narrow link may not reach this manager", {
        reason: String(error),
      });
    }
    this.#trust.serve(this.#listener);
  }

  #authorize(peer: PeerInfo): ReturnType<typeof standingOf> {
    const { keys, store, record, onStranger } = this.#parts;
    const byState = standingOf(principalOf(this.#plane.state, peer), peer);
    const standing = standingOfManager(byState, peer, (shown) => keys.has(shown));
    const shown = peer.identity ?? peer.outdated;
    if (store.leader === null && shown === undefined && peer.presentedSpkiHash !== null) {
      this.#trust.askCaller(socketAddress(hostOf(peer.address), portOf(record)).address);
    }
    const isStranger = store.leader === null && shown?.role === "manager" &&
      shown.id !== record.nodeId && !keys.has(shown);
    if (isStranger) {
      // This manager may have been away while the peer renewed its key, or joined. The peer will try again.
      const { address } = socketAddress(hostOf(peer.address), portOf(record));
      void keys.prove(shown, address).then((isProved) => isProved || onStranger(address));
    }
    return standing;
  }

  #endPeers(ids: readonly Id[]): void {
    for (const id of ids) {
      this.#listener?.closePeer(id);
      this.#parts.streams.closePeer(id);
    }
  }
}

/** Control port of this manager. */
function portOf({ controlAddress }: NodeRecord): number {
  return parseSocketAddress(controlAddress).port;
}

/** Raft's tick. A manager without a state uses the local timing. */
function tickMsOf(state: ClusterState): number {
  const isFar = state.exists && state.settings.managerTiming === "wide-area";
  return timingFor({ isFar, members: state.nodes.size }).tickMs;
}
