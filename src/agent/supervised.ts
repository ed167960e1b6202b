import { AgentClient } from "../clients/cli/mod.ts";
import { pathsOf } from "../host/files/mod.ts";
import { guarded, judge, restartIfAsked } from "../host/upgrade/mod.ts";
import { createLogger } from "../lib/sys/mod.ts";
import { type DaemonOptions, runDaemon } from "./daemon.ts";
import { AGENT_VERSION } from "./version.ts";

/** Runs the agent, or the judge of a new program. Resolves with the exit code. */
export async function runAgentOrJudge(
  options: DaemonOptions,
  { socket, tell }: { readonly socket?: string | undefined; tell(state: string): void },
): Promise<number> {
  const client = new AgentClient(options.runDir);
  const logger = createLogger({ level: options.logLevel, files: pathsOf(options) });
  const host = { ...options, version: AGENT_VERSION, logger, notify: tell };
  const verdict = await judge({
    ...host,
    socket: pathsOf(options).socket,
    look: async () => ({ status: await client.status(), attachments: await client.attachments() }),
    onBegin: (version) => options.onWaiting?.(`Version ${version} is on trial`),
  });
  // `init --foreground` and `join --foreground` cannot be repeated with a different program.
  const isService = socket !== undefined && !Deno.args.includes("--foreground");
  const run = (onStarted: () => void) => runDaemon({ ...options, isService, onStarted });
  return restartIfAsked(verdict ?? await guarded(host, { socket, isService }, run), socket);
}
