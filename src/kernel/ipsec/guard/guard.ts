import { isDeepStrictEqual } from "node:util";
import type { Slicer } from "../../../base/mod.ts";
import {
  changeNftTable,
  type Connection,
  findNftDifference,
  hasNftTable,
  NetlinkError,
} from "../../../lib/netlink/mod.ts";
import { type Host, isLack, KeptTables, type Namespace } from "../../access/mod.ts";
import { formatIpsecOperation, type GuardOperation } from "../operation.ts";
import { GUARD_TABLE, guardTable, readDropped } from "./guard_table.ts";
import type { GuardState } from "./plan_guard.ts";

/**
 * The second guard of encrypted networks: an nftables table that drops their packets unless they are in ESP,
 * whatever the IPsec policies say. `guard_table.ts` has the rules. The table stays when the agent ends.
 */
export class Guard {
  readonly #tables: KeptTables;
  readonly #isSupported: () => boolean;
  #state: GuardState = { table: "missing" };
  /** Whether the state may be out of date. Only a look ends that, because the round is planned from the state. */
  #isStale = true;

  /** @param isSupported whether the kernel can have the table: without that, nothing is done */
  constructor(
    host: Host,
    namespace: Namespace,
    isSupported: () => boolean,
    onNews: () => void,
  ) {
    this.#tables = new KeptTables([GUARD_TABLE], {
      host,
      namespace,
      onNews: () => {
        this.#isStale = true;
        onNews();
      },
    });
    this.#isSupported = isSupported;
  }

  /** Whether {@linkcode look} has something to do. */
  get hasWork(): boolean {
    return this.#isStale;
  }

  /** Whether there is no table. */
  get isEmpty(): boolean {
    return this.#state.table === "missing";
  }

  /** Makes the next {@linkcode look} read the table again. */
  readAgain(): void {
    this.#isStale = true;
    this.#tables.readAgain();
  }

  /**
   * Reads the table again if it may have changed.
   *
   * @returns whether it is different from what was last known
   */
  look(): boolean {
    if (!this.#isStale) return false;
    const before = this.#state;
    this.#state = this.#isSupported() ? read(this.#tables.connection) : { table: "missing" };
    this.#isStale = false;
    return !isDeepStrictEqual(before, this.#state);
  }

  /** What the kernel has of the table, as last read. */
  get state(): GuardState {
    return this.#isSupported() ? this.#state : { table: "unsupported" };
  }

  /** Changes the table. @returns why that was not done; null when it was */
  async apply(operation: GuardOperation, slicer: Slicer): Promise<string | null> {
    const ports = new Set(operation.ports);
    try {
      const tables = ports.size === 0 ? [] : [guardTable(operation.ports)];
      await slicer.offThread(() => this.#tables.set(tables));
    } catch (error) {
      if (!(error instanceof NetlinkError)) throw error;
      this.readAgain();
      const isGone = ports.size === 0 && error.code === "ENOENT";
      return isGone ? null : `${formatIpsecOperation(operation)} failed: ${error.message}`;
    }
    this.#state = ports.size === 0 ? { table: "missing" } : { table: "right", ports };
    return null;
  }

  /** Number of cleartext packets dropped on their way out, by port; null when it cannot be read now. */
  readOffered(): ReadonlyMap<number, bigint> | null {
    if (this.#state.table !== "right") return null;
    try {
      return readDropped(this.#tables.connection, "egress");
    } catch (error) {
      if (!(error instanceof NetlinkError)) throw error;
      // Most likely the table has just been deleted, and a notification is about to say so.
      return null;
    }
  }

  /** Stops watching. The table stays in the kernel. */
  close(): void {
    this.#state = { table: "missing" };
    this.#tables.close();
  }
}

function read(connection: Connection): GuardState {
  try {
    if (!hasNftTable(connection, GUARD_TABLE)) return { table: "missing" };
    if (findNftDifference(connection, guardTable([])) !== null) return { table: "changed" };
    const ports = new Set(readDropped(connection, "egress").keys());
    // A port may be missing in one set only.
    const isRight = changeNftTable(connection, guardTable([...ports])).length === 0;
    return isRight ? { table: "right", ports } : { table: "changed" };
  } catch (error) {
    // The kernel has no nf_tables, or the table was deleted while it was read.
    if (isLack(error)) return { table: "missing" };
    throw error;
  }
}
