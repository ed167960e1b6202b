/** Finds the networks that share labels although no proxy has joined them. */
import { type Id, itemOf } from "../../base/mod.ts";
import type { ProjectedEndpoint, ProjectedNetwork } from "../../model/mod.ts";
import { BY_NODE, defaultServiceOf, hostsOf } from "../../protocol/mod.ts";
import type { Listing } from "./listing.ts";
import type { DirectoryRoots } from "./mounts/clients.ts";
import type { MetadataSource } from "./source.ts";

/** What {@linkcode unreadNetworks} looks at. */
export interface ReaderSurroundings {
  readonly nodeId: Id;
  readonly listings: readonly Listing[];
  readonly runtime: MetadataSource;
  readonly roots: DirectoryRoots;
}

/**
 * Those of these networks on which no workload reads labels. A host sees the mounts of its own Docker containers only. So any other
 * workload counts as a reader, unless it is a replica of one of those containers.
 */
export function unreadNetworks(
  networks: readonly ProjectedNetwork[],
  { nodeId, listings, runtime, roots }: ReaderSurroundings,
): ReadonlySet<Id> {
  if (networks.length === 0) return new Set();
  const parents = [roots.network.pathOf(""), roots.proxy.pathOf("")];
  const mayHaveSocket = (path: string): boolean =>
    path.endsWith("/docker.sock") ||
    parents.some((parent) => path.startsWith(parent) || parent.startsWith(path));
  const read = new Set(
    runtime.find(({ mounts }) => mounts.some(mayHaveSocket))
      .flatMap(({ isRunning, networkIds }) => isRunning ? networkIds : []),
  );
  const local = runtime.containers();
  const isUnread = ({ id: networkId, endpoints }: ProjectedNetwork): boolean => {
    const listed = listings.find(({ network }) => network.id === networkId)?.running;
    const services = new Set(
      BY_NODE.of(endpoints, nodeId).flatMap(({ id }) => local.get(id) ?? []).map(defaultServiceOf),
    );
    const readsNothing = ({ id, isKept, isSpare }: ProjectedEndpoint): boolean => {
      if (isKept || isSpare || local.get(id)) return true;
      const other = listed && itemOf(listed, id);
      return other ? services.has(defaultServiceOf(other.metadata)) : false;
    };
    // This ends at the first workload that may be a reader.
    return hostsOf(endpoints).every((host) =>
      BY_NODE.of(endpoints, host.nodeId).every(readsNothing)
    );
  };
  return new Set(networks.filter((one) => !read.has(one.id) && isUnread(one)).map(({ id }) => id));
}
