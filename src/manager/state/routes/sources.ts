/** Routes with a fixed source. Either every router of a route has one, or none has, so a failover cannot reveal another address. */
import { present } from "../../../base/mod.ts";
import type { Network, NetworkRoute } from "../../../model/mod.ts";
import { FIXED_SOURCE, levelOf } from "../levels.ts";
import { formatIpv4Prefix } from "../networks/prefix_index.ts";
import { reject, rejectValue } from "../rejected.ts";
import type { Tables } from "../tables.ts";
import { ipv4Prefix } from "./route_table.ts";

/** Checks the source of a router that is to be added, or to be changed. @throws {Rejected} */
export function requireUsableSource(
  tables: Tables,
  network: Network,
  asked: NetworkRoute,
  { standby }: { readonly standby: boolean },
): void {
  if (asked.source !== undefined) requireTranslatable(tables, asked, asked.source);
  const route = tables.routes.get(asked.prefix);
  if (route?.networkId !== network.id) return;
  const [has, gets] = [route.source !== undefined, asked.source !== undefined];
  if (has === gets || (!standby && route.nodeId !== asked.nodeId)) return;
  const { prefix } = route;
  if (standby) {
    refuse(
      has
        ? `${prefix} has a fixed source, so its standby needs one, too. Add --source with an address of that host`
        : `${prefix} has no fixed source. Add its first router again with --source`,
    );
  }
  if (has) {
    refuse(
      `${prefix} has the fixed source ${route.source}. To keep it, add --source ${route.source}. ` +
        `To drop it, remove the route first: agent route rm ${network.name} ${prefix}`,
    );
  }
  if (route.standbys !== undefined) {
    refuse(
      `The standby routers of ${prefix} have no source. Remove them with \`agent route rm --node\`, ` +
        "and add them again with --source afterwards. `agent apply` changes all routers at once",
    );
  }
}

function requireTranslatable(tables: Tables, route: NetworkRoute, source: string): void {
  if (route.via !== null) {
    refuse(`Only a host can set the source address, but ${route.via} is a workload`);
  }
  if (route.keepsSource) refuse("A route cannot both keep and set the source address");
  if (route.to !== undefined) refuse("A mapped route cannot have a fixed source");
  const claimed = tables.subnets.overlap(ipv4Prefix(`${source}/32`));
  if (claimed !== null && tables.routes.get(formatIpv4Prefix(claimed)) === undefined) {
    refuse(
      `${source} belongs to one of the cluster's networks. Use an address on the host's uplink`,
    );
  }
  const router = present(tables.nodes.get(route.nodeId), "The node of a router");
  if (levelOf(router.facts) < FIXED_SOURCE.level) {
    reject(
      "upgrade-needed",
      `${FIXED_SOURCE.what} needs format level ${FIXED_SOURCE.level} on its router. ` +
        `Upgrade ${router.facts.hostname}`,
      { field: "/source", details: { level: FIXED_SOURCE.level, nodes: [router.id] } },
    );
  }
}

function refuse(message: string): never {
  rejectValue("/source", message);
}
