import assert from "node:assert/strict";
import { openDatabase } from "./mod.ts";

const LAYOUTS = {
  "its directory": [{ state: "ROOT/data/agent" }, "state/log.db"],
  "a parent": [{ var: "ROOT/data" }, "var/agent/log.db"],
  "a chain of relative links": [{ state: "data/hop", "data/hop": "../data/agent" }, "state/log.db"],
  "the file itself": [{ "log.db": "data/agent/log.db" }, "log.db"],
};

for (const [name, [links, path]] of Object.entries(LAYOUTS)) {
  Deno.test(`a database is created and reopened through a symbolic link: ${name}`, () => {
    const root = Deno.makeTempDirSync();
    try {
      Deno.mkdirSync(`${root}/data/agent`, { recursive: true });
      for (const [link, target] of Object.entries(links)) {
        Deno.symlinkSync(target.replace("ROOT", root), `${root}/${link}`);
      }
      {
        using created = openDatabase(`${root}/${path}`);
        created.exec("PRAGMA journal_mode = WAL; PRAGMA user_version = 7");
      }
      for (const again of [path, "data/agent/log.db"]) {
        using database = openDatabase(`${root}/${again}`);
        assert.equal(database.prepare("PRAGMA user_version").get().user_version, 7);
      }
    } finally {
      Deno.removeSync(root, { recursive: true });
    }
  });
}
