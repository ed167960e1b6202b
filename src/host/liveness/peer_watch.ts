import {
  type Cancel,
  type Clock,
  type Id,
  isSameJson,
  type Logger,
  messageOf,
  untilBeatMs,
} from "../../base/mod.ts";
import type { EchoFrame, EchoSide } from "../../kernel/mod.ts";
import type {
  KnownFault,
  LivenessOrder,
  LivenessResult,
  LocalEndpoint,
  PeerLiveness,
  Projection,
} from "../../model/mod.ts";
import { hasFailoverGroups, livenessKey } from "../../protocol/mod.ts";
import { JsonFile, LIVENESS_FILE } from "../files/mod.ts";
import type { LineWitness, RunFiles } from "../mod.ts";
import type { PeerVerdict } from "./failure_detector.ts";
import {
  encodeLiveness,
  type KeptLiveness,
  readLiveness,
  type StoredLiveness,
} from "./liveness_file.ts";
import { type EchoSockets, NetworkEchoes } from "./network_echoes.ts";
import { decodeNotices, encodeNotices } from "./notice.ts";
import { probeAsOrdered } from "./ordered_probe.ts";
import { RouterElection } from "./router_election.ts";
import { LineWitnesses } from "./witnesses.ts";

/** The faults by which a router says that it cannot forward to the prefix that is their subject. */
const CANNOT_ROUTE: readonly string[] = [
  "lan-unreachable",
  "mapped-lan-unreachable",
  "source-missing",
  "source-unrouted",
];

/** How often a watched peer is asked. */
const BEAT_MS = 500;
/** After how many beats a host repeats the takeovers to the routers that it asks. All of them may have booted since. */
const REMINDER_BEATS = 10;
/** How long after its boot a router takes such a reminder from a host that is no router. */
const AFTER_BOOT_MS = 600_000;

/** What a {@linkcode PeerWatch} works with. The constructor calls none of the functions. */
export interface PeerWatchOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly files: Pick<RunFiles, "read" | "replace" | "remove">;
  readonly open: (networkName: string, onFrame: (frame: EchoFrame) => void) => EchoSockets;
  /** The present faults of the kernel's parts. */
  readonly kernelFaults: () => readonly KnownFault[];
  readonly agent: () => {
    projection(): Projection | null;
    readonly worksAlone: boolean;
    readonly workloads: { localEndpoints(): readonly Pick<LocalEndpoint, "endpointId">[] };
    readinessChanged(): void;
    readonly line: {
      relays(): readonly LineWitness[];
      leader(): LineWitness | null;
      askLeader(): void;
    };
  };
}

interface WatchedNetwork {
  readonly name: string;
  readonly echoes: NetworkEchoes;
  readonly election: RouterElection;
}

/** Watches the peers of all networks. Without a shared alias, a service or a standby route, it has no timer and no socket. */
export class PeerWatch {
  readonly #options: PeerWatchOptions;
  readonly #networks = new Map<Id, WatchedNetwork>();
  readonly #witnesses = new LineWitnesses();
  readonly #forgetfulUntilMs: number;
  readonly #file: JsonFile<StoredLiveness>;
  #kept: KeptLiveness;
  #written: StoredLiveness;
  #projection: Projection | null = null;
  #cancel: Cancel | null = null;
  #beats = 0;
  #failure: string | null = null;
  #isClosed = false;

  constructor(options: PeerWatchOptions) {
    this.#options = options;
    this.#file = new JsonFile(options.files, LIVENESS_FILE);
    this.#forgetfulUntilMs = options.files.read(LIVENESS_FILE) === null
      ? options.clock.monotonicMs() + AFTER_BOOT_MS
      : -Infinity;
    this.#kept = readLiveness(this.#file);
    this.#written = encodeLiveness(this.#kept);
  }

  /** It stays the same object until it changes. */
  get liveness(): PeerLiveness {
    return this.#kept.liveness;
  }

  /** Whether a host has answered this host's last echoes. Its kernel does that even while its agent is stopped. */
  answers(networkId: Id, nodeId: Id): boolean {
    return this.#kept.verdicts.get(livenessKey(networkId, nodeId)) === "alive";
  }

  /** Call it when the projection may have changed. */
  update(): void {
    const projection = this.#options.agent().projection();
    if (this.#isClosed || projection === null || projection === this.#projection) return;
    this.#projection = projection;
    const networks = projection.networks.filter(hasFailoverGroups);
    for (const [id, { name, echoes }] of this.#networks) {
      if (networks.some((one) => one.id === id && one.name === name)) continue;
      echoes.close();
      this.#networks.delete(id);
    }
    const { verdicts, liveness: { takeovers } } = this.#kept;
    for (const network of networks) {
      const { id, name } = network;
      const watched: WatchedNetwork = this.#networks.get(id) ?? {
        name,
        echoes: new NetworkEchoes(
          this.#options.open(name, (frame) => this.#hear(watched, projection.node.id, frame)),
          this.#witnesses,
        ),
        election: new RouterElection(projection.node.id, id, takeovers),
      };
      this.#networks.set(id, watched);
      watched.echoes.update(projection, network, (nodeId) => verdicts.get(livenessKey(id, nodeId)));
      watched.election.update(network);
    }
    this.#attempt(() => this.#publish());
    this.#schedule();
  }

  /** Probes hosts for the leader, whether or not this host watches them. */
  probe(order: LivenessOrder): Promise<LivenessResult> {
    return probeAsOrdered(this.#options, order, this.#options.agent().projection());
  }

  faults(): readonly KnownFault[] {
    return [...this.#networks.values()].flatMap(({ name: network, election }) =>
      election.taken.map((subject): KnownFault => ({
        code: "route-taken-over",
        subject,
        arguments: { network },
      }))
    );
  }

  close(): void {
    this.#isClosed = true;
    this.#cancel?.();
    for (const { echoes } of this.#networks.values()) echoes.close();
  }

  #schedule(): void {
    if (this.#networks.size === 0) return;
    const { clock } = this.#options;
    this.#cancel ??= clock.schedule(untilBeatMs(clock, BEAT_MS), () => {
      this.#cancel = null;
      this.#beats++;
      this.update();
      const { line } = this.#options.agent();
      const proved = this.#witnesses.beat(line.relays(), line.leader());
      for (const watched of this.#networks.values()) {
        this.#attempt(() => this.#beat(watched, proved));
      }
      this.#attempt(() => this.#publish());
      this.#schedule();
    });
  }

  #beat(watched: WatchedNetwork, proved: ReadonlySet<EchoSide>): void {
    const { clock, agent, kernelFaults } = this.#options;
    const { echoes, election } = watched;
    const { asked, doubted } = echoes.beat(clock.monotonicMs(), proved, agent());
    if (doubted.values().some((side) => this.#witnesses.needsLeader(side))) {
      agent().line.askLeader();
    }
    election.beat({
      unreachable: this.liveness.unreachable,
      hosts: echoes.hosts,
      canRoute: (prefix, id) =>
        agent().workloads.localEndpoints().some(({ endpointId }) => endpointId === id) &&
        !kernelFaults().some(({ code, subject }) =>
          CANNOT_ROUTE.includes(code) && subject === prefix
        ),
    });
    if (election.isAnnouncing) tell(watched, echoes.hosts);
    else if (this.#beats % REMINDER_BEATS === 0) {
      tell(
        watched,
        asked.filter((id) => election.isRouter(id)),
      );
    }
  }

  #hear(watched: WatchedNetwork, here: Id, frame: EchoFrame): void {
    const { echoes, election } = watched;
    const sender = echoes.hear(frame);
    if (sender === undefined) return;
    election.hear(sender, frame.kind === "notice" ? decodeNotices(frame.body) : [], {
      hasJustBooted: this.#options.clock.monotonicMs() < this.#forgetfulUntilMs,
    });
    if (frame.kind === "request" && election.isRouter(here)) tell(watched, [sender]);
  }

  #publish(): void {
    const { agent, logger } = this.#options;
    const verdicts = new Map<string, PeerVerdict>();
    const [unreachable, lost, unheard] = [new Set<string>(), new Set<string>(), new Set<string>()];
    const suspected = new Set<string>();
    for (const [id, { echoes, election }] of this.#networks) {
      for (const [nodeId, verdict] of echoes.verdicts) {
        verdicts.set(livenessKey(id, nodeId), verdict);
        if (verdict === "alive") continue;
        // No router is too old to answer.
        if (verdict !== "unknown" || election.isRouter(nodeId)) {
          unreachable.add(livenessKey(id, nodeId));
          const state = echoes.stateOf(nodeId);
          if (state === "suspect") suspected.add(livenessKey(id, nodeId));
          if (state === "lost") lost.add(livenessKey(id, nodeId));
        } else if (agent().worksAlone) unheard.add(livenessKey(id, nodeId));
      }
    }
    const elections = [...this.#networks.values()].map(({ election }) => election);
    const found: PeerLiveness = {
      unreachable,
      ...(suspected.size > 0 && { suspected }),
      ...(lost.size > 0 && { lost }),
      unheard,
      unfit: new Set(elections.flatMap(({ unfit }) => [...unfit])),
      takeovers: new Map(elections.flatMap(({ takeovers }) => [...takeovers])),
    };
    const isSame = isSameJson(summaryOf(found), summaryOf(this.liveness));
    this.#kept = { verdicts, liveness: isSame ? this.liveness : found };
    if (!isSame) {
      logger.info("The reachable peers or the routers have changed", summaryOf(found));
      agent().readinessChanged();
    }
    const stored = encodeLiveness(this.#kept);
    if (!isSameJson(stored, this.#written)) this.#file.write(stored);
    this.#written = stored;
  }

  /** A host that lacks descriptors or room keeps its verdicts, and tries again at the next beat. */
  #attempt(action: () => void): void {
    try {
      action();
    } catch (error) {
      const reason = messageOf(error);
      if (reason !== this.#failure) this.#options.logger.warn("Cannot watch the peers", { reason });
      this.#failure = reason;
    }
  }
}

function tell({ echoes, election }: WatchedNetwork, hosts: readonly Id[]): void {
  for (const body of encodeNotices(election.notices)) {
    for (const nodeId of hosts) echoes.notify(nodeId, body);
  }
}

function summaryOf(
  { unreachable, suspected, lost, unheard, unfit, takeovers }: PeerLiveness,
): Readonly<Record<string, string>> {
  return {
    unreachable: [...unreachable].sort().join(),
    suspected: [...suspected ?? []].sort().join(),
    lost: [...lost ?? []].sort().join(),
    unheard: [...unheard].sort().join(),
    unfit: [...unfit].sort().join(),
    takeovers: [...takeovers].map(([prefix, { nodeId, term }]) => `${prefix} ${nodeId} ${term}`)
      .sort().join(),
  };
}
