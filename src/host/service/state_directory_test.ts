import assert from "node:assert/strict";
import { existsSync, readdirSync, rmSync } from "node:fs";
import { unitText } from "./service_unit.ts";
import { adoptStateDirectory, fileFaults, removeOwnRuntime } from "./state_directory.ts";

Deno.test("files that another user can replace are reported until that is corrected", () => {
  const root = Deno.realPathSync(Deno.makeTempDirSync());
  try {
    const [data, bin] = [`${root}/data`, `${root}/bin`];
    const directories = { stateDir: `${root}/linked`, runDir: `${root}/run` };
    for (const path of [data, bin, `${data}/agent`]) Deno.mkdirSync(path, { mode: 0o755 });
    Deno.symlinkSync(`${data}/agent`, directories.stateDir);
    for (const path of [data, bin]) Deno.chmodSync(path, 0o775);

    const warnings = [];
    adoptStateDirectory(directories, (line) => warnings.push(line));
    assert.equal(warnings.filter((line) => line.includes(`can change ${data},`)).length, 1);

    const machine = { readUnit: () => unitText([`${bin}/agent`], directories) };
    const faults = fileFaults(directories, machine);
    const found = () =>
      faults().filter(({ code }) => code === "files-replaceable").map((
        { subject, arguments: { path } },
      ) => [subject, path]);
    assert.deepEqual(found(), [[data, directories.stateDir], [bin, `${bin}/agent`]]);
    for (const path of [data, bin]) Deno.chmodSync(path, 0o755);
    assert.deepEqual(found(), []);
  } finally {
    rmSync(root, { recursive: true });
  }
});

Deno.test("`agent uninstall` removes the unpacked program, unless a member or a join needs it", () => {
  const leftWith = (...files) => {
    const stateDir = Deno.makeTempDirSync();
    const executable = `${stateDir}/runtime/${"ab".repeat(32)}/agent`;
    Deno.mkdirSync(executable, { recursive: true });
    for (const name of files) Deno.writeTextFileSync(`${stateDir}/${name}`, "");
    removeOwnRuntime(executable);
    const left = existsSync(stateDir) ? readdirSync(stateDir).sort() : null;
    rmSync(stateDir, { recursive: true, force: true });
    return left;
  };
  assert.equal(leftWith(), null);
  assert.deepEqual(leftWith("notes"), ["notes"]);
  assert.deepEqual(leftWith("node.json"), ["node.json", "runtime"]);
  assert.deepEqual(leftWith("joining"), ["joining", "runtime"]);
  assert.deepEqual(removeOwnRuntime("/usr/bin/deno"), []);
});
