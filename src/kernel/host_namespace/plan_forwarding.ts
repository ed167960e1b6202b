/** Makes single interfaces of the host forward IPv4 for the agent. Pure. */
import { HOST, isGatewayLink, isHostInterface, planSettings, type Step } from "../access/mod.ts";
import type { HostShare } from "./share.ts";
import { type ObservedHost, usableLinks } from "./ways_out.ts";

/** Whether a namespace forwards packets at all its interfaces. */
export const IP_FORWARD = "net/ipv4/ip_forward";

/** Name of the setting that says whether an interface forwards packets. */
export function forwardingOf(interfaceName: string): string {
  return `net/ipv4/conf/${interfaceName}/forwarding`;
}

/** What is due about forwarding in one family. */
export interface ForwardingPlan {
  /** Names of the interfaces that forward only for the agent, or will. */
  readonly opened: readonly string[];
  /** Names of bridges. If all are opened, their containers may use that, too. If not, their ports may reach each other. */
  readonly exempt?: readonly string[];
  /** The steps before the table changes. */
  readonly stop: readonly Step[];
  /** Those after it. */
  readonly start: readonly Step[];
  /** The settings to look at every second. */
  readonly polled: readonly string[];
}

/**
 * A host that is a router anyway has no opened interfaces.
 *
 * @param known those that are opened now; null when no table tells it. Then all that forward do it for the agent, if a link of
 *   the agent shows that it was here.
 */
export function planIpv4Forwarding(
  host: ObservedHost,
  known: readonly string[] | null,
  shares: readonly HostShare[],
): ForwardingPlan {
  const { settings, waysOut } = host;
  if (settings.get(IP_FORWARD) === "1") {
    return { opened: [], stop: [], start: [], polled: [IP_FORWARD] };
  }
  const links = [...host.links.values()];
  const usable = usableLinks(host).map(({ name }) => name);
  const isOn = (name: string) => settings.get(forwardingOf(name)) === "1";
  const isNeeded = (name: string) =>
    shares.some(({ forwarding: need }) =>
      need === "everywhere" || need?.at.includes(name) || need?.atWaysOut && waysOut.includes(name)
    );
  const wasHere = links.some((one) => isGatewayLink(one) || isHostInterface(one) && isOn(one.name));
  // An interface that loses its address goes on forwarding, so it stays among them.
  const ours = (known ?? (wasHere ? usable : [])).filter(isOn);
  const closed = usable.filter((name) => settings.get(forwardingOf(name)) === "0");
  const opened = [...ours, ...closed].filter(isNeeded).sort();
  const set = (names: readonly string[], value: string) =>
    planSettings(HOST, host, names.map((name) => [forwardingOf(name), value]));
  return {
    opened,
    exempt: links.filter(({ name, info }) => info?.kind === "bridge" && opened.includes(name))
      .map(({ name }) => name).sort(),
    stop: set(ours.filter((name) => !isNeeded(name)), "0"),
    start: set(opened, "1"),
    polled: [IP_FORWARD, ...usable.filter(isNeeded).map(forwardingOf)],
  };
}
