/**
 * The licences of all that the program's file holds, besides the project's own code.
 *
 * @module
 */
import { type NpmPackage, pinnedRuntimes } from "./bundled.ts";
import { mustRun, root } from "./commands.ts";

/** One text with all of them. @throws when a package has no licence */
export async function licencesText(packages: readonly NpmPackage[]): Promise<string> {
  const sections = new Map(packages.map((one) => [`${one.name} ${one.version}`, noticesOf(one)]));
  const runtime = (await mustRun([`${root}/scripts/setup`, "--runtime-licence"])).trim();
  const versions = pinnedRuntimes().map((one) => `${one.version} for ${one.architecture}`);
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

function noticesOf({ name, localPath }: NpmPackage): string {
  const files = [...Deno.readDirSync(localPath)].map((entry) => entry.name)
    .filter((file) => /^(licen[cs]e|copying|(copyright)?notice)/i.test(file)).sort();
  if (files.length === 0) throw new Error(`the package ${name} has no licence in ${localPath}`);
  return files.map((file) => Deno.readTextFileSync(`${localPath}/${file}`).trim()).join("\n\n")
    .replaceAll("\r\n", "\n");
}
