import { BY_NAME } from "../../protocol/mod.ts";
import { type Id, itemOf, newId, present, publishedAt, type Random } from "../../base/mod.ts";
import type {
  AttachmentNetworkRequest,
  AttachmentRequest,
  ProjectedEndpoint,
  ProjectedNetwork,
  Projection,
} from "../../model/mod.ts";
import { HostError } from "../host_error.ts";
import type { WantedEndpoint } from "../leader/leader_requests.ts";
import type { Spare } from "./spares/spare.ts";
import { type AttachedEndpoint, type AttachmentRecord, isOfHost } from "./attachment_store.ts";
import { linkNameOf } from "./host_interface_rules.ts";

/** Facts that the choice of endpoints depends on. */
export interface DraftFacts {
  /** Names of the interfaces that are in the workload. */
  readonly interfaceNames: readonly string[];
  /** Has the reserved endpoints. */
  readonly projection: Projection | null;
  /** Endpoints of other attachments. */
  readonly taken: ReadonlySet<Id>;
  readonly random: Random;
}

/**
 * Chooses endpoints and interface names. The record keeps both, so that interfaces keep their names through
 * repairs.
 *
 * @throws {HostError} `interface-taken`, or `name-taken` when a reserved endpoint lacks what is asked for
 */
export function draftEndpoints(request: AttachmentRequest, facts: DraftFacts): AttachedEndpoint[] {
  const names = chooseNames(request.networks, facts.interfaceNames);
  const taken = new Set(facts.taken);
  return request.networks.map((wanted, index) => {
    const reserved = findReserved(wanted, request.name, facts.projection, taken);
    if (reserved !== null && index === 0) requireReserved(request, reserved.endpoint);
    const endpointId = reserved?.endpoint.id ?? newId(facts.random);
    const endpoint = {
      endpointId,
      networkId: reserved?.networkId ?? null,
      // An interface that is handed over needs a name that is free on the host.
      interfaceName: request.handover === true
        ? wanted.interface ?? `ag${endpointId.slice(0, 13)}`
        : present(names[index], "a name for each network"),
      reserved: reserved !== null,
      ...(wanted.ip !== undefined && { isFixed: true }),
    };
    taken.add(endpoint.endpointId);
    return endpoint;
  });
}

/**
 * Refuses a network that the workload is on already, unless the request names a further interface for it.
 *
 * @param earlier the other attachments of the workload
 * @throws {HostError} `already-attached`
 */
export function refuseAttached(
  request: AttachmentRequest,
  earlier: readonly AttachmentRecord[],
  projection: Projection | null,
): void {
  for (const wanted of request.networks) {
    const network = findNetwork(projection, wanted);
    const isSame = ({ networkId, interfaceName }: AttachedEndpoint) =>
      networkId === network?.id && (wanted.interface ?? interfaceName) === interfaceName;
    const record = earlier.find(({ endpoints }) => endpoints.some(isSame));
    if (record === undefined) continue;
    throw new HostError(
      "already-attached",
      `This workload is already on ${wanted.network}. Delete its attachment ${record.id} first`,
      { field: request.pid === undefined ? "/netns" : "/pid" },
    );
  }
}

/** The endpoints of a record that have to be created, and the index of each in the request's networks. */
export function wantedEndpoints(
  { endpoints, name, workload: { target } }: AttachmentRecord,
  { networks, aliases, publish }: AttachmentRequest,
): { readonly wanted: readonly WantedEndpoint[]; readonly places: readonly number[] } {
  const wanted: WantedEndpoint[] = [];
  const places: number[] = [];
  networks.forEach(({ network, ip, mac }, place) => {
    const endpoint = endpoints[place];
    if (endpoint === undefined || endpoint.reserved || endpoint.isResumed === true) return;
    places.push(place);
    wanted.push({
      id: endpoint.endpointId,
      network,
      ...(name === null ? {} : { name }),
      ...(aliases === undefined || place > 0 ? {} : { aliases }),
      ...(publish === undefined || place > 0 ? {} : { publish }),
      ...(ip === undefined ? {} : { ip }),
      ...(mac === undefined ? {} : { mac }),
      ...(target.kind === "host" && { isHost: true, ...(target.hasPods && { hasPods: true }) }),
    });
  });
  return { wanted, places };
}

/**
 * The record with spares in the place of the endpoints that would be created. They count as reserved: they stay when it ends.
 *
 * @param places the index of each spare in the request's networks
 */
export function withSpares(
  record: AttachmentRecord,
  spares: readonly Spare[],
  places: readonly number[],
): AttachmentRecord {
  const endpoints = record.endpoints.map((endpoint, place) => {
    const spare = spares[places.indexOf(place)];
    return spare === undefined
      ? endpoint
      : { ...endpoint, endpointId: spare.id, networkId: spare.networkId, reserved: true };
  });
  const sparePorts = spares.flatMap(({ use }) => use?.ports ?? []);
  return { ...record, endpoints, ...(sparePorts.length > 0 && { sparePorts }) };
}

/** Completes the record of a host's interface. Its link is named after its network, which a request may give by id. */
export function withPlace(
  record: AttachmentRecord,
  projection: Projection | null,
): AttachmentRecord {
  const [own] = record.endpoints;
  if (!isOfHost(record) || own === undefined) return record;
  const network = projection?.networks.find(({ id }) => id === own.networkId);
  const endpoint = network && itemOf(network.endpoints, own.endpointId);
  if (!network || !endpoint) {
    throw new HostError("unavailable", "The endpoint was deleted before it was attached");
  }
  return {
    ...record,
    endpoints: [{ ...own, interfaceName: linkNameOf(network) }],
    place: { networkName: network.name, subnet: network.subnet, ip: endpoint.ip },
  };
}

/**
 * Translates the leader's refusal for the client: `/endpoints/1/ip` in the leader's request is the `ip` of
 * one of the client's networks. Name, aliases and ports are not in the client's list of networks.
 */
export function inClientTerms(refusal: HostError, places: readonly number[]): HostError {
  const { code, message, field, details, cause } = refusal;
  const [, position, member] = /^\/endpoints\/(\d+)\/(\w+.*)$/.exec(field ?? "") ?? [];
  const place = places[Number(position)];
  const clientField = place === undefined || /^(name|aliases|publish)\b/.test(member ?? "")
    ? member && `/${member}`
    : `/networks/${place}/${member}`;
  return new HostError(code, message, {
    ...(clientField === undefined ? {} : { field: clientField }),
    ...(details === undefined ? {} : { details }),
    cause,
  });
}

function findNetwork(
  projection: Projection | null,
  { network }: AttachmentNetworkRequest,
): ProjectedNetwork | undefined {
  return projection?.networks.find(({ id, name }) => id === network || name === network);
}

function chooseNames(
  networks: readonly AttachmentNetworkRequest[],
  interfaceNames: readonly string[],
): string[] {
  const taken = new Set(interfaceNames);
  networks.forEach(({ interface: wanted }, index) => {
    if (wanted === undefined) return;
    if (taken.has(wanted)) {
      const who = interfaceNames.includes(wanted)
        ? "The workload"
        : "Another network in this request";
      throw new HostError("interface-taken", `${who} already has an interface named ${wanted}`, {
        field: `/networks/${index}/interface`,
      });
    }
    taken.add(wanted);
  });
  let next = 0;
  return networks.map(({ interface: wanted }) => {
    if (wanted !== undefined) return wanted;
    while (taken.has(`eth${next}`)) next++;
    return `eth${next++}`;
  });
}

/** An endpoint that a person has reserved for a workload of this name on this host. */
function findReserved(
  wanted: AttachmentNetworkRequest,
  name: string | undefined,
  projection: Projection | null,
  taken: ReadonlySet<Id>,
): { readonly endpoint: ProjectedEndpoint; readonly networkId: Id } | null {
  if (name === undefined || projection === null) return null;
  const network = findNetwork(projection, wanted);
  const endpoint = network &&
    BY_NAME.of(network.endpoints, name).find((candidate) =>
      candidate.nodeId === projection.node.id && candidate.name === name &&
      !taken.has(candidate.id) && !candidate.isHost &&
      (wanted.ip === undefined || wanted.ip === candidate.ip) &&
      (wanted.mac === undefined || wanted.mac.toLowerCase() === candidate.mac)
    );
  if (network === undefined || endpoint === undefined) return null;
  return { endpoint, networkId: network.id };
}

/** Attaching does not change a reserved endpoint, so it must have everything that the request asks for. */
function requireReserved(
  { aliases = [], publish = [], container }: AttachmentRequest,
  { name, aliases: ownAliases, ports }: ProjectedEndpoint,
): void {
  const refuse = (what: string, field: string): never => {
    throw new HostError(
      "name-taken",
      `The endpoint ${name} was reserved without ${what}. Add it to the reservation, or ` +
        "omit it here",
      { field },
    );
  };
  aliases.forEach((alias, index) => {
    // A runtime passes on all names of a container, such as a hostname with dots. Those are no reason to refuse it.
    const isNeeded = alias !== name && (container === undefined || !alias.includes("."));
    if (isNeeded && !ownAliases.includes(alias)) refuse(`the alias ${alias}`, `/aliases/${index}`);
  });
  publish.forEach((asked, index) => {
    const { mode = "host", protocol = "tcp", hostAddress, hostPort, port } = asked;
    const isReserved = ports.some((own) =>
      own.mode === mode && own.protocol === protocol &&
      own.hostAddress === publishedAt(hostAddress) &&
      own.hostPort === hostPort && own.port === port
    );
    if (!isReserved) refuse(`the published port ${hostPort}`, `/publish/${index}`);
  });
}
