import { present } from "../../base/mod.ts";
import { Connection, getLink, NetlinkError } from "../../lib/netlink/mod.ts";
import type { ReportedTraffic } from "../../model/mod.ts";
import type { Host } from "../access/mod.ts";
import { sandboxName, VXLAN } from "../names.ts";

/** What a network has carried between this host and the others. */
export type NetworkTraffic = Pick<
  ReportedTraffic,
  "networkName" | "sentPackets" | "sentBytes" | "receivedPackets" | "receivedBytes"
>;

/**
 * Reads the counters of a network's VXLAN device. They outlast the network's keys and the agent's process.
 *
 * @returns null when the network is not up on this host
 */
export function readTraffic(host: Host, networkName: string): NetworkTraffic | null {
  using opened = new DisposableStack();
  const sandbox = host.openNamed(sandboxName(networkName));
  if (sandbox === null) return null;
  opened.defer(() => sandbox.close());
  const connection = new Connection(host.openTransport(sandbox));
  opened.defer(() => connection.close());
  try {
    const counted = present(connection.get(getLink(VXLAN)).statistics, "statistics of a link");
    return {
      networkName,
      sentPackets: Number(counted.sentPackets),
      sentBytes: Number(counted.sentBytes),
      receivedPackets: Number(counted.receivedPackets),
      receivedBytes: Number(counted.receivedBytes),
    };
  } catch (error) {
    if (error instanceof NetlinkError && error.code === "ENODEV") return null;
    throw error;
  }
}
