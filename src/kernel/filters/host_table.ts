import { messageOf, type Slicer } from "../../base/mod.ts";
import type { Connection, NftTable, Request } from "../../lib/netlink/mod.ts";
import { type Host, KeptTables, type Namespace } from "../access/mod.ts";
import type { Desired, DesiredEndpoint, DesiredNetwork, KernelPart, Round } from "../round/mod.ts";
import type { GuardSupport } from "./guard_support.ts";
import type { HostFilter } from "./host_filter.ts";

/** What a {@linkcode HostTable} works with. */
export interface HostTableOptions {
  readonly host: Host;
  /** Where the table is. */
  readonly namespace: Namespace;
  readonly slicer: Slicer;
  readonly support: Pick<GuardSupport, "lacks">;
  /** Called when a different program has changed the table. */
  readonly onNews: () => void;
}

/** Keeps the table of a filter right. The table stays when the agent ends. */
export class HostTable implements KernelPart {
  readonly #filter: HostFilter;
  readonly #options: HostTableOptions;
  readonly #tables: KeptTables;
  /**
   * What the table was last made right for. It is compared by identity, which is enough: a desired
   * state never changes, and after a new one the table is only planned once more than necessary.
   */
  #desired: Desired | null = null;
  /** Why the last attempt failed; null when it succeeded. */
  #failure: string | null = null;

  constructor(filter: HostFilter, options: HostTableOptions) {
    this.#filter = filter;
    this.#options = options;
    this.#tables = new KeptTables([filter.table], options);
  }

  /** Whether the table may have been changed. */
  get hasWork(): boolean {
    return this.#tables.isStale;
  }

  /** Whether the kernel has refused the last change. */
  get isRefused(): boolean {
    return this.#failure !== null;
  }

  /** For questions about the table, between rounds or from a part. @throws when the kernel has no netfilter */
  get connection(): Connection {
    return this.#tables.connection;
  }

  /** The filter builds a different table for the same desired state. */
  rebuild(): void {
    this.#desired = null;
    this.readAgain();
  }

  /** Why the endpoint must not be attached now; null when it may. */
  refusal(endpoint: DesiredEndpoint, network: DesiredNetwork): string | null {
    if (this.#failure === null || !this.#filter.guards(endpoint, network)) return null;
    return `the kernel rejected ${this.#filter.title}: ${this.#failure}`;
  }

  /** Has the table read again. */
  readAgain(): void {
    this.#tables.readAgain();
  }

  /** What would be done, one line each. @throws {NetlinkError} */
  async plan({ desired }: Round): Promise<readonly string[]> {
    const table = this.#tableOf(desired, "anew");
    const requests = table === null ? this.#planRemoval() : await this.#tables.plan([table]);
    return requests.map((request) => `${this.#where}: ${request.describe()}`);
  }

  /** Makes the table right, before later parts make the interfaces that need it. */
  async apply(round: Round): Promise<void> {
    if (this.#isRightFor(round)) return;
    const table = this.#tableOf(round.desired);
    if (table === null) return;
    await this.#options.slicer.pause();
    await this.#set(table, round);
  }

  /** Deletes the table when nothing needs it. */
  async sweep(round: Round): Promise<void> {
    if (this.#isRightFor(round)) return;
    if (this.#tableOf(round.desired) === null) await this.#set(null, round);
  }

  /** Stops watching; the kernel goes on. */
  close(): void {
    this.#tables.close();
  }

  #isRightFor({ desired }: Round): boolean {
    return this.#desired === desired && !this.#tables.isStale;
  }

  async #set(wanted: NftTable | null, round: Round): Promise<void> {
    const { table, title } = this.#filter;
    const failures: string[] = [];
    try {
      const outcome = await this.#tables.set(wanted === null ? [] : [wanted]);
      if (outcome !== "right") round.note(this.#where, 1, outcome === "repaired" ? [title] : []);
    } catch (error) {
      if (wanted !== null || this.#planRemoval().length > 0) failures.push(messageOf(error));
    }
    // A failure is reported in each round.
    this.#desired = failures.length === 0 ? round.desired : null;
    this.#failure = failures[0] ?? null;
    round.problems.set(
      `${this.#where} ${table.family} ${table.name}`,
      title,
      failures,
    );
  }

  get #where(): string {
    return this.#filter.where ?? "host";
  }

  /** Null when nothing needs the table, or the kernel does not support such tables. */
  #tableOf(...how: Parameters<HostFilter["build"]>): NftTable | null {
    return this.#options.support.lacks("members") ? null : this.#filter.build(...how);
  }

  #planRemoval(): readonly Request[] {
    try {
      return this.#tables.planAtOnce([]);
    } catch {
      // A kernel without nf_tables has no table, and this host needs none.
      return [];
    }
  }
}
