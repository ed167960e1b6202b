/** What is wrong with the ways in which workloads mount the sockets. */
import type { Id } from "../../../base/mod.ts";
import type { KnownFault, Projection } from "../../../model/mod.ts";
import type { Listing } from "../listing.ts";
import { type DirectoryRoots, ownersOfProxyDirectories, type SocketClient } from "./clients.ts";
import { omittedContainers } from "./omitted_containers.ts";

/** What the host serves. */
export interface ServedListings {
  readonly projection: Projection;
  readonly listings: readonly Listing[];
  readonly roots: DirectoryRoots;
}

/** The faults of the running clients. */
export function mountFaults(
  clients: readonly SocketClient[],
  served: ServedListings,
): readonly KnownFault[] {
  const owners = ownersOfProxyDirectories(clients);
  const { listings, roots } = served;
  return clients.filter(({ isRunning }) => isRunning).flatMap((client) => {
    const { name: subject, directories } = client;
    const faults: KnownFault[] = [];
    const shown = new Set<Listing>();
    for (const { kind, name, isSocket } of directories) {
      const [directory, owner] = [
        roots[kind].pathOf(name),
        kind === "proxy" ? owners.get(name) : undefined,
      ];
      const own = listings.filter(({ network }) =>
        owner?.networkIds.has(network.id) ?? network.name === name
      );
      for (const listing of own) shown.add(listing);
      if (isSocket) {
        faults.push({ code: "listing-socket-mounted", subject, arguments: { directory } });
      } else if (owner === undefined && own.length === 0) {
        faults.push({ code: "listing-not-served", subject, arguments: { network: name } });
      } else if (owner !== undefined && !joinsSameListings(client, owner, listings)) {
        faults.push({
          code: "listing-directory-shared",
          subject,
          arguments: { directory, owner: owner.name },
        });
      }
    }
    return faults.length > 0 ? faults : omissionFaults(client, [...shown], served);
  });
}

function joinsSameListings(
  one: SocketClient,
  other: SocketClient,
  listings: readonly Listing[],
): boolean {
  return listings.every(({ network: { id } }) =>
    one.networkIds.has(id) === other.networkIds.has(id)
  );
}

/** A client of single networks may have joined others for a different purpose, so only the prefixes that it reads count. */
function omissionFaults(
  { name: client, networkIds, directories }: SocketClient,
  shown: readonly Listing[],
  { projection, listings, roots }: ServedListings,
): readonly KnownFault[] {
  const isMerged = directories.some(({ kind }) => kind === "proxy");
  const read = new Set(shown.flatMap(({ network }) => network.shareLabels ?? []));
  const listingIn = (some: readonly Listing[], id: Id): Listing | undefined =>
    some.find(({ network }) => network.id === id);
  return projection.networks.flatMap((network): KnownFault[] => {
    const { id, name, shareLabels = [] } = network;
    const prefixes = shareLabels.filter((prefix) => isMerged || read.has(prefix));
    if (!networkIds.has(id) || prefixes.length === 0 || listingIn(shown, id)) return [];
    const own = listingIn(listings, id);
    const containers = omittedContainers(network, own, {
      shown,
      prefixes,
      nodeId: projection.node.id,
      client,
    });
    if (containers === "") return [];
    const reason = own === undefined
      ? `This host may not read the labels of ${name}. It must be a hub host, and have the node labels in that network's --label-readers`
      : `Its socket lists a single network. To list all its networks, mount ${
        roots.proxy.pathOf(client)
      } instead`;
    return [{
      code: "listing-incomplete",
      subject: client,
      arguments: { network: name, containers, reason },
    }];
  });
}
