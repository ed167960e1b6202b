import type { Cancel } from "../../base/mod.ts";
import {
  Connection,
  decodeNftNotifications,
  NFNLGRP_NFTABLES,
  type NftTableId,
} from "../../lib/netlink/mod.ts";
import type { Host, Namespace } from "./host.ts";
import { hasNews } from "./kept_namespace.ts";

/** One table, or without a name all tables of a family. */
export type TableSelector = Pick<NftTableId, "family"> & Partial<NftTableId>;

/** A socket for nftables tables of one namespace, which hears when a different program changes them. */
export class WatchedTables {
  readonly #host: Host;
  readonly #namespace: Namespace;
  readonly #tables: readonly TableSelector[];
  readonly #onNews: () => void;
  #socket: { readonly connection: Connection; readonly cancelWatch: Cancel } | null = null;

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

  /** Stops watching, until the next use. */
  close(): void {
    this.#socket?.cancelWatch();
    this.#socket?.connection.close();
    this.#socket = null;
  }

  #open(): Connection {
    const hear = this.#onNews;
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
