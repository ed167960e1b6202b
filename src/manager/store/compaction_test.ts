import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { encodeUtf8 } from "../../base/mod.ts";
import { openAlone, Recorder, withStore } from "./testing/store.ts";

Deno.test("the entries and snapshots that a snapshot replaces leave the disk", () =>
  withStore(async (directory) => {
    const store = openAlone(directory, new Recorder(), 300);
    // A snapshot begins only when the one before it has cleaned up.
    const snapshots = new Set([0]);
    while (snapshots.size < 4) {
      await Promise.all(Array.from({ length: 20 }, () => store.propose(encodeUtf8("x"))));
      snapshots.add(store.status().snapshotIndex);
    }
    await store.close();
    const [, , second = 0] = snapshots;
    using database = new DatabaseSync(`${directory}/log.db`);
    for (const table of ["entry", "snapshot_part"]) {
      const oldest = database.prepare(`SELECT min(position) AS position FROM ${table}`).get();
      assert(Number(oldest?.position) > second - 5, table);
    }
  }));
