import { type Connection, deleteNftTable, replaceNftTable } from "../../lib/netlink/mod.ts";
import { type Host, Memo, type Namespace, WatchedTables } from "../access/mod.ts";
import { RisingCount } from "../round/mod.ts";
import { countOverRate } from "./port_multicast.ts";
import { countForeign, PORT_TABLES, portTable, readSenders, type Sender } from "./port_security.ts";

/** Why a port drops a packet: for a foreign source address, or for the rate of multicast. */
export type DropReason = "foreign" | "rate";

/** The tables of the ports in a sandbox that is open. The kernel keeps them when this is closed. */
export class PortTables {
  readonly #tables: WatchedTables;
  #senders = new Map<string, Sender | null>();
  /** By the digest of a table's bytes. */
  readonly #decoded = new Memo<{ readonly sender: Sender | null }>();
  /** Dropped packets, by port. */
  readonly #drops = new Map<string, Readonly<Record<DropReason, RisingCount>>>();

  /** @param onNews called when a different program has changed a table */
  constructor(host: Host, namespace: Namespace, onNews: () => void) {
    this.#tables = new WatchedTables(host, namespace, [{ family: PORT_TABLES }], onNews);
  }

  /** For requests about the sandbox's other tables. @throws when the kernel has no netfilter */
  get connection(): Connection {
    return this.#tables.connection;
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
      this.#senders = await readSenders(this.#tables.connection, pause, this.#decoded);
    } catch {
      this.#senders = new Map();
    }
  }

  /** Has a port let through this sender and nothing else. @throws {NetlinkError}; then nothing has changed */
  set(port: string, sender: Sender): void {
    this.#tables.connection.transact(replaceNftTable(portTable(port, sender)));
    this.#senders.set(port, sender);
    this.#drops.set(port, { foreign: new RisingCount(0n), rate: new RisingCount(0n) });
  }

  /** Deletes the table of a port that is gone. @throws {NetlinkError} */
  delete(port: string): void {
    this.#tables.connection.transact([deleteNftTable({ family: PORT_TABLES, name: port })]);
    this.#senders.delete(port);
    this.#drops.delete(port);
  }

  /** Reads how many packets a port has dropped. */
  count(port: string, nowMs: number): void {
    const sender = this.#senders.get(port);
    if (!sender) return;
    const drops = this.#drops.get(port) ?? { foreign: new RisingCount(), rate: new RisingCount() };
    this.#drops.set(port, drops);
    try {
      const { connection } = this.#tables;
      drops.foreign.note(countForeign(connection, port), nowMs);
      if (sender.multicastRate === undefined) return;
      drops.rate.note(countOverRate(connection, { family: PORT_TABLES, name: port }), nowMs);
    } catch {
      // The table was just deleted, or cannot be read: the next round finds that out, and reports it.
    }
  }

  /** Forgets the packets with a foreign source that a port has dropped so far. */
  excuse(port: string): void {
    const rate = this.#drops.get(port)?.rate ?? new RisingCount();
    let known: bigint | null = null;
    try {
      known = countForeign(this.#tables.connection, port);
    } catch {
      // The next reading is the first, then.
    }
    this.#drops.set(port, { foreign: new RisingCount(known), rate });
  }

  /** Whether {@linkcode count} has lately found such packets. */
  hasDropped(port: string, nowMs: number, reason: DropReason): boolean {
    return this.#drops.get(port)?.[reason].hasRisen(nowMs) ?? false;
  }

  /** Stops watching. */
  close(): void {
    this.#tables.close();
  }
}
