import {
  type NftTable,
  type NftTableId,
  type Request,
  reshapeNftTable,
} from "../../lib/netlink/mod.ts";
import { WatchedTables } from "./watched_tables.ts";

/**
 * Kept tables that are planned without a look at the kernel. What was last found or written there holds until a
 * different program changes it, or until {@linkcode readAgain}. So all own changes must go through {@linkcode commit}.
 */
export class RememberedTables extends WatchedTables {
  /** What the kernel has, by family and name; null: no such table. */
  readonly #known = new Map<string, NftTable | null>();
  /** What it will have after a plan, by the plan's first request. */
  #planned = new WeakMap<Request, readonly [string, NftTable | null]>();

  override readAgain(): void {
    this.#forget();
    super.readAgain();
  }

  override plan(table: NftTable): readonly Request[] {
    const known = this.#known.get(keyOf(table));
    return this.#note(table, table, known ? reshapeNftTable(known, table) : super.plan(table));
  }

  override planDeletion(table: NftTableId): readonly Request[] {
    const isAbsent = this.#known.get(keyOf(table)) === null;
    return this.#note(table, null, isAbsent ? [] : super.planDeletion(table));
  }

  /**
   * Does whole plans in one transaction. Off the thread, because the kernel may have to load modules.
   *
   * @throws {NetlinkError}
   */
  async commit(requests: readonly Request[]): Promise<void> {
    await this.connection.transactOffThread(requests);
    for (const request of requests) {
      const planned = this.#planned.get(request);
      if (planned !== undefined) this.#known.set(...planned);
    }
  }

  override close(): void {
    this.#forget();
    super.close();
  }

  #note(id: NftTableId, wanted: NftTable | null, requests: readonly Request[]): readonly Request[] {
    const [first] = requests;
    if (first === undefined) this.#known.set(keyOf(id), wanted);
    else {
      // The plan may fail, or never be done.
      this.#known.delete(keyOf(id));
      this.#planned.set(first, [keyOf(id), wanted]);
    }
    return requests;
  }

  #forget(): void {
    this.#known.clear();
    this.#planned = new WeakMap();
  }
}

function keyOf({ family, name }: NftTableId): string {
  return `${family} ${name}`;
}
