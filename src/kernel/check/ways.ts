import { type Id, type MacText, present, type Random } from "../../base/mod.ts";
import type { NetworkToCheck } from "./pair_counters.ts";

/** Maximum number of ways that a host tries to a peer. */
const MAX_WAYS_PER_PEER = 64;
/** Maximum number of ways to a host from all others together, in case they all check it at once. */
const MAX_WAYS_TO_HOST = 4_096;

/**
 * A way to a peer. A VXLAN device caches the route of each forwarding entry separately for each processor
 * (`struct vxlan_rdst`, `struct dst_cache`). So one of them can be stale while all others are right.
 */
export interface Way {
  /** MAC address of an endpoint on the peer. It selects the forwarding entry. */
  readonly mac: MacText;
  /** The processor that the frame is sent from. */
  readonly processor: number;
}

/** The ways to one peer that a check tries. */
export interface WaysToPeer {
  readonly nodeId: Id;
  /** At least one. */
  readonly ways: readonly Way[];
}

/** All ways, if there are not too many. Otherwise a selection that differs in each check. */
export function chooseWays(
  { peers, hosts, maxWays = Infinity }: Pick<NetworkToCheck, "peers" | "hosts" | "maxWays">,
  processors: readonly number[],
  random: Random,
): readonly WaysToPeer[] {
  const limit = Math.min(maxWays, MAX_WAYS_PER_PEER, Math.ceil(MAX_WAYS_TO_HOST / hosts));
  return peers.map(({ nodeId, macs }) => {
    const all = macs.length * processors.length;
    const first = random.below(all);
    const ways = Array.from({ length: Math.min(all, limit) }, (_, place) => {
      const way = (first + place) % all;
      return {
        mac: present(macs[way % macs.length], "an address"),
        processor: present(processors[Math.floor(way / macs.length)], "a processor"),
      };
    });
    return { nodeId, ways };
  });
}
