/**
 * Keeps workloads and pods from the clouds' metadata services. Link-local and IPv6 addresses have `unreachable` routes in the gateway.
 * The other IPv4 addresses have rules instead: a workload may have such an address itself, and Azure's sends health probes to
 * published ports, whose replies a route would cut off.
 */
import { type Cidr, IpAddress } from "../../../base/mod.ts";
import { type NftRule, packetField } from "../../../lib/netlink/mod.ts";
import { metadataServices } from "../../../protocol/mod.ts";
import { IS_NEW, REFUSE } from "../../host_namespace/mod.ts";
import type { DesiredGateway } from "../desired.ts";
import { alone, familyOf } from "../families/family.ts";
import { LINK_LOCAL } from "../names.ts";
import { toPorts } from "../port_maps.ts";

/** Refuses new connections to the IPv4 services outside the link-local range. @param opened the setting `openMetadata` */
export function metadataRefusals(opened: readonly string[] | undefined): readonly NftRule[] {
  return metadataServices(opened).blocked.flatMap(({ address, tcpPorts }) => {
    const is = IpAddress.parse(address);
    if (is.family === 6 || LINK_LOCAL.contains(is)) return [];
    const ports = tcpPorts?.map((port) => toPorts({ protocol: "tcp", first: port, last: port }));
    return (ports ?? [[]]).map((
      matches,
    ): NftRule => [{ field: packetField.ipDaddr, is }, ...matches, IS_NEW, REFUSE]);
  });
}

/** The destinations of the gateway's `unreachable` routes, and the opened addresses that need a route of their own to get past them. */
export function barredPrefixes(
  desired: DesiredGateway,
): Readonly<Record<"barred" | "exempt", readonly Cidr[]>> {
  const open = metadataServices(desired.openMetadata).open
    .map(({ address }) => alone(IpAddress.parse(address)));
  const barred = familyOf(desired).barred.filter((prefix) =>
    !open.some((one) => `${one}` === `${prefix}`)
  );
  const isBarred = ({ address }: Cidr): boolean => barred.some((one) => one.contains(address));
  return { barred, exempt: open.filter(isBarred) };
}
