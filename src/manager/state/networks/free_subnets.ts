/** Finds and checks the subnet of a new network. */
import { Cidr, type Id, present } from "../../../base/mod.ts";
import type { KubernetesRanges } from "../../../model/mod.ts";
import { podPrefixesOf } from "../../../protocol/mod.ts";
import { bindingPrefixes } from "../nodes/host_routes.ts";
import { reject } from "../rejected.ts";
import { requireUnclaimed } from "../routes/claims.ts";
import type { Tables } from "../tables.ts";
import { lowestFreeSubnet } from "./ipam.ts";
import {
  formatIpv4Prefix,
  type Ipv4Prefix,
  type PrefixIndex,
  prefixSize,
  toIpv4Prefix,
} from "./prefix_index.ts";

/** The lowest free subnet of the pool. That of a pod network has about one address for each prefix of its pod range. */
export function automaticSubnet(tables: Tables, kubernetes: KubernetesRanges | undefined): string {
  const { addressPool, subnetPrefixLength: usual } = tables.requireCluster().settings;
  const pool = toIpv4Prefix(Cidr.parse(addressPool));
  const nodes = kubernetes === undefined ? 1 : podPrefixesOf(kubernetes.podRange).count;
  const subnetPrefixLength = Math.max(pool.length, Math.min(usual, 32 - Math.log2(nodes)));
  const last = tables.subnetSearch;
  const goesOn = last !== null && last.pool === addressPool && last.length === subnetPrefixLength;
  const found = lowestFreeSubnet(
    pool,
    subnetPrefixLength,
    [tables.subnets, tables.hostPrefixes],
    goesOn ? last.from : pool.start,
  );
  tables.subnetSearch = {
    pool: addressPool,
    length: subnetPrefixLength,
    from: found?.start ?? pool.start + prefixSize(pool.length),
  };
  return formatIpv4Prefix(found ?? subnetOverRoutes(tables, pool, subnetPrefixLength));
}

/** A subnet that overlaps only routes which are not binding. */
function subnetOverRoutes(tables: Tables, pool: Ipv4Prefix, length: number): Ipv4Prefix {
  const { settings } = tables.requireCluster();
  const { addressPool } = settings;
  const binding = bindingPrefixes(tables.nodes.values(), settings);
  const found = lowestFreeSubnet(pool, length, [tables.subnets, binding], pool.start);
  if (found !== null) return found;
  const unused = lowestFreeSubnet(pool, length, [tables.subnets], pool.start);
  const obstacle = unused === null ? null : obstacleOf(tables, binding, unused);
  reject(
    "pool-exhausted",
    `No /${length} of the pool ${addressPool} is free of networks and of hosts' routes` +
      `${
        obstacle === null ? "" : `, such as ${obstacle.text}`
      }: choose a subnet, or enlarge the pool`,
  );
}

/** The subnet that a person has chosen. @throws {Rejected} when it is not free */
export function chosenSubnet(tables: Tables, subnet: string): string {
  requireUnclaimed(tables, subnet, "/subnet");
  requireFreeOnHosts(tables, subnet, "/subnet");
  return subnet;
}

/** Checks a prefix against the addresses and the binding routes of hosts. @throws {Rejected} naming the host */
export function requireFreeOnHosts(tables: Tables, subnet: string, field: string): void {
  const prefix = toIpv4Prefix(Cidr.parse(subnet));
  if (tables.hostPrefixes.overlap(prefix) === null) return;
  const binding = bindingPrefixes(tables.nodes.values(), tables.requireCluster().settings);
  const obstacle = obstacleOf(tables, binding, prefix);
  if (obstacle === null) return;
  reject("subnet-in-use-on-host", `${subnet} overlaps ${obstacle.text}: choose a different one`, {
    field,
    details: obstacle.details,
  });
}

/** Names the route of a host that overlaps a prefix; null when there is none. */
function obstacleOf(tables: Tables, routes: PrefixIndex, prefix: Ipv4Prefix) {
  const found = routes.overlap(prefix);
  if (found === null) return null;
  const { id, facts } = holderOf(routes.holderOf(found), tables.nodes);
  const route = formatIpv4Prefix(found);
  const what = found.length === 32 ? "address or route" : "route";
  return {
    text: `the ${what} ${route} of the host ${facts.hostname}`,
    details: { node: id, route },
  };
}

function holderOf<T>(id: Id | undefined, all: ReadonlyMap<Id, T>): T {
  return present(all.get(present(id, "The holder of a prefix")), "The holder of a prefix");
}
