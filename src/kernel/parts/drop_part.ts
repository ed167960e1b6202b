import { isDeepStrictEqual } from "node:util";
import type { Clock, Id } from "../../base/mod.ts";
import type { KnownFault } from "../../model/mod.ts";
import type { Host } from "../access/mod.ts";
import type { PortTables } from "../filters/mod.ts";
import {
  type Desired,
  type DesiredEndpoint,
  type KernelPart,
  portName,
  RisingCount,
  sandboxName,
} from "../round/mod.ts";

/** Maximum number of ports whose counters one poll reads. Each costs a request, so the ports take turns. */
const PORTS_PER_POLL = 8;

/** What a {@linkcode DropPart} works with. */
export interface DropPartOptions {
  readonly host: Pick<Host, "readHostNetFile">;
  readonly clock: Pick<Clock, "monotonicMs">;
  /** The tables of a sandbox's ports; undefined when it is not open. */
  readonly tablesOf: (sandbox: string) => Pick<PortTables, "count" | "hasDropped"> | undefined;
}

/** Finds packets of workloads that the kernel drops in silence: for a foreign source address, their rate, or a full table of neighbours. */
export class DropPart implements KernelPart {
  readonly #options: DropPartOptions;
  readonly #arp = new NeighbourTable("stat/arp_cache", null);
  readonly #ndisc = new NeighbourTable("stat/ndisc_cache", "IPv6");
  /** Index of the first endpoint that the next poll reads. */
  #turn = 0;
  /** The endpoints that had a fault at the last poll. */
  #dropping: ReadonlySet<Id> = new Set();
  #faults: readonly KnownFault[] = [];
  #hasNews = false;

  constructor(options: DropPartOptions) {
    this.#options = options;
  }

  get hasWork(): boolean {
    return this.#hasNews;
  }

  poll(desired: Desired): readonly string[] {
    const nowMs = this.#options.clock.monotonicMs();
    const hasIpv6 = desired.networks.some(({ subnet6 }) => subnet6 !== undefined);
    const tables = hasIpv6 ? [this.#arp, this.#ndisc] : [this.#arp];
    const faults = [
      ...this.#findDroppingPorts(desired, nowMs),
      ...tables.flatMap((table) => table.findFaults(this.#options.host, nowMs)),
    ];
    this.#hasNews ||= !isDeepStrictEqual(faults, this.#faults);
    this.#faults = faults;
    return [];
  }

  faults(): readonly KnownFault[] {
    return this.#faults;
  }

  endRound(): void {
    this.#hasNews = false;
  }

  #findDroppingPorts({ networks, endpoints }: Desired, nowMs: number): KnownFault[] {
    const names = new Map(networks.map(({ id, name }) => [id, name]));
    const first = this.#turn < endpoints.length ? this.#turn : 0;
    this.#turn = first + PORTS_PER_POLL;
    const before = this.#dropping;
    const dropping = this.#dropping = new Set<Id>();
    const inTurn = endpoints.slice(first, this.#turn);
    const watched = before.size === 0
      ? inTurn
      : endpoints.filter((one) => before.has(one.id) || inTurn.includes(one));
    return watched.flatMap((endpoint) => {
      const network = names.get(endpoint.networkId) ?? "";
      const tables = this.#options.tablesOf(sandboxName(network));
      const port = portName(endpoint.id);
      if (inTurn.includes(endpoint)) tables?.count(port, nowMs);
      const faults = [
        ...tables?.hasDropped(port, nowMs, "foreign") ? [foreignSource(endpoint, network)] : [],
        ...tables?.hasDropped(port, nowMs, "rate") ? overRate(endpoint, network) : [],
      ];
      if (faults.length > 0) dropping.add(endpoint.id);
      return faults;
    });
  }
}

/** The kernel's table of neighbours of one family. It is one for all namespaces. */
class NeighbourTable {
  readonly #file: string;
  readonly #subject: string | null;
  readonly #fulls = new RisingCount();
  /** The kernel begins to evict by force at `gc_thresh2`. Its count of entries would not do: it includes the permanent ones. */
  readonly #evictions = new RisingCount();

  /** @param file has its counters. Only the machine's first namespace has it. */
  constructor(file: string, subject: string | null) {
    this.#file = file;
    this.#subject = subject;
  }

  findFaults(host: DropPartOptions["host"], nowMs: number): KnownFault[] {
    const text = host.readHostNetFile(this.#file);
    if (text !== null) {
      this.#fulls.note(sumOf("table_fulls", text), nowMs);
      this.#evictions.note(sumOf("forced_gc_runs", text), nowMs);
    }
    const isFull = this.#fulls.hasRisen(nowMs);
    if (!isFull && !this.#evictions.hasRisen(nowMs)) return [];
    const code = isFull ? "arp-table-full" : "arp-table-filling";
    return [{ code, subject: this.#subject, arguments: {} }];
  }
}

function foreignSource({ id, ip, ip6, name }: DesiredEndpoint, network: string): KnownFault {
  const values = {
    network,
    ip: ip6 === undefined ? ip : `${ip}, ${ip6}`,
    sandbox: sandboxName(network),
    port: portName(id),
  };
  return { code: "foreign-source", subject: name ?? ip, arguments: values };
}

function overRate({ ip, name, multicast }: DesiredEndpoint, network: string): KnownFault[] {
  if (multicast === undefined) return [];
  const values = { network, rate: `${multicast.packetsPerSecond}` };
  return [{ code: "multicast-rate", subject: name ?? ip, arguments: values }];
}

/** A counter of a table of neighbours. After the titles, each processor has a line of hexadecimal figures. */
function sumOf(title: string, text: string): bigint {
  const [titles = [], ...lines] = text.trim().split("\n").map((line) => line.trim().split(/\s+/));
  const column = titles.indexOf(title);
  return lines.reduce((sum, figures) => sum + BigInt(`0x${figures[column] ?? 0}`), 0n);
}
