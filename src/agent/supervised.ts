import { AgentClient } from "../clients/cli/mod.ts";
import { pathsOf } from "../host/files/mod.ts";
import { becomeInstalled, judge, RESTART_CODE, trialOfProcess } from "../host/upgrade/mod.ts";
import { createLogger } from "../lib/sys/mod.ts";
import { type DaemonOptions, runDaemon } from "./daemon.ts";
import { AGENT_VERSION } from "./version.ts";

/** Runs the agent, or the judge of a new program. Resolves with the exit code. */
export async function runAgentOrJudge(
  options: DaemonOptions,
  notifySocket: string | undefined,
): Promise<number> {
  const client = new AgentClient(options.runDir);
  const verdict = await judge({
    stateDir: options.stateDir,
    socket: pathsOf(options).socket,
    version: AGENT_VERSION,
    logger: createLogger({ level: options.logLevel, files: pathsOf(options) }),
    look: async () => ({ status: await client.status(), attachments: await client.attachments() }),
    onBegin: (version) => options.onWaiting?.(`Version ${version} is on trial`),
  });
  // `init --foreground` and `join --foreground` cannot be repeated with a different program.
  const isService = notifySocket !== undefined && !Deno.args.includes("--foreground");
  const code = verdict ?? await runDaemon({ ...options, isService });
  return code === RESTART_CODE && trialOfProcess() === null ? becomeInstalled(notifySocket) : code;
}
