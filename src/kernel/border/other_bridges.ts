/** The ports that guarded containers have on Docker's own bridges, as with Compose's `networks: [default, shop]`. */
import type { Clock, Id } from "../../base/mod.ts";
import { type Connection, dumpLinks, type Link } from "../../lib/netlink/mod.ts";
import type { WorkloadTarget } from "../../model/mod.ts";
import { lanBridges, POD_BRIDGE } from "../access/mod.ts";
import type { GuardedWorkload } from "../round/mod.ts";
import { isDenying } from "./desired.ts";

/** How long a container that starts may still get ports. Nothing tells on which bridges, or how many. */
const STARTING_MS = 10_000;

/** What one look has found. */
export interface OtherPorts {
  readonly found: readonly { readonly one: GuardedWorkload; readonly ports: readonly Link[] }[];
  /** The bridges of those ports. */
  readonly bridges: readonly Link[];
  /** The names of the bridges that have to hold new ports now, and the ports that they have. */
  readonly holding: readonly string[];
  readonly heldPorts: readonly Link[];
}

/** Finds them. */
export class OtherBridges {
  isHolding = false;
  readonly #clock: Clock;
  /** When each workload was first seen. */
  #sinceMs: ReadonlyMap<Id, number> = new Map();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  look(
    connection: Connection,
    gatewayBridge: string,
    all: readonly GuardedWorkload[],
    portsOf: (target: WorkloadTarget, among: readonly Link[]) => readonly Link[],
  ): OtherPorts {
    const [nowMs, workloads] = [
      this.#clock.monotonicMs(),
      all.filter(({ guardsBridges }) => guardsBridges),
    ];
    this.#sinceMs = new Map(workloads.map(({ id }) => [id, this.#sinceMs.get(id) ?? nowMs]));
    const links = workloads.length === 0 ? [] : connection.dump(dumpLinks());
    const foreign = [gatewayBridge, POD_BRIDGE, ...lanBridges(links)];
    const bridges = links.filter(({ name, info }) =>
      info?.kind === "bridge" && !foreign.includes(name)
    );
    const indexes = new Set<number | null>(bridges.map(({ index }) => index));
    const ports = links.filter(({ master }) => indexes.has(master));
    const found = ports.length === 0
      ? []
      : workloads.map((one) => ({ one, ports: portsOf(one.target, ports) }));
    const used = new Set(found.flatMap((one) => one.ports.map(({ master }) => master)));
    this.isHolding = workloads.some((one) =>
      isDenying(one) && nowMs - (this.#sinceMs.get(one.id) ?? nowMs) < STARTING_MS
    );
    return {
      found,
      bridges: bridges.filter(({ index }) => used.has(index)),
      holding: this.isHolding ? bridges.map(({ name }) => name) : [],
      heldPorts: this.isHolding ? ports : [],
    };
  }
}
