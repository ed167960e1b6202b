import type { AgentClient } from "../../api/client.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import { isUnknownToAgent } from "../../api/version_mismatch.ts";
import { command, flag, severalArguments } from "../../command.ts";
import { RefusedError } from "../../errors.ts";
import { client, reference } from "../../options.ts";
import { removeEach } from "../../remove.ts";

/** `agent network rm` */
export const rm = command("rm", {
  brief: "Remove networks, along with their routes.",
  description: "Without --force, a network must have no endpoints.",
  examples: ["agent network rm shop", "agent network rm --force pr-42"],
  parameters: {
    ...client,
    networks: severalArguments(reference("NETWORK"), "Network names or IDs."),
    force: flag(
      "--force",
      "Also remove the endpoints. Their workloads keep running, but lose their interfaces.",
    ),
  },
  run: async (ports, { runDir, format, networks, force }) => {
    const agent = await clusterClient(ports, runDir);
    return removeEach(
      ports,
      format,
      networks,
      (network) => force ? removeWithEndpoints(agent, network) : agent.deleteNetwork(network),
    );
  },
});

async function removeWithEndpoints(agent: AgentClient, network: string): Promise<void> {
  try {
    await agent.deleteNetwork(network, { force: true });
  } catch (error) {
    if (!isUnknownToAgent(error) && !hasCode(error, "upgrade-needed")) throw error;
    await removeOneByOne(agent, network);
  }
}

/** For managers before 0.10.0. It removes no endpoint if something else prevents the network's removal. */
async function removeOneByOne(agent: AgentClient, network: string): Promise<void> {
  try {
    return await agent.deleteNetwork(network);
  } catch (error) {
    if (!hasCode(error, "in-use") || !error.message.includes(" has endpoints ")) throw error;
  }
  for (const { id } of await agent.endpoints(network)) {
    await agent.deleteEndpoint(id, { force: true }).catch((error: unknown) => {
      if (!hasCode(error, "not-found")) throw error;
    });
  }
  await agent.deleteNetwork(network);
}

function hasCode(error: unknown, code: RefusedError["problem"]["code"]): error is RefusedError {
  return error instanceof RefusedError && error.problem.code === code;
}
