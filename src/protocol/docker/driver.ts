/** What the Docker plugin and `agent apply` both know of Docker's networks. */

/** The name of the network driver and of the IPAM driver. */
export const DOCKER_DRIVER = "agent";

/** The options of the driver. They are spelled as those of Swarm's overlay, where `encrypted` counts whatever its value. */
export const DRIVER_OPTIONS = {
  encrypted: "encrypted",
  mtu: "com.docker.network.driver.mtu",
} as const;

/** The name in the cluster of a network that Docker calls so. Docker also allows capitals and dots. */
export function clusterNameOf(dockerName: string): string {
  return dockerName.toLowerCase().replaceAll(".", "-");
}
