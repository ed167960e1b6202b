import { isSameJson, type Slicer } from "../../base/mod.ts";
import {
  type Connection,
  dumpNftElements,
  IPPROTO,
  listNftSets,
  type NftElement,
} from "../../lib/netlink/mod.ts";
import { type Host, isLack, KeptTables, type Namespace, type TableOutcome } from "../access/mod.ts";
import { CONNECTIONS_TABLE } from "../round/mod.ts";
import { FAMILIES, type TableForm } from "../rules/mod.ts";
import {
  countingSet,
  MAX_ELEMENTS,
  type Measure,
  MEASURES,
  periodOfSet,
  planTable,
  type TablePlan,
} from "./table.ts";

export type TableFamily = TableForm["family"];

/** Who has talked to whom, by the addresses that one place sees. */
export interface AddressKind {
  readonly client: string;
  readonly server: string;
  readonly protocol: number;
  readonly port: number | undefined;
}

/** The counts of one such kind. */
export interface Tally extends AddressKind {
  connections: number;
  sentBytes: number;
  sentPackets: number;
  receivedBytes: number;
  receivedPackets: number;
}

/** What one place has counted in one period. */
export interface Period {
  /** Later periods of this host have higher ones. */
  readonly id: number;
  readonly tallies: readonly Tally[];
  /** Whether even a set without ports was full, so that packets went uncounted. */
  readonly isFull: boolean;
}

/** What a {@linkcode Counters} works with. */
export interface CountersOptions {
  readonly host: Host;
  readonly slicer: Slicer;
  /** Returns an id above all earlier ones, and above `floor`. */
  readonly newPeriod: (floor: number) => number;
  /** Called when a different program has changed the table, or may have. */
  readonly onNews: () => void;
}

/**
 * The table of one namespace. A period that has been read stays in the kernel until the next one ends, so an agent that is killed
 * before it has stored the counts loses nothing. No two calls may overlap. Methods throw `NetlinkError`.
 */
export class Counters {
  readonly namespace: Namespace;
  /** Set when the kernel turns out to lack a period that it had. The owner resets it. */
  hasLostCounts = false;
  readonly #options: CountersOptions;
  readonly #tables: KeptTables;
  /** Null: the kernel has no table. */
  #family: TableFamily | null = null;
  #plan: TablePlan | null = null;
  /** Those in the kernel, oldest first. */
  #periods: readonly number[] = [];
  #readUpTo = 0;

  /** It closes the namespace. */
  constructor(options: CountersOptions, namespace: Namespace) {
    this.#options = options;
    this.namespace = namespace;
    const ids = FAMILIES.map((family) => ({ family, name: CONNECTIONS_TABLE }));
    this.#tables = new KeptTables(ids, { ...options, namespace });
  }

  get connection(): Connection {
    return this.#tables.connection;
  }

  /** The family of the kernel's table; null if it has none. */
  get family(): TableFamily | null {
    this.#look();
    return this.#family;
  }

  /** Whether the kernel has this plan, as far as is known without a look. */
  isRight(plan: TablePlan): boolean {
    return !this.#tables.isStale && isSameJson(plan, this.#plan);
  }

  readAgain(): void {
    this.#tables.readAgain();
  }

  /** What {@linkcode set} would do, one line for each operation. */
  async preview(plan: TablePlan): Promise<readonly string[]> {
    const { family } = this;
    if (family === null) return [`create the table ${CONNECTIONS_TABLE}`];
    const requests = await this.#tables.plan([planTable(family, plan, this.#periods)]);
    return requests.map((request) => request.describe());
  }

  /** Gives the kernel this plan. A change of family loses the counts, so {@linkcode remove} the table first. */
  set(family: TableFamily, plan: TablePlan): Promise<TableOutcome> {
    // A saved ruleset that is loaded again brings back periods that have been read.
    const continues = this.family === family && (this.#periods.at(-1) ?? 0) > this.#readUpTo;
    return this.#commit(family, plan, continues ? this.#periods : [this.#options.newPeriod(0)]);
  }

  /** Begins a new period, and returns the earlier ones that have not been returned yet. */
  async turn(plan: TablePlan): Promise<readonly Period[]> {
    const { family } = this;
    if (family === null) return [];
    const unread = this.#periods.filter((id) => id > this.#readUpTo);
    const next = this.#options.newPeriod(this.#periods.at(-1) ?? 0);
    await this.#commit(family, plan, [...unread, next]);
    return await this.#read(family, unread);
  }

  /** Hands all periods to `take`, and then deletes the table. */
  async remove(take: (periods: readonly Period[]) => Promise<void> | void): Promise<void> {
    const { family } = this;
    if (family === null) return;
    await take(await this.#read(family, this.#periods.filter((id) => id > this.#readUpTo)));
    await this.#tables.set([]);
    [this.#family, this.#plan, this.#periods] = [null, null, []];
  }

  /** The kernel keeps the table. */
  close(): void {
    this.#tables.close();
    this.namespace.close();
  }

  async #commit(family: TableFamily, plan: TablePlan, periods: readonly number[]) {
    try {
      const outcome = await this.#tables.set([planTable(family, plan, periods)]);
      [this.#family, this.#plan, this.#periods] = [family, plan, periods];
      return outcome;
    } catch (error) {
      this.#tables.readAgain();
      throw error;
    }
  }

  /** Finds the periods that an earlier agent has left, or that a different program has left over. */
  #look(): void {
    if (!this.#tables.isStale) return;
    const running = this.#periods.at(-1);
    const [found] = FAMILIES.flatMap((family) => {
      const names = listNftSets(this.connection, { family, name: CONNECTIONS_TABLE });
      const periods = [...new Set(names.flatMap((name) => periodOfSet(name) ?? []))];
      return periods.length === 0 ? [] : [{ family, periods: periods.sort((a, b) => a - b) }];
    });
    [this.#family, this.#periods] = [found?.family ?? null, found?.periods ?? []];
    this.hasLostCounts ||= running !== undefined && !this.#periods.includes(running);
  }

  async #read(family: TableFamily, ids: readonly number[]): Promise<readonly Period[]> {
    const periods: Period[] = [];
    for (const id of ids) periods.push(await this.#readPeriod(family, id));
    this.#readUpTo = ids.at(-1) ?? this.#readUpTo;
    return periods;
  }

  async #readPeriod(family: TableFamily, id: number): Promise<Period> {
    const pause = (): Promise<void> => this.#options.slicer.pause();
    const table = { family, name: CONNECTIONS_TABLE };
    const tallies = new Map<string, Tally>();
    let isFull = false;
    for (const version of this.#plan?.versions ?? [4, 6] as const) {
      for (const [measure, detail] of SETS) {
        const dump = dumpNftElements(table, countingSet(measure, detail, version, id));
        const messages = await this.connection.dumpInParts(dump, pause).catch((error) => {
          if (isLack(error)) return [];
          throw error;
        });
        for (const elements of messages) {
          for (const element of elements) count(tallies, measure, element);
          await pause();
        }
        const size = messages.reduce((sum, { length }) => sum + length, 0);
        isFull ||= detail === "pairs" && size >= MAX_ELEMENTS;
      }
    }
    return { id, tallies: [...tallies.values()], isFull };
  }
}

const SETS = MEASURES.flatMap((measure) => [[measure, "ports"], [measure, "pairs"]] as const);

/** Whether a protocol has the ports that the table counts by. */
export function hasPorts(protocol: number): boolean {
  return protocol === IPPROTO.tcp || protocol === IPPROTO.udp;
}

/** Reads the key of a set that counts by two addresses, a protocol and perhaps a port. */
export function kindOfKey([client, server, protocol, port]: NftElement["key"]): AddressKind {
  return {
    client: `${client}`,
    server: `${server}`,
    protocol: Number(protocol),
    port: port !== undefined && hasPorts(Number(protocol)) ? Number(port) : undefined,
  };
}

/** It assigns, because a hash table that the kernel resizes during a dump may list an element twice. */
function count(tallies: Map<string, Tally>, measure: Measure, element: NftElement): void {
  const kind = kindOfKey(element.key);
  const tally = tallies.getOrInsertComputed(
    `${kind.client} ${kind.server} ${kind.protocol} ${kind.port}`,
    () => ({ ...kind, ...NO_COUNTS }),
  );
  if (measure === "opened") tally.connections = Number(element.packets);
  else {
    tally[`${measure}Bytes`] = Number(element.bytes);
    tally[`${measure}Packets`] = Number(element.packets);
  }
}

/** The counts of a kind without traffic. */
export const NO_COUNTS: Omit<Tally, keyof AddressKind> = {
  connections: 0,
  sentBytes: 0,
  sentPackets: 0,
  receivedBytes: 0,
  receivedPackets: 0,
};
