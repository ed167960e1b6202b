import assert from "node:assert/strict";
import { existsSync, readdirSync, rmSync } from "node:fs";
import { unitText } from "./service_unit.ts";
import { adoptStateDirectory, fileFaults, removeRuntime } from "./state_directory.ts";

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
    Deno.mkdirSync(`${stateDir}/runtime/program`, { recursive: true });
    for (const name of files) Deno.writeTextFileSync(`${stateDir}/${name}`, "");
    removeRuntime(stateDir);
    const left = existsSync(stateDir) ? readdirSync(stateDir).sort() : null;
    rmSync(stateDir, { recursive: true, force: true });
    return left;
  };
  assert.equal(leftWith(), null);
  assert.deepEqual(leftWith("notes"), ["notes"]);
  assert.deepEqual(leftWith("node.json"), ["node.json", "runtime"]);
  assert.deepEqual(leftWith("joining"), ["joining", "runtime"]);
});

Deno.test("`agent uninstall` leaves no link to the state directory dangling", () => {
  const root = Deno.makeTempDirSync();
  Deno.mkdirSync(`${root}/data/runtime/program`, { recursive: true });
  Deno.symlinkSync("data", `${root}/agent`);
  assert.deepEqual(removeRuntime(`${root}/agent`), [`${root}/agent/runtime`]);
  assert.deepEqual(readdirSync(`${root}/agent`), []);
  rmSync(root, { recursive: true });
});
