/** Finds and checks the subnets of a network. */
import { Cidr, type Id, present } from "../../../base/mod.ts";
import type { CommandBodies, KubernetesRanges, Network } from "../../../model/mod.ts";
import { capacityOf, podPrefixesOf, subnetsOf, type WithSubnets } from "../../../protocol/mod.ts";
import { bindingPrefixes } from "../nodes/host_routes.ts";
import { reject, rejectValue } from "../rejected.ts";
import { requireUnclaimed } from "../routes/claims.ts";
import type { Tables } from "../tables.ts";
import { lowestFreeSubnet } from "./ipam.ts";
import {
  formatIpv4Prefix,
  type Ipv4Prefix,
  mergeAdjacent,
  PrefixIndex,
  prefixSize,
  toIpv4Prefix,
} from "./prefix_index.ts";

/** Maximum number of subnets that a network has beside its first. Each is a route in every workload. */
export const MAX_ADDED_SUBNETS = 15;

/** The lowest free subnet of the pool. That of a pod network has about one address for each prefix of its pod range. */
export function automaticSubnet(
  tables: Tables,
  kubernetes: KubernetesRanges | undefined,
  avoid: readonly string[] = [],
): string {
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
  const avoided = indexOf(avoid);
  if (found === null) {
    return formatIpv4Prefix(subnetOverRoutes(tables, pool, subnetPrefixLength, avoided));
  }
  // The saved position must not pass an avoided subnet: a manager that has just restarted would find it.
  const taken = [tables.subnets, tables.hostPrefixes, avoided];
  return formatIpv4Prefix(lowestFreeSubnet(pool, subnetPrefixLength, taken, found.start) ?? found);
}

/** The added subnets of a network after a command. @throws {Rejected} when a new one is not free */
export function addedSubnetsAfter(
  tables: Tables,
  network: Pick<Network, "name" | "subnet" | "addedSubnets">,
  { addedSubnets: asked = [], grow, avoid }: Pick<
    CommandBodies["network.update"],
    "addedSubnets" | "grow" | "avoid"
  >,
): readonly string[] {
  const [all, field] = [[...subnetsOf(network)], "/addedSubnets"];
  for (
    const subnet of [
      ...new Set(asked).difference(new Set(network.addedSubnets)),
      ...grow ? [nextSubnet(tables, network, avoid)] : [],
    ]
  ) {
    const own = all.find((one) => Cidr.parse(one).overlaps(Cidr.parse(subnet)));
    if (own !== undefined) {
      rejectValue(field, `${subnet} overlaps ${own}, which already belongs to ${network.name}`);
    }
    if (asked.includes(subnet)) chosenSubnet(tables, subnet, field);
    if (all.push(subnet) > MAX_ADDED_SUBNETS + 1) {
      rejectValue(field, `A network can have at most ${MAX_ADDED_SUBNETS + 1} subnets`);
    }
  }
  return all.slice(1);
}

/** At least doubles a network, so that few subnets are enough. A pool without that room gives its largest part. */
export function nextSubnet(
  tables: Tables,
  network: WithSubnets,
  avoid: readonly string[] = [],
): string {
  const { addressPool, subnetPrefixLength: usual } = tables.requireCluster().settings;
  const pool = toIpv4Prefix(Cidr.parse(addressPool));
  const shortest = Math.max(pool.length, Math.min(usual, Math.clz32(capacityOf(network))));
  const [taken, avoided] = [[tables.subnets, tables.hostPrefixes], indexOf(avoid)];
  for (const obstacles of [[...taken, avoided], taken]) {
    for (let length = shortest; length <= usual; length++) {
      const found = lowestFreeSubnet(pool, length, obstacles, pool.start);
      if (found !== null) return formatIpv4Prefix(found);
    }
  }
  return formatIpv4Prefix(subnetOverRoutes(tables, pool, Math.max(pool.length, usual), avoided));
}

/** The fewest prefixes that cover the subnets of all networks. */
export function mergedSubnets(tables: Tables): readonly string[] {
  const all = [...tables.networks.keys()].flatMap((id) => tables.networkIndex(id).prefixes);
  return mergeAdjacent(all.sort((one, other) => one.start - other.start)).map(formatIpv4Prefix);
}

function indexOf(prefixes: readonly string[]): PrefixIndex {
  const index = new PrefixIndex();
  for (const prefix of prefixes) index.add(toIpv4Prefix(Cidr.parse(prefix)), "");
  return index;
}

/** A subnet that overlaps only routes which are not binding. */
function subnetOverRoutes(
  tables: Tables,
  pool: Ipv4Prefix,
  length: number,
  avoided: PrefixIndex,
): Ipv4Prefix {
  const { settings } = tables.requireCluster();
  const { addressPool } = settings;
  const binding = bindingPrefixes(tables.nodes.values(), settings);
  const found = lowestFreeSubnet(pool, length, [tables.subnets, binding, avoided], pool.start) ??
    lowestFreeSubnet(pool, length, [tables.subnets, binding], pool.start);
  if (found !== null) return found;
  const unused = lowestFreeSubnet(pool, length, [tables.subnets], pool.start);
  const obstacle = unused === null ? null : obstacleOf(tables, binding, unused);
  reject(
    "pool-exhausted",
    `Every /${length} in the pool ${addressPool} overlaps a network or a host ` +
      `route${obstacle === null ? "" : `, such as ${obstacle.text}`}. ` +
      "Specify a subnet, or enlarge the pool",
  );
}

/** The subnet that a person has chosen. @throws {Rejected} when it is not free */
export function chosenSubnet(tables: Tables, subnet: string, field = "/subnet"): string {
  requireUnclaimed(tables, subnet, field);
  requireFreeOnHosts(tables, subnet, field);
  return subnet;
}

/** Checks a prefix against the addresses and the binding routes of hosts. @throws {Rejected} naming the host */
export function requireFreeOnHosts(tables: Tables, subnet: string, field: string): void {
  const prefix = toIpv4Prefix(Cidr.parse(subnet));
  if (tables.hostPrefixes.overlap(prefix) === null) return;
  const binding = bindingPrefixes(tables.nodes.values(), tables.requireCluster().settings);
  const obstacle = obstacleOf(tables, binding, prefix);
  if (obstacle === null) return;
  reject("subnet-in-use-on-host", `${subnet} overlaps ${obstacle.text}. Choose a different one`, {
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
