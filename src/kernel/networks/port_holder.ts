import { type Connection, dumpLinks } from "../../lib/netlink/mod.ts";
import type { Host } from "../access/mod.ts";

/**
 * Names the holder of a UDP port that a VXLAN device could not bind.
 *
 * @param connection one in the host's namespace
 */
export function describePortHolder(host: Host, connection: Connection, port: number): string {
  const found = findPortHolders(host, connection, port);
  return `UDP port ${port} is in use by ${found}. Free the port, or choose a different one for ` +
    "the cluster";
}

/** The processes and devices that have a UDP port of the host. `connection` is in the host's namespace. */
export function findPortHolders(host: Host, connection: Connection, port: number): string {
  const holders: string[] = [];
  let isOfKernel = false;
  for (const name of ["udp", "udp6"]) {
    for (const inode of socketInodes(host.readHostNetFile(name) ?? "", port)) {
      // The kernel's own sockets have no inode.
      if (inode === 0) isOfKernel = true;
      else {
        for (const { pid, command } of host.processesWithSocket(inode)) {
          holders.push(`process ${pid} (${command})`);
        }
      }
    }
  }
  // On some kernels they have one, which no process has open.
  if (isOfKernel || holders.length === 0) holders.push(...vxlanDevices(connection, port));
  if (holders.length === 0) {
    return isOfKernel ? "a kernel tunnel device" : "an unknown program";
  }
  return [...new Set(holders)].join(", ");
}

/** Names the programs that have a port of the host: `nginx (pid 812)`. */
export function describeHolder(host: Host, protocol: "tcp" | "udp", port: number): string {
  const found = [protocol, `${protocol}6`].flatMap((name) => {
    const [heading = "", ...lines] = (host.readHostNetFile(name) ?? "").split("\n");
    // Without the connections of a server (state 0A is "listen"), which have its port too.
    const holding = lines.filter((line) => protocol === "udp" || / 0A /.test(line));
    return socketInodes([heading, ...holding].join("\n"), port);
  }).flatMap((inode) => host.processesWithSocket(inode));
  const names = new Set(found.map(({ command, pid }) => `${command} (pid ${pid})`));
  return names.size > 0 ? [...names].join(", ") : "an unknown program";
}

/** Names the device that has a VNI on a UDP port already, as far as the host's namespace shows it. */
export function describeVniHolder(connection: Connection, vni: number, port: number): string {
  const names = connection.dump(dumpLinks({ kind: "vxlan" })).flatMap(({ name, info }) =>
    info?.kind === "vxlan" && info.vni === vni && info.port === port ? [name] : []
  );
  const found = names.length > 0
    ? `the device ${names.join(", ")} on this host`
    : "a device in a different namespace (ip -all netns exec ip -d link show type vxlan)";
  return `VNI ${vni} on UDP port ${port} is in use by ${found}. Delete that device`;
}

function vxlanDevices(connection: Connection, port: number): string[] {
  return connection.dump(dumpLinks({ kind: "vxlan" })).flatMap(({ name, info }) =>
    info?.kind === "vxlan" && info.port === port ? [`the VXLAN device ${name}`] : []
  );
}

/**
 * Inodes of the sockets that are bound to a port, of proc_net(5): after a heading, lines of
 * `slot: address:port remote:port state queues timer retransmits uid timeout inode …`, the
 * addresses in hexadecimal.
 */
export function socketInodes(text: string, port: number): number[] {
  const suffix = `:${port.toString(16).toUpperCase().padStart(4, "0")}`;
  const inodes: number[] = [];
  for (const line of text.split("\n").slice(1)) {
    const fields = line.trim().split(/\s+/);
    if (fields[1]?.endsWith(suffix) === true) inodes.push(Number(fields[9]));
  }
  return inodes;
}
