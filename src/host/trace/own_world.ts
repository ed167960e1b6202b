import { type Id, walk } from "../../base/mod.ts";
import type { Projection } from "../../model/mod.ts";
import { readinessIn } from "../../protocol/mod.ts";
import type { TraceWorld } from "../../protocol/trace/mod.ts";

/** What a host knows by itself. A projection has the hostnames of others only if the cluster has several sites. */
export function worldOfHost(
  projection: Projection | null,
  self: { readonly nodeId: Id; readonly hostname: string },
): TraceWorld {
  const networks = (projection?.networks ?? []).map((one) => ({
    ...one,
    endpoints: walk(one.endpoints),
  }));
  const named = [self, ...projection?.sites?.hosts ?? []];
  const endpoints = networks.flatMap((network) => network.endpoints);
  return {
    networks,
    onlyNodeId: self.nodeId,
    rulesOf: (networkId) => networks.find(({ id }) => id === networkId)?.rules,
    borderRulesOf: (networkId) => networks.find(({ id }) => id === networkId)?.border?.rules ?? [],
    readinessOn: () => readinessIn(projection ?? {}),
    hostnameOf: (nodeId) =>
      named.find((one) => one.nodeId === nodeId)?.hostname ??
        endpoints.find((one) => one.nodeId === nodeId)?.vtepAddress ?? nodeId,
    nodeIdOf: (name) => named.find(({ hostname }) => hostname.toLowerCase() === name)?.nodeId,
    isSilent: () => false,
  };
}
