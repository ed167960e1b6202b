import type { Clock, Id, Logger } from "../../base/mod.ts";
import type { ManagerAddress } from "../../model/mod.ts";
import { dialAddressOf, type ManagerPlace, NodeError } from "../../protocol/trust/mod.ts";
import type { LeaderChoiceOptions } from "./leader_choice.ts";

/** Maximum number of addresses to remember at which there may be a manager. */
const MAX_UNKNOWN = 4;
/** How long to ask only the known managers: a removed one must not slow down the search for a leader. */
const UNKNOWN_WAIT_MS = 5_000;

/** What {@linkcode ManagerList} needs. */
export interface ManagerListOptions {
  /** The managers that this node knows of, at least one. */
  readonly managers: readonly ManagerPlace[];
  /** This node, which may be a manager as well. */
  readonly selfId?: Id;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The addresses at which a node looks for the leader: one for each manager, under which the dialer knows all. */
export class ManagerList {
  readonly #options: ManagerListOptions;
  #managers: readonly ManagerPlace[];
  #unknown: readonly string[] = [];
  #unknownSinceMs = 0;
  /** Addresses of managers of a different incarnation. At most a stream is requested from them. */
  readonly #avoided = new Set<string>();

  constructor(options: ManagerListOptions) {
    this.#options = options;
    this.#managers = options.managers;
  }

  /** The known managers. */
  get all(): readonly ManagerPlace[] {
    return this.#managers;
  }

  /** Addresses of the known managers, except those of a different incarnation. */
  get trusted(): readonly string[] {
    return this.#managers.map(dialAddressOf).filter((one) => !this.#avoided.has(one));
  }

  /** Number of known managers. */
  get size(): number {
    return this.#managers.length;
  }

  /** Adds an address at which there may be an unknown manager. */
  consider(address: string): void {
    if (this.#unknown.includes(address)) return;
    const isFirst = this.#unknown.length === 0;
    this.#unknown = [address, ...this.#unknown].slice(0, MAX_UNKNOWN);
    if (!isFirst) return;
    this.#unknownSinceMs = this.#options.clock.monotonicMs();
    this.#options.logger.warn(
      "No leader is reachable, and an unknown manager is trying to connect. If it is a " +
        `manager of this cluster, and no leader is found: agent follow ${address}`,
    );
  }

  /** Gives a known manager a new address. Returns its old one, or null when nothing has changed. */
  relocate({ id, address }: ManagerAddress): string | null {
    const old = this.#managers.find((manager) => manager.id === id);
    if (old === undefined || old.address === address) return null;
    this.#managers = this.#managers.map((one) => one === old ? { ...one, address } : one);
    return old.address;
  }

  replace(managers: readonly ManagerPlace[]): void {
    if (managers.length > 0) this.#managers = managers;
    this.#unknown = [];
    // An avoided manager may have joined the present incarnation since.
    this.#avoided.clear();
  }

  avoid(address: string): void {
    this.#avoided.add(address);
  }

  isAvoided(address: string): boolean {
    return this.#avoided.has(address);
  }

  /** Addresses of all managers except the one at this address. */
  othersThan(address: string): readonly string[] {
    return this.trusted.filter((other) => this.#idAt(other) !== this.#idAt(address));
  }

  /**
   * The managers to ask whether the one at this address leads.
   *
   * @param provenId its id, if its key is on record. It may have moved, and its old address is then no second manager
   */
  witnessesOf(
    address: string,
    provenId: Id | null,
  ): ReturnType<LeaderChoiceOptions["managersToAsk"]> {
    // A manager on this host may be cut off from the others, so it may confirm a leader, but not object.
    const [own] = this.#managers.filter(({ id }) => id === this.#options.selfId).map(dialAddressOf);
    return {
      known: this.trusted.filter((other) =>
        other !== address && other !== own && this.#idAt(other) !== provenId
      ),
      unknown: own === undefined ? this.#unknown : [own, ...this.#unknown],
    };
  }

  /** @throws {NodeError} `unavailable` when there is no manager to ask */
  at(turn: number, among: "trusted" | "all"): string {
    const waitedMs = this.#options.clock.monotonicMs() - this.#unknownSinceMs;
    const unknown = waitedMs >= UNKNOWN_WAIT_MS ? this.#unknown : [];
    const trusted = [...this.trusted, ...unknown];
    const all = this.#managers.map(dialAddressOf);
    const asked = trusted.length === 0 && among === "all" ? all : trusted;
    const address = asked[turn % asked.length];
    if (address !== undefined) return address;
    throw new NodeError(
      "unavailable",
      this.#managers.length === 0
        ? "This node does not know any managers"
        : "Every manager that this node knows of belongs to an earlier incarnation of the cluster",
    );
  }

  #idAt(address: string): Id | undefined {
    return this.#managers.find((manager) => dialAddressOf(manager) === address)?.id;
  }
}
