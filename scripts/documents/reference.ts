/**
 * Writes the pages of the manual that are made from the code: run `scripts/reference`.
 *
 * @module
 */
import { apiPage } from "./api_page.ts";
import { cliPage } from "./cli_page.ts";

/** The function that makes each page, by the page's path in the repository. */
export const REFERENCE_PAGES: Readonly<Record<string, () => string>> = {
  "docs/reference/cli.md": cliPage,
  "docs/reference/api.md": apiPage,
};

if (import.meta.main) {
  for (const [path, page] of Object.entries(REFERENCE_PAGES)) {
    Deno.writeTextFileSync(new URL(`../../${path}`, import.meta.url), page());
  }
}
