/** Before Linux 5.13, a table outlasts its socket. So a file names such tables, and the next agent deletes them. */
import type { Host } from "../../kernel/mod.ts";
import { Connection, deleteNftTable, hasNftTable, type NftTableId } from "../../lib/netlink/mod.ts";
import { JsonFile, TRACE_TABLES_FILE } from "../files/mod.ts";
import type { RunFiles } from "../mod.ts";
import { type Location, openLocation } from "./places.ts";

interface Entry {
  readonly location: Location;
  readonly table: NftTableId;
}

/** The tables of traces that no socket owns. */
export class Leftovers {
  readonly #file: JsonFile<readonly Entry[]>;
  readonly #entries = new Set<Entry>();

  constructor(files: RunFiles) {
    this.#file = new JsonFile(files, TRACE_TABLES_FILE);
  }

  /** To be called before the table is made. Call the result when it is deleted. */
  note(entry: Entry): () => void {
    this.#entries.add(entry);
    this.#write();
    return () => {
      this.#entries.delete(entry);
      this.#write();
    };
  }

  /** Deletes the tables that an earlier process has left. */
  sweep(host: Host): void {
    try {
      const entries = this.#file.read();
      if (entries === undefined) return;
      for (const { location, table } of entries) {
        using opened = new DisposableStack();
        const namespace = opened.adopt(openLocation(host, location), (one) => one?.close());
        if (namespace === null) continue;
        const connection = new Connection(host.openNftTransport(namespace));
        opened.defer(() => connection.close());
        if (hasNftTable(connection, table)) connection.transact([deleteNftTable(table)]);
      }
    } finally {
      if (this.#file.isPresent) this.#write();
    }
  }

  #write(): void {
    this.#file.write(this.#entries.size === 0 ? null : [...this.#entries]);
  }
}
