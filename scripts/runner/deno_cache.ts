/**
 * Fills Deno's cache with all that tests need of it, because they have no network. With a full cache this needs none either.
 *
 * @module
 */
import { inWorkDirectory, root, run } from "../packing/commands.ts";

const configs = ["deno.json", "src/clients/dashboard/page/deno.json"];

async function deno(...args: readonly string[]): Promise<void> {
  const { code, stderr } = await run([Deno.execPath(), ...args]);
  if (code === 0) return;
  const cause = stderr.replaceAll(/\s+/g, " ").trim();
  throw new Error(`could not get the project's packages from npm: ${cause}`);
}

export function fillDenoCache(): Promise<void> {
  return inWorkDirectory(async (work) => {
    for (const [index, path] of configs.entries()) {
      const install = ["install", "--quiet", `--config=${root}/${path}`];
      await deno(...install, "--frozen");
      // Each Deno process asks the registry for the versions of a package that it imports, until its cache has that list.
      // It waits for the answer only if no lock file has the package. This lock file is new, and is thrown away.
      await deno(...install, "--lockfile-only", `--lock=${work}/${index}.lock`);
    }
    // Deno fetches its bundler at the first use, and a build that is up to date does not use it.
    Deno.writeTextFileSync(`${work}/empty.js`, "");
    await deno("bundle", "--quiet", "--no-config", `${work}/empty.js`);
  });
}
