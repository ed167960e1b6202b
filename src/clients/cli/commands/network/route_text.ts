import type { RouteView } from "../../../../protocol/schema/mod.ts";
import { formatTable } from "../../table.ts";
import type { Names } from "./endpoint_rows.ts";

/** A table of routes, with a line for each router. */
export function formatRoutes(routes: readonly RouteView[], names: Names): string {
  const hasRoles = routes.some(({ standbys }) => standbys);
  const hasMapped = routes.some(({ to }) => to !== undefined);
  const hasSources = routes.some(({ source }) => source !== undefined);
  const rowOf = (route: RouteView, role: string): string[] => [
    names.get(route.networkId) ?? route.networkId,
    route.prefix,
    formatVia(route),
    names.get(route.nodeId) ?? route.nodeId,
    route.state,
    ...hasRoles ? [role] : [],
    ...hasMapped ? [route.to ?? "-"] : [],
    ...hasSources ? [route.source ?? "-"] : [],
  ];
  return formatTable(
    [
      "NETWORK",
      "PREFIX",
      "VIA",
      "NODE",
      "STATE",
      ...hasRoles ? ["ROLE"] : [],
      ...hasMapped ? ["TO"] : [],
      ...hasSources ? ["SOURCE"] : [],
    ],
    routes.flatMap((route) => [
      rowOf(route, "first"),
      ...(route.standbys ?? []).map((one) =>
        rowOf({ ...route, ...one }, one.tookOver ? "standby, took over" : "standby")
      ),
    ]),
  );
}

/** No name of a workload has parentheses. */
function formatVia({ via, kind, keepsSource }: RouteView): string {
  return via ?? (kind === "pods" ? "(pods)" : keepsSource ? "(host, keeps source)" : "(host)");
}
