// needs: by-name
/**
 * The compiled form, as far as it can be tested without its runtime `denort`. For `deno compile`, `/bin/true` takes
 * the runtime's place. For the trial, Deno runs the modules that would be compiled.
 *
 * @module
 */
import assert from "node:assert/strict";
import { bundle } from "../../scripts/packing/bundle.ts";
import { mustRun, root, run } from "../../scripts/packing/commands.ts";
import { compile, tryProgram, withTrial } from "../../scripts/packing/compiled.ts";
import { AGENT_VERSION } from "../../src/agent/version.ts";

const STAND_IN = { DENORT_BIN: "/bin/true" };
const SMALL_PROGRAM = `${root}/tests/integration/binary_program.ts`;

async function inDirectory(test: (directory: string) => Promise<void>): Promise<void> {
  const directory = Deno.makeTempDirSync();
  try {
    await test(directory);
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
}

Deno.test("a compiled program has no code cache, which would be in /tmp", () =>
  inDirectory(async (directory) => {
    assert.equal(await compile(SMALL_PROGRAM, `${directory}/agent`, STAND_IN), undefined);
    const [, key] = /"code_cache_key":(\w+)/.exec(Deno.readTextFileSync(`${directory}/agent`)) ??
      [];
    assert.equal(key, "null");
  }));

Deno.test("by default, the build does not try to compile", () =>
  inDirectory(async (directory) => {
    const build = [`${root}/scripts/build`, `--entry=${SMALL_PROGRAM}`, `--output=${directory}`];
    const { stderr } = await run(build, { env: STAND_IN });
    assert.match(stderr, /: self-extracting .*: with the pinned runtime/);
  }));

Deno.test("when a compiled program fails its trial, --form auto says so and makes the other form", () =>
  inDirectory(async (directory) => {
    const build = [`${root}/scripts/build`, `--entry=${SMALL_PROGRAM}`, `--output=${directory}`];
    const { code, stderr } = await run([...build, "--form=auto"], { env: STAND_IN });
    assert.equal(code, 0, stderr);
    assert.match(
      stderr,
      /: self-extracting .*: the compiled program failed its trial at `--version`/,
    );
    assert.match(await mustRun(["head", "-n", "2", `${directory}/agent`]), /Linux, in one file/);
  }));

Deno.test("the agent passes the trial, and a module that cannot be loaded fails it", () =>
  inDirectory(async (directory) => {
    const info = { version: AGENT_VERSION, commit: "0123456789ab" };
    const entry = await withTrial(await bundle(`${root}/main.ts`, info, directory));
    const command = [Deno.execPath(), "run", "--allow-all", "--no-config", entry];
    const trial = () => tryProgram(command, info, Deno.makeTempDirSync({ dir: directory }));
    assert.equal(await trial(), undefined);
    const [module] = /restore-\d+\.js/.exec(Deno.readTextFileSync(entry)) ??
      assert.fail("`agent restore` has no module of its own");
    Deno.writeTextFileSync(entry.replace(/entry\.js$/, module), "throw new Error('broken')");
    assert.match(await trial() ?? "", /at `try-parts`.*: restore-\d+\.js: Error: broken$/);
  }));

Deno.test("with --form compiled, the build fails and makes no other form", () =>
  inDirectory(async (directory) => {
    const build = [`${root}/scripts/build`, `--entry=${SMALL_PROGRAM}`, `--output=${directory}`];
    const { code, stderr } = await run([...build, "--form=compiled"], { env: STAND_IN });
    assert.equal(code, 1);
    assert.match(stderr, /--form compiled is not possible: the compiled program failed its trial/);
    assert.deepEqual([...Deno.readDirSync(directory)], []);
  }));

Deno.test("a compiled program has the heap that the stub gives a manager", () =>
  inDirectory(async (directory) => {
    assert.equal(await compile(SMALL_PROGRAM, `${directory}/agent`, STAND_IN), undefined);
    const [, flags] = /"v8_flags":(\[.*?\])/.exec(Deno.readTextFileSync(`${directory}/agent`)) ??
      [];
    const stub = Deno.readTextFileSync(`${root}/scripts/packing/stub.sh`);
    const [, ofManager] = /store" \] \|\| _agent_memory=(\S+)/.exec(stub) ?? [];
    const compiled = JSON.parse(flags);
    assert.deepEqual(compiled.slice(compiled.lastIndexOf("--expose-gc") + 1), ofManager.split(","));
    assert.doesNotMatch(flags, /optimize-for-size/);
  }));

/** Runs `code` after the start of a compiled program. `caller` is a line of bash that ends with a name of Deno. */
function afterStart(directory: string, caller: string, code: string): ReturnType<typeof run> {
  Deno.writeTextFileSync(
    `${directory}/entry.js`,
    `import { prepareCompiled } from "${root}/scripts/packing/compiled_start.ts";
    prepareCompiled();
    ${code}`,
  );
  return run(["bash", "-c", `cd ${directory}; ${caller} run -A --no-config entry.js`]);
}

Deno.test("a compiled program knows the symbolic link by which it was started", () =>
  inDirectory(async (directory) => {
    const link = `${directory}/agent`;
    Deno.symlinkSync(Deno.execPath(), link);
    const callers = [
      [link, link],
      ["./agent", link],
      [`PATH=/nowhere:${directory} agent`, link],
      [`AGENT_EXECUTABLE=/bin/true LATIN=$'caf\\351' ${link}`, link],
      [`exec -a /bin/true ${link}`, Deno.execPath()],
    ];
    for (const [caller, path] of callers) {
      const { stdout, stderr } = await afterStart(
        directory,
        caller,
        "console.log(Deno.env.get('AGENT_EXECUTABLE'))",
      );
      assert.equal(stdout, `${path}\n`, `${caller}: ${stderr}`);
    }
  }));

Deno.test("a compiled program serves on its own socket, and logs no warning of the runtime", () =>
  inDirectory(async (directory) => {
    const { code, stderr } = await afterStart(
      directory,
      `DENO_SERVE_ADDRESS=unix:${directory}/other.sock ${Deno.execPath()}`,
      `const options = { transport: "unix", path: "own.sock", onListen() {} };
      const server = Deno.serve(options, ({ signal }) => Response.json(signal.aborted));
      const client = await Deno.connect(options);
      await client.write(new TextEncoder().encode("GET / HTTP/1.0\\r\\n\\r\\n"));
      await new Response(client.readable).text();
      await server.shutdown();
      console.warn("a different warning");`,
    );
    assert.deepEqual({ code, stderr }, { code: 0, stderr: "a different warning\n" });
  }));
