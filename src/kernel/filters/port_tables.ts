import { deleteNftTable, replaceNftTable } from "../../lib/netlink/mod.ts";
import { type Host, KeptTables, type Namespace } from "../access/mod.ts";
import { PORT_TABLES, portTable, readSenders, type Sender } from "./port_security.ts";

/** The tables of the ports in a sandbox that is open. The kernel keeps them when this is closed. */
export class PortTables {
  readonly #tables: KeptTables;
  #senders = new Map<string, Sender | null>();

  /** @param onNews called when a different program has changed a table */
  constructor(host: Host, namespace: Namespace, onNews: () => void) {
    this.#tables = new KeptTables(host, namespace, [{ family: PORT_TABLES }], onNews);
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
      this.#senders = await readSenders(this.#tables.connection, pause);
    } catch {
      this.#senders = new Map();
    }
  }

  /** Has a port let through this sender and nothing else. @throws {NetlinkError}; then nothing has changed */
  set(port: string, sender: Sender): void {
    this.#tables.connection.transact(replaceNftTable(portTable(port, sender)));
    this.#senders.set(port, sender);
  }

  /** Deletes the table of a port that is gone. @throws {NetlinkError} */
  delete(port: string): void {
    this.#tables.connection.transact([deleteNftTable({ family: PORT_TABLES, name: port })]);
    this.#senders.delete(port);
  }

  /** Stops watching. */
  close(): void {
    this.#tables.close();
  }
}
