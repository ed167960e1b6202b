import { formatRulePorts, restrictionsOf } from "../protocol/mod.ts";
import type { NetworkView, RefusedView, RuleCountsView } from "../protocol/schema/mod.ts";
import type { Notice, Observation } from "./notice.ts";

/** Maximum number of kinds of refused connections in a notice. */
const MAX_KINDS = 3;

/** Maximum number of closed networks whose counts are read. For each, the leader asks all its hosts. */
const MAX_COUNTED_NETWORKS = 32;

/** The networks whose counts belong into an observation. */
export function countedNetworks(networks: readonly NetworkView[]): readonly NetworkView[] {
  return networks.filter((network) => restrictionsOf(network).includes("deny"))
    .sort((one, other) => one.name < other.name ? -1 : 1)
    .slice(0, MAX_COUNTED_NETWORKS);
}

/** One notice for each network whose rules have no effect, that is closed without any, or that has refused connections. */
export function* ruleNotices({ networks = [], counts = [] }: Observation): Iterable<Notice> {
  for (const network of networks) {
    const { id, name, ruleCount = 0, defaultAction = "allow" } = network;
    for (const one of counts) if (one.networkId === id) yield* refusalNotices(network, one);
    if (ruleCount > 0 && restrictionsOf(network).length === 0) {
      yield {
        subject: "workloads",
        tone: "warn",
        title: `${name} has rules, but allows all traffic`,
        text: "All workloads on the network can reach each other. " +
          "First count what the rules would refuse, then enforce them with `--default deny`.",
        command: `agent network update ${name} --default count`,
      };
    }
    if (ruleCount === 0 && defaultAction === "deny") {
      yield {
        subject: "workloads",
        tone: "warn",
        title: `${name} has default deny and no rules`,
        text: "Workloads on the network cannot reach each other. " +
          "Review the refused connections, and allow the ones you need.",
        command: `agent rule ls ${name}`,
      };
    }
  }
}

/** A notice if the rules of a closed network have lately refused connections. */
export function refusalNotices(
  network: NetworkView,
  { refused }: RuleCountsView,
): readonly Notice[] {
  const { name } = network;
  const recent = refused.filter(({ isOld, direction }) =>
    !isOld && network[direction ?? "defaultAction"] !== "count"
  );
  if (recent.length === 0) return [];
  const kinds = recent.slice(0, MAX_KINDS).map(formatRefused).join("; ");
  const more = recent.length > MAX_KINDS ? `; and ${recent.length - MAX_KINDS} more` : "";
  return [{
    subject: "workloads",
    tone: "warn",
    title: `Rules on ${name} have refused connections`,
    text: `No rule allows connections ${kinds}${more}. The rule list shows the command that ` +
      "allows each one.",
    command: `agent rule ls ${name}`,
  }];
}

/** `from web to db port 5432/tcp` */
export function formatRefused({ from, to, protocol, port, lastPort }: RefusedView): string {
  const ports = port === null ? [] : [{ first: port, last: lastPort ?? port }];
  const key = port === null ? "protocol" : "port";
  return `from ${from} to ${to} ${key} ${formatRulePorts({ protocol, ports })}`;
}
