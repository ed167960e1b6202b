import { type Clock, Slicer } from "../../base/mod.ts";
import type { NetworkTraffic } from "../../kernel/mod.ts";
import type { Projection } from "../../model/mod.ts";
import { MAX_NETWORKS } from "./measurements.ts";

/** Reads the traffic of the networks that have series, and lets other work run in between. */
export async function measureTraffic(
  projection: Projection | null,
  read: (networkName: string) => NetworkTraffic | null,
  clock: Clock,
): Promise<NetworkTraffic[]> {
  const slicer = new Slicer(clock);
  const all: NetworkTraffic[] = [];
  for (const { name } of projection?.networks.slice(0, MAX_NETWORKS) ?? []) {
    const traffic = read(name);
    if (traffic !== null) all.push(traffic);
    await slicer.pause();
  }
  return all;
}
