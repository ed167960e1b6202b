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
        title: `${name} has rules, but is open`,
        text:
          "Everything on it reaches everything. First count what the rules would refuse, and then close it with `--default deny`.",
        command: `agent network update ${name} --default count`,
      };
    }
    if (ruleCount === 0 && defaultAction === "deny") {
      yield {
        subject: "workloads",
        tone: "warn",
        title: `${name} has default deny, and no rule`,
        text: "None of its workloads reaches another. See what they have tried, and allow it.",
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
    title: `The rules of ${name} have refused connections`,
    text:
      `No rule allows those ${kinds}${more}. If one should pass, the list has the command for it.`,
    command: `agent rule ls ${name}`,
  }];
}

/** `from web to db port 5432/tcp` */
export function formatRefused({ from, to, protocol, port, lastPort }: RefusedView): string {
  const ports = port === null ? [] : [{ first: port, last: lastPort ?? port }];
  const key = port === null ? "protocol" : "port";
  return `from ${from} to ${to} ${key} ${formatRulePorts({ protocol, ports })}`;
}
