import { growthWarnings } from "../../../../protocol/mod.ts";
import type { NetworkView } from "../../../../protocol/schema/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import type { Ports } from "../../ports.ts";
import { note } from "../../print.ts";
import { noteStaleFiles } from "../device/device_notes.ts";

/** Says what the subnets of `--grow` and `--add-subnet` still need. @param network after the update */
export async function warnOfGrowth(
  ports: Ports,
  agent: AgentClient,
  network: NetworkView,
  { grow, addedSubnets }: { readonly grow: boolean; readonly addedSubnets: readonly string[] },
): Promise<void> {
  // The leader appends the subnet that it chooses.
  const added = [...addedSubnets, ...grow ? network.addedSubnets?.slice(-1) ?? [] : []];
  for (const warning of growthWarnings(network, added, await agent.routes(network.id))) {
    note(ports, warning);
  }
  await noteStaleFiles(ports, agent, await agent.network(network.id));
}
