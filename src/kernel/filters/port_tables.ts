import { deleteNftTable, replaceNftTable } from "../../lib/netlink/mod.ts";
import type { Host, Namespace } from "../host.ts";
import { type NftSocket, openNftSocket } from "../ipsec/mod.ts";
import { PORT_TABLES, portTable, readSenders, type Sender } from "./port_security.ts";

/** The tables of the ports in a sandbox that is open. The kernel keeps them when this is closed. */
export class PortTables {
  readonly #host: Host;
  readonly #namespace: Namespace;
  readonly #onNews: () => void;
  /** Null until the first look, and where the kernel has no netfilter. */
  #socket: NftSocket | null = null;
  #senders = new Map<string, Sender | null>();

  /** @param onNews called when a different program has changed a table */
  constructor(host: Host, namespace: Namespace, onNews: () => void) {
    this.#host = host;
    this.#namespace = namespace;
    this.#onNews = onNews;
  }

  /** The sender that each port lets through, by the port's name; null when its table was changed. */
  get senders(): ReadonlyMap<string, Sender | null> {
    return this.#senders;
  }

  /**
   * Reads all tables. If they cannot be read, they count as missing: then they are installed again, and that fails
   * with the reason.
   *
   * @param pause awaited between parts
   */
  async look(pause: () => Promise<void>): Promise<void> {
    try {
      this.#senders = await readSenders(this.#open().connection, pause);
    } catch {
      this.#senders = new Map();
    }
  }

  /** Has a port let through this sender and nothing else. @throws {NetlinkError}; then nothing has changed */
  set(port: string, sender: Sender): void {
    this.#open().connection.transact(replaceNftTable(portTable(port, sender)));
    this.#senders.set(port, sender);
  }

  /** Deletes the table of a port that is gone. @throws {NetlinkError} */
  delete(port: string): void {
    this.#open().connection.transact([deleteNftTable({ family: PORT_TABLES, name: port })]);
    this.#senders.delete(port);
  }

  /** Stops watching. */
  close(): void {
    this.#socket?.close();
    this.#socket = null;
  }

  #open(): NftSocket {
    const tables = [{ family: PORT_TABLES }] as const;
    return this.#socket ??= openNftSocket(this.#host, this.#namespace, tables, this.#onNews);
  }
}
