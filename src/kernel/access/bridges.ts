/** Which bridges of a host are those of container runtimes. Their names are free, so their ports tell. Pure. */
import type { Link } from "../../lib/netlink/mod.ts";

/** Docker, Podman and the plugins of CNI call the host's end of a container's link `veth…`. */
export function isContainerPort({ name }: Pick<Link, "name">): boolean {
  return name.startsWith("veth");
}

/** The ifindex of each bridge that has a port to other machines. That of a virtual machine is a tap, and does not count. */
export function wiredBridges(links: readonly Link[]): ReadonlySet<number> {
  return new Set(
    links.filter((link) =>
      !isContainerPort(link) && !["tun", "dummy"].includes(link.info?.kind ?? "")
    )
      .flatMap(({ master }) => master ?? []),
  );
}

/** Names of the bridges that lead to a LAN or to virtual machines, ordered. Any other is a runtime's, also while it is empty. */
export function lanBridges(links: readonly Link[]): readonly string[] {
  const masters = new Set(
    links.filter((link) => !isContainerPort(link)).map(({ master }) => master),
  );
  return links.filter(({ index, info }) => info?.kind === "bridge" && masters.has(index))
    .map(({ name }) => name).sort();
}
