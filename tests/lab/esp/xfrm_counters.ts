import { parseXfrmStat } from "../../../src/lib/netlink/mod.ts";
import { waitFor } from "../cluster/wait.ts";
import { readProcNet } from "../traffic/sockets.ts";

/** What IPsec has refused in a namespace, by the kernel's names. */
export function xfrmCounters(netns: string): ReadonlyMap<string, number> {
  return parseXfrmStat(readProcNet(netns, "xfrm_stat"));
}

/** Returns the counters that have grown, and by how much: together by at least `atLeast`, for which it waits. */
export async function xfrmChanges(
  netns: string,
  during: () => unknown,
  atLeast = 0,
): Promise<Record<string, number>> {
  const before = xfrmCounters(netns);
  await during();
  // The kernel may handle a packet some time after it was sent.
  return await waitFor(`IPsec to refuse ${atLeast} packets`, () => {
    const changes = [...xfrmCounters(netns)]
      .map(([name, value]) => [name, value - (before.get(name) ?? 0)] as const)
      .filter(([, more]) => more !== 0);
    const sum = changes.reduce((sum, [, more]) => sum + more, 0);
    return sum >= atLeast && Object.fromEntries(changes);
  });
}
