import { type Link, setLink } from "../../lib/netlink/mod.ts";
import { batch, HOST, lanBridges, type Step } from "../access/mod.ts";

/** With 1, the hooks of IPv4 see the frames of all bridges. The setting exists only while `br_netfilter` is loaded. */
export const BRIDGE_NETFILTER = "net/bridge/bridge-nf-call-iptables";

/** What the table needs of the host's bridges. */
export interface BridgePlan {
  /** The names of those that are no runtime's. */
  readonly lans: readonly string[];
  readonly steps: readonly Step[];
  /** The names of those whose frames the table should see, and cannot. */
  readonly unfiltered: readonly string[];
}

/** For a host without containers. */
export const NO_BRIDGES: BridgePlan = { lans: [], steps: [], unfiltered: [] };

/**
 * Has the table see the frames of some bridges. Each gets its own option for that: the setting would put the host's firewall
 * between its virtual machines, too. Pure.
 *
 * @param settings has {@linkcode BRIDGE_NETFILTER}, if the kernel does
 */
export function planBridges(
  links: readonly Link[],
  filtered: readonly string[],
  settings: ReadonlyMap<string, string>,
): BridgePlan {
  const lans = lanBridges(links);
  const bridges = links.filter(({ name, info }) =>
    info?.kind === "bridge" && filtered.includes(name)
  );
  if (!settings.has(BRIDGE_NETFILTER)) {
    return {
      lans,
      steps: [],
      unfiltered: bridges.map(({ name }) => name),
    };
  }
  const requests = bridges.filter(({ info }) =>
    info?.kind === "bridge" && info.callsNetfilter !== true
  )
    .map(({ name }) => setLink(name, { bridge: { callsNetfilter: true } }));
  return { lans, steps: requests.length === 0 ? [] : [batch(HOST, requests)], unfiltered: [] };
}
