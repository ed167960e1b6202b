/** A tunnel's link, settings and routing, compared with the kernel. Pure. */
import { Cidr } from "../../base/mod.ts";
import {
  addMarkRule,
  createLink,
  deleteRoute,
  type Link,
  type MarkRule,
  replaceRoute,
  type Request,
  type Route,
  setLink,
} from "../../lib/netlink/mod.ts";
import { DEVICES } from "../../protocol/mod.ts";
import {
  isRoute,
  LINK_GROUP,
  planPresentSettings,
  request,
  type Setting,
  type Step,
} from "../access/mod.ts";
import { DEVICE_LINK, DEVICE_UPLINK, FAR_VXLAN_INDEX } from "../round/mod.ts";
import { TCP_TRACKING } from "../rules/mod.ts";
import { FILTERED } from "./filter.ts";

/** The link is created from the host's namespace, so its ifindex must be free there, too. */
export const LINK_INDEX = FAR_VXLAN_INDEX - 3;

const RULE: MarkRule = { family: 4, priority: 100, mark: FILTERED, table: FILTERED };

/** The settings of the namespace. Forwarding comes last. */
export const SETTINGS: readonly Setting[] = [
  [`net/ipv4/conf/${DEVICE_LINK}/rp_filter`, "1"],
  [`net/ipv4/conf/${DEVICE_LINK}/src_valid_mark`, "1"],
  // The namespace's own ICMP errors, such as "fragmentation needed", need the mark to reach a device.
  ["net/ipv4/fwmark_reflect", "1"],
  // A redirect would tell a device to bypass its only router.
  ["net/ipv4/conf/all/send_redirects", "0"],
  [`net/ipv4/conf/${DEVICE_LINK}/send_redirects`, "0"],
  ...TCP_TRACKING,
  // A new namespace copies the host's values, which may differ between these scopes.
  ...["all", "default", DEVICE_LINK, DEVICE_UPLINK].map((
    scope,
  ): Setting => [`net/ipv4/conf/${scope}/forwarding`, "1"]),
];

/** What the kernel has in a tunnel's namespace. */
export interface ObservedRouting {
  readonly link: Link;
  readonly settings: ReadonlyMap<string, string>;
  readonly rules: readonly MarkRule[];
  /** The routes in table {@linkcode FILTERED}. */
  readonly routes: readonly Route[];
}

/** Send this in the host's namespace: the link's UDP socket stays where the request was made. */
export function createTunnelLink(namespaceFd: number): Request {
  return createLink({
    name: DEVICE_LINK,
    kind: { kind: "wireguard" },
    index: LINK_INDEX,
    mtuBytes: DEVICES.mtuBytes,
    group: LINK_GROUP,
    namespaceFd,
  });
}

/** The steps that open a configured tunnel. */
export function planRouting(
  where: string,
  range: string,
  observed: ObservedRouting,
): readonly Step[] {
  const { link, rules, routes } = observed;
  const { mtuBytes } = DEVICES;
  const route = { destination: Cidr.parse(range), index: link.index, table: FILTERED };
  const isUp = link.up && link.mtuBytes === mtuBytes && link.group === LINK_GROUP;
  const requests = [
    ...rules.some(({ mark, table }) => mark === RULE.mark && table === RULE.table)
      ? []
      : [addMarkRule(RULE)],
    ...isUp ? [] : [setLink(DEVICE_LINK, { mtuBytes, group: LINK_GROUP, up: true })],
    ...routes.filter((one) => !isRoute(one, route)).map(({ destination, metric }) =>
      deleteRoute({ destination, metric, table: FILTERED })
    ),
    ...routes.some((one) => isRoute(one, route)) ? [] : [replaceRoute(route)],
  ];
  return [
    ...planPresentSettings(where, observed, SETTINGS),
    ...requests.map((one) => request(where, one)),
  ];
}
