/**
 * Docker's containers on the cluster's networks. The agent is dockerd's network driver and its IPAM driver, both
 * called `agent` (`driver.ts`). It is also a client of dockerd, for all that dockerd does not tell a driver:
 *
 * - `networks.ts` makes a Docker network for each network that this host may join;
 * - `compose/subnet_matches.ts` refuses a Compose network whose subnet leads to a network of another name;
 * - `overlaps.ts` finds bridges with addresses of those networks;
 * - `container_view.ts` has what dockerd has said of its containers;
 * - `pruned.ts` connects stopped containers again when such a network was deleted and made anew;
 * - `starting.ts` finds the container that waits for an address, so that it gets the one that it had;
 * - `containers.ts` gives endpoints the names of their containers, and deletes those that dockerd has forgotten;
 * - `declared.ts` compares what Docker declares of each container with what is there, and `comparison.ts` says when;
 * - `compose/first_networks.ts` remembers the networks and aliases with which Compose has made a container;
 * - `stranded.ts` starts containers that their restart policy could not start while the cluster was away.
 *
 * Contract:
 * - The driver needs no answer of dockerd's API, and waits for one only briefly. While dockerd starts, that API waits for
 *   the driver.
 * - The host's attachments have all that a restarted agent needs. The file of `restarting.ts` is only a hint.
 * - Published ports and the way out are Docker's own, over its bridge `docker_gwbridge`. Docker before version 28
 *   makes a container's namespace after its last request to a driver, so the agent's gateway would come too late.
 *
 * ```ts
 * import { DockerPlugin, type DockerPluginOptions } from "./mod.ts";
 *
 * async function example(options: DockerPluginOptions) {
 *   const plugin = new DockerPlugin(options, ["shop"]);
 *   await plugin.synchronize();
 *   for (const problem of plugin.status().problems) console.error(problem);
 * }
 * ```
 *
 * @module
 */
export { ContainerView } from "./container_view.ts";
export { CONTAINER_PREFIX, type ContainerResolvers, type DockerHost } from "./host.ts";
export { PLUGIN_SOCKET } from "./protocol.ts";
export { DockerPlugin, type DockerPluginOptions, removeFromDocker } from "./plugin.ts";
export { DOCKERD, DockerResolvers } from "./docker_resolvers.ts";
export { disableDocker, DockerSetting } from "./docker_setting.ts";
export { DockerHealth } from "./health.ts";
