import { present } from "../../base/mod.ts";
import { Connection, findLinkAt, type Link } from "../../lib/netlink/mod.ts";
import type { ReportedTraffic } from "../../model/mod.ts";
import type { Host } from "../access/mod.ts";
import { FAR_VXLAN, sandboxName, VXLAN } from "../round/mod.ts";

/** What a network has carried between this host and the others. */
export type NetworkTraffic = Pick<
  ReportedTraffic,
  "networkName" | "sentPackets" | "sentBytes" | "receivedPackets" | "receivedBytes"
>;

/**
 * Reads the counters of a network's VXLAN devices. They outlast the network's keys and the agent's process.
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
  const near = countersOf(connection, VXLAN);
  if (near === null) return null;
  const far = countersOf(connection, FAR_VXLAN);
  const sum = (name: keyof Omit<NetworkTraffic, "networkName">): number =>
    Number(near[name] + (far?.[name] ?? 0n));
  return {
    networkName,
    sentPackets: sum("sentPackets"),
    sentBytes: sum("sentBytes"),
    receivedPackets: sum("receivedPackets"),
    receivedBytes: sum("receivedBytes"),
  };
}

/** Null when there is no such link. */
function countersOf(connection: Connection, name: string): Link["statistics"] {
  const link = findLinkAt(connection, name);
  return link && present(link.statistics, "statistics of a link");
}
