import { type Clock, type Id, type IpAddress, pause } from "../../base/mod.ts";
import { coversName, isOutsideName } from "../../protocol/mod.ts";
import type { DesiredBorder, GuardedWorkload } from "../round/mod.ts";
import { isOfDocker, NO_BORDER } from "./desired.ts";
import type { LiveBorder } from "./live_border.ts";
import { permitsOfName } from "./lookups.ts";
import { mayOpenByName, type ResolvedAddress, type WorkloadNames } from "./resolved_names.ts";

/** What a name server asks about a workload whose egress is judged. It names the workload by one of its endpoints. */
export interface NameGate {
  /** Whether a name may be asked outside; null: the workload's rules are not known. */
  admits(endpointId: Id, name: string): Promise<boolean | null>;
  /** Resolves when the kernel has the addresses, as far as rules allow the name. Rejects when it does not. */
  open(endpointId: Id, name: string, addresses: readonly ResolvedAddress[]): Promise<void>;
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
  readonly isOfHost: (address: IpAddress) => boolean;
}

/** How long a query waits for the rules of its workload. A C library asks again after 5 s. */
const WAIT_MS = 4_000;
/** How often it looks meanwhile. */
const LOOK_MS = 20;
/** Maximum number of queries that wait. */
const MAX_WAITING = 256;
/** How long after its start a container of Docker may still get aliases. */
const NAMING_MS = 10_000;

/** Egress by name. */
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

  async admits(endpointId: Id, name: string): Promise<boolean | null> {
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
    const isListed = isOutsideName(name) && !/\.(in-addr|ip6)\.arpa$/.test(name);
    if (verdict !== true && isListed) names.of({ id: endpointId }).refuse(name);
    return verdict === true;
  }

  async open(endpointId: Id, name: string, addresses: readonly ResolvedAddress[]): Promise<void> {
    const { clock, names, withTables, isOfHost } = this.#options;
    const workload = this.#byEndpoint.get(endpointId)?.workload;
    const open = addresses.filter(({ address }) => mayOpenByName(address) && !isOfHost(address));
    if (workload === undefined || open.length === 0) return;
    await withTables(workload, async (live) => {
      const own = names.of(workload);
      for (const one of open) {
        if (own.isFull) await live?.tidy();
        if (!own.add(name, one, clock.monotonicMs())) {
          throw new Error("Too many addresses are in use");
        }
      }
      await live?.open(workload, name, open.map(({ address }) => address));
    });
  }

  #judge(endpointId: Id, name: string): boolean | "unknown" | "unnamed" {
    const { workload, sinceMs = 0 } = this.#byEndpoint.get(endpointId) ?? {};
    if (!workload?.egress) return "unknown";
    const [egress, { groups, names }] = [workload.egress, this.#border];
    if (permitsOfName(groups, egress, name).length > 0) return true;
    // Who may go everywhere on some port needs all names for that.
    const isEverywhere = (key: string) => groups[key]?.some(({ end }) => !end.name && !end.prefix);
    if (egress.groups.some(isEverywhere)) return true;
    const isNew = isOfDocker(workload) && this.#options.clock.monotonicMs() - sinceMs < NAMING_MS;
    const hasRule = (id: Id) => names[id]?.some((pattern) => coversName(pattern, name));
    return isNew && egress.networkIds.some(hasRule) ? "unnamed" : false;
  }
}
