import type { Id } from "../../base/mod.ts";

/** Name of a sandbox's bridge. */
export const BRIDGE = "bridge0";

/** Name of a sandbox's VXLAN device. */
export const VXLAN = "vxlan0";

/** Name of its second one, for the endpoints in other sites. Its socket is in `agent_far`. */
export const FAR_VXLAN = "vxlan1";

/**
 * Minimum ifindex that we choose, far above the kernel's own, which count from 1 in each namespace. A tunnel
 * module adds a link (`tunl0`, `gre0`, `sit0`) to each new namespace and, when it is loaded later, to all
 * that exist.
 */
export const FIRST_INDEX = 0x41474e54;

/**
 * Ifindex of a sandbox's VXLAN device. The device is made from the host's namespace, and there the kernel
 * refuses an ifindex that a link of the host has (EEXIST). So it is one that no link has.
 */
export const VXLAN_INDEX = FIRST_INDEX;

/** Ifindex of the second VXLAN device. It comes later than the other links, which have all indexes above. */
export const FAR_VXLAN_INDEX = FIRST_INDEX - 1;

/** Begins the names of all our namespaces. */
export const SANDBOX_PREFIX = "agent-";

/** Name of the namespace that holds a network's bridge and VXLAN device. */
export function sandboxName(networkName: string): string {
  return SANDBOX_PREFIX + networkName;
}

/** Whether a namespace of this name may be a sandbox of ours; its mark says whether it is. */
export function maybeSandboxName(name: string): boolean {
  return name.startsWith(SANDBOX_PREFIX);
}

/**
 * Alias of the network's own links in a sandbox, and of the sandbox's `lo`, which marks the namespace itself
 * as ours.
 */
export function networkAlias(networkId: Id): string {
  return `agent network ${networkId}`;
}

/** Alias of both ends of an endpoint's veth. */
export function endpointAlias(endpointId: Id): string {
  return `agent endpoint ${endpointId}`;
}

/** The network of an alias that {@linkcode networkAlias} made, or null. */
export function networkOfAlias(alias: string | null): Id | null {
  return /^agent network ([a-z2-7]{26})$/.exec(alias ?? "")?.[1] ?? null;
}

/** The endpoint of an alias that {@linkcode endpointAlias} made, or null. */
export function endpointOfAlias(alias: string | null): Id | null {
  return /^agent endpoint ([a-z2-7]{26})$/.exec(alias ?? "")?.[1] ?? null;
}

/**
 * Name of an endpoint's port on the bridge. A link's name has at most 15 bytes (`IFNAMSIZ` less the
 * final zero), so 65 random bits of the id have to do.
 */
export function portName(endpointId: Id): string {
  return `ep${endpointId.slice(0, 13)}`;
}

/** Whether a link of this name may be a port of ours; its alias says whether it is. */
export function maybePortName(name: string): boolean {
  return /^ep[a-z2-7]{13}$/.test(name);
}

/** In a sandbox: the mark of frames that pass the clients' link of the balancer. Rules judge the same packets at its other link. */
export const AT_FRONT = 0x41474e46;

/**
 * Follows a sandbox's name in the name of the namespace with that network's WireGuard tunnel. No network has a dot in its name.
 * The namespace is also marked like a sandbox. So an agent that does not want it, or is too old to know devices, deletes it.
 */
const DEVICE_SUFFIX = ".devices";

/** The namespace of a network's tunnel. */
export function tunnelName(networkName: string): string {
  return sandboxName(networkName) + DEVICE_SUFFIX;
}

/** Whether a namespace's name is that of a tunnel. */
export function isTunnelName(name: string): boolean {
  return name.startsWith(SANDBOX_PREFIX) && name.endsWith(DEVICE_SUFFIX);
}

/** The WireGuard link there. The kernel would refuse a name that a link of the host has, such as `wg0`. */
export const DEVICE_LINK = "agent_wg";

/** The interface that connects a device tunnel's namespace to its network. */
export const DEVICE_UPLINK = "eth0";

/** The table that counts for the connection logs, in every namespace that has one. */
export const CONNECTIONS_TABLE = "agent_connections";
