import { isSameJson, messageOf } from "../../base/mod.ts";
import { findLinkAt, hasNftTable, type NftTable } from "../../lib/netlink/mod.ts";
import type { KnownFault } from "../../model/mod.ts";
import { type Host, KeptTables } from "../access/mod.ts";
import type { LiveSandbox } from "./live_sandbox.ts";
import type { Sandboxes } from "./sandboxes.ts";
import type { SandboxTable } from "../filters/mod.ts";
import type { KernelPart, Round } from "../round/mod.ts";

/** A sandbox that has the table, or should have it. */
interface Kept {
  readonly tables: KeptTables;
  /** What was last wanted; null: it is being deleted. */
  table: NftTable | null;
  /** Null: the kernel has taken the last change. */
  fault: KnownFault | null;
}

/** Keeps one kind of table in all sandboxes. */
export class SandboxTablePart implements KernelPart {
  readonly #kind: SandboxTable;
  readonly #host: Host;
  readonly #sandboxes: Sandboxes;
  readonly #onNews: (name: string) => void;
  readonly #kept = new Map<LiveSandbox, Kept>();
  /** Sandboxes that are known to have no table. They need no socket. */
  readonly #bare = new WeakSet<LiveSandbox>();

  /** @param onNews has the next round look at a sandbox, and begins that round */
  constructor(
    kind: SandboxTable,
    host: Host,
    sandboxes: Sandboxes,
    onNews: (name: string) => void,
  ) {
    this.#kind = kind;
    this.#host = host;
    this.#sandboxes = sandboxes;
    this.#onNews = onNews;
  }

  readAgain(): void {
    for (const { tables } of this.#kept.values()) tables.readAgain();
  }

  plan(round: Round): Promise<readonly string[]> {
    return Promise.resolve(
      this.#due(round).flatMap(({ live, kept, table }) => {
        try {
          return kept.tables.planAtOnce(table === null ? [] : [table]).map((one) =>
            `${live.name}: ${one.describe()}`
          );
        } catch {
          // Nothing can be done in a kernel without such tables, and `apply` reports that.
          return [];
        }
      }),
    );
  }

  async apply(round: Round): Promise<void> {
    for (const { live, network, kept, table } of this.#due(round)) {
      kept.table = table;
      try {
        const outcome = await kept.tables.set(table === null ? [] : [table]);
        const repairs = outcome === "repaired" ? [`the table ${this.#kind.id.name}`] : [];
        if (outcome !== "right") round.note(live.name, 1, repairs);
        kept.fault = null;
      } catch (error) {
        const reason = messageOf(error);
        kept.fault = { code: this.#kind.faultCode, subject: network, arguments: { reason } };
      }
      if (table === null) this.#forget(live);
    }
  }

  faults(): readonly KnownFault[] {
    return [...this.#kept.values()].flatMap(({ fault }) => fault ?? []);
  }

  /** Our sockets would keep the namespace of a sandbox that is gone. */
  endRound(): void {
    for (const live of this.#kept.keys()) {
      if (this.#sandboxes.get(live.name) !== live) this.#forget(live);
    }
  }

  close(): void {
    for (const live of this.#kept.keys()) this.#forget(live);
  }

  #due({ names, wanted }: Round): readonly Due[] {
    return [...names].flatMap((name) => {
      const [live, network] = [this.#sandboxes.get(name), wanted.networks.get(name)];
      if (live === null || network === undefined) return [];
      if (this.#sandboxes.owner(live) !== network.id) return [];
      const table = this.#kind.build(network, (link) => findLinkAt(live.connection, link) !== null);
      if (table === null && !this.#mayHaveTable(live)) return [];
      const kept = this.#keep(live);
      if (this.#kind.isOnDevices && kept.fault === null) kept.tables.readAgain();
      const isRight = isSameJson(kept.table, table) && !kept.tables.isStale;
      return isRight ? [] : [{ live, network: network.name, kept, table }];
    });
  }

  /** An earlier agent may have left one. */
  #mayHaveTable(live: LiveSandbox): boolean {
    if (this.#kept.has(live)) return true;
    if (this.#bare.has(live)) return false;
    try {
      if (hasNftTable(live.portTables.connection, this.#kind.id)) return true;
    } catch {
      // A kernel without nf_tables has no table.
    }
    this.#bare.add(live);
    return false;
  }

  #keep(live: LiveSandbox): Kept {
    const kept = this.#kept.get(live) ?? {
      tables: new KeptTables([this.#kind.id], {
        host: this.#host,
        namespace: live.namespace,
        onNews: () => this.#onNews(live.name),
      }),
      table: null,
      fault: null,
    };
    this.#kept.set(live, kept);
    this.#bare.delete(live);
    return kept;
  }

  #forget(live: LiveSandbox): void {
    this.#kept.get(live)?.tables.close();
    this.#kept.delete(live);
  }
}

/** A table that may have to change. */
interface Due {
  readonly live: LiveSandbox;
  /** Name of the sandbox's network. */
  readonly network: string;
  readonly kept: Kept;
  readonly table: NftTable | null;
}
