/**
 * Builds the agent as one file; see `usage`.
 *
 * @module
 */
import process from "node:process";
import { parseArgs } from "node:util";
import { type BuildInfo, buildInfo, bundle, config, withHiddenImports } from "./bundle.ts";
import { inWorkDirectory, mustRun, root, sha256 } from "./commands.ts";
import { compileAndTry } from "./compiled.ts";
import { pageFiles } from "./page_assets.ts";
import { packSelfExtracting, type Runtime } from "./self_extracting.ts";

const usage =
  `Usage: scripts/build [--target x86_64|aarch64|all] [--form self-extracting|compiled|auto]
                     [--entry FILE] [--output DIR]

Builds DIR/agent for the architecture of this machine, and DIR/agent-x86_64 or DIR/agent-aarch64 for a
different one. The default is this machine, main.ts and dist, or the cache if this user cannot write to dist.
A file that is up to date is not built again.

Forms:
  self-extracting  the default: the tested form, with the pinned runtime
  compiled         uses "deno compile", which downloads its own runtime, and tries each part of the result
  auto             compiled if that works, otherwise self-extracting`;

const ARCHITECTURES = ["x86_64", "aarch64"];
const FORMS = ["auto", "compiled", "self-extracting"];

function say(text: string): void {
  process.stderr.write(`build: ${text}\n`);
}

/** The digest of all inputs of a build, so that nothing is built twice. */
async function inputsDigest(graph: string, info: BuildInfo, form: string): Promise<string> {
  const { modules } = JSON.parse(graph);
  const local: string[] = modules.flatMap((module: { local?: string }) => module.local ?? []);
  const own = [...Deno.readDirSync(`${root}/scripts/packing`)].map(({ name }) => name);
  const files = [
    ...local,
    ...pageFiles(),
    ...own.map((name) => `${root}/scripts/packing/${name}`),
    `${root}/deno.json`,
    `${root}/deno.lock`,
  ].sort();
  const parts = [
    JSON.stringify([info, form]),
    ...files.map((file) => `${file}\n${Deno.readTextFileSync(file)}`),
  ];
  return await sha256(parts.join("\0"));
}

async function pinnedRuntime(architecture: string): Promise<Runtime> {
  const path = await mustRun([`${root}/scripts/setup`, "--runtime", architecture]);
  const pin = Deno.readTextFileSync(`${root}/scripts/packing/runtimes.txt`).split("\n")
    .map((line) => line.split(" ")).find(([name]) => name === architecture);
  const [, version, hash] = pin ?? [];
  if (version === undefined || hash === undefined) {
    throw new Error(`no runtime is pinned for ${architecture}`);
  }
  return { path: path.trim(), sha256: hash };
}

async function buildFor(
  { architecture, output }: { readonly architecture: string; readonly output: string },
  form: string,
  program: string,
  info: BuildInfo,
): Promise<string> {
  const partial = `${output}.partial`;
  const reason = form === "self-extracting"
    ? "with the pinned runtime"
    : architecture !== Deno.build.arch
    ? `a compiled program for ${architecture} cannot be tried on this machine`
    : await compileAndTry(program, info, partial);
  if (reason !== undefined) {
    if (form === "compiled") throw new Error(`--form compiled is not possible: ${reason}`);
    await packSelfExtracting(partial, {
      stub: Deno.readTextFileSync(`${root}/scripts/packing/stub.sh`),
      program: withHiddenImports(program),
      runtime: await pinnedRuntime(architecture),
      architecture,
      ...info,
    });
  }
  Deno.chmodSync(partial, 0o755);
  Deno.renameSync(partial, output);
  const megabytes = (Deno.statSync(output).size / 1e6).toFixed(0);
  return reason === undefined
    ? `${output}: compiled by deno compile (${megabytes} MB)`
    : `${output}: self-extracting (${megabytes} MB): ${reason}`;
}

function parse(args: string[]) {
  const { values } = parseArgs({
    args,
    options: {
      target: { type: "string", default: Deno.build.arch },
      form: { type: "string", default: "self-extracting" },
      entry: { type: "string", default: `${root}/main.ts` },
      output: { type: "string", default: Deno.env.get("AGENT_DIST") ?? `${root}/dist` },
      help: { type: "boolean" },
    },
  });
  const architectures = values.target === "all" ? ARCHITECTURES : [values.target];
  for (const name of architectures) {
    if (!ARCHITECTURES.includes(name)) {
      throw new Error(`--target ${name} is none of x86_64, aarch64, all`);
    }
  }
  if (!FORMS.includes(values.form)) {
    throw new Error(`--form ${values.form} is none of ${FORMS.join(", ")}`);
  }
  Deno.mkdirSync(values.output, { recursive: true });
  return { ...values, output: Deno.realPathSync(values.output), architectures };
}

async function main(): Promise<void> {
  const options = parse(Deno.args);
  if (options.help) return console.log(usage);
  // Two builds at once would write the same files.
  using turn = Deno.openSync(options.output);
  await turn.lock(true);
  const info = await buildInfo();
  const graph = await mustRun([Deno.execPath(), "info", "--json", config, options.entry]);
  const digest = await inputsDigest(graph, info, options.form);
  const stale = options.architectures.map((architecture) => {
    const name = architecture === Deno.build.arch ? "agent" : `agent-${architecture}`;
    const output = `${options.output}/${name}`;
    return { architecture, output, stamp: `${options.output}/.${name}.inputs` };
  }).filter(({ output, stamp }) => read(stamp) !== `${digest} ${sizeOf(output)}\n`);
  if (stale.length === 0) return;
  await inWorkDirectory(async (directory) => {
    const program = await bundle(options.entry, info, directory);
    for (const target of stale) {
      say(await buildFor(target, options.form, program, info));
      Deno.writeTextFileSync(target.stamp, `${digest} ${sizeOf(target.output)}\n`);
    }
  });
}

function read(path: string): string | undefined {
  try {
    return Deno.readTextFileSync(path);
  } catch {
    return undefined;
  }
}

function sizeOf(path: string): number {
  try {
    return Deno.statSync(path).size;
  } catch {
    return -1;
  }
}

try {
  await main();
} catch (error) {
  say(error instanceof Error ? error.message : `${error}`);
  Deno.exit(1);
}
