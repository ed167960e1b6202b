import { Cidr, type Id, IpAddress, isSameJson, quote } from "../../../base/mod.ts";
import type { CommandBodies, Endpoint, Network, NetworkService } from "../../../model/mod.ts";
import {
  findServicePort,
  formatServiceIngress,
  formatServicePort,
  hasLaterOptions,
  isSamePort,
  isSameWorkload,
  Level,
  MAX_SERVICE_RANGES,
  MAX_SERVICES,
} from "../../../protocol/mod.ts";
import type { Decide, Touched } from "../decision.ts";
import { requireKnownOn, SERVICE_OPTION } from "../levels.ts";
import { dropEndpoints } from "../networks/endpoints.ts";
import { placesInTurn } from "../networks/kept_places.ts";
import { requireFreeAddress } from "../networks/free_address.ts";
import { automaticSpans, formatIpv4, howToGrow, isWithin } from "../networks/ipam.ts";
import { requireFreeServicePorts } from "../networks/published_ports.ts";
import { hostsOn } from "../nodes/sites.ts";
import { reject, rejectValue, requireRevision } from "../rejected.ts";
import { ipv4Number, type Tables } from "../tables.ts";

type Asked = CommandBodies["service.set"];

export const setService: Decide<"service.set"> = (tables, body) => {
  const decision = planService(tables, body);
  if (!("commit" in decision)) return decision;
  return {
    commit: (revision) => {
      const done = decision.commit(revision);
      yieldToServices(tables, body.networkId);
      return done;
    },
  };
};

/** Ends the kept places whose addresses services have got. A rehearsal could not undo that, so it is a step of its own. */
export function yieldToServices(tables: Tables, networkId: Id): void {
  const { kept } = tables.networkIndex(networkId);
  dropEndpoints(tables, kept.ordered().filter(({ ip }) => tables.services.at(ip) !== undefined));
}

/** `service.set` without {@linkcode yieldToServices}. */
export const planService: Decide<"service.set"> = (tables, body) => {
  const network = networkOf(tables, body);
  if (network.kubernetes !== undefined) {
    rejectValue("", `${network.name} is a pod network. Use a Kubernetes Service`);
  }
  requireSoundPorts(body);
  requireMatchingPorts(body);
  requireSoundCheck(body);
  requireFewRanges(tables, network, body);
  if (hasLaterOptions(body)) requireKnownOn(hostsOn(tables, network.id), network, SERVICE_OPTION);
  requireRouted(tables, network, body);
  requireFreeServicePorts(tables, body);
  const services = tables.services.of(network.id);
  const before = services.get(body.name);
  if (before === undefined && services.size >= MAX_SERVICES) {
    reject("quota-exceeded", `A network can have at most ${MAX_SERVICES} services`);
  }
  if (before !== undefined && (body.ip ?? before.ip) !== before.ip) {
    rejectValue(
      "/ip",
      `${before.name} has the address ${before.ip}, which its clients may have cached. ` +
        "To change it, remove the service first",
    );
  }
  if (before === undefined && body.ip !== undefined) {
    requireFreeAddress(tables, network, body.ip, "/ip");
  }
  const value: NetworkService = {
    ...body,
    ip: before?.ip ?? body.ip ?? highestFree(tables, network),
  };
  if (isSameJson(value, before)) return { value };
  return {
    commit: () => {
      tables.putService(value);
      return { value, touched: membersOf(tables, network.id) };
    },
  };
};

export const deleteService: Decide<"service.delete"> = (tables, body) => {
  const { id, name } = networkOf(tables, body);
  const value = tables.services.of(id).get(body.name);
  if (value === undefined) {
    reject(
      "not-found",
      `The network ${name} has no service ${quote(body.name)}. See \`agent service ls ${name}\``,
    );
  }
  return {
    commit: () => {
      tables.deleteService(value);
      return { value, touched: membersOf(tables, id) };
    },
  };
};

export const drainEndpoint: Decide<"endpoint.drain"> = (tables, { ifRevision, ...value }) => {
  const { id, isDrained } = value;
  const endpoint = tables.endpoints.get(id);
  if (endpoint === undefined) reject("not-found", `There is no endpoint ${id}`, { field: "/id" });
  requireRevision(endpoint.revision, ifRevision);
  const { drained } = tables.services;
  if (drained.has(id) === isDrained) return { value };
  if (isDrained && !isOfReplica(tables, endpoint)) {
    rejectValue(
      "",
      `${endpoint.name ?? id} is not a service's replica. See \`agent service ls\``,
    );
  }
  return {
    commit: () => {
      if (isDrained) drained.add(id);
      else drained.delete(id);
      tables.changedSpokes.add(endpoint.spoke);
      return { value, touched: membersOf(tables, endpoint.networkId) };
    },
  };
};

/** A container that is a replica on one network can be drained on its others, too. */
function isOfReplica(tables: Tables, endpoint: Endpoint): boolean {
  const serves = (one: Endpoint): boolean => tables.services.servedBy(one).length > 0;
  if (serves(endpoint) || tables.level < Level.fleets) return serves(endpoint);
  return tables.nodeIndex(endpoint.nodeId).endpoints.ordered()
    .some((other) => isSameWorkload(endpoint, other) && serves(other));
}

/** No projection changes: the leader has told the hosts already. */
export const setVerdicts: Decide<"verdicts.set"> = (tables, body) => {
  const known = body.verdicts.filter(({ id }) => tables.endpoints.has(id));
  return {
    commit: () => {
      const { verdicts } = tables.services;
      for (const one of known) {
        if ((one.reason ?? one.checks) === undefined) verdicts.delete(one.id);
        else verdicts.set(one.id, one);
      }
      return { value: { ids: known.map(({ id }) => id) }, touched: {} };
    },
  };
};

function membersOf(tables: Tables, networkId: Id): Touched {
  return { nodes: [...tables.networkIndex(networkId).nodes.keys()] };
}

function networkOf(tables: Tables, { networkId }: Pick<NetworkService, "networkId">): Network {
  return tables.networks.get(networkId) ??
    reject("not-found", `There is no network ${networkId}`, { field: "/networkId" });
}

function requireSoundPorts({ ports }: Asked): void {
  requireDistinct(ports.map(formatServicePort), "/ports");
  ports.forEach((one, at) => {
    const [text, { port, lastPort, targetPort }] = [formatServicePort(one), one];
    if (lastPort !== undefined && lastPort <= port) {
      rejectValue(`/ports/${at}/lastPort`, `The range ${text} must end above its first port`);
    }
    if (lastPort !== undefined && targetPort !== undefined) {
      rejectValue(`/ports/${at}/targetPort`, "A port range cannot have a different target port");
    }
    const other = findServicePort(ports.toSpliced(at, 1), one);
    if (other === undefined) return;
    rejectValue(
      `/ports/${at}`,
      `${text} and ${formatServicePort(other)} have the same port. List each port only once`,
    );
  });
}

function requireSoundCheck({ check }: Asked): void {
  if (check?.path !== undefined || (check?.host ?? check?.isHttps) === undefined) return;
  rejectValue(
    "/check/path",
    "A host name and TLS apply only to HTTP checks. Add a path, such as http:/healthz",
  );
}

function requireFewRanges(tables: Tables, { id, name }: Network, body: Asked): void {
  if (body.ports.every(({ lastPort }) => lastPort === undefined)) return;
  const all = new Map<string, Asked>(tables.services.of(id)).set(body.name, body);
  const ranges = all.values().flatMap(({ ports }) => ports).filter(({ lastPort }) => lastPort);
  if (new Set(ranges.map(formatServicePort)).size <= MAX_SERVICE_RANGES) return;
  reject(
    "quota-exceeded",
    `The services on ${name} can have at most ${MAX_SERVICE_RANGES} different port ranges. ` +
      "Reuse a range for several services",
  );
}

function requireMatchingPorts({ ports, published = [], keepsSource }: Asked): void {
  if (keepsSource && !published.some(({ protocol }) => protocol === "tcp")) {
    rejectValue(
      "/keepsSource",
      "Client addresses can be preserved only on published TCP ports, and the service has " +
        "none. Add one with --publish",
    );
  }
  requireDistinct(published.map(formatServiceIngress), "/published");
  published.forEach((one, at) => {
    const first = published.find((other) => isSamePort(one, other))?.port;
    if (first === one.port) return;
    rejectValue(
      `/published/${at}`,
      `${one.hostPort}/${one.protocol} is listed twice, for the ports ${first} and ${one.port}`,
    );
  });
  published.forEach((one, at) => {
    if (findServicePort(ports, one) !== undefined) return;
    const [port, own] = [formatServicePort(one), ports.map(formatServicePort)];
    rejectValue(
      `/published/${at}/port`,
      `${port} is not one of the service's ports (${own.join(", ")})`,
    );
  });
}

function requireDistinct(texts: readonly string[], field: string): void {
  const at = texts.findIndex((text, place) => texts.indexOf(text) < place);
  if (at >= 0) rejectValue(`${field}/${at}`, `${texts[at]} is listed twice`);
}

function requireRouted(tables: Tables, { id, name }: Network, body: Asked): void {
  if (body.addresses === undefined) return;
  for (const field of ["check", "published"] as const) {
    if (body[field] === undefined) continue;
    rejectValue(
      `/${field}`,
      "A service with fixed addresses cannot have health checks or published ports, because " +
        "those run on a replica's host",
    );
  }
  requireDistinct(body.addresses, "/addresses");
  const prefixes = tables.routes.ofNetwork(id).map(({ prefix }) => Cidr.parse(prefix));
  body.addresses.forEach((address, at) => {
    if (prefixes.some((prefix) => prefix.contains(IpAddress.parse(address)))) return;
    rejectValue(
      `/addresses/${at}`,
      `No route of ${name} covers ${address}. Add one with \`agent route add\``,
    );
  });
}

/** Endpoints get the lowest addresses. An address that a name waits for, or that of a kept place, is the last choice. */
function highestFree(tables: Tables, network: Network): string {
  const { id, name, subnet, ipRange = subnet } = network;
  const { byIp } = tables.networkIndex(id);
  const spans = automaticSpans(network);
  const former = tables.former.of(id);
  const abandoned = tables.abandoned.of(id);
  // Offline, a host may still use the address of a revoked place.
  const revoked = new Set(tables.revoked.ofNetwork(id).map(({ ip }) => ip));
  const isFree = (ip: number): boolean =>
    isWithin(spans, ip) && !byIp.has(ip) && !tables.isVirtualIp(id, ip);
  for (const span of spans.toReversed()) {
    for (let ip = span.last; ip >= span.first; ip--) {
      if (isFree(ip) && !former.has(ip) && !abandoned.has(ip) && !revoked.has(ip)) {
        return formatIpv4(ip);
      }
    }
  }
  const reusable = [...former.keys(), ...abandoned].filter((one) => !revoked.has(one));
  for (const ip of [...reusable, ...revoked]) {
    if (isFree(ip)) return formatIpv4(ip);
  }
  const place = placesInTurn(tables.networkIndex(id)).find(({ ip }) =>
    tables.services.at(ip) === undefined && isWithin(spans, ipv4Number(ip))
  );
  if (place !== undefined) return place.ip;
  reject(
    "subnet-exhausted",
    `All addresses of ${ipRange} are taken in ${name}. ` +
      `Delete endpoints or services, or ${howToGrow(network)}`,
  );
}
