/**
 * The compiled form of the agent. Its runtime, `denort`, is not the one that the tests run on, and has no pinned hash.
 * So the build tries each part of the result before it uses it.
 *
 * @module
 */
import { cpSync } from "node:fs";
import { dirname } from "node:path";
import { type BuildInfo, bundleCommand } from "./bundle.ts";
import { mustRun, root, run } from "./commands.ts";

/** The options of `deno compile` that hold for the compiled program. */
export const COMPILE_FLAGS: readonly string[] = [
  ...["--allow-all", "--no-check", "--no-config", "--no-prompt", "--quiet"],
  // Otherwise each start loads V8 code from a file in /tmp, which any user may have written.
  "--no-code-cache",
  "--unstable-no-legacy-abort",
  // Those of a manager in stub.sh, for all roles: `denort` takes V8's options only from its own file.
  "--v8-flags=--expose-gc,--max-semi-space-size=16,--heap-growing-percent=50,--no-sparkplug",
];

/** How long `deno compile` may take, with the download of its runtime. */
const COMPILE_MS = 120_000;
/** How long one start of the trial may take. */
const TRIAL_MS = 60_000;

/**
 * Compiles a directory of modules for this machine, and tries the result.
 *
 * @returns why that was not possible; undefined when `file` is the compiled program
 */
export async function compileAndTry(
  program: string,
  info: BuildInfo,
  file: string,
): Promise<string | undefined> {
  // The file's name becomes a part of the program, so it is always the same.
  const compiled = `${Deno.makeTempDirSync({ dir: dirname(program) })}/agent`;
  const link = `${dirname(compiled)}/link`;
  Deno.symlinkSync(compiled, link);
  const reason = await compile(await withTrial(program), compiled) ??
    await tryProgram([link], info, dirname(compiled));
  if (reason === undefined) Deno.copyFileSync(compiled, file);
  return reason;
}

/** Runs `deno compile`. Returns the reason if it fails. */
export async function compile(
  entry: string,
  file: string,
  env: Readonly<Record<string, string>> = {},
): Promise<string | undefined> {
  const command = [Deno.execPath(), "compile", ...COMPILE_FLAGS, `--output=${file}`, entry];
  const { code, stderr } = await run(command, { limitMs: COMPILE_MS, env });
  if (code === 0) return undefined;
  const request = stderr.match(/^\s*\d+: (error sending request.*?)$/m)?.[1];
  return request === undefined
    ? `deno compile failed: ${firstLine(stderr) || `status ${code}`}`
    : `deno compile could not get its runtime: ${request}`;
}

/** Copies the program, and adds `compiled_start.ts` and `trial.ts`. Returns an entry that runs the trial for the argument `try-parts`. */
export async function withTrial(program: string): Promise<string> {
  const copy = Deno.makeTempDirSync({ dir: dirname(program) });
  cpSync(program, copy, { recursive: true });
  const modules = [...Deno.readDirSync(copy)].map(({ name }) => name).sort()
    .filter((name) => name !== "main.js").map((name) => `"${name}": () => import("./${name}")`);
  for (const name of ["compiled_start", "trial"]) {
    await mustRun([
      ...bundleCommand,
      `--output=${copy}/${name}.js`,
      `${root}/scripts/packing/${name}.ts`,
    ]);
  }
  Deno.writeTextFileSync(
    `${copy}/entry.js`,
    `import { prepareCompiled } from "./compiled_start.js";
if (Deno.build.standalone) prepareCompiled();
if (Deno.args[0] !== "try-parts") await import("./main.js");
else await (await import("./trial.js")).tryParts(Deno.args.slice(1), { ${modules.join(", ")} });\n`,
  );
  // A compiled program has the times of its files.
  for (const { name } of Deno.readDirSync(copy)) Deno.utimeSync(`${copy}/${name}`, 0, 0);
  return `${copy}/entry.js`;
}

/**
 * Tries a program with the entry of {@linkcode withTrial}. It needs no root, and changes only `directory`.
 *
 * @returns the first failure, or undefined
 */
export async function tryProgram(
  command: readonly string[],
  { version, commit }: BuildInfo,
  directory: string,
): Promise<string | undefined> {
  const [work, temporary] = [`${directory}/trial`, `${directory}/tmp`];
  for (const path of [work, temporary]) Deno.mkdirSync(path);
  const places = ["--state-dir", work, "--run-dir", work];
  const starts: readonly (readonly [args: readonly string[], code: number, output: string])[] = [
    [["--version"], 0, `agent ${version} (${commit})\n`],
    [["status", "--run-dir", work], 3, "agent: "],
    [["cni-plugin", ...places, "--", "info"], 0, `"version":"${version}"`],
    [["try-parts", work], 0, "All parts work\n"],
  ];
  for (const [args, wanted, output] of starts) {
    const options = { limitMs: TRIAL_MS, env: { TMPDIR: temporary } };
    const { code, stdout, stderr } = await run([...command, ...args], options)
      .catch((error) => ({ code: 126, stdout: "", stderr: `${error}` }));
    if (code === wanted && (stdout + stderr).includes(output)) continue;
    const said = firstLine(stderr) || firstLine(stdout) || "no output";
    return `the compiled program failed its trial at \`${args[0]}\`, with status ${code}: ${said}`;
  }
  const [left] = [...Deno.readDirSync(temporary)];
  return left && `the compiled program keeps ${left.name} where other users can write`;
}

const firstLine = (text: string): string => text.trim().split("\n")[0] ?? "";
