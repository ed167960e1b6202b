/** Connections across the border for which no probe can be sent: from a client outside, and to an outside name. Only the rules are asked. */
import { Cidr, IpAddress, isContainerId } from "../../base/mod.ts";
import type { Trace, TraceRequest } from "../../model/mod.ts";
import {
  egressOf,
  formatRule,
  isOutsideName,
  isSingleLabel,
  spellRule,
  UNKNOWN_ADDRESS,
  WORKLOAD_DOMAIN,
} from "../mod.ts";
import { addressIn, type End, findEnds, isRoutedElsewhere } from "./ends.ts";
import { bad, endedBy, ok, onManager, unknown, warn } from "./finding.ts";
import { type ProbeEnd, serviceOf, withAddress } from "./plan.ts";
import { findRule, refusalOf, type RuledConnection } from "./rules.ts";
import type { TraceWorld } from "./world.ts";

/** Null: the source is no client outside, or the target's networks do not judge ingress. Pure. */
export function traceIngress(request: TraceRequest, world: TraceWorld): Trace | null {
  const [address, sources] = [addressIn(request.from), findEnds(request.from, world)];
  if (address === null || "cause" in sources) return null;
  const clients = world.networks.map((network): End => ({
    kind: "outside",
    label: `${address}`,
    network,
  }));
  const targets = innerEnds(findEnds(request.to, world, clients));
  if (!sources.every((source) => isRoutedElsewhere(source, targets))) return null;
  const [ban] = targets.flatMap((to) => banOf(arrivesFrom(address, to), to) ?? []);
  if (ban !== undefined) return ban;
  const traces = targets.filter(({ network }) => (network.ingress ?? "allow") !== "allow").map(
    (to) => {
      const { network } = to;
      const from: ProbeEnd = {
        kind: "outside",
        label: `${address}`,
        network,
        address: arrivesFrom(address, to),
      };
      return judge({ world, network, from, to, service: serviceOf(request) });
    },
  );
  const refused = traces.find(({ cause }) => cause === "rule");
  if (refused === undefined) return traces[0] ?? null;
  if (new Set(targets.map(({ network }) => network)).size === 1) return refused;
  const scope =
    "This applies to the ports published by its endpoint on that network, and to those " +
    "published by Docker.";
  return { ...refused, summary: `${refused.summary} ${scope}` };
}

/** A client of the loopback address gets one of the host, which no prefix covers. So does an IPv6 client of a port that a proxy serves. */
function arrivesFrom(client: IpAddress, { network, endpoint }: End): IpAddress {
  const isPortOfDocker = endpoint !== undefined && (endpoint.ports ?? []).length === 0 &&
    endpoint.aliases.some(isContainerId);
  const isRelayed = client.family === 6 && (network.subnet6 === undefined || isPortOfDocker);
  return isRelayed || /^(127\.|::1$)/.test(`${client}`) ? IpAddress.parse(UNKNOWN_ADDRESS) : client;
}

function banOf(client: IpAddress, { network: { name, banned } }: End): Trace | undefined {
  const prefix = banned?.find((one) => Cidr.parse(one).contains(client));
  return prefix === undefined ? undefined : endedBy([], {
    cause: "rule",
    step: bad("rules", `${prefix} is banned`),
    summary: `${name} bans ${prefix} from its published ports.`,
    remedy: onManager(`agent rule unban ${name} ${prefix}`),
  });
}

/** A connection to an outside name, for each network of its source. None: the target is no such name, or its egress is not judged. Pure. */
export function connectionsToName(
  request: TraceRequest,
  world: TraceWorld,
): readonly RuledConnection[] {
  const given = request.to.toLowerCase();
  const name = isSingleLabel(given) ? given : given.replace(/\.$/, "");
  const domains = [WORKLOAD_DOMAIN, ...world.networks.map((network) => network.name)];
  if (
    !isOutsideName(name) || name.startsWith("tasks.") ||
    domains.some((one) => name.endsWith(`.${one}`))
  ) return [];
  const sources = innerEnds(findEnds(request.from, world)).filter(({ network }) =>
    !network.internal
  );
  const known = findEnds(name, world, sources);
  if (!("cause" in known) || known.cause !== "name") return [];
  if (egressOf(sources.map(({ network }) => network)) === "allow") return [];
  return sources.map((from) => {
    const { network } = from;
    const to: ProbeEnd = {
      kind: "outside",
      label: name,
      asked: name,
      network,
      address: IpAddress.parse(UNKNOWN_ADDRESS),
    };
    return { world, network, from, to, service: serviceOf(request) };
  });
}

/** One network that allows the name is enough. Null: there is no connection. Pure. */
export function traceName(connections: readonly RuledConnection[]): Trace | null {
  const traces = connections.map(judge);
  return traces.find(({ cause }) => cause !== "rule") ?? traces[0] ?? null;
}

function innerEnds(found: ReturnType<typeof findEnds>): readonly ProbeEnd[] {
  if ("cause" in found) return [];
  return found.filter(({ kind }) => kind === "workload" || kind === "virtual")
    .flatMap((end) => withAddress(end, end.address?.family ?? 4) ?? []);
}

function judge(connection: RuledConnection): Trace {
  const { world, network, from, to } = connection;
  const isIngress = from.kind === "outside";
  const { rule, distrusting } = findRule(connection, world.borderRulesOf(network.id));
  if (rule === undefined && (isIngress ? network.ingress : network.egress) === "deny") {
    return endedBy([], refusalOf(connection, distrusting));
  }
  const step = rule === undefined
    ? warn("rules", `no rule allows it; it passes only because ${network.name} is in count mode`)
    : ok(network, "rules", `allowed by "${formatRule(spellRule(rule, world.hostnameOf))}"`);
  const rest = isIngress
    ? "A client that comes through a proxy on the host, such as docker-proxy, needs outside:any."
    : "To send a probe, specify an address.";
  return endedBy([step], {
    cause: "unseen",
    step: unknown("probe", `not sent ${isIngress ? "from outside" : "to an outside name"}`),
    summary: `The rules on ${network.name} let ${from.label} connect to ${to.label}. Nothing ` +
      `else was tested. ${rest}`,
    remedy: isIngress ? onManager(`agent rule ls ${network.name}`) : undefined,
    isUncertain: true,
  });
}
