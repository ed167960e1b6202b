/**
 * The driver of nftables tables. A feature declares its tables, and {@linkcode KeptTables.set} does the rest:
 *
 * 1. It compares them with what it has last found or written. It reads the kernel only at first, after a change by a
 *    different program, after a failure, and after {@linkcode KeptTables.readAgain}.
 * 2. It makes all changes in one transaction, in place where it can: `lib/netlink/nft/reshape.ts` says which counters stay.
 * 3. If the kernel refuses a change that was planned from memory, it reads the tables and tries again.
 * 4. If the kernel refuses that too, it replaces the tables that are wrong. Something of a different program may be in them.
 */
import { assert, isSameJson, type Slicer } from "../../base/mod.ts";
import {
  addNftElements,
  changeNftTable,
  changeNftTableInParts,
  type Connection,
  createNftTable,
  deleteNftTable,
  hasNftTable,
  type NftKey,
  type NftSetId,
  type NftTable,
  type NftTableId,
  type Request,
  reshapeNftTable,
} from "../../lib/netlink/mod.ts";
import type { Host, Namespace } from "./host.ts";
import { WatchedTables } from "./watched_tables.ts";

/** What a {@linkcode KeptTables} works with. */
export interface KeptTablesOptions {
  /** The machine. */
  readonly host: Host;
  /** Where the tables are. It stays its owner's. */
  readonly namespace: Namespace;
  /** Gives the thread back while tables are read. Without it, they are read at once. */
  readonly slicer?: Slicer;
  /** Called when a different program has changed one of the tables, or may have. */
  readonly onNews: () => void;
  /** Tables of other programs whose changes are news, too. */
  readonly foreign?: readonly NftTableId[];
}

/** What was necessary. `repaired`: the same tables were set before, and the kernel no longer had them. */
export type TableOutcome = "right" | "changed" | "repaired";

/** The aim for one table. */
interface Aim {
  readonly id: NftTableId;
  readonly key: string;
  /** Null: it must not exist. */
  readonly table: NftTable | null;
}

/** The requests that reach an aim. */
interface Change extends Aim {
  readonly requests: readonly Request[];
}

/**
 * Keeps some tables of one namespace as they are declared. A declared table must not be modified afterwards, and no two calls
 * may overlap. The kernel keeps the tables when this is closed.
 *
 * In each call, a table that is missing from `tables` is deleted. `among` limits a call to some of the kept tables.
 */
export class KeptTables {
  readonly #ids: readonly NftTableId[];
  readonly #slicer: Slicer | undefined;
  readonly #watched: WatchedTables;
  /** What was last set. */
  readonly #given = new Map<string, NftTable | null>();
  /** What the kernel has. To forget is to replace the map, so work that began before cannot write into the new one. */
  #known = new Map<string, NftTable | null>();
  #isStale = true;

  /** Opens nothing before the first use, because the kernel may have no netfilter. */
  constructor(ids: readonly NftTableId[], options: KeptTablesOptions) {
    const { host, namespace, slicer, onNews, foreign = [] } = options;
    this.#ids = ids;
    this.#slicer = slicer;
    this.#watched = new WatchedTables(host, namespace, [...ids, ...foreign], () => {
      this.readAgain();
      onNews();
    });
  }

  /**
   * For counters, flows, and the elements that rules have added. The kernel refuses a dump on it while a call with a
   * slicer is under way.
   *
   * @throws when the kernel has no netfilter
   */
  get connection(): Connection {
    return this.#watched.connection;
  }

  /** Whether the tables may have been changed since the last `set` began. A failure is no change: the owner retries. */
  get isStale(): boolean {
    return this.#isStale;
  }

  /** Makes the tables count as changed. */
  readAgain(): void {
    this.#known = new Map();
    this.#isStale = true;
  }

  /** The dry run: what {@linkcode set} would send; empty when all is right. @throws {NetlinkError} */
  async plan(tables: readonly NftTable[], among = this.#ids): Promise<readonly Request[]> {
    const aims = aimsOf(tables, among).map((aim) => {
      // An equal table that was set has the hashes of its elements, and the next change continues it.
      const given = this.#given.get(aim.key);
      return given && isSameJson(given, aim.table) ? { ...aim, table: given } : aim;
    });
    return requestsOf(await this.#plan(aims));
  }

  /** The same, for a planner that cannot wait. */
  planAtOnce(tables: readonly NftTable[], among = this.#ids): readonly Request[] {
    return requestsOf(aimsOf(tables, among).map((aim) => this.#planAtOnce(aim)));
  }

  /** Gives the kernel these tables. It commits off the thread, because modules may load. @throws when it refuses them */
  async set(tables: readonly NftTable[], among = this.#ids): Promise<TableOutcome> {
    this.#isStale = false;
    const aims = aimsOf(tables, among);
    const isFromMemory = aims.some(({ key }) => this.#known.get(key));
    let known = this.#known;
    let changes = await this.#plan(aims);
    try {
      await this.#commit(requestsOf(changes)).catch(async (error: unknown) => {
        if (!isFromMemory) throw error;
        known = this.#known;
        changes = await this.#plan(aims);
        await this.#commit(requestsOf(changes));
      });
    } catch (error) {
      await this.#commit(this.#planReplacement(changes, error));
    }
    return this.#note(changes, known);
  }

  /** The same on the thread, for a change that must not wait. It has no step 3. */
  setAtOnce(tables: readonly NftTable[], among = this.#ids): TableOutcome {
    this.#isStale = false;
    const changes = aimsOf(tables, among).map((aim) => this.#planAtOnce(aim));
    const requests = requestsOf(changes);
    try {
      if (requests.length > 0) this.connection.transact(requests);
    } catch (error) {
      this.#known = new Map();
      this.connection.transact(this.#planReplacement(changes, error));
    }
    return this.#note(changes, this.#known);
  }

  /**
   * Adds elements to sets of a table that was set, on the thread and without a comparison. They stay if the next call declares them.
   *
   * @throws {NetlinkError}
   */
  addAtOnce(id: NftTableId, elements: ReadonlyMap<NftSetId, readonly NftKey[]>): void {
    const requests = [...elements].flatMap(([set, keys]) => addNftElements(id, set, keys));
    if (requests.length === 0) return;
    const [key, known] = [keyOf(id), this.#known.get(keyOf(id))];
    this.#known.delete(key);
    this.connection.transact(requests);
    if (!known) return;
    const added = new Map([...elements].map(([{ name }, keys]) => [name, keys]));
    const sets = known.sets.map((set) => {
      const keys = added.get(set.name);
      return keys === undefined ? set : { ...set, elements: set.elements.concat(keys) };
    });
    for (const tables of [this.#known, this.#given]) tables.set(key, { ...known, sets });
  }

  /** Stops watching, until the next use. An owned table loses its owner. */
  close(): void {
    this.#known = new Map();
    this.#watched.close();
  }

  async #plan(aims: readonly Aim[]): Promise<readonly Change[]> {
    const [slicer, known] = [this.#slicer, this.#known];
    const changes: Change[] = [];
    for (const aim of aims) {
      if (slicer === undefined || aim.table === null || this.#known.has(aim.key)) {
        changes.push(this.#planAtOnce(aim));
        continue;
      }
      const requests = await changeNftTableInParts(
        this.connection,
        aim.table,
        () => slicer.pause(),
      );
      if (requests.length === 0) known.set(aim.key, aim.table);
      changes.push({ ...aim, requests });
    }
    return changes;
  }

  #planAtOnce(aim: Aim): Change {
    const requests = this.#compare(aim, this.#known.get(aim.key));
    if (requests.length === 0) this.#known.set(aim.key, aim.table);
    return { ...aim, requests };
  }

  #compare({ id, table }: Aim, known: NftTable | null | undefined): readonly Request[] {
    if (table === null) {
      const exists = known === undefined ? hasNftTable(this.connection, id) : known !== null;
      return exists ? [deleteNftTable(id)] : [];
    }
    return known === undefined
      ? changeNftTable(this.connection, table)
      : reshapeNftTable(known, table);
  }

  /** @throws `refusal` if none of the wrong tables exists, because then nothing was in the way */
  #planReplacement(changes: readonly Change[], refusal: unknown): readonly Request[] {
    const wrong = changes.filter(({ requests }) => requests.length > 0);
    const present = wrong.filter(({ id }) => hasNftTable(this.connection, id));
    if (present.length === 0) throw refusal;
    return [
      ...present.map(({ id }) => deleteNftTable(id)),
      ...wrong.flatMap(({ table }) => table === null ? [] : createNftTable(table)),
    ];
  }

  async #commit(requests: readonly Request[]): Promise<void> {
    if (requests.length === 0) return;
    const transact = (): Promise<void> => this.connection.transactOffThread(requests);
    try {
      await (this.#slicer?.offThread(transact) ?? transact());
    } catch (error) {
      // If only the answer was lost, the kernel has done it all.
      this.#known = new Map();
      throw error;
    }
  }

  #note(changes: readonly Change[], known: Map<string, NftTable | null>): TableOutcome {
    const isRight = changes.every(({ requests }) => requests.length === 0);
    const isSame = !isRight &&
      changes.every(({ key, table }) => isSameJson(this.#given.get(key), table));
    for (const { key, table } of changes) {
      known.set(key, table);
      this.#given.set(key, table);
    }
    return isRight ? "right" : isSame ? "repaired" : "changed";
  }
}

function aimsOf(tables: readonly NftTable[], among: readonly NftTableId[]): readonly Aim[] {
  const byKey = new Map(tables.map((table) => [keyOf(table), table]));
  const aims = among.map((id) => ({ id, key: keyOf(id), table: byKey.get(keyOf(id)) ?? null }));
  assert(
    aims.filter(({ table }) => table !== null).length === tables.length,
    "Each declared table is one of the kept ones",
  );
  return aims;
}

function keyOf({ family, name }: NftTableId): string {
  return `${family} ${name}`;
}

function requestsOf(changes: readonly Change[]): readonly Request[] {
  return changes.flatMap(({ requests }) => requests);
}
