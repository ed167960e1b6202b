import type { AgentClient } from "../../api/client.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import { argument, command, repeatedOption } from "../../command.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, reference } from "../../options.ts";
import { print } from "../../print.ts";
import { namesOf } from "./endpoint_rows.ts";
import { formatNetwork } from "./network_text.ts";

/** `--allow-unguarded NODE`, for creating and updating networks. */
export const allowUnguarded = repeatedOption(
  "--allow-unguarded",
  reference("NODE"),
  "A host that may have the network even if its kernel cannot guard it; can be given several times.",
);

/** `agent network update NETWORK` */
export const update = command("update", {
  brief: "Change on which hosts a network may be unguarded.",
  description:
    "Changes which hosts may have a network although their kernels cannot guard it. Without this, a host whose kernel lacks nf_tables refuses the network, and agent status there explains the risk.",
  examples: ["agent network update shop --allow-unguarded host3"],
  parameters: {
    ...client,
    network: argument(reference("NETWORK"), "Id or name."),
    allowed: allowUnguarded,
    refused: repeatedOption(
      "--refuse-unguarded",
      reference("NODE"),
      "A host that may no longer have it unguarded; can be given several times.",
    ),
  },
  run: async (ports, { runDir, format, network, allowed, refused }) => {
    const agent = await clusterClient(ports, runDir);
    const before = await agent.network(network);
    const added = await idsOf(agent, allowed);
    const removed = await idsOf(agent, refused);
    const unguardedNodes = [...new Set([...before.unguardedNodes, ...added])]
      .filter((id) => !removed.includes(id));
    const view = await agent.updateNetwork(before, { unguardedNodes });
    const nodes = format === "json" ? [] : await agent.nodes();
    print(ports, format, view, () => formatNetwork(view, namesOf([], nodes)));
    return EXIT_CODES.ok;
  },
});

/** Ids of nodes, by id or hostname: the API takes only ids here, but users know hostnames. */
export async function idsOf(
  agent: AgentClient,
  names: readonly string[],
): Promise<readonly string[]> {
  const nodes = await Promise.all(names.map((name) => agent.node(name)));
  return nodes.map(({ id }) => id);
}
