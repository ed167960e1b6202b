import type { HostStatus } from "../../../../model/mod.ts";
import { formatTable } from "../../table.ts";

/** Packets that IPsec has carried and refused on a host, as text; empty without encrypted networks. */
export function formatIpsec(ipsec: HostStatus["ipsec"]): string {
  if (ipsec === null) return "";
  const { networks, refused, unreadable } = ipsec;
  const parts = [
    networks.length === 0 ? "" : formatTable(
      ["ENCRYPTED NETWORK", "SENT", "RECEIVED", "REPLAYS", "DAMAGED"],
      networks.map((one) => [
        one.networkName,
        formatAmount(one.sentPackets, one.sentBytes),
        formatAmount(one.receivedPackets, one.receivedBytes),
        String(one.replays),
        String(one.integrityFailures),
      ]),
    ),
    refused.length === 0 ? "" : formatTable(
      ["REFUSED", "NETWORK", "PACKETS", "MEANING"],
      refused.map(({ name, networkName, packets, meaning }) => [
        name,
        networkName ?? "-",
        String(packets),
        meaning,
      ]),
    ),
    unreadable === null ? "" : `Cannot read the IPsec counters: ${unreadable}\n`,
  ];
  return parts.filter((part) => part !== "").map((part) => `\n${part}`).join("");
}

function formatAmount(packets: number, bytes: number): string {
  return `${packets} packets, ${bytes} bytes`;
}
