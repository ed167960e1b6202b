import {
  formatServiceCheck,
  formatServiceIngresses,
  formatServicePort,
} from "../../../../protocol/mod.ts";
import type { ReplicaView, ServiceView } from "../../../../protocol/schema/mod.ts";
import { formatDurationMs } from "../../duration.ts";
import { formatTable } from "../../table.ts";
import type { Names } from "../network/endpoint_rows.ts";

const STATES: Readonly<Record<ReplicaView["state"], string>> = {
  "ready": "ready",
  "starting": "starting: it has not passed its checks yet",
  "unhealthy": "unhealthy, says Docker",
  "check-failed": "fails the check",
  "unchecked": "the check has no result yet",
  "paused": "paused",
  "stopping": "stopping",
  "drained": "drained",
  "silent": "its host does not report",
  "unreachable": "its host does not answer",
};

/** A table of services, and one of their replicas. */
export function formatServices(services: readonly ServiceView[], names: Names): string {
  const nameOf = (id: string): string => names.get(id) ?? id;
  const table = formatTable(
    ["NETWORK", "SERVICE", "ADDRESS", "PORTS", "READY", "OPTIONS"],
    services.map((service) => [
      nameOf(service.networkId),
      service.name,
      service.ip,
      service.ports.map(formatServicePort).join(","),
      service.addresses.length > 0
        ? "-"
        : `${
          service.replicas.filter(({ state }) => state === "ready").length
        }/${service.replicas.length}`,
      formatOptions(service),
    ]),
  );
  const replicas = services.flatMap(({ name, networkId, replicas }) =>
    replicas.map((one) => [
      `${name}.${nameOf(networkId)}`,
      one.name ?? one.endpointId,
      one.ip,
      nameOf(one.nodeId),
      one.isBackend ? "yes" : "no",
      STATES[one.state] ?? one.state,
    ]).sort()
  );
  if (replicas.length === 0) return table;
  return `${table.trimEnd()}\n\n${
    formatTable(["SERVICE", "REPLICA", "ADDRESS", "NODE", "USED", "STATE"], replicas)
  }`;
}

/** As `agent service add` takes them. */
function formatOptions(
  { published, check, prefer, failsClosed, affinity, keepsSource, addresses }: ServiceView,
): string {
  return [
    ...(check === null ? [] : [`--check ${formatServiceCheck(check)}`]),
    ...(check?.host ? [`--check-host ${check.host}`] : []),
    ...(check?.intervalMs ? [`--check-interval ${formatDurationMs(check.intervalMs)}`] : []),
    ...(check?.timeoutMs ? [`--check-timeout ${formatDurationMs(check.timeoutMs)}`] : []),
    ...formatServiceIngresses(published).map((one) => `--publish ${one}`),
    ...(keepsSource ? ["--keep-source"] : []),
    ...(prefer === null ? [] : [`--prefer ${prefer}`]),
    ...(failsClosed ? ["--fail-closed"] : []),
    ...(affinity ? [`--affinity ${affinity}`] : []),
    ...addresses.map((one) => `--address ${one}`),
  ].join(" ") || "-";
}
