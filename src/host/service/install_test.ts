import assert from "node:assert/strict";
import { StoreLevel } from "../files/mod.ts";
import { checkDowngrade } from "./install.ts";

/** Installs 0.7.0 over a version. `levels` are those that a manager's store has seen, each in a new process. */
function installOver(version, { levels = [], format = 1 } = {}) {
  const stateDir = Deno.makeTempDirSync();
  const path = `${stateDir}/agent`;
  try {
    Deno.writeTextFileSync(
      path,
      `#!/bin/sh\n# agent ${version} (abc) for x86_64 Linux, in one file`,
    );
    Deno.writeTextFileSync(`${stateDir}/node.json`, JSON.stringify({ v: format }));
    if (levels.length > 0) Deno.mkdirSync(`${stateDir}/store`);
    for (const level of levels) new StoreLevel(`${stateDir}/store`).follow(() => level);
    return checkDowngrade(path, { version: "0.7.0", level: 13 }, { stateDir, runDir: stateDir });
  } finally {
    Deno.removeSync(stateDir, { recursive: true });
  }
}

Deno.test("only a downgrade gets a warning", () => {
  for (const version of ["0.6.0", "0.7.0-rc.1", "0.7.0"]) assert.equal(installOver(version), null);
  assert.match(installOver("0.10.0"), /from 0.10.0 to 0.7.0/);
  assert.match(installOver("0.7.1", { levels: [13] }), /from 0.7.1 to 0.7.0/);
});

Deno.test("a program that cannot read the host's state is not installed", () => {
  assert.throws(() => installOver("0.8.0", { levels: [13, 14, 2] }), /format level 14/);
  assert.throws(() => installOver("0.8.0", { format: 2 }), /node.json has a newer format/);
});
