import { oneLine, shortageOf, withoutTokens } from "../../base/mod.ts";
import { withPriority } from "../../lib/journal/mod.ts";
import { mayHaveLogin } from "./api/cluster_client.ts";
import { CommandError, isDefect, NotRunningError } from "./errors.ts";
import { EXIT_CODES } from "./exit.ts";
import { formatError } from "./layout.ts";
import { pluginMain } from "./plugin.ts";
import type { Ports } from "./ports.ts";
import { parseCommandLine } from "./usage/parse.ts";

/**
 * Executes a command line.
 *
 * @param args without the program's name
 * @returns the exit code; `exec` does not return when it succeeds
 */
export async function main(args: readonly string[], ports: Ports): Promise<number> {
  try {
    if (args[0] === "cni-plugin") return await pluginMain(args.slice(1), ports);
    return await parseCommandLine(args)(ports);
  } catch (error) {
    const hint = error instanceof NotRunningError && mayHaveLogin(ports)
      ? ". An operator login works only for cluster-wide commands, such as `agent network ls`"
      : "";
    const removal = error instanceof NotRunningError
      ? (await import("./removal_note.ts")).removalBehind(error.socket)
      : null;
    const { stderr } = ports.process;
    const text = formatError(removal ?? withoutTokens(describe(error)) + hint, stderr.columns);
    stderr.write(stderr.isJournal ? withPriority("error", text) : text);
    return exitCodeOf(error);
  }
}

function exitCodeOf(error: unknown): number {
  if (error instanceof CommandError) return error.exitCode;
  // A `JoinError`, which a short command does not load.
  const isUnanswered = error instanceof Error && "code" in error && error.code === "no-answer";
  return isUnanswered ? EXIT_CODES.unavailable : EXIT_CODES.failed;
}

/** One line for the user; for a defect of the agent, the stack trace. */
function describe(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return isDefect(error)
    ? `Internal error: ${error.stack ?? error.message}`
    : oneLine(shortageOf(error) ?? error.message).trim();
}
