/** What the Docker plugin and `agent apply` both know of Docker's networks. */
import { quote } from "../../base/mod.ts";

/** The name of the network driver and of the IPAM driver. */
export const DOCKER_DRIVER = "agent";

/**
 * The name of Docker's network for egress and published ports. Its bridge has the same name only if Docker itself has
 * created the network.
 */
export const DOCKER_GATEWAY = "docker_gwbridge";

/** The drivers that stand for a cluster network in a Compose file or on the command line. */
export const OVERLAY_DRIVERS: readonly string[] = ["overlay", DOCKER_DRIVER];

/** The options of the driver. They are spelled as those of Swarm's overlay, where `encrypted` counts whatever its value. */
export const DRIVER_OPTIONS = {
  encrypted: "encrypted",
  mtu: "com.docker.network.driver.mtu",
} as const;

/** Parses the values of `--opt`. @throws {SyntaxError} if an option is unknown or invalid */
export function parseDriverOptions(
  options: Readonly<Record<string, string>>,
): { readonly encrypted: boolean; readonly mtuBytes?: number } {
  const { [DRIVER_OPTIONS.encrypted]: encrypted, [DRIVER_OPTIONS.mtu]: mtu, ...rest } = options;
  const [unknown] = Object.keys(rest);
  if (unknown !== undefined) {
    const known = Object.values(DRIVER_OPTIONS).join(" and ");
    throw new SyntaxError(
      `The driver has no option ${quote(unknown)}. Supported options: ${known}`,
    );
  }
  if (mtu !== undefined && !/^\d{3,5}$/.test(mtu)) {
    throw new SyntaxError(`${DRIVER_OPTIONS.mtu} must be a number of bytes, not ${quote(mtu)}`);
  }
  return {
    encrypted: encrypted !== undefined,
    ...(mtu !== undefined && { mtuBytes: Number(mtu) }),
  };
}

/** The name in the cluster of a network that Docker calls so. Docker also allows capitals and dots. */
export function clusterNameOf(dockerName: string): string {
  return dockerName.toLowerCase().replaceAll(".", "-");
}
