/**
 * Bridges of Docker that have addresses of a network of the cluster. A host with a container on that network forwards no packet with
 * such an address, which cuts the bridge's containers off.
 */
import { Cidr, type Id } from "../../base/mod.ts";
import type { JoinableNetwork } from "../../model/mod.ts";
import { subnetsOf } from "../../protocol/mod.ts";
import { type DockerNetwork, engine } from "./engine/engine.ts";

/** A bridge and a network. */
export interface Overlap {
  readonly networkId: Id;
  readonly hasContainers: boolean;
  /** With what to do. */
  readonly problem: string;
}

/** Asks dockerd only about bridges that overlap. */
export async function findOverlaps(
  networks: readonly JoinableNetwork[],
  found: readonly DockerNetwork[],
): Promise<readonly Overlap[]> {
  const overlaps: Overlap[] = [];
  const subnets = networks.flatMap((one) =>
    subnetsOf(one).map((subnet) => ({ ...one, subnet: Cidr.parse(subnet) }))
  );
  for (const { Id, Name, IPAM } of found.filter(({ Driver }) => Driver === "bridge")) {
    for (const prefix of (IPAM.Config ?? []).flatMap(({ Subnet = "" }) => prefixOf(Subnet))) {
      for (const { id, name, subnet } of subnets.filter(({ subnet }) => subnet.overlaps(prefix))) {
        overlaps.push({
          networkId: id,
          hasContainers: Object.keys((await engine.network(Id))?.Containers ?? {}).length > 0,
          problem: `Docker's network ${Name} has ${prefix}, which overlaps ${subnet} of the ` +
            `cluster's network ${name}. Its containers lose connectivity while this host runs ` +
            `a container on ${name}. Recreate one of the two networks with a different subnet`,
        });
      }
    }
  }
  return overlaps;
}

function prefixOf(text: string): Cidr[] {
  try {
    return [Cidr.parse(text)];
  } catch {
    return [];
  }
}
