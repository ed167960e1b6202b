/** Hosts close subnets, and the routes and ranges of their own networks. They are asked first what they would lose. */
import { Cidr, type Id } from "../../../base/mod.ts";
import type {
  ClosingPrefix,
  Command,
  CommandBodies,
  Network,
  NetworkRoute,
} from "../../../model/mod.ts";
import { ApiProblem, assertOwn, type Route } from "../../../protocol/http/mod.ts";
import {
  closingRanges,
  describeUses,
  knowEachOther,
  setsSource,
  spokeOf,
} from "../../../protocol/mod.ts";
import { nothing } from "../../../protocol/schema/parts.ts";
import { closingPrefixes, closingSubject } from "../../../protocol/schema/prefix_uses.ts";
import { isAllowed } from "../../state/mod.ts";
import { type ClusterCall, type ClusterContext, clusterRoute, Found } from "../cluster_context.ts";
import type { View } from "../control.ts";

/** A command, and what it closes. */
export interface Closing {
  /** Absent: the caller has tried it. */
  readonly command?: Command;
  readonly prefixes: readonly ClosingPrefix[];
  /** Those that one host is to have, as it is to have them. Empty: it closes nothing. */
  readonly prefixesFor?: (nodeId: Id) => readonly ClosingPrefix[];
}

/** What hosts may close for a new network. A subnet inside the pool is never refused: see `subnets/advice.ts`. */
export function closingOf(
  { subnet, addedSubnets = [], kubernetes }: Pick<
    CommandBodies["network.create"],
    "subnet" | "addedSubnets" | "kubernetes"
  >,
  addressPool: string,
): readonly ClosingPrefix[] {
  const isOutside = (prefix: string) => {
    try {
      return !Cidr.parse(addressPool).overlaps(Cidr.parse(prefix));
    } catch {
      // The state says what is wrong with it.
      return false;
    }
  };
  return [
    ...[subnet ?? [], addedSubnets].flat().filter(isOutside).map((
      prefix,
    ) => ({ prefix, role: "subnet" } as const)),
    ...kubernetes ? closingRanges(kubernetes) : [],
  ];
}

/** The prefixes that hosts would close if a network got these further subnets. */
export function closingOfGrowth(
  state: View["state"],
  network: Network | undefined,
  asked: readonly string[] = [],
): readonly ClosingPrefix[] {
  const addedSubnets = asked.filter((one) => !network?.addedSubnets?.includes(one));
  return closingOf({ addedSubnets }, state.settings.addressPool);
}

/** Whether a host gets a route of its network. One of a spoke lacks those of other spokes. */
export function knowsRoute(
  { nodes }: View["state"],
  hostId: Id,
  { nodeId }: Pick<NetworkRoute, "nodeId">,
): boolean {
  return knowEachOther(spokeOf(nodes.get(hostId)), spokeOf(nodes.get(nodeId)));
}

/** What a route closes on a host that is on its network. A router with a fixed source keeps its way to the prefix. */
export function closedByRoute(route: Omit<NetworkRoute, "networkId">, hostId: Id): ClosingPrefix[] {
  if (setsSource(route, hostId)) return [];
  const { prefix, nodeId, via, to, standbys = [] } = route;
  const isRouter = nodeId === hostId || standbys.some((one) => one.nodeId === hostId);
  return [{ prefix, role: via === null && to === undefined && isRouter ? "own-lan" : "route" }];
}

/**
 * Refuses a command that would cut off something in use, unless the request forces it. It leaves a command that the state
 * would reject or has carried out to the state, whose answer is more exact.
 *
 * @throws {ApiProblem} `subnet-in-use-on-host`
 */
export async function requireUnused(
  { context, query }: ClusterCall<unknown, { readonly force?: string | undefined }>,
  { command, prefixes, prefixesFor = () => prefixes }: Closing,
): Promise<void> {
  if (prefixes.length === 0 || query.force === "true" || context.answered !== undefined) return;
  const leader = context.control.leader();
  if (command && !(await leader.read()).state.wouldChange(command)) return;
  const uses = await leader.surveyPrefixes(prefixesFor);
  const { state } = await leader.read();
  // The addresses of members stay open.
  const lost = uses.filter(({ kind, prefix }) =>
    kind === "route" || !state.isMemberAddress(`${Cidr.parse(prefix).address}`)
  ).map((use) => {
    // A host names a prefix by its place in its own list.
    const asked = prefixesFor(state.nodeByName(use.hostname)?.id ?? "")[use.index];
    return {
      ...use,
      index: asked ? prefixes.findIndex((one) => one.prefix === asked.prefix) : use.index,
    };
  });
  const reason = describeUses(prefixes, lost);
  if (reason !== null) throw new ApiProblem("subnet-in-use-on-host", reason);
}

/** `GET /v1/nodes/{node}/closing`. */
export const listClosingPrefixes: Route<ClusterContext> = clusterRoute({
  method: "GET",
  path: "/v1/nodes/{node}/closing",
  operationId: "listClosingPrefixes",
  summary: "List the prefixes that a node would block if the host joined a network; workers can " +
    "query only themselves",
  access: "operatorOrOwn",
  scope: "cluster",
  status: 200,
  problems: ["not-found"],
  body: nothing,
  query: closingSubject,
  reply: closingPrefixes,
  handle: async (call) => {
    const view = await call.context.control.leader().read();
    const found = new Found(view, call);
    const node = found.must(found.node(call.param, { in: "path", field: "node" }).object);
    assertOwn(call.context.principal, node.id, "list the prefixes");
    const { state } = view;
    const name = call.query.network ?? "";
    const network = state.networks.get(name) ?? state.networkByName(name);
    // The request for the endpoint says why it is refused.
    if (network === undefined || !isAllowed(network.allowedNodes, node)) {
      return { body: { items: [] } };
    }
    const routes = state.routes(network.id).filter((route) =>
      !route.isPods && knowsRoute(state, node.id, route)
    );
    const items = [
      ...network.kubernetes ? closingRanges(network.kubernetes) : [],
      ...routes.flatMap((route) => closedByRoute(route, node.id)),
    ];
    return { body: { items } };
  },
});
