/** The checks of a route that maps its prefix to the real prefix of a LAN. */
import { present } from "../../../base/mod.ts";
import type { Network, NetworkRoute } from "../../../model/mod.ts";
import { reject, rejectValue } from "../rejected.ts";
import type { Tables } from "../tables.ts";
import { overlap, requireOutsideClaims, requireOutsidePool } from "./claims.ts";
import { ipv4Prefix } from "./route_table.ts";

/** Checks the real prefix of a new route, if it has one. @throws {Rejected} */
export function requireMappable(tables: Tables, { prefix, to, via }: NetworkRoute): void {
  if (to === undefined) return;
  if (via !== null) {
    rejectValue(
      "/to",
      `Only a host's interface can map addresses. The workload ${via} receives them unchanged`,
    );
  }
  const { length } = ipv4Prefix(prefix);
  if (ipv4Prefix(to).length !== length) {
    rejectValue("/to", `${prefix} is mapped one to one, so ${to} must be a /${length}, too`);
  }
  if (to === prefix) {
    rejectValue(
      "/to",
      `${prefix} would be mapped to itself. Omit --to, or choose a free prefix for the route`,
    );
  }
  requireOutsideClaims(tables, to, "/to");
  requireOutsidePool(tables, to, "/to");
}

/** Checks that a router has one mapped address on a network for each machine. @throws {Rejected} naming the other route */
export function requireSingleMapping(
  tables: Tables,
  { networkId, prefix, to, nodeId }: NetworkRoute,
): void {
  if (to === undefined) return;
  const other = tables.routes.ofNode(nodeId).find((one) =>
    one.networkId === networkId && one.prefix !== prefix && one.to !== undefined &&
    overlap(one.to, to)
  );
  if (other === undefined) return;
  const { hostname } = present(tables.nodes.get(nodeId), "The node of a router").facts;
  reject(
    "subnet-taken",
    `${hostname} already maps ${other.prefix} to ${other.to}, which overlaps ${to}. ` +
      "A machine can have only one address on a network. " +
      "Remove that route, or choose a different host",
    { field: "/to", details: { network: networkId } },
  );
}

/** Checks that a command for a route that exists names its real prefix. @throws {Rejected} */
export function requireSameMapping(
  network: Network,
  { prefix, to }: NetworkRoute,
  asked: NetworkRoute,
): void {
  if (asked.to === to) return;
  const fact = to === undefined
    ? `${prefix} is already routed without --to`
    : `${prefix} is already routed with --to ${to}`;
  reject(
    "subnet-taken",
    `${fact}. To change that, remove the route first: agent route rm ${network.name} ${prefix}`,
    { field: "/to", details: { network: network.id } },
  );
}
