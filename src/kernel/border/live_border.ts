import {
  type Clock,
  encodeUtf8,
  type Id,
  IpAddress,
  type IpFamily,
  sha256,
  Slicer,
} from "../../base/mod.ts";
import {
  deleteNftElements,
  dumpFlows,
  hasNftTable,
  IPPROTO,
  type NftElement,
  type NftKey,
  type NftSetId,
  type NftTable,
  type NftTableId,
} from "../../lib/netlink/mod.ts";
import type { RuleCounts } from "../../model/mod.ts";
import { BORDER_DIRECTIONS } from "../../protocol/mod.ts";
import { type Host, isLack, KeptTables, type Namespace, type TableOutcome } from "../access/mod.ts";
import { readElements, surplusOf } from "../rules/mod.ts";
import { BorderCounts } from "./counts.ts";
import type { DesiredBorder, GuardedWorkload } from "../round/mod.ts";
import { PORTS_TABLE } from "./docker_tables.ts";
import { BorderLookups, permitsOfName, resolvedMap } from "./lookups.ts";
import { MAX_TTL_SECONDS, type WorkloadNames } from "./resolved_names.ts";
import { BORDER_TABLE, type BorderScene, planBorderTable, refusedSet } from "./table.ts";

/** What a {@linkcode LiveBorder} works with. */
export interface LiveBorderOptions {
  readonly host: Host;
  readonly clock: Clock;
  readonly names: WorkloadNames;
  /** Called when a different program has changed the tables, or may have. */
  readonly onNews: () => void;
}

interface Content {
  readonly groups: DesiredBorder["groups"];
  readonly scene: BorderScene;
  readonly lookups: BorderLookups;
  readonly digest: number;
}

const TABLES = [BORDER_TABLE, PORTS_TABLE];

/** The tables of the border in one namespace. No two calls may overlap. The kernel keeps the tables when this is closed. */
export class LiveBorder {
  readonly namespace: Namespace;
  readonly #options: LiveBorderOptions;
  /** Its own, because the border also works between rounds. */
  readonly #slicer: Slicer;
  readonly #tables: KeptTables;
  readonly #counts = new BorderCounts();
  /** What the kernel was last given. */
  #given: Content | null = null;
  /** What that was made from, as text. */
  #source = "";

  /** It closes the namespace. */
  constructor(options: LiveBorderOptions, namespace: Namespace) {
    this.#options = options;
    this.namespace = namespace;
    const slicer = this.#slicer = new Slicer(options.clock);
    this.#tables = new KeptTables(TABLES, { ...options, namespace, slicer });
  }

  /** Whether the kernel has the table, such as from an earlier agent. */
  get exists(): boolean {
    return hasNftTable(this.#tables.connection, BORDER_TABLE);
  }

  readAgain(): void {
    this.#tables.readAgain();
  }

  /** What a set was last given, by this agent or an earlier one. */
  elementsOf(table: NftTableId, set: NftSetId): readonly NftKey[] {
    if (this.#given === null) return this.#read(table, set).map(({ key }) => key);
    const given = tablesOf(this.#given).find(({ family }) => family === table.family);
    return given?.sets.find(({ name }) => name === set.name)?.elements ?? [];
  }

  /** Whether the kernel has this. Changes nothing. */
  async has(groups: Content["groups"], scene: BorderScene): Promise<boolean> {
    // The order in which names were opened decides their maps.
    const given = sourceOf(groups, scene) === this.#source ? this.#given : null;
    this.#slicer.begin();
    return (await this.#tables.plan(tablesOf(given ?? this.#contentOf(groups, scene)))).length ===
      0;
  }

  /** Gives the kernel this, in one transaction. @throws when it does not have it afterwards */
  async set(
    groups: Content["groups"],
    scene: BorderScene,
  ): Promise<TableOutcome> {
    const source = sourceOf(groups, scene);
    const [before, isSame] = [this.#given, source === this.#source];
    if (before !== null && isSame && !this.#tables.isStale) return "right";
    this.#slicer.begin();
    const content = isSame && before !== null ? before : this.#contentOf(groups, scene);
    try {
      const outcome = await this.#tables.set(tablesOf(content));
      [this.#given, this.#source] = [content, source];
      const passed = this.#counts.note(scene.subjects, this.#options.names);
      if (passed.size > 0) {
        this.#forget((kinds) => kinds.filter(({ key }) => passed.has(`${key[0]}`)));
      }
      return outcome;
    } catch (error) {
      this.readAgain();
      throw error;
    }
  }

  /** Opens addresses of a name for a workload, as far as its rules allow. @throws {NetlinkError} */
  async open(
    { id }: GuardedWorkload,
    name: string,
    addresses: readonly IpAddress[],
  ): Promise<void> {
    if (this.#given === null) return;
    const { groups, scene, lookups } = this.#given;
    const { mapCount } = lookups;
    const added = scene.subjects.filter(({ workload }) => workload.id === id)
      .flatMap((subject) => addresses.flatMap((address) => lookups.open(subject, name, address)));
    const elements = [...Map.groupBy(added, ({ map }) => map)].map(([map, some]) =>
      [map, some.map(({ element }) => element)] as const
    );
    if (lookups.mapCount > mapCount) this.readAgain();
    try {
      if (this.#tables.isStale) await this.set(groups, scene);
      else this.#tables.addAtOnce(BORDER_TABLE, new Map(elements));
    } catch (error) {
      this.readAgain();
      this.#options.onNews();
      throw error;
    }
  }

  /** Closes the addresses of names that have expired, and makes room for more counts. */
  async tidy(): Promise<void> {
    if (this.#given === null) return;
    const { groups, scene } = this.#given;
    const { clock, names } = this.#options;
    this.#forget(surplusOf);
    let pairs: ReadonlySet<string> | undefined;
    for (const [workload, own] of Map.groupBy(scene.subjects, ({ workload }) => workload)) {
      const isInUse = (to: IpAddress) =>
        own.some(({ address }) => (pairs ??= this.#readPairs()).has(`${address} ${to}`));
      const rulesOf = (name: string) =>
        permitsOfName(groups, workload.egress, name).map(({ ruleId }) => ruleId).join();
      if (names.of(workload).expire(clock.monotonicMs(), isInUse, rulesOf)) this.#source = "";
    }
    if (this.#source === "") await this.set(groups, scene);
  }

  /** What was counted for one network. */
  readCounts(networkId: Id): RuleCounts | null {
    if (this.#given === null) return null;
    const { scene, lookups } = this.#given;
    const read = (set: NftSetId) => this.#read(BORDER_TABLE, set);
    const refused = this.#counts.list(networkId, scene.proxies, read);
    const refusedCount = refused.reduce((sum, { count }) => sum + count, 0);
    return { allowed: lookups.countAllowed(networkId, read), refused, refusedCount };
  }

  /** @throws {NetlinkError} */
  async delete(): Promise<void> {
    await this.#tables.set([]);
  }

  close(): void {
    this.#tables.close();
    this.namespace.close();
  }

  #contentOf(groups: Content["groups"], scene: BorderScene): Content {
    const lookups = new BorderLookups(groups, scene.subjects);
    if (this.#given === null) this.#adoptNames(scene, lookups);
    for (const subject of scene.subjects) {
      for (const { name, address } of this.#options.names.of(subject.workload).all) {
        lookups.open(subject, name, address);
      }
    }
    const digest = new DataView(sha256(encodeUtf8(sourceOf(groups, scene))).buffer).getUint32(0);
    return { groups, scene, lookups, digest };
  }

  /** The kernel has what an earlier agent has opened, but not until when. */
  #adoptNames({ subjects }: BorderScene, lookups: BorderLookups): void {
    const { clock, names } = this.#options;
    const workloads = new Map(subjects.map(({ address, workload }) => [`${address}`, workload]));
    const readFrom = (family: IpFamily, place: number): readonly NftElement[] => {
      const found = this.#read(BORDER_TABLE, resolvedMap(family, place));
      return found.length === 0 ? found : found.concat(readFrom(family, place + 1));
    };
    for (const { key } of readFrom(4, 0).concat(readFrom(6, 0))) {
      const [workload, address] = [workloads.get(`${key[0]}`), key[1]];
      const name = lookups.patterns.get(Number(key[2]));
      if (workload === undefined || name === undefined || !(address instanceof IpAddress)) continue;
      names.of(workload).add(name, { address, ttlSeconds: MAX_TTL_SECONDS }, clock.monotonicMs());
    }
  }

  /** The two addresses of each connection. */
  #readPairs(): ReadonlySet<string> {
    const flows = ([4, 6] as const).flatMap((family) =>
      [IPPROTO.tcp, IPPROTO.udp].flatMap((protocol) =>
        this.#tables.connection.dump(dumpFlows({ family, protocol }))
      )
    );
    return new Set(flows.map(({ source, destination }) => `${source} ${destination}`));
  }

  #forget(choose: (kinds: readonly NftElement[]) => readonly NftElement[]): void {
    const sets = BORDER_DIRECTIONS.flatMap((one) => [refusedSet(one, 4), refusedSet(one, 6)]);
    const requests = sets.flatMap((set) => {
      const keys = choose(this.#read(BORDER_TABLE, set)).map(({ key }) => key);
      return deleteNftElements(BORDER_TABLE, set, keys);
    });
    if (requests.length > 0) this.#tables.connection.transact(requests);
  }

  #read(table: NftTableId, set: NftSetId): readonly NftElement[] {
    try {
      return readElements(this.#tables.connection, table, set);
    } catch (error) {
      if (isLack(error)) return [];
      throw error;
    }
  }
}

function tablesOf({ scene, lookups, digest }: Content): readonly NftTable[] {
  return [planBorderTable(scene, lookups, digest), scene.bridge ?? []].flat();
}

function sourceOf(groups: Content["groups"], scene: BorderScene): string {
  return JSON.stringify([groups, scene], (_, one) => typeof one === "bigint" ? `${one}` : one);
}
