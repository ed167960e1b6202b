/**
 * A container can have a default route over its runtime's own bridge. If it loses its overlay interface, packets for its
 * peers take that route, and would leave the host in the clear. It can also send there with its overlay address, which
 * the runtime does not translate. So a host with containers forwards no packet with an address of their networks.
 *
 * Unlike `subnet_guard.ts`, this also closes what the host has a route to: a container means its peer by such an address.
 */
import { Cidr, IpAddress } from "../../base/mod.ts";
import { type NftRule, packetField, prefixSet } from "../../lib/netlink/mod.ts";
import {
  from,
  type HostShare,
  IS_NEW,
  REFUSE,
  to,
  TO_VXLAN,
  vxlanPortSet,
} from "../host_namespace/mod.ts";
import type { Desired } from "../round/desired.ts";

/** Docker connects a container to this bridge when none of its networks has a gateway. */
const DOCKER_WAY_OUT = "docker_gwbridge";

const { ipDaddr, ipSaddr } = packetField;

/** No packet with an overlay address leaves by the bridge of a container runtime. Null: the host has no container. Pure. */
export function containerShare(desired: Desired): HostShare | null {
  const { networks, endpoints, gateway } = desired;
  const used = new Set(endpoints.filter((one) => one.isContainer).map((one) => one.networkId));
  if (used.size === 0) return null;
  const subnets = networks.filter(({ id }) => used.has(id))
    .map(({ nameServer: { ip, prefixLength } }) =>
      Cidr.containing(IpAddress.parse(ip), prefixLength)
    );
  const overlay = prefixSet("overlay", gateway.overlayPrefixes.map((one) => Cidr.parse(one)));
  const lans = lanShare(desired);
  return {
    sets: [overlay, vxlanPortSet(gateway.vxlanPorts), ...lans.sets ?? []],
    // Docker lets containers forge a member's address.
    first: { arriving: [[from(DOCKER_WAY_OUT), ...TO_VXLAN, "drop"]] },
    rules: {
      ...lans.rules,
      forward: [
        ...subnets.flatMap((
          is,
        ): NftRule[] => [[{ field: ipSaddr, is }, "drop"], [{ field: ipDaddr, is }, REFUSE]]),
        // Also networks that the container has left.
        [from(DOCKER_WAY_OUT), { fields: [ipDaddr], in: overlay.name }, REFUSE],
        ...lans.rules.forward ?? [],
      ],
    },
  };
}

/** Only the network's router leads to a LAN. A client there gets the bridge's address, or the answer would take that router. */
function lanShare({ networks, endpoints }: Desired): HostShare {
  const ofDocker = new Set(
    endpoints.filter(({ target }) => target.kind === "handover").map(({ networkId }) => networkId),
  );
  const prefixes = networks.filter(({ id }) => ofDocker.has(id)).flatMap(({ lans = [] }) => lans);
  if (prefixes.length === 0) return { rules: {} };
  const lans = prefixSet("lans", prefixes.map((prefix) => Cidr.parse(prefix)));
  return {
    sets: [lans],
    rules: {
      forward: [[from(DOCKER_WAY_OUT), { fields: [ipDaddr], in: lans.name }, IS_NEW, REFUSE]],
      postrouting: [[to(DOCKER_WAY_OUT), { fields: [ipSaddr], in: lans.name }, "masquerade"]],
    },
  };
}
