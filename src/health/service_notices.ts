/** Notices about services, with their words. A replica that fails is a fault of its own host. */
import { Level } from "../protocol/mod.ts";
import type { Notice, Observation } from "./notice.ts";
import { listed } from "./wording.ts";

/** For each network: one notice for its services without a ready replica, and one for its hosts that know no services. */
export function* serviceNotices(
  { services = [], networks = [], nodes = [] }: Observation,
): Iterable<Notice> {
  const servicesOf = Map.groupBy(services, ({ networkId }) => networkId);
  for (const { id, name } of networks) {
    const all = servicesOf.get(id) ?? [];
    const down = all.filter(({ addresses, replicas }) =>
      addresses.length === 0 && replicas.every(({ state }) => state !== "ready")
    );
    if (down.length > 0) {
      const isRefusing = down.some(({ replicas }) => !replicas.some(({ isBackend }) => isBackend));
      yield {
        subject: "workloads",
        tone: isRefusing ? "bad" : "warn",
        title: `No replica of ${listed(down.map((one) => `${one.name}.${name}`))} is ready`,
        text: `${
          isRefusing
            ? "Clients are refused"
            : "Clients are sent to the replicas that were last ready"
        }. ` +
          "Start a workload with the service's name as its alias, or check why the existing " +
          "replicas are not ready.",
        command: `agent service ls ${name}`,
      };
    }
    const ids = new Set(all.flatMap(({ outdatedNodes }) => outdatedNodes));
    const older = nodes.filter((node) => ids.has(node.id));
    for (
      const [knowsServices, some] of Map.groupBy(older, (one) => one.featureLevel >= Level.services)
    ) {
      const outdated = listed(some.map(({ hostname }) => hostname));
      yield knowsServices
        ? {
          subject: "versions",
          tone: "bad",
          title: `Some services on ${name} have options that ${outdated} ignores`,
          text: "Target ports, ranges, affinity, --keep-source and health check options " +
            `require version 0.5.0. Upgrade ${outdated}.`,
        }
        : {
          subject: "versions",
          tone: "warn",
          title: `Services on ${name} have no virtual IPs on ${outdated}`,
          text: "Clients there get the replicas' own addresses. Replicas there are not " +
            `checked, and receive no traffic from published ports. Upgrade ${outdated}.`,
        };
    }
  }
}
