/** Finds the ports that Docker's containers have on the host's bridges, and undoes {@linkcode DockerBridge.cutPortsOff} after a rejoin. */
import {
  type Connection,
  dumpLinks,
  getNamespaceId,
  type Link,
  setLink,
} from "../../lib/netlink/mod.ts";
import type { ContainerPort } from "../../model/mod.ts";
import { connected, type Host } from "../access/mod.ts";
import { CUT_OFF } from "./docker_bridge.ts";

/** The bridge ports of the containers whose namespaces are at these paths. A namespace that is gone has no entry. */
export function readContainerPorts(
  host: Host,
  paths: readonly string[],
): ReadonlyMap<string, readonly ContainerPort[]> {
  return connected(host, (connection) => {
    const links = connection.dump(dumpLinks());
    const names = new Map(links.map(({ index, name }) => [index, name]));
    return new Map(paths.flatMap((path) => {
      const ports = findPorts(host, connection, links, path)?.map((port) => (
        { bridge: names.get(port.master ?? 0) ?? "", isCutOff: isCutOff(port) }
      ));
      return ports ? [[path, ports]] : [];
    }));
  });
}

/** Brings up the cut-off ports of one container. Call it only when the rules of all its networks apply again. */
export function restoreCutOffPorts(host: Host, path: string): void {
  connected(host, (connection) => {
    const ports = findPorts(host, connection, connection.dump(dumpLinks()), path) ?? [];
    for (const { index } of ports.filter(isCutOff)) {
      connection.request(setLink(index, { up: true, alias: "" }));
    }
  });
}

function findPorts(
  host: Host,
  connection: Connection,
  links: readonly Link[],
  path: string,
): readonly Link[] | null {
  const namespace = host.openTarget({ kind: "path", path });
  if (namespace === null) return null;
  try {
    const id = connection.get(getNamespaceId({ fd: namespace.fd }));
    return links.filter(({ linkNamespaceId, bridgePort }) =>
      id !== null && linkNamespaceId === id && bridgePort !== null
    );
  } finally {
    namespace.close();
  }
}

function isCutOff({ alias, up }: Link): boolean {
  return alias === CUT_OFF && !up;
}
