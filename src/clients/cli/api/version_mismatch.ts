/**
 * Between `agent install` and the restart, commands are newer than the agent that they talk to. The versions are compared
 * only after a command has failed in a way that this would explain, so a command that works pays nothing.
 */
import { messageOf } from "../../../base/mod.ts";
import type { HostStatus } from "../../../model/mod.ts";
import { CommandError, isDefect, RefusedError } from "../errors.ts";
import { EXIT_CODES } from "../exit.ts";
import type { Ports } from "../ports.ts";
import { AgentClient } from "./client.ts";
import { namedLogin } from "./cluster_client.ts";

/** How long the agent may take to say its version. */
const TIMEOUT_MS = 5_000;

/** The error to show for this failure of a command: itself, unless the other end is a different version of agent. */
export async function explainMismatch(
  error: unknown,
  ports: Ports,
  runDir: string,
): Promise<unknown> {
  const isUnknown = isUnknownToAgent(error);
  if (!isUnknown && !isDefect(error)) return error;
  const status = namedLogin(ports) === undefined ? await statusIn(runDir) : null;
  const explained = (message: string) =>
    new CommandError(EXIT_CODES.failed, message, { cause: error });
  if (status !== null) {
    const order = status.agentVersion.localeCompare(ports.version, "en", { numeric: true });
    const than = `than this command (${status.agentVersion} and ${ports.version})`;
    if (order > 0) return explained(`The running agent is newer ${than}. Use the newer program`);
    // Both releases before the list of faults call themselves 0.1.0.
    if (order < 0 || status.hostFaults === undefined) {
      return explained(
        `The running agent is older ${than} and does not support this request. ` +
          "Restart the agent, for example with `systemctl restart agent`",
      );
    }
  }
  if (!isUnknown) return error;
  return explained(
    `${messageOf(error)}. The leader runs an older version of agent. Upgrade the managers`,
  );
}

/** Commands send only routes, parameters and fields that their own version knows. */
export function isUnknownToAgent(error: unknown): boolean {
  if (!(error instanceof RefusedError)) return false;
  const { code, detail } = error.problem;
  return code === "no-such-path" || code === "method-not-allowed" ||
    /^The field ".*" is not known$/.test(detail);
}

/** Null when no agent answers. */
async function statusIn(runDir: string): Promise<HostStatus | null> {
  const late = Promise.withResolvers<null>();
  const timer = setTimeout(() => late.resolve(null), TIMEOUT_MS);
  const asked = new AgentClient(runDir).status().catch(() => null);
  const status = await Promise.race([asked, late.promise]);
  clearTimeout(timer);
  return typeof status?.agentVersion === "string" ? status : null;
}
