import type { Cancel } from "../../base/mod.ts";
import {
  changeNftTable,
  Connection,
  decodeNftNotifications,
  deleteNftTable,
  hasNftTable,
  NFNLGRP_NFTABLES,
  type NftTable,
  type NftTableId,
  type Request,
} from "../../lib/netlink/mod.ts";
import type { Host, Namespace } from "./host.ts";
import { hasNews } from "./kept_namespace.ts";

/** One table, or without a name all tables of a family. */
export type TableSelector = Pick<NftTableId, "family"> & Partial<NftTableId>;

/**
 * Keeps nftables tables of one namespace: hears when a different program changes them, and plans their repair. Its
 * owner decides when a table changes. The kernel keeps the tables when this is closed.
 */
export class WatchedTables {
  readonly #host: Host;
  readonly #namespace: Namespace;
  readonly #tables: readonly TableSelector[];
  readonly #onNews: () => void;
  #socket: { readonly connection: Connection; readonly cancelWatch: Cancel } | null = null;
  #isStale = true;

  /**
   * Opens nothing before the first use, because the kernel may have no netfilter.
   *
   * @param onNews called when a different program has changed one of the tables, or may have
   */
  constructor(
    host: Host,
    namespace: Namespace,
    tables: readonly TableSelector[],
    onNews: () => void,
  ) {
    this.#host = host;
    this.#namespace = namespace;
    this.#tables = tables;
    this.#onNews = onNews;
  }

  /** For requests about the tables. Its own changes are no news. @throws when the kernel has no netfilter */
  get connection(): Connection {
    return this.#socket?.connection ?? this.#open();
  }

  /** Whether the tables may have been changed since {@linkcode markRead}. */
  get isStale(): boolean {
    return this.#isStale;
  }

  /** Makes the tables count as changed. */
  readAgain(): void {
    this.#isStale = true;
  }

  /** Makes the tables count as known. Between their reading and this call, no `await` may come. */
  markRead(): void {
    this.#isStale = false;
  }

  /** One transaction that makes the kernel's table like this one; empty when it is. @throws {NetlinkError} */
  plan(table: NftTable): readonly Request[] {
    return changeNftTable(this.connection, table);
  }

  /** One transaction that deletes a table; empty when there is none. @throws {NetlinkError} */
  planDeletion(table: NftTableId): readonly Request[] {
    return hasNftTable(this.connection, table) ? [deleteNftTable(table)] : [];
  }

  /** Stops watching, until the next use. */
  close(): void {
    this.#socket?.cancelWatch();
    this.#socket?.connection.close();
    this.#socket = null;
  }

  #open(): Connection {
    const hear = (): void => {
      this.readAgain();
      this.#onNews();
    };
    const transport = this.#host.openNftTransport(this.#namespace);
    try {
      const cancelWatch = this.#host.watchOthers(
        this.#namespace,
        { family: "netfilter", groups: [NFNLGRP_NFTABLES], notCausedBy: transport.portId },
        { onDatagram: (datagram) => isAbout(this.#tables, datagram) && hear(), onOverrun: hear },
      );
      this.#socket = { connection: new Connection(transport), cancelWatch };
      return this.#socket.connection;
    } catch (error) {
      transport.close();
      throw error;
    }
  }
}

function isAbout(tables: readonly TableSelector[], datagram: Uint8Array): boolean {
  return hasNews(() => decodeNftNotifications(datagram), (one) =>
    one.kind === "table" &&
    tables.some(({ family, name }) =>
      one.table.family === family && (name === undefined || one.table.name === name)
    ));
}
