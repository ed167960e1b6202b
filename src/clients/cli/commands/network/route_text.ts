import type { RouteView } from "../../../../protocol/schema/mod.ts";
import { formatTable } from "../../table.ts";
import type { Names } from "./endpoint_rows.ts";

/** A table of routes. */
export function formatRoutes(routes: readonly RouteView[], names: Names): string {
  return formatTable(
    ["NETWORK", "PREFIX", "VIA", "NODE", "STATE"],
    routes.map((route) => [
      names.get(route.networkId) ?? route.networkId,
      route.prefix,
      formatVia(route),
      names.get(route.nodeId) ?? route.nodeId,
      route.state,
    ]),
  );
}

/** No name of a workload has parentheses. */
function formatVia({ via, kind, keepsSource }: RouteView): string {
  return via ?? (kind === "pods" ? "(pods)" : keepsSource ? "(host, keeps source)" : "(host)");
}
