import { AgentClient } from "../../api/client.ts";
import { command, flag } from "../../command.ts";
import { CommandError, NotRunningError, RefusedError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { format, runDir, stateDir } from "../../options.ts";
import type { Ports, Say } from "../../ports.ts";
import { note, print } from "../../print.ts";
import { warnOfGroupTokens } from "../cluster/admitting_tokens.ts";
import { keepRoot, noteDeparture } from "../cluster/ca_text.ts";
import { ownSourceWarnings } from "../network/route_sources.ts";

const REMOVED = "This host has already been removed from its cluster";

/** `agent leave` */
export const leave = command("leave", {
  brief: "Leave the cluster and remove all agent state from this host.",
  examples: ["agent leave", "agent leave --force"],
  parameters: {
    stateDir,
    runDir,
    format,
    keepRoot,
    force: flag(
      "--force",
      "Clean up this host even if no manager is reachable, or if it is the last manager. " +
        "Removing the last manager destroys the cluster.",
    ),
  },
  run: async (ports, { stateDir, runDir, format, keepRoot, force }) => {
    const say: Say = (step) => note(ports, step);
    // Load it first, so that the node does not leave the cluster if this program cannot clean up the host.
    const lifecycle = await ports.lifecycle();
    await lifecycle.checkLeave({ stateDir, runDir });
    const isTold = await tellCluster(new AgentClient(runDir), ports, { keepRoot }).then(
      () => true,
      async (error) => {
        const isRemoved = error instanceof NotRunningError && await hasNoNode(stateDir);
        if (!force && isRemoved) {
          const wayOut = "To clean it up, run `agent leave --force`";
          throw new CommandError(error.exitCode, `${REMOVED}. ${wayOut}`, { cause: error });
        }
        if (!force || !(error instanceof CommandError)) throw withWayOut(error);
        const reason = isRemoved ? REMOVED : error.message;
        note(ports, `Continuing without notifying the cluster: ${reason}`);
        return false;
      },
    );
    await lifecycle.leave({ stateDir, runDir }, say);
    print(
      ports,
      format,
      { left: true, clusterTold: isTold },
      () => "This host has left the cluster.\n",
    );
    return EXIT_CODES.ok;
  },
});

async function tellCluster(
  agent: AgentClient,
  ports: Ports,
  departure: { readonly keepRoot: boolean },
): Promise<void> {
  const { nodeId, role, hostname } = await agent.status();
  // A host that has not heard from a leader has no projection, and must still be able to leave.
  const projection = await agent.projection().catch(() => null);
  for (const one of projection ? ownSourceWarnings(hostname, projection) : []) note(ports, one);
  if (role === "manager") await warnOfGroupTokens(ports, agent, departure);
  note(ports, "Notifying the cluster that this node is leaving");
  await agent.removeNode(nodeId, departure);
  if (role === "manager") noteDeparture(ports, hostname, departure);
}

/** Whether the leader has confirmed that it no longer lists this host, so that `agent node rm` has nothing to remove. */
async function hasNoNode(stateDir: string): Promise<boolean> {
  const { removalIn } = await import("../../removal_note.ts");
  const cause = removalIn(stateDir)?.cause;
  return cause === "automatic" || cause === "deliberate" || cause === "unlisted";
}

/** Adds to the error how `--force` helps. */
function withWayOut(error: unknown): unknown {
  if (!(error instanceof CommandError)) return error;
  const code = error instanceof RefusedError ? error.problem.code : null;
  // The error says what to do. `agent node rm` would remove the original node.
  if (code === "node-copied") return error;
  const wayOut = code === "last-manager"
    ? "To abandon the whole cluster, run `agent leave --force`"
    : "To clean up without notifying the cluster, run `agent leave --force` here and `agent " +
      "node rm` on a manager";
  return new CommandError(error.exitCode, `${error.message}. ${wayOut}`, { cause: error });
}
