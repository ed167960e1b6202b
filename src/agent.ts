/**
 * Composes the program from its parts. Heavy parts (certificates, TLS, the API, the data plane) are loaded
 * only for commands that need them: `agent exec` and `agent --version` do not.
 *
 * @module
 */
import { AGENT_VERSION } from "./agent/version.ts";
import { endProcess, type ExecHost, main, systemProcess } from "./clients/cli/mod.ts";

/** Runs the command in the arguments, and ends the process with its exit code. */
export async function runAgent(args: readonly string[]): Promise<never> {
  const code = await main(args, {
    process: systemProcess,
    version: AGENT_VERSION,
    lifecycle: async () => (await import("./agent/lifecycle_port.ts")).lifecycle,
    execHost: loadExecHost,
  });
  return endProcess(code);
}

/** Variables that the single file sets for the program. A workload must not inherit them. */
const OWN_VARIABLES = new Set([
  "AGENT_EXECUTABLE",
  "DENO_DIR",
  "DENO_NO_UPDATE_CHECK",
  "DENO_DISABLE_NODE_SHIM",
]);

function withoutOwnVariables(env: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(env).filter(([name]) => !OWN_VARIABLES.has(name)));
}

async function loadExecHost(): Promise<ExecHost> {
  const { becomeCommand, BlockingUnixStream, ...sys } = await import("./lib/sys/mod.ts");
  const { prepareWorkload } = await import("./agent/setup/workload_namespace.ts");
  return {
    becomeCommand: (options) =>
      becomeCommand({
        ...options,
        env: withoutOwnVariables(options.env),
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
