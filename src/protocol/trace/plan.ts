/** From a request to the two ends of a probe, and what is known before it is sent. */
import { Cidr, IpAddress, type IpFamily, present } from "../../base/mod.ts";
import type { Trace, TraceProbe, TraceRequest, TraceStep } from "../../model/mod.ts";
import {
  findServicePort,
  formatTraceCommand,
  ipv6AddressOf,
  isIpv4Only,
  isSameWorkload,
  knowEachOther,
  mapAddress,
  metadataServices,
} from "../mod.ts";
import { addressIn, asReplica, type End, findEnds, isRoutedElsewhere, unattached } from "./ends.ts";
import { bad, endedBy, ok, onHost, onManager, type TraceFinding, unknown } from "./finding.ts";
import { TRACE_LIMITS } from "./limits.ts";
import type { TraceEndpoint, TraceNetwork, TraceWorld } from "./world.ts";

/** An end with the address of the probe. */
export type ProbeEnd = End & { readonly address: IpAddress };

/** What a request stands for. */
export interface AskedConnection {
  readonly from: ProbeEnd;
  readonly to: ProbeEnd;
  readonly service: Pick<TraceProbe, "protocol" | "port">;
}

/** A probe that can be sent. */
export interface TracePlan extends AskedConnection {
  readonly world: TraceWorld;
  readonly network: TraceNetwork;
  readonly from: ProbeEnd & { readonly endpoint: TraceEndpoint };
  /** The lines about the names. */
  readonly steps: readonly TraceStep[];
  /** Null: the target was not given by a name of DNS. */
  readonly name: TargetName | null;
  readonly isProbeOnly: boolean;
}

/** A name that the source has to resolve. */
interface TargetName {
  readonly text: string;
  /** All that it may lead to on the traced network. */
  readonly addresses: readonly string[];
  /** The same on other networks. */
  readonly elsewhere: readonly string[];
}

/** The plan for the first address of the target. */
export interface FirstPlan extends TracePlan {
  /** Those for its other addresses, IPv4 first. */
  readonly others: readonly TracePlan[];
}

/** No single machine beyond the sender has these, and clouds answer with credentials at a link-local one. */
const NO_TARGETS = [
  ...["0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3"],
  ...["::/96", "::ffff:0:0/96", "fe80::/10", "ff00::/8"],
];

/** The plan, or the whole trace if the cause is known without a probe. */
export function planTrace(request: TraceRequest, world: TraceWorld): FirstPlan | Trace {
  const pair = findPair(request, world);
  if ("cause" in pair) return endedBy([], pair);
  const given = pair.asked.address?.family ?? pair.from.address?.family;
  const family = given ?? (request.ipv6 ? 6 : 4);
  const name = nameOf(request.to, pair);
  const first = planAddress({ request, world, name }, pair, family);
  if ("outcome" in first) return first;
  const declinesIpv6 = [pair.from, ...pair.replicas].some(({ endpoint }) =>
    endpoint && isIpv4Only(endpoint)
  );
  const families: readonly IpFamily[] = name !== null && family === 4 && !declinesIpv6
    ? [4, 6]
    : [family];
  const others = families.flatMap((one) =>
    pair.replicas.map((to) => planAddress({ request, world, name }, { ...pair, to }, one))
  );
  return { ...first, others: others.slice(1).flatMap((one) => "outcome" in one ? [] : [one]) };
}

function nameOf(text: string, { asked, replicas, namesakes }: Pair): TargetName | null {
  const { kind, address, endpoint, label, virtual } = asked;
  if (
    (kind !== "workload" && kind !== "virtual") || address !== undefined || label === endpoint?.id
  ) return null;
  const addressesOf = (ends: readonly End[]) =>
    ends.flatMap((end) => [withAddress(end, 4), withAddress(end, 6)]).flatMap((one) =>
      one === null ? [] : `${one.address}`
    );
  return {
    text: text.toLowerCase().replace(/^name:/, ""),
    addresses: addressesOf([...replicas, ...virtual?.idle ?? []]),
    elsewhere: addressesOf(namesakes),
  };
}

function planAddress(
  { request, world, name }: Pick<TracePlan, "world" | "name"> & { readonly request: TraceRequest },
  pair: Pair,
  family: IpFamily,
): TracePlan | Trace {
  const { network } = pair.from;
  const [from, to] = [withAddress(pair.from, family), withAddress(pair.to, family)];
  if (from === null || to === null) return endedBy([], lacksFamily(pair, family));
  const among = (count: number, called: string) =>
    count > 1 ? ` (one of ${count} called ${called})` : "";
  const steps = [
    ok(network, "name", describe(from, world) + among(pair.sourceCount, from.label)),
    ok(
      network,
      "name",
      describe(to, world) +
        among(pair.asked.virtual ? 0 : pair.replicas.length, to.asked ?? to.label),
    ),
    ...serviceSteps(pair.asked, world),
  ];
  const asked = serviceOf(request);
  const ofReplica = to.kind === "virtual" ? [] : pair.asked.virtual?.terms.ports ?? [];
  const service = { ...asked, port: findServicePort(ofReplica, asked)?.targetPort ?? asked.port };
  const obstacle = metadataObstacle(to, service) ?? obstacleOf({ world, from, to, service });
  if (obstacle !== null) return endedBy(steps, obstacle);
  return {
    world,
    network,
    from: { ...from, endpoint: present(from.endpoint, "The endpoint of the source") },
    to,
    service,
    steps,
    name,
    isProbeOnly: request.probeOnly === true,
  };
}

/** Without a port, it is a ping. */
export function serviceOf(
  { port = 0, protocol = "tcp" }: TraceRequest,
): AskedConnection["service"] {
  return { protocol: port === 0 ? "icmp" : protocol, port };
}

/** A trace sends real packets, so it leaves a metadata service alone, even an opened one. */
function metadataObstacle(
  to: ProbeEnd,
  { protocol, port }: AskedConnection["service"],
): TraceFinding | null {
  const isMetadata = to.endpoint === undefined &&
    metadataServices().blocked.some(({ address, tcpPorts }) =>
      address === `${to.address}` &&
      (tcpPorts === undefined || (protocol === "tcp" && tcpPorts.some((one) => one === port)))
    );
  return !isMetadata ? null : wrongName(
    `${to.address} is a cloud's metadata service, which cannot be traced. Except in Docker, ` +
      "workloads reach it only if the setting open-metadata lists it",
  );
}

function serviceSteps({ network, virtual }: End, world: TraceWorld): readonly TraceStep[] {
  if (virtual === undefined) return [];
  const { terms: { name, ip }, backends, idle } = virtual;
  const readinessOf = world.readinessOn(network.id);
  return [
    ok(
      network,
      "name",
      `${name} is a service at ${ip}, with ${backends.length} of ${
        backends.length + idle.length
      } replicas in use`,
    ),
    ...idle.slice(0, TRACE_LIMITS.replicas).map(({ label, endpoint }) =>
      unknown(
        "address",
        `not tried: ${label}, which gets no connections (${
          endpoint && readinessOf(endpoint.id, virtual.terms)
        })`,
      )
    ),
  ];
}

interface Pair {
  readonly from: End;
  readonly to: End;
  /** The target as it was given. For a service, `to` is a replica if there is one. */
  readonly asked: End;
  /** Number of workloads that have the source's name. */
  readonly sourceCount: number;
  /** All that have the target's name on its network, and last a virtual IP. */
  readonly replicas: readonly End[];
  /** The same on other networks. */
  readonly namesakes: readonly End[];
}

function findPair(request: TraceRequest, world: TraceWorld): Pair | TraceFinding {
  const named = findEnds(request.from, world);
  if ("cause" in named) return named;
  const sources = named.filter(({ kind }) => ["workload", "host", "pod"].includes(kind));
  const [first] = sources;
  if (first === undefined) {
    return wrongName(
      `${request.from} is not a workload, pod or host, so it cannot be the source of a probe`,
    );
  }
  const targets = findTargets(request.to, sources, world);
  if ("cause" in targets) return targets;
  const shared = [...new Set(sources.map(({ network }) => network))]
    .filter((network) => targets.some((one) => one.network === network));
  const [network] = shared;
  if (network === undefined) return apart(sources, targets, world);
  if (shared.length > 1) {
    const names = shared.map(({ name }) => name).sort();
    return wrongName(
      `${first.label} is on ${names.join(" and ")}. Choose one, such as ${first.label}.${names[0]}`,
    );
  }
  // Of replicas: one that this host can see, or else one whose host answers.
  const rank = ({ endpoint }: End) =>
    endpoint === undefined || endpoint.nodeId === world.onlyNodeId
      ? 0
      : 1 + Number(world.isSilent(endpoint.nodeId));
  const on = (ends: readonly End[]) =>
    ends.filter((end) => end.network === network).sort((one, other) => rank(one) - rank(other));
  const [from, to] = [on(sources), on(targets)];
  const asked = present(to[0], "The target");
  const [own, other] = [from[0]?.endpoint?.spoke, asked.endpoint?.spoke];
  if (!knowEachOther(own, other)) {
    const text = `${first.label} is in the spoke ${own}, and ${asked.label} in ${other}`;
    const summary = `${text}. Spokes cannot reach each other.`;
    return { cause: "network", step: bad("network", text), summary };
  }
  const replicas = asked.virtual
    ? [...on(asked.virtual.backends), asked]
    : to.length === 1
    ? to
    : to.map(asReplica);
  return {
    from: present(from[0], "The source"),
    to: present(replicas[0], "The target"),
    asked,
    sourceCount: from.length,
    replicas,
    namesakes: targets.filter((end) => end.network !== network),
  };
}

function findTargets(
  text: string,
  sources: readonly End[],
  world: TraceWorld,
): readonly End[] | TraceFinding {
  const found = findEnds(text, world, sources);
  if ("cause" in found) return found;
  const [target] = found;
  if (target === undefined) return outsideEnds(text, sources);
  const hasEgress = sources.some(({ kind, network }) => kind !== "host" && !network.internal);
  if (!hasEgress || !isRoutedElsewhere(target, sources)) return found;
  // A container uses the routes of all its networks, whichever of its endpoints the request names.
  const { name, endpoints } = target.network;
  const twin = endpoints.find((one) =>
    sources.some(({ endpoint }) => endpoint && isSameWorkload(one, endpoint))
  );
  return twin === undefined ? outsideEnds(text, sources, name) : wrongName(
    `The source is also on ${name}, which routes ${target.label}. Trace from its address there, ${twin.ip}`,
  );
}

function outsideEnds(
  text: string,
  sources: readonly End[],
  routedBy?: string,
): readonly End[] | TraceFinding {
  const address = present(addressIn(text), "The address");
  if (NO_TARGETS.some((prefix) => Cidr.parse(prefix).contains(address))) {
    return wrongName(
      `${address} is a loopback, link-local or multicast address, which cannot be traced`,
    );
  }
  const inside = sources.filter(({ kind }) => kind !== "host");
  if (inside.length === 0) {
    return wrongName(
      `${address} is not on any network, and a trace from a host must target one of its networks`,
    );
  }
  // A workload has one way out, if any of its networks has one.
  const open = inside.filter(({ network }) => !network.internal);
  const ends = open.length > 0 ? open : inside;
  const isOneHost = new Set(ends.map(({ endpoint }) => endpoint?.nodeId)).size === 1;
  return [...new Set(ends.map(({ network }) => network))].slice(0, isOneHost ? 1 : undefined)
    .map((network) => ({ kind: "outside", label: `${address}`, network, address, routedBy }));
}

/** The request names something that cannot be traced. */
export function wrongName(text: string): TraceFinding {
  return { cause: "name", step: bad("name", text), summary: `${text}.` };
}

function apart(sources: readonly End[], targets: readonly End[], world: TraceWorld): TraceFinding {
  const [from, to] = [present(sources[0], "The source"), present(targets[0], "The target")];
  for (const [end, other] of [[to, from], [from, to]] as const) {
    if (end.kind !== "host" || end.endpoint === undefined) continue;
    return unattached(end.endpoint.nodeId, other.network.name, world);
  }
  const namesOf = (ends: readonly End[]) =>
    [...new Set(ends.map(({ network }) => network.name))].sort().join(" and ");
  return {
    cause: "network",
    step: bad(
      "network",
      `${from.label} is on ${namesOf(sources)}, and ${to.label} on ${namesOf(targets)}`,
    ),
    summary:
      `${from.label} and ${to.label} have no common network, and networks are isolated from ` +
      `each other. If that is not intended, start ${from.label} on ${to.network.name}, too, which ends its isolation from that network.`,
  };
}

/** Null: it has no address of that family. */
export function withAddress(end: End, family: IpFamily): ProbeEnd | null {
  const { address, endpoint, network, kind } = end;
  if (address?.family === family) return { ...end, address };
  const own = kind === "workload" || kind === "host" ? endpoint?.ip : end.virtual?.terms.ip;
  // Fixed addresses are of IPv4, and so their service has no other.
  if (own === undefined || (family === 6 && end.virtual?.terms.addresses)) return null;
  const ip = family === 4 ? own : ipv6AddressOf(network, own);
  return ip === undefined ? null : { ...end, address: IpAddress.parse(ip) };
}

function lacksFamily({ from, to }: Pair, family: IpFamily): TraceFinding {
  const { name, subnet6 } = from.network;
  const isOfNetwork = subnet6 === undefined && from.kind !== "pod";
  const text = `${isOfNetwork ? name : from.label} has no IPv${family}`;
  return {
    cause: "network",
    step: bad("network", text),
    summary: `${text}, so ${from.label} cannot use it to reach ${to.label}.`,
    remedy: isOfNetwork ? onManager(`agent network update ${name} --ipv6`) : undefined,
  };
}

function describe(end: ProbeEnd, world: TraceWorld): string {
  const { kind, label, address, network, endpoint, route } = end;
  const hostname = endpoint === undefined ? "no host" : world.hostnameOf(endpoint.nodeId);
  switch (kind) {
    case "workload":
      return `${label} is ${
        label === `${address}` ? "a workload" : address
      } on ${network.name}, on ${hostname}`;
    case "host":
      return `${label} is ${address} on ${network.name}, the interface of ${hostname}`;
    case "pod":
      return `${address} is a pod's address on ${network.name}, on ${hostname}`;
    case "routed": {
      const via = endpoint === undefined || endpoint.isHost ? "" : `${endpoint.name} on `;
      const mapping = route?.to === undefined
        ? ""
        : `, which maps it to ${mapAddress(address, Cidr.parse(route.to))}`;
      return `${address} is behind the route ${route?.prefix} of ${network.name}, via ${via}${hostname}${mapping}`;
    }
    case "service":
      return `${address} is the address of a Service on ${network.name}`;
    case "virtual":
      return `${label} is ${address} on ${network.name}`;
    case "outside":
      return end.routedBy === undefined
        ? `${address} is outside`
        : `${address} is outside; the route to it applies only to ${end.routedBy}`;
  }
}

/** What stops a probe before it is sent, if anything. */
export function obstacleOf(probe: AskedConnection & Pick<TracePlan, "world">): TraceFinding | null {
  const { world, from, to } = probe;
  const closed = [from, to].find(({ route, endpoint }) => route && endpoint === undefined);
  if (closed !== undefined) {
    const text = `The route ${closed.route?.prefix} currently has no endpoint`;
    return {
      cause: "route",
      step: bad("route", "its workload is not running, or its host is not attached"),
      summary: `${text}, so it is down.`,
      remedy: onManager(`agent route ls ${to.network.name}`),
    };
  }
  const nodeId = from.endpoint?.nodeId;
  if (world.onlyNodeId === null || nodeId === undefined || nodeId === world.onlyNodeId) return null;
  const hostname = world.hostnameOf(nodeId);
  return {
    cause: "unseen",
    step: { subject: hostname, state: "unknown", text: "this host cannot send a probe from there" },
    summary:
      `${from.label} is on a different host. Run the trace there, or on a manager that can ` +
      "reach the leader.",
    remedy: onHost(hostname, commandOf(probe)),
    isUncertain: true,
  };
}

/** The command that repeats a trace. Addresses mean the same everywhere. */
export function commandOf({ from, to, service }: AskedConnection): string {
  return formatTraceCommand(`${from.address}`, `${to.address}`, service);
}

/** `port 5432/tcp`, or `ping`. */
export function serviceWords({ service: { protocol, port } }: AskedConnection): string {
  return protocol === "icmp" ? "ping" : `port ${port}/${protocol}`;
}

/** Whether the probe goes to a different host of the network. */
export function crossesHosts({ from, to }: TracePlan): boolean {
  return to.endpoint !== undefined && to.endpoint.nodeId !== from.endpoint.nodeId;
}

/** `in web`, or `on host1`. */
export function whereIs({ kind, label }: End): string {
  return `${kind === "host" ? "on" : "in"} ${label}`;
}
