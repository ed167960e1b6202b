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
  hasNftTable,
  type NftElement,
  type NftKey,
  type NftSetId,
  type NftTable,
  type NftTableId,
} from "../../lib/netlink/mod.ts";
import type { BorderDirection, RefusedConnections, RuleCounts } from "../../model/mod.ts";
import { BORDER_DIRECTIONS, coversName, isOutsideName } from "../../protocol/mod.ts";
import { type Host, isLack, KeptTables, type Namespace, type TableOutcome } from "../access/mod.ts";
import { listKinds, readElements } from "../rules/mod.ts";
import { type BorderCounts, kindsOf, takeQueries } from "./counts.ts";
import type { DesiredBorder, GuardedWorkload } from "../round/mod.ts";
import { PORTS_TABLE } from "./docker_tables.ts";
import { readFlows } from "./flows.ts";
import type { HostLans } from "./host_lans.ts";
import { BorderLookups, permitsOfName, resolvedMap, type Subject } from "./lookups.ts";
import {
  MAX_TTL_SECONDS,
  type Resolution,
  type ResolvedNames,
  type WorkloadNames,
} from "./resolved_names.ts";
import {
  BORDER_TABLE,
  type BorderScene,
  planBorderTable,
  refusedSet,
  subjectSet,
} from "./table.ts";

/** What a {@linkcode LiveBorder} works with. */
export interface LiveBorderOptions {
  readonly host: Host;
  readonly clock: Clock;
  readonly names: WorkloadNames;
  /** Gets what the tables count. */
  readonly counts?: BorderCounts;
  readonly isOfHost?: (address: IpAddress) => boolean;
  readonly lans?: Pick<HostLans, "for">;
  /** Called when a different program has changed the tables, or may have. */
  readonly onNews: () => void;
}

interface Content {
  readonly groups: DesiredBorder["groups"];
  readonly scene: BorderScene;
  readonly lookups: BorderLookups;
  readonly digest: number;
}

/** Maximum number of addresses of ended workloads whose last counts are still expected. */
const MAX_ENDED = 256;
/** Maximum number of kinds of open connections that are counted at once. */
const MAX_OPEN_KINDS = 2048;

const TABLES = [BORDER_TABLE, PORTS_TABLE];

/** The tables of the border in one namespace. No two calls may overlap. The kernel keeps the tables when this is closed. */
export class LiveBorder {
  readonly namespace: Namespace;
  readonly #options: LiveBorderOptions;
  /** Its own, because the border also works between rounds. */
  readonly #slicer: Slicer;
  readonly #tables: KeptTables;
  /** The last subject at each address. Its counts can come after its end. */
  #holders = new Map<string, { readonly subject: Subject; readonly names: ResolvedNames }>();
  /** Those that have begun to be counted, and whose open connections are not yet. */
  #uncounted: readonly Subject[] = [];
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
      const counted = new Set(BORDER_DIRECTIONS.flatMap((direction) => this.#countedIn(direction)));
      // What an earlier agent has left belongs to the present subjects.
      if (before === null) this.#hold(scene.subjects);
      this.takeCounts(scene);
      const outcome = await this.#tables.set(tablesOf(content));
      [this.#given, this.#source] = [content, source];
      this.#hold(scene.subjects);
      this.#uncounted = this.#uncounted.concat(
        scene.subjects.filter((one) =>
          BORDER_DIRECTIONS.some((direction) =>
            one[direction]?.action === "count" && !counted.has(`${direction} ${one.address}`)
          )
        ),
      );
      return outcome;
    } catch (error) {
      this.readAgain();
      throw error;
    }
  }

  /** Opens addresses of some names for a workload, as far as its rules allow. @throws {NetlinkError} */
  async open(
    { id }: GuardedWorkload,
    names: readonly string[],
    addresses: readonly IpAddress[],
  ): Promise<void> {
    if (this.#given === null) return;
    const { groups, scene, lookups } = this.#given;
    const { mapCount } = lookups;
    const added = scene.subjects.filter(({ workload }) => workload.id === id)
      .flatMap((subject) =>
        names.flatMap((name) =>
          addresses.filter((address) => this.#mayOpen(groups, subject, name, address))
            .flatMap((address) => lookups.open(subject, name, address))
        )
      );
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

  /** Whether each address that is due to expire has a connection, by the workload's address and that. Other calls may overlap with this one. */
  async findUses(): Promise<ReadonlyMap<string, boolean>> {
    const { clock, names } = this.#options;
    const uses = new Map<string, boolean>();
    const families = new Set<IpFamily>();
    for (const { address, workload } of this.#given?.scene.subjects ?? []) {
      for (const to of names.of(workload).due(clock.monotonicMs())) {
        uses.set(`${address} ${to}`, false);
        if (to.family === address.family) families.add(to.family);
      }
    }
    await readFlows(this.#options, this.namespace, families, ({ source, destination }) => {
      const pair = `${source} ${destination}`;
      if (uses.has(pair)) uses.set(pair, true);
      return false;
    });
    return uses;
  }

  /** Closes the addresses of names that have expired. One that has become due since {@linkcode findUses} stays. */
  async tidy(found?: ReadonlyMap<string, boolean>): Promise<void> {
    const uses = found ?? await this.findUses();
    if (this.#given === null) return;
    const { groups, scene } = this.#given;
    const { clock, names } = this.#options;
    this.takeCounts();
    for (const [workload, own] of Map.groupBy(scene.subjects, ({ workload }) => workload)) {
      const isInUse = (to: IpAddress) =>
        own.some(({ address }) => uses.get(`${address} ${to}`) ?? true);
      const rulesOf = (name: string) =>
        permitsOfName(groups, workload.egress, name).map(({ ruleId }) => ruleId).join();
      if (names.of(workload).expire(clock.monotonicMs(), isInUse, rulesOf)) this.#source = "";
    }
    if (this.#source === "") await this.set(groups, scene);
  }

  /** Counts the connections that were open when their workloads began to be counted: `deny` would end them. Other calls may overlap. */
  async countOpenConnections(): Promise<void> {
    const [subjects, scene] = [
      new Map(this.#uncounted.map((one) => [`${one.address}`, one])),
      this.#given?.scene,
    ];
    this.#uncounted = [];
    if (scene === undefined) return;
    const families = new Set(subjects.values().map(({ address }) => address.family));
    const kinds = {
      egress: new Map<string, RefusedConnections>(),
      ingress: new Map<string, RefusedConnections>(),
    };
    const note = (direction: BorderDirection, kind: Omit<RefusedConnections, "count">): void => {
      if (
        subjects.get(kind.source)?.[direction]?.action !== "count" ||
        kinds[direction].size >= MAX_OPEN_KINDS
      ) return;
      kinds[direction].set(Object.values(kind).join(" "), { ...kind, count: 1 });
    };
    await readFlows(this.#options, this.namespace, families, (flow) => {
      const { protocol, source, destination, destinationPort, answeredBy, answeredByPort } = flow;
      note("egress", {
        source: `${source}`,
        destination: `${destination}`,
        protocol,
        port: destinationPort,
      });
      note("ingress", {
        source: `${answeredBy}`,
        destination: `${source}`,
        protocol,
        port: answeredByPort,
      });
      return false;
    });
    for (const direction of BORDER_DIRECTIONS) {
      this.#count(scene, direction, [...kinds[direction].values()], "once");
    }
  }

  /** Moves the kernel's counts and the refused queries to the host's counts. @throws {NetlinkError} */
  takeCounts(scene: BorderScene | undefined = this.#given?.scene): void {
    if (scene === undefined || this.#holders.size === 0) return;
    for (const direction of BORDER_DIRECTIONS) {
      const sets = ([4, 6] as const).map((family) => refusedSet(direction, family))
        .map((set) => ({ set, elements: this.#read(BORDER_TABLE, set) }));
      const requests = sets.flatMap(({ set, elements }) =>
        deleteNftElements(BORDER_TABLE, set, elements.map(({ key }) => key))
      );
      if (requests.length > 0) this.#tables.connection.transact(requests);
      this.#count(scene, direction, sets.flatMap(({ elements }) => listKinds(elements)), "add");
    }
  }

  /** The connections that each rule of a network has allowed. */
  countAllowed(networkId: Id): RuleCounts["allowed"] {
    return this.#given?.lookups.countAllowed(networkId, (set) => this.#read(BORDER_TABLE, set)) ??
      {};
  }

  /** @throws {NetlinkError} */
  async delete(): Promise<void> {
    this.takeCounts();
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
        if (this.#mayOpen(groups, subject, name, address)) lookups.open(subject, name, address);
      }
    }
    const digest = new DataView(sha256(encodeUtf8(sourceOf(groups, scene))).buffer).getUint32(0);
    return { groups, scene, lookups, digest };
  }

  /** The kernel also has what an earlier agent has opened and not saved, but not until when. */
  #adoptNames({ subjects }: BorderScene, lookups: BorderLookups): void {
    const { clock, names } = this.#options;
    const workloads = new Map(subjects.map(({ address, workload }) => [`${address}`, workload]));
    const readFrom = (family: IpFamily, place: number): readonly NftElement[] => {
      const found = this.#read(BORDER_TABLE, resolvedMap(family, place));
      return found.length === 0 ? found : found.concat(readFrom(family, place + 1));
    };
    const knownOf = new Map<ResolvedNames, ReadonlyMap<string, readonly Resolution[]>>();
    for (const { key } of readFrom(4, 0).concat(readFrom(6, 0))) {
      const [workload, address] = [workloads.get(`${key[0]}`), key[1]];
      const name = lookups.patterns.get(Number(key[2]));
      if (workload === undefined || name === undefined || !(address instanceof IpAddress)) continue;
      const own = names.of(workload);
      const known = knownOf.get(own) ?? Map.groupBy(own.all, (one) => `${one.address}`);
      knownOf.set(own, known);
      if (known.get(`${address}`)?.some((one) => coversName(name, one.name))) continue;
      // No answer will replace that of a pattern.
      const isLatest = isOutsideName(name);
      own.add(name, { address, ttlSeconds: MAX_TTL_SECONDS }, clock.monotonicMs(), { isLatest });
    }
  }

  /** A name leads to the own host as to any other, but never to all its ports. */
  #mayOpen(
    groups: Content["groups"],
    { egress }: Subject,
    name: string,
    address: IpAddress,
  ): boolean {
    return this.#options.isOfHost?.(address) !== true ||
      permitsOfName(groups, egress, name).every(({ protocol, ports }) =>
        protocol === "icmp" || ports.length > 0
      );
  }

  #countedIn(direction: BorderDirection): readonly string[] {
    return ([4, 6] as const).flatMap((family) =>
      this.elementsOf(BORDER_TABLE, subjectSet(direction, "count", family))
    )
      .map(([address]) => `${direction} ${address}`);
  }

  #hold(subjects: readonly Subject[]): void {
    const present = subjects.map((subject) =>
      [`${subject.address}`, { subject, names: this.#options.names.of(subject.workload) }] as const
    );
    const addresses = new Set(present.map(([address]) => address));
    const ended = [...this.#holders].filter(([address]) => !addresses.has(address));
    this.#holders = new Map([...ended.slice(-MAX_ENDED), ...present]);
  }

  #count(
    { proxies }: BorderScene,
    direction: BorderDirection,
    kinds: readonly RefusedConnections[],
    how: "add" | "once",
  ): void {
    const bySource = Map.groupBy(kinds, ({ source }) => source);
    const groups = this.#given?.groups ?? {};
    const all = [...this.#holders].flatMap(([address, { subject, names }]) => {
      const own = [
        ...bySource.get(address) ?? [],
        ...direction === "egress" ? takeQueries(names) : [],
      ];
      if (own.length === 0) return [];
      if (how === "add") {
        const { workload, [direction]: policy } = subject;
        this.#options.counts?.onRefused?.({
          workload,
          direction,
          action: policy?.action,
          kinds: own,
        });
      }
      const asked = names.all.filter((one) =>
        one.name === one.asked && isOutsideName(one.name) &&
        this.#mayOpen(groups, subject, one.name, one.address)
      );
      const byAddress = Map.groupBy(asked, (one) => `${one.address}`);
      const namesAt = (at: string): readonly string[] =>
        byAddress.get(at)?.map(({ name }) => name) ?? [];
      return kindsOf(subject, direction, own, { proxies, namesAt });
    });
    this.#options.counts?.add(all, how);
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
