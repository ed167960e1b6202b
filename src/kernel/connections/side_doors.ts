/** Finds the containers that have an interface which no place sees, such as one on Docker's default bridge. */
import { type Id, isSameJson } from "../../base/mod.ts";
import type { KnownFault } from "../../model/mod.ts";
import type { Host } from "../access/mod.ts";
import { findForeignLink } from "../border/mod.ts";
import type { Desired, DesiredEndpoint } from "../round/mod.ts";
import type { BridgedContainer } from "./local_workloads.ts";

/** How many polls a new container gets to finish its start, and how many lie between two repeated checks. */
const POLLS = { starting: 3, between: 10 };

/** Checks each new container once, and then one container at a time, because a runtime can connect it to a bridge later. */
export class SideDoors {
  readonly #host: Host;
  /** The poll at which each endpoint is checked first; 0 after that. The one whose check is oldest comes first. */
  readonly #due = new Map<Id, number>();
  readonly #faults = new Map<Id, KnownFault>();
  #endpoints: ReadonlyMap<Id, readonly [DesiredEndpoint, network: string]> = new Map();
  #macs: ReadonlySet<string> = new Set();
  #polls = 0;

  constructor(host: Host) {
    this.#host = host;
  }

  get faults(): readonly KnownFault[] {
    return [...this.#faults.values()];
  }

  update({ endpoints, networks }: Desired, bridged: readonly BridgedContainer[]): void {
    const logged = new Map(networks.filter((one) => one.connectionLog).map((one) => [one.id, one]));
    this.#macs = new Set([...endpoints, ...bridged].map(({ mac }) => mac));
    this.#endpoints = new Map(endpoints.flatMap((one) => {
      const network = logged.get(one.networkId)?.name;
      return one.isContainer && network !== undefined ? [[one.id, [one, network]]] : [];
    }));
    for (const id of this.#endpoints.keys()) {
      this.#due.getOrInsert(id, this.#polls + POLLS.starting);
    }
    for (const id of this.#due.keys().filter((id) => !this.#endpoints.has(id))) {
      this.#due.delete(id);
      this.#faults.delete(id);
    }
  }

  /** Checks at most one container. @returns whether the faults have changed */
  poll(): boolean {
    const polls = ++this.#polls;
    const [id] = this.#due.entries().find(([, due]) => due > 0 && due <= polls) ??
      this.#due.entries().find(([, due]) => due === 0 && polls % POLLS.between === 0) ?? [];
    const [endpoint, network = ""] = this.#endpoints.get(id ?? "") ?? [];
    if (endpoint === undefined) return false;
    const before = this.#faults.get(endpoint.id);
    this.#due.delete(endpoint.id);
    this.#due.set(endpoint.id, 0);
    const link = findForeignLink(this.#host, endpoint.target, this.#macs);
    if (link === null) return this.#faults.delete(endpoint.id);
    const subject = endpoint.name ?? endpoint.ip;
    const fault = { code: "connections-unlogged", subject, arguments: { network, link } } as const;
    this.#faults.set(endpoint.id, fault);
    return !isSameJson(before, fault);
  }
}
