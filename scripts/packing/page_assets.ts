/**
 * Puts the dashboard's page into the bundled program, so that the repository has no generated file.
 *
 * @module
 */

import { root } from "./commands.ts";

const folder = `${root}/src/clients/dashboard/page/`;

/** The arguments by which Deno finds the page's modules. */
export const pageEntry: readonly string[] = [`--config=${folder}deno.json`, `${folder}main.tsx`];

/** The command that prints the page's script. */
export const bundlePage: readonly string[] = [
  ...[Deno.execPath(), "bundle", "--quiet", "--platform=browser", "--minify"],
  ...pageEntry,
];

/** The paths of all files that the page is made of. */
export function pageFiles(): string[] {
  return [...Deno.readDirSync(folder)].map(({ name }) => folder + name);
}

/** Replaces the placeholders of `src/clients/dashboard/assets.ts` in a directory of modules. */
export function embedPage(program: string, script: string): void {
  const style = Deno.readTextFileSync(`${folder}page.css`);
  if (/<\/script|<\/style|<!--/i.test(script + style)) {
    throw new Error("the page's script or style has text that would end its HTML element");
  }
  for (const { name } of Deno.readDirSync(program)) {
    const path = `${program}/${name}`;
    const filled = Deno.readTextFileSync(path)
      .replace('"@PAGE_SCRIPT@"', () => JSON.stringify(script))
      .replace('"@PAGE_STYLE@"', () => JSON.stringify(style));
    Deno.writeTextFileSync(path, filled);
  }
}
