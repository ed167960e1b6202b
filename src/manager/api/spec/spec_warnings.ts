import { walk } from "../../../base/mod.ts";
import type { Network, NetworkPut, RuleEnd } from "../../../model/mod.ts";
import {
  directionOf,
  formatIdleRules,
  growthWarnings,
  idleDirections,
  ipv6SourceWarnings,
  isManagedRoute,
  labelWarnings,
  staleFileWarnings,
} from "../../../protocol/mod.ts";
import type { SpecChange } from "../../../protocol/schema/spec.ts";
import { canonicalTerms, stalePartsOf } from "../../state/mod.ts";
import type { View } from "../control.ts";
import { warningsOfRecords } from "../records/record_warnings.ts";
import { RuleSubjects } from "../routes/rule_subjects.ts";

type Warnings = NonNullable<SpecChange["warnings"]>;

/** The warnings that the equivalent commands would print. @param network as the specification leaves it */
export function warningsOf(state: View["state"], network: Network, put: NetworkPut): Warnings {
  const at = (field: string, messages: readonly string[]): Warnings =>
    messages.map((message) => ({ field, message }));
  return [
    ...ruleWarnings(state, network, put),
    ...at("/addedSubnets", warningsOfGrowth(state, network, put)),
    ...at(put.routes ? "/routes" : "/addedSubnets", deviceWarnings(state, network, put)),
    ...at(put.routes ? "/routes" : "/ipv6", sourceWarnings(state, network, put)),
    ...at("/records", warningsOfRecords(state, network, put)),
    ...at("/labels", labelWarnings({ ...network, encrypted: network.keys !== null }, put.labels)),
  ];
}

/** Growth also affects the routes and rules that the specification leaves out. */
function warningsOfGrowth(state: View["state"], network: Network, put: NetworkPut): string[] {
  const before = state.networks.get(network.id);
  const added = network.addedSubnets?.filter((one) => !before?.addedSubnets?.includes(one)) ?? [];
  if (before === undefined || added.length === 0) return [];
  const keptRules = put.rules === undefined ? state.rules(network.id) : [];
  const subjects = new RuleSubjects(state, network.id, keptRules, put.routes, network);
  return [
    ...growthWarnings(network, added, put.routes ?? state.routes(network.id)),
    ...keptRules.flatMap((rule) => subjects.warningsOf(rule, ({ kind }) => kind === "subnet")),
  ];
}

/** Warns once, when a fixed source or IPv6 is new. */
function sourceWarnings(state: View["state"], network: Network, put: NetworkPut): string[] {
  const stored = state.routes(network.id);
  const known = state.networks.get(network.id)?.subnet6 === undefined ? [] : stored;
  const added = (put.routes ?? stored).filter(({ prefix }) =>
    !known.some((one) => one.prefix === prefix && one.source !== undefined)
  );
  return ipv6SourceWarnings(network, added);
}

/** Names the devices whose files lack one of the specification's routes or subnets. */
function deviceWarnings(state: View["state"], network: Network, put: NetworkPut): string[] {
  const devices = state.devices.get(network.id);
  if (devices === undefined || (put.routes ?? put.addedSubnets) === undefined) return [];
  const stale = stalePartsOf(devices.gateway, network, put.routes ?? state.routes(network.id));
  return staleFileWarnings(
    network.name,
    devices.all().filter(({ profileId }) => stale.get(profileId)?.includes("prefixes")),
  );
}

function ruleWarnings(state: View["state"], network: Network, put: NetworkPut): Warnings {
  const rules = (put.rules ?? []).map(canonicalTerms);
  if (rules.length === 0) return [];
  const managed = state.routes(network.id).filter(isManagedRoute);
  const routes = put.routes && [...put.routes, ...managed];
  const subjects = new RuleSubjects(state, network.id, rules, routes, network);
  // A file comes before the workloads. Until the first is there, each name would be warned of.
  const isInUse = walk(state.endpointsOf(network.id)).some(({ isSpare }) => !isSpare);
  const isJudged = ({ kind }: RuleEnd) => isInUse || (kind !== "name" && kind !== "host");
  return [
    ...idleDirections(rules.map(directionOf), network).map((direction) => ({
      field: "/rules",
      message: `${formatIdleRules(network.name, direction)} To enforce them, set ` +
        `"${direction ?? "defaultAction"}: deny".`,
    })),
    ...rules.flatMap((rule, at) =>
      subjects.warningsOf(rule, isJudged).map((message) => ({ field: `/rules/${at}`, message }))
    ),
  ];
}
