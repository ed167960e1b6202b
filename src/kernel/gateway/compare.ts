/** What is to do in one namespace, compared with what was found there. */
import type { IpAddress } from "../../base/mod.ts";
import {
  addAddress,
  addRoute,
  type Link,
  type LinkChanges,
  type NewAddress,
  type NewRoute,
  type Request,
  type Route,
  setLink,
} from "../../lib/netlink/mod.ts";
import type { FoundNamespace } from "./found.ts";
import { ipv6Setting, type Setting } from "./settings.ts";
import type { Step, StepPlace } from "./step.ts";

/** A step that is one request. */
export function request(place: StepPlace, request: Request): Step {
  return { kind: "request", place, request };
}

/** A step that deletes something. It may be gone by then. */
export function deletion(place: StepPlace, request: Request): Step {
  return { kind: "deletion", place, request };
}

/**
 * Sets a link up, and what else differs.
 *
 * @param found undefined when the link is still to be made; then it has its address already
 */
export function planLink(
  place: StepPlace,
  found: Link | undefined,
  index: number,
  { alias, address }: Pick<LinkChanges, "alias" | "address"> = {},
): readonly Step[] {
  const changes: LinkChanges = {
    ...(alias !== undefined && alias !== found?.alias ? { alias } : {}),
    ...(address !== undefined && found !== undefined && address !== found.address
      ? { address }
      : {}),
    ...(found?.up === true ? {} : { up: true }),
  };
  return Object.keys(changes).length === 0 ? [] : [request(place, setLink(index, changes))];
}

/** Switches IPv6 on for a link, without router advertisements and without an address that the kernel chooses. */
const IPV6_LINK: readonly Setting[] = [["accept_ra", "0"], ["addr_gen_mode", "1"], [
  "disable_ipv6",
  "0",
]];

/** Metric of an IPv6 route that names none. */
const IP6_RT_PRIO_USER = 1024;

/** A step that switches IPv6 off on a link. The kernel deletes its addresses, routes and neighbours. */
export function withoutIpv6(place: StepPlace, link: string): Step {
  return { kind: "setting", place, name: ipv6Setting(link, "disable_ipv6"), value: "1" };
}

/** Adds an address that is missing. `link` is the name of its link, where IPv6 may still be off. */
export function planAddress(
  place: StepPlace,
  found: FoundNamespace,
  address: NewAddress,
  link: string,
): readonly Step[] {
  if (hasAddress(found, address.address, address.index)) return [];
  if (address.address.family === 4) return [request(place, addAddress(address))];
  return [
    ...IPV6_LINK.map(([name, value]): Step => ({
      kind: "setting",
      place,
      name: ipv6Setting(link, name),
      value,
    })),
    request(place, addAddress({ ...address, noDad: true })),
  ];
}

/** Whether a link has the address. `index`: only this link. */
export function hasAddress(
  { addresses }: FoundNamespace,
  wanted: IpAddress,
  index?: number,
): boolean {
  return addresses.some((one) =>
    one.address.equals(wanted) && (index === undefined || one.index === index)
  );
}

/** Sets what differs. */
export function planSettings(
  place: StepPlace,
  { settings }: FoundNamespace,
  wanted: readonly Setting[],
): readonly Step[] {
  return wanted.filter(([name, value]) => settings.get(name) !== value)
    .map(([name, value]) => ({ kind: "setting", place, name, value }));
}

/** Adds routes that are missing. */
export function planRoutes(
  place: StepPlace,
  { routes }: FoundNamespace,
  wanted: readonly NewRoute[],
): readonly Step[] {
  const foundTo = byDestination(routes);
  return wanted.filter((one) => !foundTo(one).some((route) => isRoute(route, one)))
    .map((route) => request(place, addRoute(route)));
}

/** Makes a function that finds those of the routes whose destination begins where that of a different one does. There may be thousands. */
export function byDestination<One extends Pick<Route, "destination">>(
  routes: readonly One[],
): (other: Pick<Route, "destination">) => readonly One[] {
  const groups = Map.groupBy(routes, ({ destination }) => destination.address.value);
  return ({ destination }) => groups.get(destination.address.value) ?? [];
}

/** Whether a route is the wanted one. */
export function isRoute(found: Route, wanted: NewRoute): boolean {
  const [hop] = found.nextHops;
  const { destination, type = "unicast", index, gateway, preferredSource } = wanted;
  const { metric = destination.family === 4 ? 0 : IP6_RT_PRIO_USER } = wanted;
  // In IPv6, an unreachable route has the link `lo`.
  return found.destination.equals(destination) && found.type === type && found.metric === metric &&
    (type === "unreachable" || hop?.index === index) &&
    `${hop?.gateway ?? ""}` === `${gateway ?? ""}` &&
    (preferredSource === undefined || `${found.preferredSource}` === `${preferredSource}`);
}
