import { type Clock, type Id, pause } from "../../base/mod.ts";
import { coversName, isOutsideName, PUBLIC, spellOutsideName } from "../../protocol/mod.ts";
import type { DesiredBorder, GuardedWorkload } from "../round/mod.ts";
import { isOfDocker, NO_BORDER } from "./desired.ts";
import type { LiveBorder } from "./live_border.ts";
import { permitsOfName } from "./lookups.ts";
import { mayOpenByName, type OutsideAnswer, type WorkloadNames } from "./resolved_names.ts";

/** What a name server asks and tells about outside names. It names a workload by one of its endpoints. */
export interface NameGate {
  /** Whether a workload whose egress is denied may ask for a name outside; null: its rules are not known. */
  admits(endpointId: Id, name: string): Promise<boolean | null>;
  /** Takes an answer for any workload. Resolves when the kernel has the addresses, as far as rules allow. Rejects when it does not. */
  open(endpointId: Id, answer: OutsideAnswer): Promise<void>;
}

/** What a {@linkcode BorderNames} works with. */
export interface BorderNamesOptions {
  readonly clock: Clock;
  readonly names: WorkloadNames;
  /** Runs an action on the tables that judge a workload, when nothing else uses them. */
  readonly withTables: (
    workload: GuardedWorkload,
    action: (live: LiveBorder | null) => Promise<void>,
  ) => Promise<void>;
}

/** How long a query waits for the rules of its workload. A C library asks again after 5 s. */
const WAIT_MS = 4_000;
/** How often it looks meanwhile. */
const LOOK_MS = 20;
/** Maximum number of queries that wait. */
const MAX_WAITING = 256;
/** How long after its start a container of Docker may still get aliases. */
const NAMING_MS = 10_000;

/** Egress by name. `deny` and `count` have one judgement: the first refuses a query, and the second lists it. */
export class BorderNames implements NameGate {
  readonly #options: BorderNamesOptions;
  #border = NO_BORDER;
  #byEndpoint = new Map<Id, { readonly workload: GuardedWorkload; readonly sinceMs: number }>();
  #waiting = 0;

  constructor(options: BorderNamesOptions) {
    this.#options = options;
  }

  /** Judges by these rules from now on. */
  update(border: DesiredBorder): void {
    const { clock, names } = this.#options;
    this.#border = border;
    names.keep(border.workloads);
    this.#byEndpoint = new Map(
      border.workloads.flatMap((workload) =>
        workload.endpoints.map(({ id }) => {
          const sinceMs = this.#byEndpoint.get(id)?.sinceMs ?? clock.monotonicMs();
          return [id, { workload, sinceMs }] as const;
        })
      ),
    );
  }

  async admits(endpointId: Id, asked: string): Promise<boolean | null> {
    const name = spellOutsideName(asked);
    const { clock, names } = this.#options;
    const untilMs = clock.monotonicMs() + WAIT_MS;
    let verdict = this.#judge(endpointId, name);
    while (typeof verdict === "string" && clock.monotonicMs() < untilMs) {
      if (this.#waiting >= MAX_WAITING) return null;
      this.#waiting++;
      await pause(clock, LOOK_MS);
      this.#waiting--;
      verdict = this.#judge(endpointId, name);
    }
    if (verdict === "unknown") return null;
    // Many programs ask for the name of each address, and do without it. A single label is mostly a workload that is down.
    const isListed = isOutsideName(asked) && !/\.(in-addr|ip6)\.arpa$/.test(name);
    if (verdict !== true && isListed) names.of({ id: endpointId }).refuse(name);
    return verdict === true;
  }

  async open(endpointId: Id, answer: OutsideAnswer): Promise<void> {
    const { clock, names, withTables } = this.#options;
    const [asked, { hasRecords }] = [spellOutsideName(answer.name), answer];
    const [workload, own] = [
      this.#byEndpoint.get(endpointId)?.workload,
      names.of({ id: endpointId }),
    ];
    const isRefusable = workload?.egress?.action === "count" && hasRecords && isOutsideName(asked);
    if (isRefusable && this.#judge(endpointId, asked) !== true) own.refuse(asked);
    const open = answer.addresses.filter(({ address }) => mayOpenByName(address));
    const origins = own.originsOf(asked, clock.monotonicMs());
    own.beginAnswer({ ...answer, name: asked }, clock.monotonicMs());
    if (open.length === 0) return;
    const note = async (live: LiveBorder | null): Promise<void> => {
      for (
        const [name, one] of origins.flatMap((name) => open.map((one) => [name, one] as const))
      ) {
        if (own.isFull) await live?.tidy();
        if (own.isFull && live === null) own.expire(clock.monotonicMs(), () => false, String);
        if (!own.add(name, one, clock.monotonicMs(), { asked, isLatest: true })) {
          throw new Error("Too many addresses are in use");
        }
      }
      if (workload) await live?.open(workload, origins, open.map(({ address }) => address));
    };
    await (workload?.egress ? withTables(workload, note) : note(null));
  }

  #judge(endpointId: Id, name: string): boolean | "unknown" | "unnamed" {
    const { workload, sinceMs = 0 } = this.#byEndpoint.get(endpointId) ?? {};
    if (!workload?.egress) return "unknown";
    const [egress, { groups, names }] = [workload.egress, this.#border];
    const nowMs = this.#options.clock.monotonicMs();
    const origins = this.#options.names.of(workload).originsOf(name, nowMs);
    if (origins.some((one) => permitsOfName(groups, egress, one).length > 0)) return true;
    // Who may go everywhere on some port needs all names for that.
    const isEverywhere = (key: string) =>
      groups[key]?.some(({ end }) => (end.name ?? PUBLIC) === PUBLIC && !end.prefix);
    if (egress.groups.some(isEverywhere)) return true;
    const isNew = isOfDocker(workload) && nowMs - sinceMs < NAMING_MS;
    const hasRule = (id: Id) =>
      names[id]?.some((pattern) =>
        pattern === PUBLIC || origins.some((one) => coversName(pattern, one))
      );
    return isNew && egress.networkIds.some(hasRule) ? "unnamed" : false;
  }
}
