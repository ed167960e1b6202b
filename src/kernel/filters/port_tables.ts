import { deleteNftTable, replaceNftTable } from "../../lib/netlink/mod.ts";
import { type Host, KeptTables, type Namespace } from "../access/mod.ts";
import { RisingCount } from "../round/rising_count.ts";
import { countForeign, PORT_TABLES, portTable, readSenders, type Sender } from "./port_security.ts";

/** The tables of the ports in a sandbox that is open. The kernel keeps them when this is closed. */
export class PortTables {
  readonly #tables: KeptTables;
  #senders = new Map<string, Sender | null>();
  /** Packets with a foreign source address, by port. */
  readonly #foreign = new Map<string, RisingCount>();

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
    this.#foreign.set(port, new RisingCount(0n));
  }

  /** Deletes the table of a port that is gone. @throws {NetlinkError} */
  delete(port: string): void {
    this.#tables.connection.transact([deleteNftTable({ family: PORT_TABLES, name: port })]);
    this.#senders.delete(port);
    this.#foreign.delete(port);
  }

  /** Reads how many packets a port has dropped for a foreign source address. */
  count(port: string, nowMs: number): void {
    if (!this.#senders.get(port)) return;
    const foreign = this.#foreign.get(port) ?? new RisingCount();
    this.#foreign.set(port, foreign);
    try {
      foreign.note(countForeign(this.#tables.connection, port), nowMs);
    } catch {
      // The table was just deleted, or cannot be read: the next round finds that out, and reports it.
    }
  }

  /** Whether {@linkcode count} has lately found such packets. */
  hasDropped(port: string, nowMs: number): boolean {
    return this.#foreign.get(port)?.hasRisen(nowMs) ?? false;
  }

  /** Stops watching. */
  close(): void {
    this.#tables.close();
  }
}
