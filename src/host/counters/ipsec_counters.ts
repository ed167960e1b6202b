import { type Clock, type Id, type JsonObject, messageOf, Slicer } from "../../base/mod.ts";
import { FAR_NAMESPACE } from "../../kernel/far/mod.ts";
import { type GuardDrops, readGuardDrops } from "../../kernel/ipsec/mod.ts";
import type { Host, Namespace } from "../../kernel/mod.ts";
import { Connection, dumpSas, type Sa, type Transport } from "../../lib/netlink/mod.ts";
import { SyscallError } from "../../lib/sys/mod.ts";
import type {
  ProjectedNetwork,
  Projection,
  ReportedIpsec,
  ReportedRefusal,
} from "../../model/mod.ts";
import type { PeerCounts } from "../mod.ts";
import { guardCounters, keyedIn, type PeerRow } from "./ipsec_rows.ts";
import { IpsecTotals } from "./ipsec_totals.ts";
import { XfrmCounters } from "./xfrm_counters.ts";

/** Maximum age of counters in a status: a dump of many SAs is expensive. */
const REFRESH_MS = 2_000;
/** Minimum age at which the counters for reports are read again. Reading takes at most 1/50 of the time. */
const REPORT_REFRESH_MS = 6_000;
const REPORT_SHARE = 50;
/** Maximum number of refusals in a report: about 30 kernel counters, and drops by some networks' guards. */
const MAX_REFUSED = 128;

/** The parts of {@linkcode Host} from which the counters are read. */
export type CountingHost = Pick<
  Host,
  | "openHostNamespace"
  | "openNamed"
  | "openXfrmTransport"
  | "openNftTransport"
  | "readHostNetFile"
  | "readNetFile"
>;

/** All counters of one read. */
interface Counted extends ReportedIpsec {
  readonly peers: readonly PeerRow[];
  /** Id of the transit keys, if there are any. */
  readonly transitId?: Id | undefined;
}

/** The counters for a status. */
export interface CountedIpsec {
  /** Totals, as in reports. */
  readonly summary: ReportedIpsec | null;
  /** By peer. */
  readonly peers: readonly JsonObject[];
}

/** Reads the kernel's counters of encrypted networks and of the transit keys, in the host and in its far side. */
export class IpsecCounters {
  readonly #host: CountingHost;
  readonly #clock: Clock;
  readonly #probes: { readonly espReceived: number };
  readonly #refusals: XfrmCounters;
  readonly #totals = new IpsecTotals();
  #newest: { readonly atMs: number; readonly counting: Promise<Counted | null> } | null = null;
  #last: { readonly atMs: number; readonly tookMs: number; readonly counted: Counted | null } = {
    atMs: -Infinity,
    tookMs: 0,
    counted: null,
  };

  /** Counts refusals from now on. The kernel also refuses ESP probes, which are left out. */
  constructor(host: CountingHost, clock: Clock, probes = { espReceived: 0 }) {
    this.#host = host;
    this.#clock = clock;
    this.#probes = probes;
    this.#refusals = new XfrmCounters(
      () => host.readHostNetFile("xfrm_stat"),
      () => readFarStat(host),
    );
  }

  /** Counters of the networks of a projection, at most about 2 s old. */
  async count(projection: Projection | null): Promise<CountedIpsec> {
    const counted = await this.#counting(projection, REFRESH_MS);
    return {
      summary: summaryOf(counted),
      peers: counted?.peers.map((row) => ({ ...row })) ?? [],
    };
  }

  /** Totals of the last read. Starts a new read if they are old. */
  summary(projection: Projection | null): ReportedIpsec | null {
    const { counted, tookMs } = this.#last;
    void this.#counting(projection, Math.max(REPORT_REFRESH_MS, REPORT_SHARE * tookMs));
    return summaryOf(counted);
  }

  /** A network's packets that the guard has dropped, read now. That is fast, because it needs no SAs. */
  async countGuarded(network: ProjectedNetwork): Promise<readonly ReportedRefusal[]> {
    return guardCounters([network], await this.#guardDrops());
  }

  /** The last read, by peer. What the transit keys carry is in the rates of its plain networks. */
  get peerCounts(): PeerCounts {
    const { atMs, counted } = this.#last;
    const peers = counted?.peers.filter(({ networkId }) => networkId !== counted.transitId);
    return { atMs, peers: peers ?? [] };
  }

  /** Packets that the guard has dropped, as of the last read: they would have left in the clear. */
  get guardDrops(): number {
    const refused = this.#last.counted?.refused ?? [];
    return refused.filter(({ name }) => name === "guard-egress")
      .reduce((sum, { packets }) => sum + packets, 0);
  }

  #counting(projection: Projection | null, goodForMs: number): Promise<Counted | null> {
    const atMs = this.#clock.monotonicMs();
    // Never two reads at once, because each adds to the totals.
    const isDone = this.#newest?.atMs === this.#last.atMs;
    if (this.#newest === null || (isDone && atMs - this.#newest.atMs > goodForMs)) {
      const counting = this.#count(projection).then((counted) => {
        this.#last = { atMs, tookMs: this.#clock.monotonicMs() - atMs, counted };
        return counted;
      });
      this.#newest = { atMs, counting };
    }
    return this.#newest.counting;
  }

  /** Never rejects. */
  async #count(projection: Projection | null): Promise<Counted | null> {
    const encrypted = projection === null ? [] : keyedIn(projection);
    if (projection === null || encrypted.length === 0) return null;
    try {
      const totals = this.#totals.add(
        projection,
        (await this.#read((host) => host.openXfrmTransport, sas)).flat(),
      );
      const guard = guardCounters(encrypted, await this.#guardDrops());
      const counts = [...guard, ...this.#refusals.refusals(this.#probes.espReceived)];
      const refused = this.#totals.markRecent(counts, this.#clock.monotonicMs());
      return { ...totals, refused, unreadable: null, transitId: projection.transit?.id };
    } catch (error) {
      // The counters serve troubleshooting, so this fault has to be shown, too.
      const unreadable = messageOf(error);
      return { peers: [], networks: [], refused: [], unreadable };
    }
  }

  /** No drops if the kernel has no netfilter: the networks on such a host have no guard. */
  async #guardDrops(): Promise<GuardDrops> {
    try {
      const sides = await this.#read((host) => host.openNftTransport, readGuardDrops);
      return {
        egress: sumByPort(sides.map(({ egress }) => egress)),
        ingress: sumByPort(sides.map(({ ingress }) => ingress)),
      };
    } catch (error) {
      const isAbsent = error instanceof SyscallError && error.errnoName === "EPROTONOSUPPORT";
      if (!isAbsent) throw error;
      return { egress: new Map(), ingress: new Map() };
    }
  }

  /** Reads in the host's namespace, and in the far side if there is one. */
  async #read<T>(
    opener: (host: CountingHost) => (namespace: Namespace) => Transport,
    read: (connection: Connection, pause: () => Promise<void>) => T | Promise<T>,
  ): Promise<readonly T[]> {
    const host = this.#host;
    const results: T[] = [];
    for (const open of [() => host.openHostNamespace(), () => host.openNamed(FAR_NAMESPACE)]) {
      const namespace = open();
      if (namespace === null) continue;
      try {
        const connection = new Connection(opener(host).call(host, namespace));
        const slicer = new Slicer(this.#clock);
        try {
          results.push(await read(connection, () => slicer.pause()));
        } finally {
          connection.close();
        }
      } finally {
        namespace.close();
      }
    }
    return results;
  }
}

function readFarStat(host: CountingHost): string | null {
  const namespace = host.openNamed(FAR_NAMESPACE);
  try {
    return namespace === null ? null : host.readNetFile(namespace, "xfrm_stat");
  } finally {
    namespace?.close();
  }
}

function sumByPort(all: readonly ReadonlyMap<number, bigint>[]): ReadonlyMap<number, bigint> {
  const sums = new Map<number, bigint>();
  for (const [port, packets] of all.flatMap((one) => [...one])) {
    sums.set(port, packets + (sums.get(port) ?? 0n));
  }
  return sums;
}

function summaryOf(counted: Counted | null): ReportedIpsec | null {
  if (counted === null) return null;
  const { networks, refused, unreadable } = counted;
  const some = refused.slice(0, MAX_REFUSED);
  return { networks, refused: some, unreadable };
}

function sas(connection: Connection, pause: () => Promise<void>): Promise<Sa[]> {
  return connection.dumpInParts(dumpSas(), pause);
}
