import type { Link } from "../../lib/netlink/mod.ts";
import { senderOf } from "../filters/mod.ts";
import { type DesiredEndpoint, endpointAlias, endpointOfAlias, portName } from "../round/mod.ts";
import { endpointRoutes, planRouteChanges } from "./endpoint_routes.ts";
import { formerIpv6Addresses, ipv6AddressesOf } from "./ipv6.ts";
import {
  freeIndex,
  hasAddress,
  isOurs,
  linkNamed,
  type Sandbox,
  type TargetState,
  type WorkloadNamespace,
} from "./model.ts";
import {
  type Device,
  type DeviceChanges,
  formatTarget,
  isUnclaimed,
  type Operation,
} from "./operation.ts";
import { deviceOf, floodingOf, isRightPort, linkChanges } from "./plan.ts";
import { planBridgeEntry } from "./plan_entries.ts";

/** Minimum MTU of a link with IPv6 (RFC 8200, section 5). Below it, the kernel takes the addresses away. */
const IPV6_MIN_MTU = 1280;

/** What to do for one endpoint, and its state afterwards. */
export type EndpointPlan =
  | { readonly kind: "attached"; readonly operations: readonly Operation[] }
  /** There is nothing to attach it to: not yet, or no longer. */
  | { readonly kind: "waiting" | "gone" }
  | { readonly kind: "refused"; readonly reason: string };

/**
 * Compares an endpoint with its port on the bridge and its interface in the workload. Pure.
 *
 * The interface's name is chosen only once, because a workload may rename it.
 *
 * @param bridge that of its network's sandbox; it may not exist yet
 * @param seen whether it has been attached since this agent started
 */
export function planEndpoint(
  endpoint: DesiredEndpoint,
  sandbox: Sandbox,
  bridge: Device,
  target: TargetState,
  seen: "seen" | "unseen",
): EndpointPlan {
  const port = linkNamed(sandbox.links, portName(endpoint.id));
  if (port !== null && !isPortOf(port, endpoint)) {
    const reason = `its network's namespace has a conflicting link ${port.name}. Delete that link`;
    return { kind: "refused", reason };
  }
  if (endpoint.target.kind === "handover") {
    return planHandover(endpoint, sandbox, bridge, target, seen);
  }
  if (target.kind === "absent") {
    // The veth exists, so its workload does too: it has outlived the process or the path that we know.
    if (port !== null) return attached(planPort(endpoint, sandbox, port, bridge));
    // A path can come back, as after a reboot; a process cannot.
    return { kind: endpoint.target.kind === "pid" || seen === "seen" ? "gone" : "waiting" };
  }
  const { workload } = target;
  const inside = port === null ? null : peerOf(port, workload);
  // The host's rules know its link by name, so one that was renamed is made again.
  const isRenamed = endpoint.target.kind === "host" && inside?.name !== endpoint.interfaceName;
  if (port !== null && inside !== null && !isRenamed) {
    return attached([
      ...planHigherMtu(endpoint, port, inside),
      ...planPort(endpoint, sandbox, port, bridge),
      ...planInterface(endpoint, workload, inside),
    ]);
  }
  const interfaceName = endpoint.interfaceName ?? firstFreeName(workload);
  if (linkNamed(workload.links, interfaceName) !== null) {
    const where = formatTarget(endpoint.target);
    return {
      kind: "refused",
      reason: `an interface ${interfaceName} already exists in ${where}. Choose another name`,
    };
  }
  const attach = planAttach(endpoint, sandbox, bridge, interfaceName);
  // A port that exists here leads into a namespace that is no longer the target's.
  if (port === null) return attached([attach]);
  return attached([{ kind: "delete-link", device: deviceOf(port) }, attach]);
}

/**
 * The runtime moves the interface and sets it up, at a time that it does not tell. So the interface is left alone
 * wherever it is, except for a few things. Its MTU, its routes and its IPv6 addresses change with the network. And the runtime may have given
 * it a MAC address that the port's filter drops: that of the container from which this one was copied. Until that is
 * corrected, dockerd 28 announces the interface with it, and the kernel sends from a link-local address that it derives from it.
 */
function planHandover(
  endpoint: DesiredEndpoint,
  sandbox: Sandbox,
  bridge: Device,
  found: TargetState,
  seen: "seen" | "unseen",
): EndpointPlan {
  const { id, target, interfaceName, mtuBytes, mac } = endpoint;
  const port = linkNamed(sandbox.links, portName(id));
  if (port !== null) {
    const operations = planPort(endpoint, sandbox, port, bridge);
    if (found.kind !== "here") return attached(operations);
    const { workload } = found;
    const inside = peerOf(port, workload);
    if (inside === null) return attached(operations);
    operations.unshift(...planHigherMtu(endpoint, port, inside));
    const changes: DeviceChanges = {
      ...(inside.mtuBytes > mtuBytes && { mtuBytes }),
      ...(inside.address !== mac && { address: mac }),
    };
    if (Object.keys(changes).length > 0) {
      operations.push({
        kind: "set-interface",
        target,
        device: deviceOf(inside),
        changes,
        ...(inside.address !== mac && { excusedPort: port.name }),
      });
    }
    const mayBeOff = endpoint.mayDeclineIpv6 && !hasIpv6Address(workload, inside);
    if (inside.up && hasAddress(workload.addresses, inside, endpoint) && !mayBeOff) {
      operations.push(
        ...planIpv6(endpoint, workload, inside).map((one) => ({ ...one, excusedPort: port.name })),
        ...planRoutes(endpoint, workload, inside),
        ...planFormerIpv6(endpoint, workload, inside),
      );
    }
    return attached(operations);
  }
  // The runtime does not move a second interface, so one that was deleted is restored in its place.
  if (found.kind === "here") {
    return attached([planAttach(endpoint, sandbox, bridge, firstFreeName(found.workload))]);
  }
  if (!isUnclaimed(target) || seen === "seen" || interfaceName === null) return { kind: "gone" };
  return attached([planAttach(endpoint, sandbox, bridge, interfaceName)]);
}

function planAttach(
  endpoint: DesiredEndpoint,
  sandbox: Sandbox,
  bridge: Device,
  interfaceName: string,
): Operation {
  const { id: endpointId, prefixLength, mtuBytes, nameServer } = endpoint;
  const routes = endpointRoutes(endpoint);
  return {
    kind: "attach",
    endpointId,
    port: { index: freeIndex(sandbox.links), name: portName(endpointId) },
    bridge,
    target: endpoint.target,
    interfaceName,
    ...senderOf(endpoint),
    ...floodingOf(endpoint),
    prefixLength,
    mtuBytes,
    nameServer,
    ...(routes.length > 0 && endpoint.target.kind !== "host" && { routes }),
    ...(endpoint.isContainer && { isContainer: true }),
  };
}

/** By its alias, or, if that was removed, by the group of all our links. */
function isPortOf(port: Link, endpoint: DesiredEndpoint): boolean {
  const other = endpointOfAlias(port.alias);
  return other === null ? isOurs(port, endpointAlias(endpoint.id)) : other === endpoint.id;
}

function attached(operations: readonly Operation[]): EndpointPlan {
  return { kind: "attached", operations };
}

/** The other end of the port's veth, if it is in this workload. */
function peerOf(port: Link, workload: WorkloadNamespace): Link | null {
  const { linkIndex, linkNamespaceId } = port;
  if (port.info?.kind !== "veth" || linkIndex === null || linkNamespaceId === null) return null;
  if (linkNamespaceId !== workload.namespaceId) return null;
  return workload.links.get(linkIndex) ?? null;
}

function planPort(
  endpoint: DesiredEndpoint,
  sandbox: Sandbox,
  port: Link,
  bridge: Device,
): Operation[] {
  const device = deviceOf(port);
  const operations: Operation[] = [];
  const wrongMaster = port.master !== bridge.index;
  const changes: DeviceChanges = {
    ...linkChanges(port, { alias: endpointAlias(endpoint.id), mtuBytes: endpoint.mtuBytes }),
    ...(wrongMaster ? { master: bridge } : {}),
  };
  if (Object.keys(changes).length > 0) operations.push({ kind: "set-link", device, changes });
  const options = floodingOf(endpoint);
  if (wrongMaster || !isRightPort(port, options)) {
    operations.push({ kind: "set-port", device, ...options });
  }
  operations.push(...planBridgeEntry(endpoint.mac, sandbox, device));
  return operations;
}

/**
 * A workload may choose an MTU below the network's. The port still has the network's former MTU, so an interface with the same has made
 * no such choice. That is why this comes before the port's change. A host's interface belongs to the agent.
 */
function planHigherMtu(
  { target, mtuBytes, ip6 }: DesiredEndpoint,
  port: Link,
  inside: Link,
): Operation[] {
  const losesIpv6 = ip6 !== undefined && inside.mtuBytes < IPV6_MIN_MTU;
  const isChosen = inside.mtuBytes !== port.mtuBytes && target.kind !== "host" && !losesIpv6;
  if (isChosen || inside.mtuBytes >= mtuBytes) return [];
  return [{ kind: "set-interface", target, device: deviceOf(inside), changes: { mtuBytes } }];
}

function planInterface(
  endpoint: DesiredEndpoint,
  workload: WorkloadNamespace,
  inside: Link,
): Operation[] {
  const { target, ip, prefixLength, mac } = endpoint;
  const device = deviceOf(inside);
  const operations: Operation[] = [];
  // The group belongs to the workload: it is not a mark of ours there.
  const { group: _, ...changes } = linkChanges(inside, {
    alias: endpointAlias(endpoint.id),
    mtuBytes: Math.min(endpoint.mtuBytes, inside.mtuBytes),
  });
  const all: DeviceChanges = inside.address === mac ? changes : { ...changes, address: mac };
  if (Object.keys(all).length > 0) {
    operations.push({ kind: "set-interface", target, device, changes: all });
  }
  if (!hasAddress(workload.addresses, inside, endpoint)) {
    // With the address, the namespace's own stack would reset the sandbox's connections.
    if (endpoint.isSandboxed) return operations;
    operations.push({ kind: "add-address", target, device, ip, prefixLength });
  }
  return [
    ...operations,
    ...planIpv6(endpoint, workload, inside),
    ...planRoutes(endpoint, workload, inside),
    ...planFormerIpv6(endpoint, workload, inside),
  ];
}

function planIpv6(
  endpoint: DesiredEndpoint,
  workload: WorkloadNamespace,
  inside: Link,
): Operation[] {
  const { target, ip6, mac } = endpoint;
  const isRight = ipv6AddressesOf(endpoint).every((one) =>
    hasAddress(workload.addresses, inside, one)
  );
  if (ip6 === undefined || isRight) return [];
  return [{ kind: "add-ipv6", target, device: deviceOf(inside), ip6, mac }];
}

/** It comes last: the routes of IPv6 are read only while the interface has such an address. */
function planFormerIpv6(
  endpoint: DesiredEndpoint,
  workload: WorkloadNamespace,
  inside: Link,
): Operation[] {
  if (endpoint.declinesIpv6 && hasIpv6Address(workload, inside)) {
    return [{ kind: "disable-ipv6", target: endpoint.target, device: deviceOf(inside) }];
  }
  return formerIpv6Addresses(endpoint, workload.addresses, inside.index)
    .map((ip6) => ({
      kind: "delete-ipv6",
      target: endpoint.target,
      device: deviceOf(inside),
      ip6,
    }));
}

function hasIpv6Address({ addresses }: WorkloadNamespace, link: Link): boolean {
  return addresses.some(({ index, address }) => index === link.index && address.family === 6);
}

function planRoutes(
  endpoint: DesiredEndpoint,
  workload: WorkloadNamespace,
  inside: Link,
): Operation[] {
  const { target } = endpoint;
  // The host's depend on its other routes: see `host_interfaces`.
  if (target.kind === "host") return [];
  const routes = endpointRoutes(endpoint, inside);
  const changes = planRouteChanges(routes, workload.routes ?? [], inside.index);
  return changes === null
    ? []
    : [{ kind: "set-routes", target, device: deviceOf(inside), changes }];
}

function firstFreeName(workload: WorkloadNamespace): string {
  const taken = new Set([...workload.links.values()].map(({ name }) => name));
  for (let number = 0;; number++) {
    if (!taken.has(`eth${number}`)) return `eth${number}`;
  }
}
