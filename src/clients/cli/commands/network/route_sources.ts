/** What users must know about routes with a fixed source. */
import type { NetworkView, NodeView, RouteView } from "../../../../protocol/schema/mod.ts";

/** What changes for the partners of these routes when a node is removed, each as a warning. */
export function lostSourceWarnings(
  { id, hostname }: Pick<NodeView, "id" | "hostname">,
  routes: readonly RouteView[],
): string[] {
  return routes.flatMap((route) => {
    const routers = [route, ...route.standbys ?? []];
    const source = routers.find(({ nodeId }) => nodeId === id)?.source;
    if (source === undefined) return [];
    const others = routers.filter(({ nodeId }) => nodeId !== id).map((one) => one.source);
    return `Warning: ${hostname} routes ${route.prefix} with the source ${source}. ` +
      (others.length === 0
        ? "The route is deleted with the node. Its traffic then leaves as ordinary egress, " +
          "with the address of each workload's host."
        : `Without the node, that traffic leaves only with ${others.join(" or ")}.`);
  });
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
