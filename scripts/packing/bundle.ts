/**
 * Bundles the program into a directory of modules, from which both forms are made.
 *
 * @module
 */
import { cpSync } from "node:fs";
import { basename, dirname } from "node:path";
import { mustRun, root, run } from "./commands.ts";
import { bundlePage, embedPage } from "./page_assets.ts";

/** The option that gives Deno the repository's configuration. */
export const config = `--config=${root}/deno.json`;

/** The command that bundles for Deno, without its input and output. */
// Without `--keep-names`: it names each closure when it is made, for 15 to 30 % of a request's time and 1.5 MB.
export const bundleCommand: readonly string[] = [
  ...[Deno.execPath(), "bundle", "--quiet", config, "--platform=deno", "--minify"],
];

/** Facts about the build, which the program reads from the global `AGENT_BUILD`. */
export interface BuildInfo {
  readonly version: string;
  readonly commit: string;
}

/** The facts of the repository as it is now. */
export async function buildInfo(): Promise<BuildInfo> {
  const { version } = JSON.parse(Deno.readTextFileSync(`${root}/deno.json`));
  const describe = ["describe", "--always", "--dirty", "--exclude=*", "--abbrev=12"];
  const git = await run(["git", "-C", root, ...describe]).catch(() => undefined);
  return { version, commit: git?.code === 0 ? git.stdout.trim() : "unknown" };
}

/**
 * The whole program as a directory of modules: `main.js`, and modules that it loads on demand. With a single
 * module every start would read and evaluate all of it: `--version` would take 100 ms, not 25 ms.
 */
export async function bundle(entry: string, info: BuildInfo, directory: string): Promise<string> {
  const [bundled, program] = [`${directory}/bundled`, `${directory}/program`];
  await mustRun([...bundleCommand, "--code-splitting", `--outdir=${bundled}`, entry]);
  Deno.mkdirSync(program);
  const read = (name: string) => withLazyRequire(Deno.readTextFileSync(`${bundled}/${name}`));
  const banner = `globalThis.AGENT_BUILD=Object.freeze(${JSON.stringify(info)});\n`;
  for (const [name, text] of withStableNames(`${basename(entry, ".ts")}.js`, read)) {
    Deno.writeTextFileSync(`${program}/${name}`, name === "main.js" ? banner + text : text);
  }
  embedPage(program, await mustRun(bundlePage));
  return program;
}

/**
 * The bundler imports `node:module` in a chunk that every command loads, although only the YAML library calls `require`.
 * That import takes almost a third of the time of `--version`, so this defers it until the first call.
 */
export function withLazyRequire(text: string): string {
  return text.replace(
    /import\{createRequire as (\w+)\} from "node:module";/,
    'var $1=url=>name=>globalThis.process.getBuiltinModule("node:module").createRequire(url)(name);',
  );
}

/**
 * The texts of all modules, by new names: `main.js`, and numbers in the order of their first import. The bundler's
 * names have a hash of the path from the repository to Deno's cache, which differs between machines.
 */
export function withStableNames(
  entry: string,
  read: (name: string) => string,
): Map<string, string> {
  const names = new Map([[entry, "main.js"]]);
  const texts = new Map<string, string>();
  for (const [name, stable] of names) {
    const text = read(name).replaceAll(
      /(?<="\.\/)([\w.-]+)-[A-Z2-7]{8}\.js(?=")/g,
      (other, stem) => {
        const renamed = names.get(other) ?? `${stem}-${names.size}.js`;
        names.set(other, renamed);
        return renamed;
      },
    );
    texts.set(stable, text);
  }
  return texts;
}

/**
 * A copy of the program in which the runtime cannot tell which modules a command may load later. Otherwise it
 * reads them all at each start. `deno compile` gets the original, because it has to find them.
 *
 * Only `main.js` and what it always loads are changed. The daemon must read all its modules at its start: later
 * their files may be gone, or no descriptor may be free.
 */
export function withHiddenImports(program: string): string {
  const copy = Deno.makeTempDirSync({ dir: dirname(program) });
  cpSync(program, copy, { recursive: true });
  const alwaysLoaded = new Set(["main.js"]);
  for (const name of alwaysLoaded) {
    const text = Deno.readTextFileSync(`${program}/${name}`);
    for (const [file] of text.matchAll(/(?<=\b(?:from|import)"\.\/)[^"]+/g)) alwaysLoaded.add(file);
    const hidden = text.replaceAll(/\bimport\(("\.\/[^"]+")\)/g, "import(String($1))");
    Deno.writeTextFileSync(`${copy}/${name}`, hidden);
  }
  return copy;
}
