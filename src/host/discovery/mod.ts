/**
 * Lists the containers of all hosts on a network that shares labels, through a read-only subset of Docker's API. Start with
 * `discovery.ts`.
 *
 * - `docker_metadata.ts` describes this host's containers;
 * - `publisher.ts` sends the metadata of this host's containers to the leader, until the projection confirms it;
 * - `listing.ts` selects the containers that can serve, from the projection that a reader gets;
 * - `docker_api.ts` has the routes, `docker_views.ts` their JSON, `filters.ts` their filters, and `events.ts` the event streams;
 * - `listing_server.ts` runs one socket, and `directories.ts` keeps the directories that containers mount.
 *
 * Guarantees:
 * - A socket exists only while the host has the listing. A proxy keeps its routes while it cannot connect, but an empty list
 *   would remove them all.
 * - A directory stays for as long as its network exists, and never serves a later network of the same name.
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
