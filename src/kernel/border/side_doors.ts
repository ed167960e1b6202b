import { dumpLinks, dumpRoutes } from "../../lib/netlink/mod.ts";
import type { KnownFault, WorkloadTarget } from "../../model/mod.ts";
import type { Host } from "../access/mod.ts";
import { WORKLOAD_LINK } from "../gateway/mod.ts";
import { inTarget } from "../networks/mod.ts";
import type { GuardedWorkload } from "../round/mod.ts";

/** The type of link of veth, macvlan and the like. A VPN's tunnel has a different one, and its packets pass the border. */
const ARPHRD_ETHER = 1;

/**
 * A fault if a workload has a default route or a link out of its namespace that the border does not see. An internal bridge leads to the host.
 *
 * @param ownMacs of the interfaces that lead to networks, or to guarded ports
 */
export function findSideDoor(
  host: Host,
  { target, title }: GuardedWorkload,
  ownMacs: ReadonlySet<unknown>,
): KnownFault | null {
  const link = findForeignLink(host, target, ownMacs);
  return link === null ? null : { code: "border-bypassed", subject: title, arguments: { link } };
}

/** The name of such a link; null if the workload has none, or has ended. */
export function findForeignLink(
  host: Host,
  target: WorkloadTarget,
  ownMacs: ReadonlySet<unknown>,
): string | null {
  const door = inTarget(host, target, (inside) => {
    const hops = inside.dump(dumpRoutes()).filter((one) => one.destination.prefixLength === 0)
      .flatMap(({ nextHops }) => nextHops.map(({ index }) => index));
    return inside.dump(dumpLinks()).find((
      { index, name, address, deviceType, up, linkNamespaceId },
    ) =>
      (hops.includes(index) || (up && linkNamespaceId !== null && name.startsWith("eth"))) &&
      deviceType === ARPHRD_ETHER && name !== WORKLOAD_LINK &&
      !ownMacs.has(address)
    );
  });
  return door?.name ?? null;
}
