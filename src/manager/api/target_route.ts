import { walk } from "../../base/mod.ts";
import type { Endpoint, Network } from "../../model/mod.ts";
import { ApiProblem, type Route } from "../../protocol/http/mod.ts";
import { ipv6AddressOf, siteOf } from "../../protocol/mod.ts";
import { targetGroups, targetQuery } from "../../protocol/schema/discovery.ts";
import { nothing } from "../../protocol/schema/parts.ts";
import { type ClusterContext, clusterRoute } from "./cluster_context.ts";
import type { View } from "./control.ts";

/** `GET /v1/targets`. Every manager answers: after a refusal, Prometheus would keep the last list of a former leader for ever. */
export const listTargets: Route<ClusterContext> = clusterRoute({
  method: "GET",
  path: "/v1/targets",
  operationId: "listTargets",
  summary: "List all workloads for Prometheus `http_sd_configs`; each manager serves its own " +
    "copy of the state",
  access: "operator",
  scope: "cluster",
  status: 200,
  problems: ["not-found"],
  body: nothing,
  query: targetQuery,
  reply: targetGroups,
  handle: ({ context: { control: { state } }, query: { network: wanted, name, port } }) => {
    const networks = [...state.networks.values()].filter((one) =>
      [undefined, one.id, one.name].includes(wanted)
    );
    if (wanted !== undefined && networks.length === 0) {
      throw new ApiProblem("not-found", `There is no network ${wanted}`);
    }
    const isMeant = (one: Endpoint): boolean =>
      one.isSpare !== true &&
      (name === undefined || one.name === name || one.aliases.includes(name));
    const body = networks.flatMap((network) =>
      walk(state.endpointsOf(network.id)).filter(isMeant).map((endpoint) => ({
        targets: [port === undefined ? endpoint.ip : `${endpoint.ip}:${port}`],
        labels: labelsOf(state, network, endpoint),
      }))
    );
    return Promise.resolve({ body });
  },
});

function labelsOf(
  state: View["state"],
  network: Network,
  { id, name, aliases, nodeId, ip, isHost }: Endpoint,
): Record<string, string> {
  const node = state.nodes.get(nodeId);
  const all = {
    network: network.name,
    name: name ?? "",
    aliases: ["", ...aliases, ""].join(),
    node: node?.facts.hostname ?? nodeId,
    site: siteOf(node ?? {}),
    kind: isHost ? "host" : "workload",
    endpoint_id: id,
    ip6: ipv6AddressOf(network, ip) ?? "",
  };
  return Object.fromEntries(
    Object.entries(all).map(([key, value]) => [`__meta_agent_${key}`, value]),
  );
}
