/** Asks routers whether they have the addresses that routes are to use as their source. */
import { type Id, IpAddress } from "../../../base/mod.ts";
import type { NetworkRoute } from "../../../model/mod.ts";
import { ApiProblem } from "../../../protocol/http/mod.ts";
import { routersOf } from "../../../protocol/mod.ts";
import type { ClusterCall } from "../cluster_context.ts";
import type { View } from "../control.ts";

/** A router with the source that a request gives it. */
export interface AskedSource {
  readonly nodeId: Id;
  readonly source: string;
  /** Points to the source in the request. */
  readonly field: string;
}

/**
 * The sources of a route that its routers do not have for that prefix yet.
 *
 * @param at points to the route in the request
 */
export function newSourcesOf(
  state: View["state"],
  route: Omit<NetworkRoute, "networkId">,
  at: string = "",
): readonly AskedSource[] {
  return routersOf(route).flatMap(({ nodeId, source }, place) => {
    const isStored = (): boolean =>
      state.routesOfNode(nodeId).some((one) =>
        one.prefix === route.prefix &&
        routersOf(one).some((router) => router.nodeId === nodeId && router.source === source)
      );
    const field = place === 0 ? `${at}/source` : `${at}/standbys/${place - 1}/source`;
    return source === undefined || isStored() ? [] : { nodeId, source, field };
  });
}

/**
 * Refuses a source that its router lacks. `force` only excuses a router that does not answer. Call it for requests that the
 * state would accept, whose addresses are therefore valid.
 *
 * @throws {ApiProblem}
 */
export async function requireOwnSources(
  { context, query }: ClusterCall<unknown, { readonly force?: string | undefined }>,
  asked: readonly AskedSource[],
): Promise<void> {
  if (asked.length === 0 || context.answered !== undefined) return;
  const leader = context.control.leader();
  const { state } = await leader.read();
  for (const [source, routers] of Map.groupBy(asked, (one) => `${IpAddress.parse(one.source)}`)) {
    const answers = await leader.surveyPrefixes((id) =>
      routers.some(({ nodeId }) => nodeId === id)
        ? [{ prefix: `${source}/32`, role: "source" }]
        : []
    );
    for (const { nodeId, field } of routers) {
      const hostname = state.nodes.get(nodeId)?.facts.hostname ?? nodeId;
      const kind = answers.find((one) => one.hostname === hostname)?.kind;
      if (kind === "own-address" || (kind === undefined && query.force === "true")) continue;
      throw new ApiProblem(
        "invalid-value",
        kind === undefined
          ? `Cannot verify that ${hostname} has the address ${source}, because it does not ` +
            "respond. Try again when it is back, or add --force"
          : `${hostname} does not have the address ${source}. Add it to one of that host's ` +
            "interfaces. If a provider maps a public address to the host, use the private one",
        { field },
      );
    }
  }
}
