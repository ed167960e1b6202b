/** Notices about services, with their words. A replica that fails is a fault of its own host. */
import { Level } from "../protocol/mod.ts";
import type { ServiceView } from "../protocol/schema/mod.ts";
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
          `replicas are not ready.${explainDeadlock(name, down)}`,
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

/** Members of a cluster that are healthy only with their peers stay `starting` forever. Empty: no service waits like that. */
function explainDeadlock(network: string, down: readonly ServiceView[]): string {
  const names = down.filter(({ replicas }) =>
    replicas.some(({ state }) => state === "starting") &&
    !replicas.some(({ isBackend }) => isBackend)
  ).map(({ name }) => name);
  if (names.length === 0) return "";
  return ` The replicas of ${listed(names)} are still starting, and get no connections until ` +
    "they pass a health check. If they are members of a cluster and the check needs their " +
    "peers, they wait for each other forever. In that case, remove the members' services, " +
    `as in \`agent service rm ${network} ${names[0]}\`, and publish their ports with ` +
    `"mode: host". Members that use names such as tasks.${names[0]} can keep their services.`;
}
