/**
 * Lists the containers of all hosts on a network that shares labels, through a read-only subset of Docker's API. Start with
 * `discovery.ts`.
 *
 * - `docker_metadata.ts` describes this host's containers;
 * - `publisher.ts` sends that metadata to the leader, until the projection confirms it;
 * - `listing.ts` has the containers of one network with their readiness, from the projection that a reader gets;
 * - `containers/` joins the listings of one socket, chooses among replicas, and finds labels that disagree;
 * - `socket/` is Docker's API: the routes, their JSON and filters, and the event streams;
 * - `sockets.ts` opens one socket for each network, and a merged one for each proxy;
 * - `mounts/` keeps their directories, and finds the workloads that mount them;
 * - `unshared_labels.ts`, `unread_networks.ts` and `podman_labels.ts` find labels that reach no proxy.
 *
 * Guarantees:
 * - A network's socket exists only while the host has the listing, and a merged one only while its proxy's networks are known.
 *   A proxy keeps its routes while it cannot connect, but an empty list would remove them all.
 * - Labels lead only to the container that has them.
 * - A merged socket lists only networks that its proxy has joined, and that this host may read.
 * - A network's directory stays for as long as the network exists or something mounts it. It never serves a later network of the same name.
 * - No label of a container is in a log line, a fault or an event.
 *
 * ```ts
 * import { Discovery, type DiscoveryOptions } from "./mod.ts";
 *
 * async function example(options: DiscoveryOptions) {
 *   const discovery = new Discovery(options);
 *   discovery.update();
 *   for (const { code } of discovery.faults()) console.error(code);
 *   await discovery.close();
 * }
 * ```
 *
 * @module
 */
export { Discovery, type DiscoveryOptions } from "./discovery.ts";
export { DockerMetadata } from "./docker_metadata.ts";
