import { type Clock, type Id, messageOf, plainDuration } from "../../base/mod.ts";
import { countedNetworks, type Observation } from "../../health/mod.ts";
import { restrictionsOf } from "../../protocol/mod.ts";
import type {
  CheckDigestView,
  EndpointView,
  EventView,
  NetworkView,
  PathsView,
  TrafficView,
} from "../../protocol/schema/mod.ts";
import { hasSites } from "./path_rows.ts";
import type { SeenRules } from "./rule_rows.ts";

/** Minimum time between two reads of a list. The page asks every two seconds. */
const MIN_PAUSE_MS = 1_500;
/** How long to pause for each object that was read: the leader sends at most 500 a second of each list. */
const PAUSE_PER_OBJECT_MS = 2;
/** How long a read may take before the page says so. An agent waits ten seconds for a leader. */
const PATIENCE_MS = 15_000;

/** Maximum number of networks whose rules are read, beside those of `agent doctor`. The leader asks all their hosts for each read. */
const MAX_RULED_NETWORKS = 16;
/** Number of objects as which the rules of a network count, beside themselves: half a second of pause. */
const OBJECTS_PER_RULED_NETWORK = 250;

/** The parts of the API that the dashboard reads. */
export interface DashboardSource {
  /** The own host, and the cluster as far as the caller may read it. */
  observe(): Promise<Observation>;
  /** Of all networks. */
  endpoints(): Promise<readonly EndpointView[]>;
  /** Of all networks. */
  checks(): Promise<readonly CheckDigestView[]>;
  /** The highest rates first. */
  traffic(): Promise<TrafficView>;
  /** Those that need a look first. */
  paths(): Promise<PathsView>;
  /** Oldest first. */
  events(): Promise<readonly EventView[]>;
  /** Of one network. */
  rules(networkId: Id): Promise<SeenRules>;
}

/** All that the dashboard knows at one moment. */
export interface Sight extends Observation {
  /** Absent on a worker, and when the leader does not answer. */
  readonly details?: {
    readonly endpoints: readonly EndpointView[];
    readonly checks: readonly CheckDigestView[];
    readonly traffic: TrafficView;
    readonly events: readonly EventView[];
    /** Absent in a cluster with one site. */
    readonly paths?: PathsView | undefined;
    /** Of some networks that are not open. Absent: all are open. */
    readonly rules?: readonly SeenRules[] | undefined;
  };
}

/** Reads the API when a page asks, and no more often than the size of the answers allows. */
export class Lookout {
  readonly #source: Omit<DashboardSource, "rules">;
  readonly #rules: () => Promise<readonly SeenRules[]>;
  readonly #clock: Clock;
  #ruled: readonly NetworkView[] = [];

  constructor(source: DashboardSource, clock: Clock) {
    const lengthOf = (list: readonly unknown[] = []) => list.length;
    const sizeOf = ({ nodes, sites, networks, routes, devices }: Observation) =>
      lengthOf(nodes) + lengthOf(sites) + lengthOf(networks) + lengthOf(routes) +
      lengthOf(devices?.flatMap(({ items }) => items));
    this.#clock = clock;
    this.#source = {
      observe: paced(clock, () => source.observe(), sizeOf),
      endpoints: paced(clock, () => source.endpoints(), lengthOf),
      checks: paced(clock, () => source.checks(), lengthOf),
      traffic: paced(
        clock,
        () => source.traffic(),
        (all) => lengthOf(all.items) + lengthOf(all.plainNetworks),
      ),
      paths: paced(clock, () => source.paths(), ({ items }) => items.length),
      events: paced(clock, () => source.events(), lengthOf),
    };
    this.#rules = paced(
      clock,
      // A network may have gone since it was listed. Its card then says where its rules are.
      async () =>
        (await Promise.allSettled(this.#ruled.map(({ id }) => source.rules(id))))
          .flatMap((read) => read.status === "fulfilled" ? [read.value] : []),
      (all) =>
        all.reduce((sum, { rules }) => sum + OBJECTS_PER_RULED_NETWORK + rules.items.length, 0),
    );
  }

  /** Never rejects. A failure is part of the sight, and no older answer hides it. */
  async sight(): Promise<Sight> {
    const source = this.#source;
    let seen: Observation = { nowMs: this.#clock.nowMs() };
    try {
      seen = await source.observe();
      if (seen.nodes === undefined) return seen;
      this.#ruled = ruledAmong(seen.networks ?? []);
      const [endpoints, checks, traffic, events, paths, rules] = await Promise.all(
        [
          source.endpoints(),
          source.checks(),
          source.traffic(),
          source.events(),
          // An older leader does not have the route.
          hasSites(seen.nodes) ? source.paths() : undefined,
          this.#ruled.length > 0 ? this.#rules() : undefined,
        ],
      );
      const more = { ...(paths && { paths }), ...(rules && { rules }) };
      const counted = new Set(countedNetworks(seen.networks ?? []).map(({ id }) => id));
      const counts = rules?.map((one) => one.counts).filter(({ networkId }) =>
        counted.has(networkId)
      );
      return {
        ...seen,
        ...(counts && { counts }),
        details: { endpoints, checks, traffic, events, ...more },
      };
    } catch (error) {
      return { ...seen, failure: messageOf(error) };
    }
  }
}

/** Those that only count come first, because someone is writing their rules. */
function ruledAmong(networks: readonly NetworkView[]): readonly NetworkView[] {
  const ruled = (["count", "deny"] as const).flatMap((action) =>
    networks.filter((one) => restrictionsOf(one).includes(action))
  );
  const first = [...new Set(ruled)].slice(0, MAX_RULED_NETWORKS);
  return [...new Set([...first, ...countedNetworks(networks)])];
}

/** Gives the result of one read to all callers until its pause is over. No two reads run at once. */
function paced<T>(
  clock: Clock,
  read: () => Promise<T>,
  countOf: (value: NoInfer<T>) => number,
): () => Promise<T> {
  let result: Promise<T>;
  let dueAtMs = -Infinity;
  const begin = async () => {
    dueAtMs = Infinity;
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    result = promise;
    const late = `No response within ${plainDuration(PATIENCE_MS)}`;
    const cancel = clock.schedule(PATIENCE_MS, () => reject(new Error(late)));
    let pauseMs = MIN_PAUSE_MS;
    try {
      const value = await read();
      pauseMs = Math.max(pauseMs, PAUSE_PER_OBJECT_MS * countOf(value));
      resolve(value);
      // A late answer serves later callers.
      result = Promise.resolve(value);
    } catch (error) {
      reject(error);
    }
    cancel();
    dueAtMs = clock.monotonicMs() + pauseMs;
  };
  return () => {
    if (clock.monotonicMs() >= dueAtMs) void begin();
    return result;
  };
}
