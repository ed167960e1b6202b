/** Keeps a host of a spoke from using up what other sites need. */
import type { Endpoint, Network, Node } from "../../../model/mod.ts";
import { capacityOf, siteOf, spokeAddressesOf } from "../../../protocol/mod.ts";
import { isAllowed } from "../networks/allowed.ts";
import type { Planned } from "../networks/choose_address.ts";
import { howToGrow } from "../networks/ipam.ts";
import { reject } from "../rejected.ts";
import type { Tables } from "../tables.ts";

/** Maximum number of revoked places of such a host. It need not confirm them, and would push those of other hosts out. */
export const MAX_REVOKED_OF_SPOKE_HOST = 64;

/** Maximum share of a subnet that one such host has. */
const SUBNET_SHARE = 1 / 4;

/**
 * How many further addresses a host may have on a network after it has got `added`; negative: that is too many. Kept places count,
 * because they yield to no other spoke. A network that admits no other site has no such quota.
 */
export function addressesLeftTo(
  tables: Tables,
  node: Node,
  network: Network,
  added: number,
): number {
  if (node.isSpoke !== true) return Infinity;
  const count = tables.networkIndex(network.id).nodes.get(node.id) ?? 0;
  const left = quotaOn(tables, network) - count - added;
  const isRival = (other: Node): boolean =>
    siteOf(other) !== siteOf(node) && isAllowed(network.allowedNodes, other);
  return left >= 0 || tables.nodes.values().some(isRival) ? left : Infinity;
}

/** @param yielding the kept places that these endpoints replace @throws {Rejected} `quota-exceeded` */
export function requireWithinSpokeQuota(
  tables: Tables,
  planned: readonly Planned[],
  yielding: ReadonlySet<Endpoint>,
): void {
  for (const { node, draft: { network } } of planned) {
    const isHere = ({ nodeId, networkId }: Pick<Endpoint, "nodeId" | "networkId">): boolean =>
      nodeId === node.id && networkId === network.id;
    const added = planned.filter(({ asked, resumed }) => isHere(asked) && resumed === null).length -
      [...yielding].filter(isHere).length;
    if (added <= 0 || addressesLeftTo(tables, node, network, added) >= 0) continue;
    const most = quotaOn(tables, network);
    const remedy = most === spokeAddressesOf(tables.requireCluster().settings)
      ? "raise the setting spoke-addresses"
      : howToGrow(network);
    reject(
      "quota-exceeded",
      `${node.facts.hostname} is in a spoke, and may have at most ${most} addresses of ${network.name}: ` +
        `${remedy}, or use a network that admits only the site ${siteOf(node)}`,
      { details: { node: node.id } },
    );
  }
}

function quotaOn(tables: Tables, network: Network): number {
  const share = Math.ceil(capacityOf(network) * SUBNET_SHARE);
  return Math.min(share, spokeAddressesOf(tables.requireCluster().settings));
}
