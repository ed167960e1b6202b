/**
 * Lists what the program's file contains besides the project's own code.
 *
 * @module
 */
import { config } from "./bundle.ts";
import { mustRun, root } from "./commands.ts";
import { pageEntry } from "./page_assets.ts";

/** An npm package, as `deno info --json` describes it. */
export interface NpmPackage {
  readonly name: string;
  readonly version: string;
  /** The keys of other packages. */
  readonly dependencies: readonly string[];
  readonly localPath: string;
}

/** A pinned Deno executable. */
export interface Runtime {
  readonly architecture: string;
  readonly version: string;
  readonly sha256: string;
}

/** The packages that the program and the dashboard's page import, directly or not, by their keys in Deno's module graph. */
export async function bundledPackages(): Promise<ReadonlyMap<string, NpmPackage>> {
  return new Map([
    ...await packagesOf([config, `${root}/main.ts`]),
    ...await packagesOf(pageEntry),
  ]);
}

export function pinnedRuntimes(): Runtime[] {
  const text = Deno.readTextFileSync(`${root}/scripts/packing/runtimes.txt`);
  return [...text.matchAll(/^(\w+) (\S+) (\S+)/gm)].map((
    [, architecture = "", version = "", sha256 = ""],
  ) => ({ architecture, version, sha256 }));
}

async function packagesOf(entry: readonly string[]): Promise<Map<string, NpmPackage>> {
  const graph: {
    readonly modules: readonly { readonly npmPackage?: string }[];
    readonly npmPackages: Readonly<Record<string, NpmPackage>>;
  } = JSON.parse(await mustRun([Deno.execPath(), "info", "--json", ...entry]));
  const ids = new Set(graph.modules.flatMap(({ npmPackage }) => npmPackage ?? []));
  const packages = new Map<string, NpmPackage>();
  for (const id of ids) {
    const found = graph.npmPackages[id];
    if (found === undefined) throw new Error(`deno info does not describe the package ${id}`);
    packages.set(id, found);
    for (const dependency of found.dependencies) ids.add(dependency);
  }
  return packages;
}
