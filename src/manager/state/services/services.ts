import { Cidr, type Id, IpAddress, isSameJson, quote } from "../../../base/mod.ts";
import type { CommandBodies, Network, NetworkService } from "../../../model/mod.ts";
import {
  formatServiceIngress,
  formatServicePort,
  isSamePort,
  MAX_SERVICES,
} from "../../../protocol/mod.ts";
import type { Decide, Touched } from "../decision.ts";
import { dropEndpoints } from "../networks/endpoints.ts";
import { placesInTurn } from "../networks/kept_places.ts";
import { requireFreeAddress } from "../networks/free_address.ts";
import { formatIpv4 } from "../networks/ipam.ts";
import { prefixSize } from "../networks/prefix_index.ts";
import { requireFreeServicePorts } from "../networks/published_ports.ts";
import { reject, rejectValue, requireRevision } from "../rejected.ts";
import type { Tables } from "../tables.ts";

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
    rejectValue("", `${network.name} is a pod network: use a Service of Kubernetes`);
  }
  requireMatchingPorts(body);
  requireRouted(tables, network, body);
  requireFreeServicePorts(tables, body);
  const services = tables.services.of(network.id);
  const before = services.get(body.name);
  if (before === undefined && services.size >= MAX_SERVICES) {
    reject("quota-exceeded", `A network has at most ${MAX_SERVICES} services`);
  }
  if (before !== undefined && (body.ip ?? before.ip) !== before.ip) {
    rejectValue(
      "/ip",
      `${before.name} has the address ${before.ip}, which its clients keep: remove the service to give it a different one`,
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
      `The network ${name} has no service ${quote(body.name)}: see \`agent service ls ${name}\``,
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
  if (isDrained && tables.services.servedBy(endpoint).length === 0) {
    rejectValue(
      "",
      `${endpoint.name ?? id} is no replica of a service: see \`agent service ls\``,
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

function membersOf(tables: Tables, networkId: Id): Touched {
  return { nodes: [...tables.networkIndex(networkId).nodes.keys()] };
}

function networkOf(tables: Tables, { networkId }: Pick<NetworkService, "networkId">): Network {
  return tables.networks.get(networkId) ??
    reject("not-found", `There is no network ${networkId}`, { field: "/networkId" });
}

function requireMatchingPorts({ ports, published = [] }: Asked): void {
  const own = ports.map(formatServicePort);
  requireDistinct(own, "/ports");
  requireDistinct(published.map(formatServiceIngress), "/published");
  published.forEach((one, at) => {
    const first = published.find((other) => isSamePort(one, other))?.port;
    if (first === one.port) return;
    rejectValue(
      `/published/${at}`,
      `${one.hostPort}/${one.protocol} is named twice, for the ports ${first} and ${one.port}`,
    );
  });
  published.map(formatServicePort).forEach((port, at) => {
    if (own.includes(port)) return;
    rejectValue(
      `/published/${at}/port`,
      `${port} is no port of the service, which has ${own.join(", ")}`,
    );
  });
}

function requireDistinct(texts: readonly string[], field: string): void {
  const at = texts.findIndex((text, place) => texts.indexOf(text) < place);
  if (at >= 0) rejectValue(`${field}/${at}`, `${texts[at]} is named twice`);
}

function requireRouted(tables: Tables, { id, name }: Network, body: Asked): void {
  if (body.addresses === undefined) return;
  for (const field of ["check", "published"] as const) {
    if (body[field] === undefined) continue;
    rejectValue(
      `/${field}`,
      "Checks and published ports are the work of a replica's own host, and a fixed address has none",
    );
  }
  requireDistinct(body.addresses, "/addresses");
  const prefixes = tables.routes.ofNetwork(id).map(({ prefix }) => Cidr.parse(prefix));
  body.addresses.forEach((address, at) => {
    if (prefixes.some((prefix) => prefix.contains(IpAddress.parse(address)))) return;
    rejectValue(
      `/addresses/${at}`,
      `No route of ${name} covers ${address}: add one with \`agent route add\``,
    );
  });
}

/** Endpoints get the lowest addresses. An address that a name waits for, or that of a kept place, is the last choice. */
function highestFree(tables: Tables, { id, name, subnet }: Network): string {
  const { prefix, byIp } = tables.networkIndex(id);
  const former = tables.former.of(id);
  // Offline, a host may still use the address of a revoked place.
  const revoked = new Set(tables.revoked.ofNetwork(id).map(({ ip }) => ip));
  const isFree = (ip: number): boolean => !byIp.has(ip) && !tables.isVirtualIp(id, ip);
  for (let ip = prefix.start + prefixSize(prefix.length) - 2; ip >= prefix.start + 2; ip--) {
    if (isFree(ip) && !former.has(ip) && !revoked.has(ip)) return formatIpv4(ip);
  }
  for (const ip of [...former.keys().filter((one) => !revoked.has(one)), ...revoked]) {
    if (isFree(ip)) return formatIpv4(ip);
  }
  const place = placesInTurn(tables.networkIndex(id)).find(({ ip }) =>
    tables.services.at(ip) === undefined
  );
  if (place !== undefined) return place.ip;
  reject(
    "subnet-exhausted",
    `All addresses of ${subnet} are taken in ${name}: delete endpoints or services`,
  );
}
