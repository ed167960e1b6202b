/**
 * The bridge of a node's pods. The CNI plugin `bridge` makes it, and never changes or removes it.
 *
 * @module
 */
import { Cidr } from "../base/mod.ts";
import {
  type Connection,
  deleteLink,
  dumpAddresses,
  dumpLinks,
  type Link,
  setLink,
} from "../lib/netlink/mod.ts";
import { connected, type Host, POD_BRIDGE } from "./access/mod.ts";

/** What the kernel has of the bridge. */
export interface PodBridge {
  /** The prefixes of its IPv4 addresses. */
  readonly prefixes: readonly string[];
  /** Its own MTU. */
  readonly mtuBytes: number;
  /** The MTU of each pod on it. */
  readonly podMtus: readonly number[];
}

/** Null: there is no bridge, as before the first pod. */
export function readPodBridge(host: Host): PodBridge | null {
  return withBridge(host, (connection, { index, mtuBytes }, ports) => ({
    prefixes: connection.dump(dumpAddresses({ family: 4, index }))
      .map(({ address, prefixLength }) => `${Cidr.containing(address, prefixLength)}`),
    mtuBytes,
    podMtus: ports.map((port) => port.mtuBytes),
  }));
}

/** Does nothing if there is no bridge. */
export function setPodBridgeMtu(host: Host, mtuBytes: number): void {
  withBridge(host, (connection, { index }) => connection.request(setLink(index, { mtuBytes })));
}

/** Removes the bridge and the pods' interfaces. Without its bridge, a veth would hand a pod's packets to the host's routes. */
export function deletePodBridge(host: Host): void {
  withBridge(host, (connection, bridge, ports) => {
    const failure = connection.batch([...ports, bridge].map(({ index }) => deleteLink(index)))
      .find((error) => error !== null && error.code !== "ENODEV");
    if (failure !== undefined) throw failure;
  });
}

function withBridge<T>(
  host: Host,
  action: (connection: Connection, bridge: Link, ports: readonly Link[]) => T,
): T | null {
  return connected(host, (connection) => {
    const bridge = connection.dump(dumpLinks({ kind: "bridge" }))
      .find(({ name }) => name === POD_BRIDGE);
    if (bridge === undefined) return null;
    const ports = connection.dump(dumpLinks({ master: bridge.index, kind: "veth" }));
    return action(connection, bridge, ports);
  });
}
