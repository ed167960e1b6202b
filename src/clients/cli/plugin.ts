import { AgentClient } from "./api/client.ts";
import { HttpTextError } from "./api/http_text.ts";
import { CommandError, NotRunningError, RefusedError } from "./errors.ts";
import { EXIT_CODES } from "./exit.ts";
import type { Ports } from "./ports.ts";

/**
 * The entry of the plugin for CNI and netavark. Only the script of `agent cni install` calls it.
 *
 * @param words `--state-dir DIR --run-dir DIR --`, then the runtime's arguments
 */
export async function pluginMain(
  words: readonly string[],
  { process, version }: Ports,
): Promise<number> {
  const [, , , runDir, end, ...args] = words;
  if (runDir === undefined || end !== "--") {
    throw new CommandError(
      EXIT_CODES.usage,
      "The plugin is meant to be called by container runtimes. See `agent cni --help`",
    );
  }
  const { runPlugin } = await import("../cni/mod.ts");
  const input = args[0] === "info" ? "" : process.readText("-");
  const warn = (text: string) => void process.stderr.write(`agent: ${text}\n`);
  const host = { agent: new AgentClient(runDir), version, isTransient, isNameTaken, warn };
  const { exitCode, output } = await runPlugin({ args, env: process.environment(), input }, host);
  if (output !== null) process.stdout.write(`${JSON.stringify(output)}\n`);
  return exitCode;
}

function isNameTaken(error: unknown): boolean {
  return error instanceof RefusedError && error.problem.code === "name-taken";
}

function isTransient(error: unknown): boolean {
  // An answer breaks off when the agent ends during a request.
  return error instanceof NotRunningError || error instanceof HttpTextError ||
    error instanceof CommandError && error.exitCode === EXIT_CODES.unavailable;
}
