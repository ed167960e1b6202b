/**
 * Makes the host forward IPv6 for the gateway, and for nothing else. Pure.
 *
 * Since Linux 6.17, `force_forwarding` does that for single interfaces, as `forwarding` does in IPv4. Older kernels
 * forward only if `all/forwarding` is 1. Writing that makes each interface a router's, which ignores router
 * advertisements, and deletes the routes that came from them, unless `accept_ra` is 2. So the interfaces are shielded by
 * that value, and get their former role back. The host's table then drops all that is not the gateway's.
 *
 * `lo/forwarding` stays 0. A different program that writes `all/forwarding` sets it to 1. Then the host is a router
 * anyway, and the table drops nothing for that reason. `default/forwarding` cannot tell that: it is also written alone.
 *
 * Docker writes `all/forwarding` only if it differs, and so leaves no such mark. Therefore the table exempts each bridge of a
 * runtime that has an IPv6 address.
 */
import {
  GATEWAY_LINK,
  HOST,
  ipv6Setting,
  lanBridges,
  type ObservedNamespace,
  planSettings,
  POD_BRIDGE,
  type Setting,
  type Step,
  sysctl,
} from "../access/mod.ts";
import type { ForwardingPlan } from "./plan_forwarding.ts";
import type { HostShare } from "./share.ts";
import { usableLinks } from "./ways_out.ts";

/** Among the opened interfaces, it stands for all. The kernel gives no interface this name. */
export const ALL_LINKS = "all";

/** No program manages its settings, and its role changes nothing. */
const SENTINEL = "lo";

const forwardingOf = (link: string) => ipv6Setting(link, "forwarding");
const forcedOf = (link: string) => ipv6Setting(link, "force_forwarding");
const acceptRaOf = (link: string) => ipv6Setting(link, "accept_ra");

/** Names of the host's settings that say whether it forwards. */
export const FORWARDING_NAMES: readonly string[] = [ALL_LINKS, "default", SENTINEL, GATEWAY_LINK]
  .flatMap((link) => [forwardingOf(link), forcedOf(link)]);

/**
 * A host without an IPv6 address keeps its settings.
 *
 * @param known as for {@linkcode findOpened}
 */
export function planIpv6Forwarding(
  host: ObservedNamespace,
  known: readonly string[] | null,
  shares: readonly HostShare[],
): ForwardingPlan {
  const ours = findOpened(host, known);
  if (!shares.some(({ forwarding }) => forwarding)) {
    return { opened: [], stop: planForwarding(host, ours, "0"), start: [], polled: [] };
  }
  const opened = [...ours, ...findClosed(host)];
  const start = usableLinks(host).length === 0 ? [] : planForwarding(host, opened, "1");
  return { opened, exempt: runtimeBridges(host), stop: [], start, polled: FORWARDING_NAMES };
}

function runtimeBridges(host: ObservedNamespace): readonly string[] {
  const others = [...lanBridges([...host.links.values()]), POD_BRIDGE];
  return usableLinks(host).filter(({ name, info }) =>
    info?.kind === "bridge" && !others.includes(name)
  )
    .map(({ name }) => name).sort();
}

/** Names of the settings to read for each interface. `known` has those of {@linkcode FORWARDING_NAMES}. */
export function linkSettingNames(
  known: ReadonlyMap<string, string>,
  link: string,
): readonly string[] {
  return canForce(known) ? [forcedOf(link)] : [forwardingOf(link), acceptRaOf(link)];
}

function canForce(settings: ReadonlyMap<string, string>): boolean {
  return settings.has(forcedOf(ALL_LINKS));
}

/**
 * Names of the host's interfaces that forward IPv6 only for the gateway now.
 *
 * @param known those that the kernel's rules name; null when there are no such rules
 */
export function findOpened(
  host: ObservedNamespace,
  known: readonly string[] | null,
): readonly string[] {
  const isOn = (name: string) => host.settings.get(name) === "1";
  if (!canForce(host.settings)) {
    // The gateway's link may have its value from the default.
    const isOurs = known?.includes(ALL_LINKS) ??
      (isOn(forwardingOf(GATEWAY_LINK)) && !isOn(forwardingOf("default")));
    return isOurs && isOn(forwardingOf(ALL_LINKS)) && !isOn(forwardingOf(SENTINEL))
      ? [ALL_LINKS]
      : [];
  }
  const ours = known ??
    (isOn(forcedOf(GATEWAY_LINK)) ? usableLinks(host).map(({ name }) => name) : []);
  // An interface that loses its address goes on forwarding, so it stays among them.
  return isOn(forwardingOf(ALL_LINKS)) ? [] : ours.filter((name) => isOn(forcedOf(name)));
}

/** Names of those that have to begin. A host that is a router has none, and so has one without an IPv6 address. */
export function findClosed(host: ObservedNamespace): readonly string[] {
  const usable = usableLinks(host).map(({ name }) => name);
  if (usable.length === 0 || host.settings.get(forwardingOf(ALL_LINKS)) === "1") return [];
  if (!canForce(host.settings)) return [ALL_LINKS];
  return usable.filter((name) => host.settings.get(forcedOf(name)) === "0");
}

/** Has these interfaces and the gateway's link forward (`1`), or no longer (`0`). */
export function planForwarding(
  host: ObservedNamespace,
  opened: readonly string[],
  value: "0" | "1",
): readonly Step[] {
  const { links, settings } = host;
  if (canForce(settings)) {
    // Without rules, the gateway's link tells that the others are ours: it is the first to begin, and the last to stop.
    const names = (value === "1" ? [GATEWAY_LINK, ...opened] : [...opened, GATEWAY_LINK]).map(
      forcedOf,
    );
    const wanted = names.filter((name) => value === "1" || settings.has(name));
    return planSettings(HOST, host, wanted.map((name) => [name, value]));
  }
  const isRight = [ALL_LINKS, GATEWAY_LINK].every((link) =>
    settings.get(forwardingOf(link)) === value
  );
  if (!opened.includes(ALL_LINKS) || isRight) return [];
  const others = [...links.values()].map(({ name }) => name).filter((name) =>
    name !== GATEWAY_LINK && name !== SENTINEL
  );
  const shielded = others.map(acceptRaOf).filter((name) => settings.get(name) === "1");
  const roles = others.map(forwardingOf).flatMap((name): Setting[] => {
    const former = settings.get(name);
    return former === undefined || former === value ? [] : [[name, former]];
  });
  const step = sysctl(
    HOST,
    ...shielded.map((name): Setting => [name, "2"]),
    [forwardingOf(ALL_LINKS), value],
    [forwardingOf(SENTINEL), "0"],
    [forwardingOf("default"), value === "0" ? settings.get(forwardingOf("default")) ?? "0" : "0"],
    ...roles,
    ...shielded.map((name): Setting => [name, "1"]),
  );
  const summary = `sysctl ${forwardingOf(ALL_LINKS)}=${value}, and each interface keeps its role`;
  return [{ ...step, lines: [summary] }];
}
