/** Rules for the sites of members. Between sites everything is encrypted, so a host that cannot do that stays out. */
import { type Id, present } from "../../../base/mod.ts";
import { SLOTS } from "../../../lib/esp/mod.ts";
import type { Network, Node, NodePlace, Settings } from "../../../model/mod.ts";
import {
  CARRIER_PORT,
  DEFAULT_SITE,
  knowEachOther,
  Level,
  siteOf,
  spokeOf,
} from "../../../protocol/mod.ts";
import { hostnamesOf } from "../levels.ts";
import { requireNoService } from "../networks/published_ports.ts";
import { reject } from "../rejected.ts";
import type { Tables } from "../tables.ts";
import { lackForSites } from "./site_index.ts";

/** A member, or a host that is about to be one. */
type Placed = Pick<Node, "id" | "facts" | "site" | "isSpoke">;

/** A place as the state keeps it. Defaults are left out, so a cluster of one site has no such field. */
export function placeOf(
  { site = DEFAULT_SITE, publicAddresses = [], relay = null, isSpoke = false }: {
    readonly site?: string | undefined;
    readonly publicAddresses?: readonly string[] | undefined;
    readonly relay?: boolean | null | undefined;
    readonly isSpoke?: boolean | undefined;
  },
): NodePlace {
  return {
    ...(site !== DEFAULT_SITE && { site }),
    ...(publicAddresses.length > 0 && { publicAddresses }),
    ...(relay !== null && { relay }),
    ...(isSpoke && { isSpoke }),
  };
}

/**
 * Checks that a host can come into its site, by a join or from a different site. One that can have no far peers may
 * still come into the site of a manager: such a join works in a cluster of one site, too.
 *
 * @throws {Rejected} when it cannot
 */
export function requireUsableSite(tables: Tables, node: Placed, field: string): void {
  const site = siteOf(node);
  if (tables.sites.members.get(site)?.size === tables.nodes.size) return;
  const hasFarPeer = tables.nodes.values().some((one) => one.id !== node.id && isAble(one));
  if (tables.sites.areSeveral && isAble(node) && hasFarPeer) return;
  const others = [...tables.nodes.values()].filter(({ id }) => id !== node.id);
  const near = others.filter((other) => siteOf(other) === site);
  if (near.length === others.length) return;
  const what = `${node.facts.hostname} cannot be in the site ${site}`;
  if (!near.some(({ role }) => role === "manager")) requireAble([node], what, field);
  if (near.length > 0) return;
  if (others.every(({ facts }) => lackForSites(facts) !== null)) requireAble(others, what, field);
  if (tables.sites.areSeveral) return;
  requireCarrierPortFree(tables.requireCluster().settings, field);
  requireNoService(tables, { protocol: "udp", hostPort: CARRIER_PORT }, field);
  const [publisher] = tables.ports.endpointsAt({ protocol: "udp", hostPort: CARRIER_PORT });
  if (publisher !== undefined) {
    reject(
      "port-taken",
      `${what}: packets between sites need UDP port ${CARRIER_PORT}, which forwards to the endpoint ` +
        `${publisher.name ?? publisher.id}. Publish a different one`,
      { field, details: { endpoint: publisher.id } },
    );
  }
}

/** Checks that no other member has one of these public addresses. @throws {Rejected} naming it */
export function requireOwnPublicAddresses(
  tables: Tables,
  { publicAddresses = [], ...place }: Omit<NodePlace, "relay">,
  field: string,
  except: readonly Node[],
): void {
  for (const address of publicAddresses) {
    const holder = tables.nodes.values().find((node) =>
      node.publicAddresses?.includes(address) === true && !except.includes(node)
    );
    if (holder === undefined) continue;
    if (!knowEachOther(spokeOf(place), spokeOf(holder))) {
      reject("address-taken", `${address} is a public address of a different host`, { field });
    }
    reject(
      "address-taken",
      `${address} is a public address of ${holder.facts.hostname}. Hosts behind one router need a port each`,
      { field, details: { node: holder.id } },
    );
  }
}

/** Checks that no setting takes the carrier's port. @throws {Rejected} naming the setting */
export function requireCarrierPortFree(settings: Settings, field: string): void {
  const slot = CARRIER_PORT - settings.encryptedVxlanPortBase;
  const [taker] = [
    ...(settings.plainVxlanPort === CARRIER_PORT ? ["plain-vxlan-port"] : []),
    ...(slot >= 0 && slot < SLOTS ? ["encrypted-vxlan-port-base"] : []),
    ...(settings.controlPort === CARRIER_PORT ? ["control-port"] : []),
  ];
  if (taker === undefined) return;
  reject(
    "port-taken",
    `Packets between sites need UDP port ${CARRIER_PORT}, which conflicts with the setting ` +
      `${taker}. Choose a different value`,
    { field },
  );
}

/**
 * Checks that all hosts of a network reach each other after these have come onto it, or have changed their site. A host
 * that is cut off from its far peers already does not block the others. Neither does a host of a spoke.
 *
 * @throws {Rejected} naming the hosts that would not
 */
export function requireReachOn(
  tables: Tables,
  network: Network,
  changed: readonly Placed[],
  field: string,
): void {
  if (!tables.sites.areSeveral && changed.every((node) => tables.sites.members.has(siteOf(node)))) {
    return;
  }
  if (changed.every(isAble) && isFar(tables, network.id)) return;
  const before = hostsOn(tables, network.id);
  const after = [...before.filter(({ id }) => !changed.some((one) => one.id === id)), ...changed];
  if (!areInSeveralSites(after)) return;
  const what = `The network ${network.name} would have hosts in several sites`;
  const counted = after.filter((one) => one.isSpoke !== true || changed.includes(one));
  requireAble(areInSeveralSites(before) ? changed : counted, what, field);
}

/** The members with an endpoint on a network. */
export function hostsOn(tables: Tables, networkId: Id): Node[] {
  return [...tables.networkIndex(networkId).nodes.keys()].map((nodeId) =>
    present(tables.nodes.get(nodeId), "The node of an endpoint")
  );
}

/** Whether two of these are far from each other. */
export function areInSeveralSites(nodes: readonly NodePlace[]): boolean {
  const site = siteOf(nodes[0] ?? {});
  return nodes.some((node) => siteOf(node) !== site);
}

/** Whether a node's program tells near from far. An older one would send to a far peer in the clear. */
export function knowsSites({ facts }: Pick<Node, "facts">): boolean {
  return facts.featureLevel >= Level.sites;
}

function isAble({ facts }: Placed): boolean {
  return lackForSites(facts) === null;
}

/** Whether a network has hosts in several sites. It stops at the first two. */
function isFar(tables: Tables, networkId: Id): boolean {
  const sites = tables.networkIndex(networkId).nodes.keys()
    .map((id) => siteOf(tables.nodes.get(id) ?? {}));
  const first = sites.next().value;
  return sites.some((site) => site !== first);
}

function requireAble(nodes: readonly Placed[], what: string, field: string): void {
  const [first, ...more] = nodes.filter((one) => !isAble(one))
    .sort((left, right) => left.facts.hostname < right.facts.hostname ? -1 : 1);
  if (first === undefined) return;
  reject(
    knowsSites(first) ? "encryption-unavailable" : "upgrade-needed",
    `${what}. Packets between sites are always encrypted, and ${first.facts.hostname} ${
      lackForSites(first.facts)
    }${more.length > 0 ? `. Other hosts that cannot take part: ${hostnamesOf(more)}` : ""}`,
    { field, details: { nodes: [first, ...more].slice(0, 100).map(({ id }) => id) } },
  );
}
