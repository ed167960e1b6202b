import { IPPROTO, packetField } from "../../lib/netlink/mod.ts";
import type { HostShare } from "../host_namespace/mod.ts";

/**
 * Detects a host firewall that drops the tunnels' packets: a device would only see a handshake time out. As with the agent's
 * other ports, opening them is up to the administrator. Pure.
 */
export function watchPorts(ports: readonly number[]): HostShare | null {
  if (ports.length === 0) return null;
  const { l4proto, thDport } = packetField;
  const options = ports.map((port) => `--add-port=${port}/udp`).join(" ");
  return {
    rules: {},
    watched: {
      where: `from devices to UDP port ${ports.join(" or ")}`,
      firewalldRemedy: `firewall-cmd --permanent ${options}; firewall-cmd --reload`,
      admissions: ports.map((port) => (
        { hook: "input", iptables: `-p udp --dport ${port}`, nft: `udp dport ${port}` }
      )),
      counted: ports.map((port) => ({
        name: `devices_${port}`,
        at: {
          hook: "input",
          matches: [[{ field: l4proto, is: IPPROTO.udp }, { field: thDport, is: port }]],
        },
        // A firewall may admit only some addresses.
        isAllOrNothing: true,
      })),
    },
  };
}
