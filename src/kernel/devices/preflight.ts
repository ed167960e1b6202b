/** Finds out why a host cannot run a tunnel, and says how to fix that. */
import { messageOf } from "../../base/mod.ts";
import { Connection, NetlinkError } from "../../lib/netlink/mod.ts";
import { connected, findTableLack, type Host } from "../access/mod.ts";
import { findPortHolders } from "../networks/mod.ts";
import { deviceTable } from "./filter.ts";
import { createTunnelLink } from "./plan_link.ts";

/** Tries the link and the filter in a temporary namespace. Null: the kernel supports both. */
export async function findKernelLack(host: Host): Promise<string | null> {
  const namespace = host.createUnnamed();
  try {
    const connection = new Connection(host.openTransport(namespace));
    await connection.requestOffThread(createTunnelLink(namespace.fd)).finally(() =>
      connection.close()
    );
    const lack = await findTableLack(host, namespace, [deviceTable("192.0.2.1")]);
    return lack &&
      `Linux ${host.kernelRelease()} cannot filter the traffic of devices (${lack}). ` +
        "Run `modprobe -a nft_ct nft_masq nft_chain_nat`";
  } catch (error) {
    return explainLinkError(host, error) ?? messageOf(error);
  } finally {
    namespace.close();
  }
}

/** Explains why the link could not be created, if the cause is a missing module. */
export function explainLinkError(host: Host, error: unknown): string | null {
  return error instanceof NetlinkError && error.code === "EOPNOTSUPP"
    ? `Linux ${host.kernelRelease()} has no WireGuard module. Install it and run \`modprobe wireguard\`, or choose another host`
    : null;
}

/** Null: the port is free. WireGuard binds it in both families. */
export function findPortConflict(host: Host, port: number): string | null {
  for (const hostAddress of [null, "::"]) {
    const held = host.holdPort({ protocol: "udp", hostAddress, hostPort: port });
    if (held === "taken") {
      const holders = connected(host, (connection) => findPortHolders(host, connection, port));
      return `UDP port ${port} is in use by ${holders}. Free it, or choose another with \`agent device enable --port\``;
    }
    if (held !== "no-address") held.close();
  }
  return null;
}
