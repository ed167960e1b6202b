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
