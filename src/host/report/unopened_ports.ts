import type { HostInterface, KnownFault, OpenPorts, Projection } from "../../model/mod.ts";
import { formatOpenPorts, namesSpokeHosts } from "../../protocol/mod.ts";

/** Maximum number of ports or ranges that one fault names. */
const MAX_NAMED = 8;

/** A fault for each network with rules for ports of this host, of which it has opened none. Only the host knows its open ports. */
export function unopenedPortFaults(
  interfaces: readonly Pick<HostInterface, "networkId" | "networkName" | "openPorts">[],
  projection: Projection | null,
): KnownFault[] {
  return interfaces.flatMap(({ networkId, networkName, openPorts }): KnownFault[] => {
    const rules = projection?.networks.find(({ id }) => id === networkId)?.rules?.rules ?? [];
    const allowed = rules.flatMap(({ to, protocol, ports }): OpenPorts[] =>
      (to.kind === "host"
          ? to.nodeId === projection?.node.id
          : projection?.node.isSpoke && namesSpokeHosts(to)) &&
        (protocol === "tcp" || protocol === "udp")
        ? ports.map((range) => ({ protocol, ...range }))
        : []
    );
    // A wide rule may well be narrowed by the open ports.
    const closed = allowed.filter(({ protocol, first, last }) =>
      !openPorts.some((one) => one.protocol === protocol && one.first <= last && first <= one.last)
    );
    const named = [...new Set(closed.map(formatOpenPorts))].slice(0, MAX_NAMED);
    if (named.length === 0) return [];
    const ports = `port ${named.join(", ")}`;
    const all = [...openPorts.map(formatOpenPorts), ...named].join("+");
    return [{ code: "port-not-open", subject: networkName, arguments: { ports, all } }];
  });
}
