import type { Network } from "../../../model/mod.ts";
import type { Tables } from "../tables.ts";
import { isAllowed } from "./allowed.ts";
import { automaticSpans } from "./ipam.ts";
import { isNotKept } from "./kept_places.ts";

/** The share of its addresses at which a network counts as nearly full. */
const NEARLY_FULL = 0.8;
/** The share of its addresses from which hosts reuse their kept places. It is lower, so that finished jobs cause no warning. */
const CROWDED = 0.75;

/** How many of the addresses that the cluster assigns automatically are in use. */
export interface AddressUsage {
  /** By running endpoints, spares and services, and by the kept places of `kept`. */
  readonly used: number;
  /** Kept places count only on a network that allows spokes: they yield to any host of a hub, but to no spoke. */
  readonly kept?: number;
  /** The number of addresses in `ipRange`, or else in the first subnet, plus those in the added subnets. */
  readonly total: number;
}

/** The usage of a network that is nearly full; undefined for any other. */
export function addressShortageOf(tables: Tables, network: Network): AddressUsage | undefined {
  const usage = usageFrom(NEARLY_FULL, tables, network);
  if (usage === undefined) return undefined;
  const { used, kept, total } = usage;
  if (kept > 0 && allowsSpokes(tables, network)) return usage;
  return used - kept < NEARLY_FULL * total ? undefined : { used: used - kept, total };
}

/** Whether the remaining free addresses of a network are needed for spokes, which cannot take other hosts' kept places. */
export function isCrowdedForSpokes(tables: Tables, network: Network): boolean {
  return network.allowedNodes !== "any" && usageFrom(CROWDED, tables, network) !== undefined &&
    allowsSpokes(tables, network);
}

function allowsSpokes(tables: Tables, { id, allowedNodes }: Network): boolean {
  if (tables.hasSpokesOn(id)) return true;
  if (allowedNodes === "any" || tables.sites.hubHosts.size === tables.nodes.size) return false;
  return tables.nodes.values().some((node) => node.isSpoke && isAllowed(allowedNodes, node));
}

/** The usage with all kept places; undefined if it is below this share. */
function usageFrom(
  share: number,
  tables: Tables,
  network: Network,
): Required<AddressUsage> | undefined {
  const spans = automaticSpans(network);
  const total = spans.reduce((sum, { first, last }) => sum + last - first + 1, 0);
  const { endpoints, kept, byIp } = tables.networkIndex(network.id);
  const all = endpoints.size + tables.services.of(network.id).size;
  if (all < share * total) return undefined;
  if (network.ipRange === undefined) return { used: all, kept: kept.size, total };
  // Fixed addresses outside the range do not use it up. Only this case needs a count.
  const usage = { used: 0, kept: 0, total };
  for (const { first, last } of spans) {
    for (let ip = first; ip <= last; ip++) {
      const holder = byIp.get(ip);
      if (holder !== undefined || tables.isVirtualIp(network.id, ip)) usage.used++;
      if (holder !== undefined && !isNotKept(holder)) usage.kept++;
    }
  }
  return usage.used < share * total ? undefined : usage;
}
