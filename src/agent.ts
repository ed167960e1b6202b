/**
 * Composes the program from its parts. Heavy parts (certificates, TLS, the API, the data plane) are loaded
 * only for commands that need them: `agent exec` and `agent --version` do not.
 *
 * @module
 */
import { AGENT_VERSION, agentCommit } from "./agent/version.ts";
import {
  dropTrustEnvironment,
  endProcess,
  type ExecHost,
  main,
  systemProcess,
} from "./clients/cli/mod.ts";
import { claimSignals } from "./lib/sys/processes/signals.ts";

/** Runs the command in the arguments, and ends the process with its exit code. */
export async function runAgent(args: readonly string[]): Promise<never> {
  claimSignals();
  restoreHome();
  dropTrustEnvironment();
  const code = await main(args, {
    process: systemProcess,
    version: AGENT_VERSION,
    commit: agentCommit(),
    lifecycle: async () => (await import("./agent/lifecycle_port.ts")).lifecycle,
    execHost: loadExecHost,
  });
  return endProcess(code);
}

/** `scripts/packing/stub.sh` hides `HOME` from the runtime. Its note is `=` and the value, or empty if `HOME` was unset. */
function restoreHome(): void {
  const note = Deno.env.get("AGENT_CALLER_HOME");
  Deno.env.delete("AGENT_CALLER_HOME");
  if (note === "") Deno.env.delete("HOME");
  else if (note !== undefined) Deno.env.set("HOME", note.slice(1));
}

async function loadExecHost(): Promise<ExecHost> {
  const { becomeCommand, BlockingUnixStream, ...sys } = await import("./lib/sys/mod.ts");
  const { prepareWorkload } = await import("./host/netns/mod.ts");
  return {
    becomeCommand: (options) =>
      becomeCommand({
        ...options,
        prepare: () => {
          using namespace = sys.openCurrentNamespace();
          prepareWorkload(namespace);
          options.prepare();
        },
      }),
    connectUnix: (path) => BlockingUnixStream.connect(path),
    useResolvConf: sys.useResolvConf,
  };
}
