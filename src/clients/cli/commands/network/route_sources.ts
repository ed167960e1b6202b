/** What users must know about routes with a fixed source. */
import { projectedRoutersOf } from "../../../../protocol/mod.ts";
import type {
  NetworkView,
  NodeView,
  ProjectionView,
  RouteView,
} from "../../../../protocol/schema/mod.ts";

/** A router of a route. */
interface Router {
  /** Undefined: it is not known. */
  readonly nodeId: string | undefined;
  readonly source?: string | undefined;
}

/** A node that is about to be removed. */
type Departing = Pick<NodeView, "id" | "hostname">;

/** What changes for the partners of these routes when a node is removed, each as a warning. */
export function lostSourceWarnings(node: Departing, routes: readonly RouteView[]): string[] {
  return routes.flatMap((route) =>
    warningsOfRoute(node, route.prefix, [route, ...route.standbys ?? []])
  );
}

/** Warns about fixed sources from a host's own projection, because a worker may not list routes. It covers the networks that the host is attached to. */
export function ownSourceWarnings(hostname: string, { node, networks }: ProjectionView): string[] {
  return networks.flatMap(({ routes = [], endpoints }) =>
    routes.flatMap((route) => {
      const routers = projectedRoutersOf(route).filter(({ source }) => source !== undefined)
        .map(({ nodeId, endpointId, source }) => ({
          nodeId: nodeId ?? endpoints.find(({ id }) => id === endpointId)?.nodeId,
          source,
        }));
      return warningsOfRoute({ id: node.id, hostname }, route.prefix, routers);
    })
  );
}

function warningsOfRoute(
  { id, hostname }: Departing,
  prefix: string,
  routers: readonly Router[],
): string[] {
  const source = routers.find(({ nodeId }) => nodeId === id)?.source;
  if (source === undefined) return [];
  const others = routers.filter(({ nodeId }) => nodeId !== id).map((one) => one.source);
  const outcome = others.length === 0
    ? "The route is deleted with the node. Its traffic then leaves as ordinary egress, " +
      "with the address of each workload's host."
    : `Without the node, that traffic leaves only with ${others.join(" or ")}.`;
  return [`Warning: ${hostname} routes ${prefix} with the source ${source}. ${outcome}`];
}

/** Says that a route is exempt from its network's restrictions on egress. Null: it has no source, or there are none. */
export function egressNote(
  { prefix, source }: RouteView,
  { name, egress, internal }: NetworkView,
): string | null {
  if (source === undefined || (egress === undefined && !internal)) return null;
  return `${
    internal ? "--internal does" : `The egress rules of ${name} do`
  } not apply to a route. ` +
    `To restrict access to ${prefix}, use --default deny and rules with --to ${prefix}.`;
}
