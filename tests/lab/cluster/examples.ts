/** Runs the commands of the manual and of `examples` as they stand. */
import { fileURLToPath } from "node:url";
import { AGENT, type ClusterHost } from "./cluster.ts";

export const ROOT = fileURLToPath(new URL("../../../", import.meta.url));

/** The code blocks of a page that are in one language. */
export function blocksOf(page: string, language = "sh"): string[] {
  const block = new RegExp(`^\`\`\`${language}\n([^]*?)^\`\`\``, "gm");
  return [...Deno.readTextFileSync(ROOT + page).matchAll(block)].map(([, text]) => text);
}

/** Gives a host a copy of an example. Returns the lines with which a script there begins. */
export async function copyExample(host: ClusterHost, name: string): Promise<string> {
  await host.sh(
    `cp -r ${ROOT}examples/${name} /run/example && mkdir /run/bin && ln -s ${AGENT} /run/bin/agent`,
  );
  return "set -e; cd /run/example; PATH=/run/bin:$PATH\n";
}
