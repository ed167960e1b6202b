/** The links, addresses, neighbours and routes of a balancer, compared with the kernel. Pure. */
import { addressBits, Cidr, IpAddress, type IpFamily } from "../../base/mod.ts";
import {
  addAddress,
  addMarkRule,
  createLink,
  deleteAddress,
  deleteLink,
  deleteNeighbour,
  deleteRoute,
  type Link,
  type MarkRule,
  type NewRoute,
  replaceFdbEntry,
  replaceNeighbour,
  replaceRoute,
  type Request,
  setBridgePort,
  setLink,
} from "../../lib/netlink/mod.ts";
import {
  batch,
  deletion,
  IPV6_LINK,
  ipv6Setting,
  isRoute,
  isRouteWithMtu,
  LINK_GROUP,
  type ObservedNamespace,
  planLink,
  planPresentSettings,
  type Setting,
  type Step,
} from "../access/mod.ts";
import { type BalancerFamily, BRIDGE, type DesiredBalancer, familiesOf } from "../round/mod.ts";
import { linkNamed, type Sandbox } from "../networks/mod.ts";
import { TCP_TRACKING } from "../rules/mod.ts";
import { BACK, FRONT, TO_BACK } from "./names.ts";

/** What the kernel has in a balancer's namespace. */
export interface ObservedBalancer extends ObservedNamespace {
  readonly rules: readonly MarkRule[];
}

/** The names of the two namespaces, and a descriptor of the balancer's. */
export interface BalancerPlace {
  readonly sandbox: string;
  readonly balancer: string;
  readonly fd: number;
}

const LOOPBACK_INDEX = 1;
const RULE_PRIORITY = 100;

/** A new link takes those of `default`. A timeout policy copies those of conntrack, so they come before the table. */
export const BALANCER_SETTINGS: readonly Setting[] = [
  ...["all", "default"].flatMap((scope): Setting[] => [
    [`net/ipv4/conf/${scope}/rp_filter`, "0"],
    [`net/ipv4/conf/${scope}/send_redirects`, "0"],
    // With a routing rule, the kernel would otherwise look up the source of each packet, too.
    [`net/ipv4/conf/${scope}/accept_local`, "1"],
  ]),
  ...IPV6_LINK.map(([name, value]): Setting => [ipv6Setting("default", name), value]),
  // The balancer has no socket to look for.
  ["net/ipv4/ip_early_demux", "0"],
  ["net/ipv4/ip_forward", "1"],
  ["net/ipv6/conf/all/forwarding", "1"],
  // Each client of UDP gets its refusal.
  ["net/ipv4/icmp_ratelimit", "0"],
  ["net/ipv6/icmp/ratelimit", "0"],
  // A SYN that its client has given up holds a drain this long. A client that waits longer gets a new choice.
  ["net/netfilter/nf_conntrack_tcp_timeout_syn_sent", "15"],
  ...TCP_TRACKING,
];

/** The first steps: the settings, and the two links. The kernel has to be read again after them. */
export function planLinks(
  { frontMac, backMac, mtuBytes }: DesiredBalancer,
  place: BalancerPlace,
  { links, bridgeEntries }: Sandbox,
  observed: ObservedNamespace,
): readonly Step[] {
  const master = linkNamed(links, BRIDGE)?.index ?? 0;
  const pairs = [{ ...FRONT, mac: frontMac }, { ...BACK, mac: backMac }].flatMap(
    ({ name, index, mac }) => {
      const [port, inner] = [links.get(index), observed.links.get(index)];
      const isNew = port === undefined || inner === undefined;
      const isUp = (link?: Link): boolean =>
        !isNew && link?.up === true && link.mtuBytes === mtuBytes;
      const isPort = isUp(port) && port?.master === master &&
        bridgeEntries.get(mac)?.port === index;
      const peer = { name, index, namespaceFd: place.fd, address: mac, mtuBytes };
      return [
        ...(isNew && port ? [deletion(place.sandbox, deleteLink(index))] : []),
        ...(isNew && inner ? [deletion(place.balancer, deleteLink(index))] : []),
        ...stepsOf(
          place.sandbox,
          isPort ? [] : [
            ...(isNew
              ? [
                createLink({
                  name,
                  index,
                  mtuBytes,
                  group: LINK_GROUP,
                  kind: { kind: "veth", peer },
                }),
              ]
              : []),
            setLink(index, { master, mtuBytes }),
            setBridgePort(index, {
              learning: false,
              unicastFlood: false,
              multicastFlood: false,
              broadcastFlood: false,
            }),
            replaceFdbEntry({ index, table: "master", mac, state: "static" }),
            setLink(index, { up: true }),
          ],
        ),
        ...stepsOf(
          place.balancer,
          isUp(inner) && inner?.address === mac
            ? []
            : [setLink(index, { address: mac, mtuBytes, up: true })],
        ),
      ];
    },
  );
  return [
    ...planPresentSettings(place.balancer, observed, BALANCER_SETTINGS),
    ...planLink(place.balancer, observed.links.get(LOOPBACK_INDEX), LOOPBACK_INDEX),
    ...pairs,
  ];
}

/** What the balancer has on its links. */
export function planRouting(
  balancer: DesiredBalancer,
  where: string,
  observed: ObservedBalancer,
): readonly Step[] {
  return stepsOf(
    where,
    familiesOf(balancer).flatMap((family) => [
      ...planAddresses(balancer, family, observed),
      ...planNeighbours(balancer, family, observed),
      ...planRoutes(balancer, family, observed),
    ]),
  );
}

function planAddresses(
  { ownIp }: DesiredBalancer,
  { version, services, addressOf }: BalancerFamily,
  { addresses }: ObservedNamespace,
): readonly Request[] {
  const { index } = FRONT;
  const wanted = [ownIp, ...services.map(({ ip }) => ip)]
    .map((ip) => ({ index, address: addressOf(ip), prefixLength: addressBits(version) }));
  const found = addresses.filter((one) => one.index === index && one.address.family === version);
  const keyOf = ({ address }: { readonly address: IpAddress }): string => `${address}`;
  return [
    ...without(wanted, found, keyOf).map((one) => addAddress({ ...one, noDad: version === 6 })),
    ...without(found, wanted, keyOf).map(({ address, prefixLength }) =>
      deleteAddress({ index, address, prefixLength })
    ),
  ];
}

function planNeighbours(
  { clients }: DesiredBalancer,
  { version, services, addressOf }: BalancerFamily,
  { neighbours }: ObservedNamespace,
): readonly Request[] {
  const replicas = new Map(services.flatMap((one) => one.replicas).map((one) => [one.ip, one]));
  const wanted = ([[FRONT, clients], [BACK, [...replicas.values()]]] as const).flatMap((
    [{ index }, hops],
  ) =>
    hops.map(({ ip, mac }) => ({ index, address: addressOf(ip), mac, state: "permanent" as const }))
  );
  const found = neighbours.filter((one) =>
    isOwnLink(one) && one.address.family === version && one.state === "permanent"
  );
  return [
    ...without(found, wanted, (one) => `${one.index} ${one.address}`).map(({ index, address }) =>
      deleteNeighbour({ index, address })
    ),
    ...without(wanted, found, (one) => `${one.index} ${one.address} ${one.mac}`).map(
      replaceNeighbour,
    ),
  ];
}

/** The main table leads to the clients. The gateway may add a default route to it. */
function planRoutes(
  { routes, addedSubnets = [], routeMtuBytes }: DesiredBalancer,
  { version, subnet }: BalancerFamily,
  observed: ObservedBalancer,
): readonly Request[] {
  const wanted: readonly NewRoute[] = [
    { destination: subnet, index: FRONT.index },
    ...(version === 4 ? addedSubnets : []).map((one) => ({
      destination: Cidr.parse(one),
      index: FRONT.index,
    })),
    { destination: Cidr.containing(subnet.address, 0), index: BACK.index, table: TO_BACK },
    ...(version === 4 ? routes : []).map(({ prefix, via }) => ({
      destination: Cidr.parse(prefix),
      gateway: IpAddress.parse(via),
      index: FRONT.index,
    })),
  ].map((route) => ({ ...route, ...(routeMtuBytes !== undefined && { mtuBytes: routeMtuBytes }) }));
  const found = observed.routes.filter(({ destination, nextHops }) =>
    destination.family === version && nextHops.some(isOwnLink)
  );
  const hasRule = observed.rules.some(({ family, mark }) => family === version && mark === TO_BACK);
  return [
    ...found.filter((one) =>
      one.nextHops[0]?.gateway && !wanted.some((other) => isRoute(one, other))
    )
      .map(({ destination, metric }) => deleteRoute({ destination, metric })),
    ...wanted.filter((one) => !found.some((other) => isRouteWithMtu(other, one))).map(replaceRoute),
    ...(hasRule ? [] : [addMarkRule(ruleToBack(version))]),
  ];
}

function ruleToBack(family: IpFamily): MarkRule {
  return { family, priority: RULE_PRIORITY, mark: TO_BACK, table: TO_BACK };
}

function isOwnLink({ index }: { readonly index: number }): boolean {
  return index === FRONT.index || index === BACK.index;
}

function without<One, Other>(
  items: readonly One[],
  others: readonly Other[],
  keyOf: (item: One | Other) => string,
): One[] {
  const keys = new Set(others.map(keyOf));
  return items.filter((item) => !keys.has(keyOf(item)));
}

function stepsOf(where: string, requests: readonly Request[]): readonly Step[] {
  return requests.length === 0 ? [] : [batch(where, requests)];
}
