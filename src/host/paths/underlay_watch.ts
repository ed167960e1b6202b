import type { Cancel, IpFamily } from "../../base/mod.ts";
import {
  decodeNotifications,
  type Notification,
  RTNLGRP_IPV4_IFADDR,
  RTNLGRP_IPV4_ROUTE,
  RTNLGRP_IPV6_IFADDR,
  RTNLGRP_IPV6_ROUTE,
} from "../../lib/netlink/mod.ts";
import type { Watcher } from "../../lib/sys/mod.ts";

/** Maximum prefix length of a route that leads out. A VPN takes over the default route with two of length 1. */
const WAY_OUT_LENGTH = 1;

/** `RT_SCOPE_LINK`. Each new link gets an IPv6 address of this scope, and a host with containers makes many. */
const SCOPE_LINK = 253;

const GROUPS = {
  4: [RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV4_ROUTE],
  6: [RTNLGRP_IPV6_IFADDR, RTNLGRP_IPV6_ROUTE],
} as const;

/**
 * Calls `onChange` when this host may send from a different address or by a different router. Other routes do not
 * count: a router has changes of them all the time.
 */
export function watchUnderlay(
  watcher: Pick<Watcher, "subscribe">,
  family: IpFamily,
  onChange: () => void,
): Cancel {
  return watcher.subscribe({
    family: "route",
    groups: GROUPS[family],
    namespaces: "own",
  }, {
    onDatagram: (datagram) => void (decodeNotifications(datagram).some(matters) && onChange()),
    onOverrun: onChange,
  });
}

function matters(one: Notification): boolean {
  if (one.kind === "address") {
    return one.address.address.family === 4 || one.address.scope !== SCOPE_LINK;
  }
  return one.kind === "route" && one.route.destination.prefixLength <= WAY_OUT_LENGTH;
}
