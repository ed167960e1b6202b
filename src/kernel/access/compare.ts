/** What is to do in one namespace, compared with what was observed there. Pure. */
import type { IpAddress } from "../../base/mod.ts";
import {
  addAddress,
  addRoute,
  type Link,
  type LinkChanges,
  type NewAddress,
  type NewRoute,
  type Route,
  setLink,
} from "../../lib/netlink/mod.ts";
import type { ObservedNamespace } from "./observed.ts";
import { request, type Setting, type Step, sysctl } from "./step.ts";

/**
 * Sets a link up, and what else differs.
 *
 * @param observed undefined when the link is still to be made; then it has its address already
 */
export function planLink(
  where: string,
  observed: Link | undefined,
  index: number,
  { alias, address }: Pick<LinkChanges, "alias" | "address"> = {},
): readonly Step[] {
  const changes: LinkChanges = {
    ...(alias !== undefined && alias !== observed?.alias ? { alias } : {}),
    ...(address !== undefined && observed !== undefined && address !== observed.address
      ? { address }
      : {}),
    ...(observed?.up === true ? {} : { up: true }),
  };
  return Object.keys(changes).length === 0 ? [] : [request(where, setLink(index, changes))];
}

/** Name of a setting of IPv6 at an interface. */
export function ipv6Setting(interfaceName: string, name: string): string {
  return `net/ipv6/conf/${interfaceName}/${name}`;
}

/** The setting that is 0 while a link has IPv6. */
export function ipv6SwitchOf(link: string): string {
  return ipv6Setting(link, "disable_ipv6");
}

/** Switches IPv6 on for a link, without router advertisements and without an address that the kernel chooses (`IN6_ADDR_GEN_MODE_NONE`). */
export const IPV6_LINK: readonly Setting[] = [["accept_ra", "0"], ["addr_gen_mode", "1"], [
  "disable_ipv6",
  "0",
]];

/** Metric of an IPv6 route that names none. */
const IP6_RT_PRIO_USER = 1024;

/** A step that switches IPv6 off on a link. The kernel deletes its addresses, routes and neighbours. */
export function withoutIpv6(where: string, link: string): Step {
  return sysctl(where, [ipv6SwitchOf(link), "1"]);
}

/** Adds an address that is missing. `link` is the name of its link, where IPv6 may still be off. */
export function planAddress(
  where: string,
  observed: ObservedNamespace,
  address: NewAddress,
  link: string,
): readonly Step[] {
  if (hasAddress(observed, address.address, address.index)) return [];
  if (address.address.family === 4) return [request(where, addAddress(address))];
  return [
    ...IPV6_LINK.map(([name, value]) => sysctl(where, [ipv6Setting(link, name), value])),
    request(where, addAddress({ ...address, noDad: true })),
  ];
}

/** Whether a link has the address. `index`: only this link. */
export function hasAddress(
  { addresses }: ObservedNamespace,
  wanted: IpAddress,
  index?: number,
): boolean {
  return addresses.some((one) =>
    one.address.equals(wanted) && (index === undefined || one.index === index)
  );
}

/** Sets what differs, or is missing because its link is still to be made. */
export function planSettings(
  where: string,
  { settings }: Pick<ObservedNamespace, "settings">,
  wanted: readonly Setting[],
): readonly Step[] {
  return wanted.filter(([name, value]) => settings.get(name) !== value).map((one) =>
    sysctl(where, one)
  );
}

/** The same without the settings that the kernel does not have. */
export function planPresentSettings(
  where: string,
  observed: Pick<ObservedNamespace, "settings">,
  wanted: readonly Setting[],
): readonly Step[] {
  return planSettings(where, observed, wanted.filter(([name]) => observed.settings.has(name)));
}

/** Adds routes that are missing. */
export function planRoutes(
  where: string,
  { routes }: ObservedNamespace,
  wanted: readonly NewRoute[],
): readonly Step[] {
  const routesTo = byDestination(routes);
  return wanted.filter((one) => !routesTo(one).some((route) => isRoute(route, one)))
    .map((route) => request(where, addRoute(route)));
}

/** Makes a function that finds those of the routes whose destination begins where that of a different one does. There may be thousands. */
export function byDestination<One extends Pick<Route, "destination">>(
  routes: readonly One[],
): (other: Pick<Route, "destination">) => readonly One[] {
  const groups = Map.groupBy(routes, ({ destination }) => destination.address.value);
  return ({ destination }) => groups.get(destination.address.value) ?? [];
}

/** Whether a route is the wanted one. */
export function isRoute(observed: Route, wanted: NewRoute): boolean {
  const [hop] = observed.nextHops;
  const { destination, type = "unicast", index, gateway, preferredSource } = wanted;
  const { metric = destination.family === 4 ? 0 : IP6_RT_PRIO_USER } = wanted;
  // In IPv6, an unreachable route has the link `lo`.
  return observed.destination.equals(destination) && observed.type === type &&
    observed.metric === metric &&
    (type === "unreachable" || hop?.index === index) &&
    `${hop?.gateway ?? ""}` === `${gateway ?? ""}` &&
    (preferredSource === undefined || `${observed.preferredSource}` === `${preferredSource}`);
}

/** Like {@linkcode isRoute}, but the MTU must match, too. */
export function isRouteWithMtu(observed: Route, wanted: NewRoute): boolean {
  return isRoute(observed, wanted) && observed.mtuBytes === (wanted.mtuBytes ?? null);
}
