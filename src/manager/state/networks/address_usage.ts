import type { Network } from "../../../model/mod.ts";
import type { Tables } from "../tables.ts";
import { type AddressSpan, automaticSpans } from "./ipam.ts";
import { isNotKept } from "./kept_places.ts";

/** The share of its addresses at which a network counts as nearly full. */
const NEARLY_FULL = 0.8;

/** How many of the addresses that the cluster assigns automatically are in use. */
export interface AddressUsage {
  /** By running endpoints, spares and services. A kept place gives its address up. */
  readonly used: number;
  /** The number of addresses in `ipRange`, or else in the first subnet, plus those in the added subnets. */
  readonly total: number;
}

/** The usage of a network that is nearly full; undefined for any other. */
export function addressShortageOf(tables: Tables, network: Network): AddressUsage | undefined {
  const spans = automaticSpans(network);
  const total = spans.reduce((sum, { first, last }) => sum + last - first + 1, 0);
  const { endpoints, kept } = tables.networkIndex(network.id);
  const all = endpoints.size - kept.size + tables.services.of(network.id).size;
  if (all < NEARLY_FULL * total) return undefined;
  // Fixed addresses outside the range do not use it up. Only this case needs a count.
  const used = network.ipRange === undefined ? all : countUsed(tables, network, spans);
  return used < NEARLY_FULL * total ? undefined : { used, total };
}

function countUsed(tables: Tables, { id }: Network, spans: readonly AddressSpan[]): number {
  const { byIp } = tables.networkIndex(id);
  let used = 0;
  for (const { first, last } of spans) {
    for (let ip = first; ip <= last; ip++) {
      const holder = byIp.get(ip);
      if (holder === undefined ? tables.isVirtualIp(id, ip) : isNotKept(holder)) used++;
    }
  }
  return used;
}
