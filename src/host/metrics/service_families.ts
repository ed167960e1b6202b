import type { Observation } from "../../health/mod.ts";
import { family, type Sample } from "./exposition.ts";

/** Maximum number of services that have series. Those with the fewest ready replicas come first. */
const MAX_SERIES = 256;

/** The metrics of services. Only the leader has them. */
export function* ofServices({ services = [], networks = [] }: Observation): Iterable<string> {
  const names = new Map(networks.map(({ id, name }) => [id, name]));
  const shown = services.filter(({ addresses }) => addresses.length === 0).map((
    { name, networkId, replicas },
  ) => ({
    labels: { network: names.get(networkId) ?? networkId, service: name },
    all: replicas.length,
    ready: replicas.filter(({ state }) => state === "ready").length,
  })).sort((one, other) => one.ready - other.ready).slice(0, MAX_SERIES);
  if (shown.length === 0) return;
  yield family(
    "service_replicas",
    "Replicas of a service.",
    ...shown.map(({ all, labels }): Sample => [all, labels]),
  );
  yield family(
    "service_ready_replicas",
    "Replicas of a service that are ready.",
    ...shown.map(({ ready, labels }): Sample => [ready, labels]),
  );
}

/** The metrics of routes with standby routers. Only the leader has them. */
export function* ofStandbys({ routes = [], nodes = [] }: Observation): Iterable<string> {
  const shown = routes.filter(({ standbys }) => standbys).slice(0, MAX_SERIES);
  if (shown.length === 0) return;
  const alive = new Set(nodes.filter((node) => node.alive).map(({ id }) => id));
  yield family(
    "route_attached_routers",
    "Attached routers whose hosts are sending heartbeats, for each route with standbys.",
    ...shown.map((route): Sample => [
      [route, ...route.standbys ?? []].filter(({ nodeId, state }) =>
        state === "open" && alive.has(nodeId)
      ).length,
      { prefix: route.prefix },
    ]),
  );
  yield family(
    "route_taken_over",
    "1 if a standby router has taken over the route.",
    ...shown.map((
      { prefix, standbys = [] },
    ): Sample => [Number(standbys.some(({ tookOver }) => tookOver)), { prefix }]),
  );
}
