/**
 * The licences of all that the program's file holds, besides the project's own code.
 *
 * @module
 */
import { config } from "./bundle.ts";
import { mustRun, root } from "./commands.ts";
import { pageEntry } from "./page_assets.ts";

/** A package of npm, as `deno info --json` describes it. */
interface NpmPackage {
  readonly name: string;
  readonly version: string;
  readonly dependencies: readonly string[];
  readonly localPath: string;
}

/** One text with all of them. @throws when a package has no licence */
export async function licencesText(): Promise<string> {
  const packages = [
    ...await packagesOf([config, `${root}/main.ts`]),
    ...await packagesOf(pageEntry),
  ];
  const sections = new Map(packages.map((one) => [`${one.name} ${one.version}`, noticesOf(one)]));
  const runtime = (await mustRun([`${root}/scripts/setup`, "--runtime-licence"])).trim();
  const versions = [
    ...Deno.readTextFileSync(`${root}/scripts/packing/runtimes.txt`)
      .matchAll(/^(\w+) (\S+)/gm),
  ].map(([, architecture, version]) => `${version} for ${architecture}`);
  const section = (title: string, text: string) => `\n==== ${title} ====\n\n${text.trim()}\n`;
  return [
    "The program `agent` holds the following works of others. These licences are theirs, and not that of `agent`.\n",
    section(
      `Deno ${versions.join(", ")}`,
      `${Deno.readTextFileSync(runtime).trim()}\n\n${INSIDE_DENO}`,
    ),
    ...[...sections.keys()].sort().map((title) => section(title, sections.get(title) ?? "")),
  ].join("");
}

const INSIDE_DENO =
  `Deno's executable is included as its authors publish it. It holds V8, ICU, SQLite, TypeScript and
libraries in Rust, each under a licence of its own. Deno's packages do not have those texts. The file
Cargo.lock of the release in https://github.com/denoland/deno names the libraries.`;

/** The packages that an entry imports, and those that they depend on. */
async function packagesOf(entry: readonly string[]): Promise<NpmPackage[]> {
  const graph: {
    readonly modules: readonly { readonly npmPackage?: string }[];
    readonly npmPackages: Readonly<Record<string, NpmPackage>>;
  } = JSON.parse(await mustRun([Deno.execPath(), "info", "--json", ...entry]));
  const ids = new Set(graph.modules.flatMap(({ npmPackage }) => npmPackage ?? []));
  const packages: NpmPackage[] = [];
  for (const id of ids) {
    const found = graph.npmPackages[id];
    if (found === undefined) throw new Error(`deno info does not describe the package ${id}`);
    packages.push(found);
    for (const dependency of found.dependencies) ids.add(dependency);
  }
  return packages;
}

function noticesOf({ name, localPath }: NpmPackage): string {
  const files = [...Deno.readDirSync(localPath)].map((entry) => entry.name)
    .filter((file) => /^(licen[cs]e|copying|(copyright)?notice)/i.test(file)).sort();
  if (files.length === 0) throw new Error(`the package ${name} has no licence in ${localPath}`);
  return files.map((file) => Deno.readTextFileSync(`${localPath}/${file}`).trim()).join("\n\n")
    .replaceAll("\r\n", "\n");
}
