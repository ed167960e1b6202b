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

/** Runs the command in the arguments, and ends the process with its exit code. */
export async function runAgent(args: readonly string[]): Promise<never> {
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

async function loadExecHost(): Promise<ExecHost> {
  const { becomeCommand, BlockingUnixStream, ...sys } = await import("./lib/sys/mod.ts");
  const { prepareWorkload } = await import("./agent/setup/workload_namespace.ts");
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
