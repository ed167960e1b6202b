import { formatSwitchover, listed } from "../../health/mod.ts";
import type { Attachment, DirectionVerdict, PublishedPort } from "../../model/mod.ts";
import { borderActionsOf, formatConnectionLimits, restrictionsOf } from "../../protocol/mod.ts";
import type { EndpointView, RouteView, ServiceView } from "../../protocol/schema/mod.ts";
import { deviceRemarks } from "./device_remarks.ts";
import { recordRemarks } from "./record_remarks.ts";
import { cardRules } from "./rule_rows.ts";
import { endpointTexts, type FoundNetwork, type Matcher, type SearchResult } from "./search.ts";
import type { EndpointRow, Excerpt, NetworkCard, Remark } from "./summary.ts";
import { compareNames, counted, excerptOf, formatCount, pastTime, someLabels } from "./words.ts";

/** Maximum number of cards. */
const MAX_NETWORKS = 9;
/** Maximum number of endpoints on a card among others, and on the only card. */
const MAX_ENDPOINTS = { among: 6, alone: 50 };
/** Maximum number of services on a card. */
const MAX_SERVICE_REMARKS = 6;

const DEFAULT_TRAITS = {
  allow: [],
  count: ["default allow, counting rule matches"],
  deny: ["default deny"],
};

interface ShownEndpoint extends
  Pick<
    EndpointView,
    "name" | "aliases" | "ip" | "ip6" | "ports" | "attachment" | "isHost" | "isSpare"
  > {
  /** The routes that lead to it. */
  readonly routes?: readonly Routed[] | undefined;
}

/** Networks with a failed check first, then those with a missing key, then the largest. */
export function networkCards(
  { networks, hostnameOf }: SearchResult,
  nowMs: number,
): Excerpt<NetworkCard> {
  const faultsOf = ({ check }: FoundNetwork) => check?.faultCount ?? 0;
  const ordered = networks.toSorted((a, b) =>
    faultsOf(b) - faultsOf(a) || lackingKey(b).length - lackingKey(a).length ||
    b.members.size - a.members.size
  );
  return excerptOf(ordered, MAX_NETWORKS, (network) => {
    const { view: { name, subnet, subnet6, encrypted, internal, labels, kubernetes }, colour } =
      network;
    const routesTo = Map.groupBy(network.routes.flatMap(byRouter), ({ endpointId }) => endpointId);
    const endpoints = network.endpoints.map((one) => ({ ...one, routes: routesTo.get(one.id) }));
    return {
      name,
      colour,
      traits: [
        subnet,
        ...network.view.addedSubnets ?? [],
        ...(subnet6 === undefined ? [] : [subnet6]),
        encrypted ? "encrypted" : "not encrypted",
        ...(network.view.switchover ? [formatSwitchover(network.view.switchover)] : []),
        ...(internal ? ["internal"] : []),
        ...DEFAULT_TRAITS[network.view.defaultAction ?? "allow"],
        ...Object.entries(borderActionsOf(network.view)).map(([direction, action]) =>
          `${action === "deny" ? "denies" : "counts"} ${direction}`
        ),
        ...[formatConnectionLimits(network.view) ?? []].flat().map((limits) => `at most ${limits}`),
        ...(kubernetes === undefined ? [] : [`pods in ${kubernetes.podRange}`]),
        ...someLabels(labels),
      ],
      endpoints: endpointRows(endpoints, networks.length, ({ nodeId }) => hostnameOf(nodeId)),
      ...(restrictionsOf(network.view).length > 0 &&
        { rules: cardRules(network.view, network.rules, networks.length) }),
      remarks: [
        ...routeRemarks(network.routes, hostnameOf),
        ...serviceRemarks(network.services),
        ...recordRemarks(name, network.records, networks.length),
        ...(network.devices ? deviceRemarks(network.devices, networks.length) : []),
        ...keyRemarks(network, hostnameOf, nowMs),
        ...checkRemarks(network, hostnameOf, nowMs),
      ],
    };
  });
}

/** The cards of a host that knows only its own workloads. */
export function ownCards(
  hostname: string,
  attachments: readonly Attachment[],
  matches: Matcher,
): Excerpt<NetworkCard> {
  const endpoints = attachments.flatMap(({ name, aliases, ports, interfaces }) =>
    interfaces.map(({ networkName, ip, ip6 }, index) => {
      const own = index === 0 ? { aliases, ports } : { aliases: [], ports: [] };
      return { networkName, name, ip, ip6, attachment: "attached" as const, ...own };
    })
  );
  const names = [...new Set(endpoints.map(({ networkName }) => networkName))];
  const found = endpoints.filter((one) =>
    matches(hostname, one.networkName, ...endpointTexts(one))
  );
  const networks = [...Map.groupBy(found, ({ networkName }) => networkName)];
  return excerptOf(networks, MAX_NETWORKS, ([name, some]) => ({
    name,
    colour: names.indexOf(name),
    traits: ["this host's endpoints only"],
    endpoints: endpointRows(some, networks.length, () => hostname),
    remarks: [],
  }));
}

/** Which packets a check has lost, and the cause as `agent network check` names it. */
export function formatLoss({ small, full }: DirectionVerdict): string {
  return small.outcome === "ok"
    ? `large packets lost (${full.outcome})`
    : `packets lost (${small.outcome})`;
}

/** Those with a published port first, then those with a route. */
function endpointRows<Item extends ShownEndpoint>(
  endpoints: readonly Item[],
  cardCount: number,
  hostOf: (endpoint: Item) => string,
): Excerpt<EndpointRow> {
  const ordered = endpoints.toSorted((a, b) =>
    b.ports.length - a.ports.length || (b.routes?.length ?? 0) - (a.routes?.length ?? 0) ||
    Number(a.isSpare ?? false) - Number(b.isSpare ?? false) || compareNames(a.ip, b.ip)
  );
  return excerptOf(ordered, MAX_ENDPOINTS[cardCount === 1 ? "alone" : "among"], (endpoint) => {
    const { name, ip, ip6, aliases, ports, attachment, isHost, isSpare, routes = [] } = endpoint;
    const others = aliases.filter((alias) => alias !== name);
    const notes = [
      ...(ip6 === undefined ? [] : [ip6]),
      ...(isHost ? ["the host itself"] : []),
      ...(routes.length === 0 ? [] : [`routes ${listed(routes.map(plainRoute))}`]),
      ...(others.length === 0 ? [] : [`also called ${listed(others)}`]),
      ...(ports.length === 0 ? [] : [`publishes ${listed(ports.map(plainPort))}`]),
      ...(attachment === "attached" ? [] : [isHost ? "no interface" : "no workload"]),
    ];
    return { name: name ?? (isSpare ? "spare" : "unnamed"), ip, host: hostOf(endpoint), notes };
  });
}

/** A route at one of its routers. */
interface Routed extends RouteView {
  readonly isStandby: boolean;
}

function byRouter(route: RouteView): readonly Routed[] {
  const { standbys = [] } = route;
  const active = standbys.find(({ tookOver }) => tookOver) ?? route;
  return [route, ...standbys].map((one) => ({ ...route, ...one, isStandby: one !== active }));
}

function plainRoute({ prefix, kind, source, isStandby }: Routed): string {
  if (kind === "pods") return `${prefix} to its pods`;
  return prefix + (source ? ` with source ${source}` : "") + (isStandby ? " as a standby" : "");
}

function* routeRemarks(
  routes: readonly RouteView[],
  hostnameOf: SearchResult["hostnameOf"],
): Iterable<Remark> {
  const takers = routes.flatMap(({ prefix, standbys = [] }) =>
    standbys.filter(({ tookOver }) => tookOver).map(({ nodeId }) =>
      `${prefix} on ${hostnameOf(nodeId)}`
    )
  );
  if (takers.length > 0) {
    yield { tone: "warn", text: `A standby router has taken over ${listed(takers)}` };
  }
  const prefixes = routes.filter((route) =>
    route.kind !== "pods" && byRouter(route).every(({ endpointId }) => endpointId === null)
  ).map(({ prefix }) => prefix);
  if (prefixes.length > 0) yield { tone: "bad", text: `No endpoint routes ${listed(prefixes)}` };
}

/** Those that need a look first. */
function* serviceRemarks(services: readonly ServiceView[]): Iterable<Remark> {
  const remarks = services.map(({ name, ip, replicas, addresses, published }): Remark => {
    const subject = `Service ${name} at ${ip}`;
    if (addresses.length > 0) {
      return { tone: "neutral", text: `${subject} forwards to ${listed(addresses)}` };
    }
    const ready = replicas.filter(({ state }) => state === "ready").length;
    const tone = ready === 0 ? "bad" : ready < replicas.length ? "warn" : "ok";
    const ports = published.map(({ protocol = "tcp", hostAddress = null, ...rest }) =>
      plainPort({ mode: "ingress", protocol, hostAddress, ...rest })
    );
    const publishes = ports.length === 0 ? "" : `; publishes ${listed(ports)}`;
    return {
      tone,
      text: `${subject}: ${ready} of ${counted(replicas.length, "replica")} ready${publishes}`,
    };
  });
  const urgency = ({ tone }: Remark): number => ["warn", "bad"].indexOf(tone);
  yield* remarks.sort((a, b) => urgency(b) - urgency(a)).slice(0, MAX_SERVICE_REMARKS);
  if (remarks.length > MAX_SERVICE_REMARKS) {
    yield { tone: "neutral", text: `${counted(remarks.length, "service")} in total` };
  }
}

function plainPort({ mode, protocol, hostAddress, hostPort, port }: PublishedPort): string {
  const hosts = mode === "ingress" ? "every host" : "its host";
  const where = hostAddress === "::" ? `${hosts}, for IPv6` : hostAddress ?? hosts;
  return `${port}/${protocol} as ${hostPort} on ${where}`;
}

/** Members of which the leader does not know that they have the newest key. */
function lackingKey({ view, members }: FoundNetwork): readonly string[] {
  const newest = view.encryption?.epochs[0];
  return newest === undefined ? [] : [...members.difference(new Set(newest.installed))];
}

function* keyRemarks(
  network: FoundNetwork,
  hostnameOf: SearchResult["hostnameOf"],
  nowMs: number,
): Iterable<Remark> {
  const newest = network.view.encryption?.epochs[0];
  if (newest === undefined || network.members.size === 0) return;
  const key = `Key ${newest.epoch}, created ${pastTime(newest.since, nowMs).text},`;
  const lacking = listed(lackingKey(network).map(hostnameOf).sort(compareNames));
  yield lacking === ""
    ? { tone: "ok", text: `${key} is on all its hosts` }
    : { tone: "warn", text: `${key} has not been confirmed by ${lacking}` };
}

function* checkRemarks(
  { check, members }: FoundNetwork,
  hostnameOf: SearchResult["hostnameOf"],
  nowMs: number,
): Iterable<Remark> {
  if (members.size < 2) return;
  if (check === undefined) return yield { tone: "neutral", text: "Not checked yet" };
  const { faults, faultCount, finishedAt, passed, directions } = check;
  for (const fault of faults) {
    const text = `${hostnameOf(fault.from)} to ${hostnameOf(fault.to)}: ${formatLoss(fault)}`;
    yield { tone: "bad", text };
  }
  if (faultCount > faults.length) {
    yield { tone: "bad", text: `${formatCount(faultCount)} directions failed in total` };
  }
  if (faultCount > 0) return;
  if (finishedAt === null) return yield { tone: "neutral", text: "A check is running" };
  const result = `${formatCount(passed)} of ${counted(directions, "direction")} passed`;
  const tone = passed === directions ? "ok" : "neutral";
  yield { tone, text: `Checked ${pastTime(finishedAt, nowMs).text}: ${result}` };
}
