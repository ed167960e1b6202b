import { commands } from "../commands.ts";
import { COMPLETION_SCRIPTS } from "../commands/host/completions.ts";
import { formatManual } from "./manual.ts";

/** The files that are installed with the program, by their path below a prefix such as `/usr/local`. */
export function companionFiles(version: string): ReadonlyMap<string, string> {
  return new Map([
    ["share/man/man8/agent.8", formatManual(commands, version)],
    ["share/bash-completion/completions/agent", COMPLETION_SCRIPTS.bash],
    ["share/fish/vendor_completions.d/agent.fish", COMPLETION_SCRIPTS.fish],
    // zsh runs this file as the function itself when it first completes.
    ["share/zsh/site-functions/_agent", `${COMPLETION_SCRIPTS.zsh}_agent\n`],
  ]);
}
