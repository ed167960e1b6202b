/** Finds the proxies that have joined a network with shared labels, but still read Docker's own socket. */
import type { KnownFault } from "../../../model/mod.ts";
import type { MetadataSource } from "../source.ts";
import type { SocketClient } from "./clients.ts";
import type { ServedListings } from "./mount_faults.ts";
import { omittedContainers } from "./omitted_containers.ts";

/**
 * Dashboards and updaters mount Docker's socket too, and often sit behind the proxy. So a container counts as a proxy only if its
 * image is named after a shared prefix, as `traefik` and `prom/prometheus` are.
 */
export function dockerReaderFaults(
  runtime: MetadataSource,
  clients: readonly SocketClient[],
  { projection, listings, roots }: ServedListings,
): readonly KnownFault[] {
  if (listings.length === 0) return [];
  const readers = runtime.find(({ mounts }) => mounts.includes("/run/docker.sock"))
    .filter(({ name, isRunning }) => isRunning && !clients.some((one) => one.name === name));
  return readers.flatMap(({ name: client, image, networkIds }) =>
    listings.flatMap((listing): KnownFault[] => {
      const { id, name, shareLabels = [] } = listing.network;
      const prefixes = shareLabels.filter((prefix) => prefix.toLowerCase() === repositoryOf(image));
      if (!networkIds.includes(id) || prefixes.length === 0) return [];
      const containers = omittedContainers(listing.network, listing, {
        shown: [],
        prefixes,
        nodeId: projection.node.id,
        client,
        seesOwnHost: true,
      });
      if (containers === "") return [];
      const reason = "It reads Docker's own socket, which lists only the containers of its host. " +
        `Mount ${roots.proxy.pathOf(client)} instead, and point it at the docker.sock in there`;
      return [{
        code: "listing-incomplete",
        subject: client,
        arguments: { network: name, containers, reason },
      }];
    })
  );
}

/** The last part of an image's name, without a tag or a digest. */
function repositoryOf(image: string): string {
  return image.replace(/^.*\//, "").replace(/[:@].*/, "");
}
