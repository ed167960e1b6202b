/** What the names and addresses in a request stand for. */
import { Cidr, closestTo, type Id, IpAddress, quote } from "../../base/mod.ts";
import type { ProjectedRoute, ProjectedService } from "../../model/mod.ts";
import {
  chooseBackends,
  findStackService,
  ipv6AddressOf,
  isReplicaOf,
  isSameWorkload,
  type Spoke,
  subnetsOf,
  WORKLOAD_DOMAIN,
} from "../mod.ts";
import { bad, onHost, onManager, type TraceFinding } from "./finding.ts";
import type { TraceEndpoint, TraceNetwork, TraceWorld } from "./world.ts";

/** One end of a trace, on one network. */
export interface End {
  /** `service` is one of Kubernetes. `virtual` is the virtual IP of one of the agent. */
  readonly kind: "workload" | "host" | "pod" | "routed" | "service" | "virtual" | "outside";
  /** For people: the name that they gave, or the address. */
  readonly label: string;
  /** The name that they gave, if several replicas have it. The label then names this one. */
  readonly asked?: string;
  readonly network: TraceNetwork;
  /** The endpoint that it has, or that it lies behind. */
  readonly endpoint?: TraceEndpoint | undefined;
  /** Of a pod or a routed machine. */
  readonly route?: ProjectedRoute;
  /** Of an outside address: the name of a network that routes it, and that the source is not on. */
  readonly routedBy?: string | undefined;
  /** Absent: it was named, and has one of each family of its network. */
  readonly address?: IpAddress;
  readonly virtual?: VirtualEnd;
  /** Of a device: the names by which rules match it, starting with its own. */
  readonly selectors?: readonly string[];
}

/** What lies behind a virtual IP. */
interface VirtualEnd {
  readonly terms: ProjectedService;
  /** The replicas that get connections. */
  readonly backends: readonly End[];
  /** The other replicas. */
  readonly idle: readonly End[];
}

/** Null: it is no address. */
export function addressIn(text: string): IpAddress | null {
  try {
    return IpAddress.parse(text);
  } catch {
    return null;
  }
}

/**
 * All that a text can stand for. An address that is on no network gives an empty list, and an unknown name a finding.
 *
 * @param other what the other end can be
 */
export function findEnds(
  text: string,
  world: TraceWorld,
  other: readonly End[] = [],
): readonly End[] | TraceFinding {
  const address = addressIn(text);
  const client = other[0]?.endpoint?.spoke;
  if (address !== null) return endsAt(address, world, client);
  const name = text.toLowerCase().replace(/\.$/, "").replace(`.${WORKLOAD_DOMAIN}`, "");
  const exactly = (name: string, networks: readonly TraceNetwork[]): End[] =>
    other.length === 0
      ? endsCalled(name, networks, world)
      : targetsCalled(name, networks, world, client);
  const called = (name: string, networks: readonly TraceNetwork[]): End[] => {
    const ends = exactly(name, networks);
    return withoutBalanced(
      ends.length > 0 ? ends : networks.flatMap((one) => inStack(name, one, exactly, world)),
      other,
    );
  };
  const whole = called(name, world.networks);
  if (whole.length > 0) return whole;
  const network = world.networks.find((one) => name.endsWith(`.${one.name}`));
  const short = network === undefined ? name : name.slice(0, -network.name.length - 1);
  const networks = network === undefined ? world.networks : [network];
  const found = called(short, networks);
  if (found.length > 0) return found;
  const bare = short.replace(/^(host|name):/, "");
  const nodeId = world.nodeIdOf(bare);
  if (nodeId === undefined) return unknownName(bare, networks, world);
  return unattached(nodeId, (network ?? other[0]?.network)?.name, world);
}

/** Whether an end is behind the route of a network that none of its peers is on. For those peers, it is an outside address. */
export function isRoutedElsewhere(end: End, peers: readonly End[]): boolean {
  return end.kind === "routed" && peers.every(({ network }) => network !== end.network);
}

/** What a name such as `mail_api` or `tasks.mail_api` stands for on one network. */
function inStack(
  name: string,
  network: TraceNetwork,
  called: (name: string, networks: readonly TraceNetwork[]) => End[],
  world: TraceWorld,
): End[] {
  const bare = name.replace(/^tasks\./, "");
  const found = findStackService(bare, {
    name: network.name,
    knows: (one) => called(one, [network]).length > 0,
    holdersOf: (one) => network.endpoints.filter((endpoint) => isCalled(endpoint, one)),
  });
  if (found === null) return [];
  const { service, replicas } = found;
  if (replicas === undefined && bare === name) return called(service, [network]);
  return endsCalled(service, [network], world)
    .filter(({ endpoint }) => replicas?.some((one) => one === endpoint) ?? true);
}

/** A service on one of the client's networks wins over the plain alias of its replicas on the others. */
function withoutBalanced(ends: End[], clients: readonly End[]): End[] {
  const replicas = ends.filter(({ network }) => clients.some((one) => one.network === network))
    .flatMap(({ virtual }) => virtual ? [...virtual.backends, ...virtual.idle] : [])
    .flatMap(({ endpoint }) => endpoint ?? []);
  return ends.filter(({ endpoint }) =>
    !replicas.some((one) => endpoint && isSameWorkload(one, endpoint))
  );
}

/** As the name server has it: a service wins over its replicas, and `tasks.NAME` stands for all of them. */
function targetsCalled(
  name: string,
  networks: readonly TraceNetwork[],
  world: TraceWorld,
  client: Spoke,
): End[] {
  const ends = nearestTo(client, endsCalled(name, networks, world));
  const found = networks.flatMap((network) => {
    const terms = network.services?.find((one) => one.name === name.replace(/^name:/, ""));
    const isHidden = terms?.prefer === undefined && client !== undefined &&
      ends.some(({ endpoint }) => endpoint?.spoke === client);
    return terms === undefined || isHidden
      ? ends.filter((end) => end.network === network)
      : [virtualEnd(terms, network, world, client)];
  });
  if (found.length > 0) return found;
  return nearestTo(client, endsCalled(name.replace(/^tasks\./, ""), networks, world));
}

/** Those of the client's own spoke, or else those of the hubs. Without either, the trace says what is wrong with the others. */
function nearestTo(client: Spoke, ends: End[]): End[] {
  return [client, undefined].map((spoke) =>
    ends.filter(({ endpoint }) => endpoint?.spoke === spoke)
  )
    .find(({ length }) => length > 0) ?? ends;
}

/** An endpoint of a spoke can also be called with its site: `stock.shop7`. */
function isCalled(endpoint: TraceEndpoint, text: string): boolean {
  const { name, aliases } = endpoint.givenNames ?? endpoint;
  const { spoke } = endpoint;
  return [name, ...aliases].some((one) =>
    one === text || (one !== null && spoke !== undefined && `${one}.${spoke}` === text)
  );
}

function virtualEnd(
  terms: ProjectedService,
  network: TraceNetwork,
  world: TraceWorld,
  client: Spoke,
): End {
  const { name, addresses } = terms;
  const replicas = addresses === undefined
    ? network.endpoints.filter((one) => isReplicaOf(terms, one) && (one.spoke ?? client) === client)
    : [];
  const chosen = new Set(chooseBackends(replicas, world.readinessOn(network.id), terms));
  const endOf = (endpoint: TraceEndpoint): End =>
    asReplica({ kind: endpoint.isHost ? "host" : "workload", label: name, network, endpoint });
  const fixed = (addresses ?? []).map((one) => endsAt(IpAddress.parse(one), world, client))
    .flatMap((ends) => "cause" in ends ? [] : ends).map((end) => ({ ...end, asked: name }));
  const virtual = {
    terms,
    backends: [...[...chosen].map(endOf), ...fixed],
    idle: replicas.filter((one) => !chosen.has(one)).map(endOf),
  };
  return { kind: "virtual", label: `the virtual IP of ${name}`, asked: name, network, virtual };
}

/** Gives one of several ends with the same name a label of its own. */
export function asReplica(end: End): End {
  const { label, endpoint } = end;
  const own = endpoint?.name ?? label;
  return { ...end, asked: label, label: own === label ? `${label} (${endpoint?.ip})` : own };
}

function endsCalled(name: string, networks: readonly TraceNetwork[], world: TraceWorld): End[] {
  const bare = name.replace(/^(host|name):/, "");
  const matching = (fits: (endpoint: TraceEndpoint) => boolean) =>
    networks.flatMap((network) =>
      network.endpoints.filter(fits).map((endpoint): End => (
        { kind: endpoint.isHost ? "host" : "workload", label: bare, network, endpoint }
      ))
    );
  const nodeId = world.nodeIdOf(bare);
  const hosts = matching((one) => one.isHost === true && one.nodeId === nodeId);
  const isOfHost = name.startsWith("host:");
  if (isOfHost && nodeId !== undefined) return hosts;
  const named = matching((one) =>
    (isCalled(one, bare) || one.id === bare) &&
    (!isOfHost || one.isHost === true)
  );
  return named.length > 0 ? named : hosts;
}

function endsAt(
  address: IpAddress,
  world: TraceWorld,
  client: Spoke,
): readonly End[] | TraceFinding {
  const label = `${address}`;
  const has = (prefix: string | undefined) =>
    prefix !== undefined && Cidr.parse(prefix).contains(address);
  for (const network of world.networks) {
    const { name, subnet6, endpoints, routes = [], kubernetes } = network;
    const at = { label, network, address };
    if (subnetsOf(network).some(has) || has(subnet6)) {
      const isAt = ({ ip }: { readonly ip: string }) =>
        label === (address.family === 4 ? ip : ipv6AddressOf(network, ip));
      const terms = network.services?.find(isAt);
      if (terms !== undefined) return [{ ...virtualEnd(terms, network, world, client), address }];
      const endpoint = endpoints.find(isAt);
      if (endpoint === undefined) return nobodyAt(label, name);
      const kind = endpoint.isHost ? "host" : "workload";
      return [{ ...at, kind, label: endpoint.name ?? label, endpoint }];
    }
    const route = routes.find(({ prefix }) => has(prefix));
    if (route !== undefined) {
      const endpoint = endpoints.find(({ id }) => id === route.endpointId);
      return [{ ...at, kind: route.isPods ? "pod" : "routed", endpoint, route }];
    }
    if (has(kubernetes?.podRange)) return nobodyAt(label, name);
  }
  return world.networks.filter(({ kubernetes }) => has(kubernetes?.serviceRange))
    .map((network) => ({ kind: "service", label, network, address }));
}

function nobodyAt(address: string, network: string): TraceFinding {
  return {
    cause: "name",
    step: bad("name", `${address} is an unassigned address on ${network}`),
    summary: `No workload on ${network} has the address ${address}.`,
    remedy: onManager(`agent endpoint ls ${network}`),
  };
}

function unknownName(
  bare: string,
  networks: readonly TraceNetwork[],
  world: TraceWorld,
): TraceFinding {
  const [only] = networks.length === 1 ? networks : [];
  const names = networks.flatMap(({ endpoints }) => endpoints)
    .flatMap((one) => [one.name ?? [], one.aliases].flat());
  const meant = closestTo(bare, names.slice(0, MAX_COMPARED));
  const scope = only?.name ?? (world.onlyNodeId === null ? "any network" : "this host's networks");
  const absent = bare.includes(".")
    ? " For an external machine, specify its address."
    : " It may be stopped, unnamed, or connected only to a container runtime's own network, " +
      "such as Docker's bridge.";
  const hint = meant === undefined ? absent : `${absent} Did you mean ${meant}?`;
  return {
    cause: "name",
    step: bad("name", `nothing on ${scope} is called ${quote(bare)}`),
    summary: `No workload or host on ${scope} is called ${quote(bare)}.${hint}`,
    remedy: onManager(`agent endpoint ls ${only?.name ?? ""}`.trimEnd()),
  };
}

/** Maximum number of names among which a similar one is looked for. */
const MAX_COMPARED = 2_000;

/** A host lacks an interface on a network, or on all. */
export function unattached(
  nodeId: Id,
  network: string | undefined,
  world: TraceWorld,
): TraceFinding {
  const hostname = world.hostnameOf(nodeId);
  const text = `${hostname} has no interface on ${network ?? "any network"}`;
  return {
    cause: "network",
    step: bad("network", text),
    summary: `${text}. A host is not on any network until it is attached.`,
    remedy: onHost(hostname, `agent host attach ${network ?? "NETWORK"}`),
  };
}
