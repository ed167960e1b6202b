/** Which kept place a workload gets, and what it may do there without a leader. All pure. */
import { type Id, isContainerId, itemOf } from "../../base/mod.ts";
import type {
  AttachmentRequest,
  EndpointNames,
  ProjectedEndpoint,
  ProjectedNetwork,
  Projection,
  PublishedPort,
} from "../../model/mod.ts";
import { BY_NAME, isSamePort, projectedRoutersOf, publishedPortOf } from "../../protocol/mod.ts";
import { HostError } from "../host_error.ts";
import type { WantedEndpoint } from "../leader/leader_requests.ts";
import type { PlaceUse } from "../ports.ts";
import { requireFreeNames, requireFreePorts, type SpareFacts } from "./spares/choose_spare.ts";
import { rightsOf } from "./spares/spare.ts";
import type { AttachedEndpoint, AttachmentRecord } from "./attachment_store.ts";

/** An endpoint of a record, with what a projection says of it. */
export interface HostPlace {
  readonly record: AttachmentRecord;
  readonly attached: AttachedEndpoint;
  readonly network: ProjectedNetwork;
  readonly own: ProjectedEndpoint;
}

/** The endpoints of a record. Those that the projection lacks are left out. */
export function placesOf(
  record: AttachmentRecord,
  projection: Projection | null,
): readonly HostPlace[] {
  return record.endpoints.flatMap((attached) => {
    const network = projection?.networks.find(({ id }) => id === attached.networkId);
    const own = network && itemOf(network.endpoints, attached.endpointId);
    return network && own ? [{ record, attached, network, own }] : [];
  });
}

/** The names and ports that a request asks for. */
export function useOf(
  { name, aliases = [], publish = [] }: Pick<AttachmentRequest, "name" | "aliases" | "publish">,
): PlaceUse {
  return { name: name ?? null, aliases, ports: publish.map(publishedPortOf) };
}

/** Whether the leader may lack the names and ports of the workload on a place. */
export function isUnclaimed({ attached, own }: HostPlace): boolean {
  return attached.isUnclaimed === true || own.isKept === true;
}

/** The names and ports that the workload on a place has, or had last. */
export function lastUseOf(place: HostPlace): PlaceUse {
  const { name, aliases, ports } = (isUnclaimed(place) ? place.attached.use : undefined) ??
    place.own;
  return { name, aliases, ports };
}

/** Whether the leader has an endpoint as running, with exactly these names and ports. */
export function runsAs(own: ProjectedEndpoint, use: PlaceUse): boolean {
  return own.isKept !== true && own.name === use.name && isSameSet(own.aliases, use.aliases) &&
    isSameSet(own.ports.map(formatPort), use.ports.map(formatPort));
}

/**
 * What tells a workload from the others of its host over its restarts. Null: nothing does, as for a command without a name.
 * A container of Docker goes by its name there, which its endpoint may lack.
 */
export function identityOf(
  { owner, name, container, lease, workload: { target } }: AttachmentRecord,
): string | null {
  if (target.kind === "handover") return owner ?? name;
  return name ?? container ?? (target.kind === "path" && !lease ? target.path : null);
}

/** The same for a place. Records of 0.3.0 know a container of Docker only by the name of its endpoint. */
export function ownerOf(place: HostPlace): string | null {
  return identityOf(place.record) ?? (isHandedOver(place.record) ? lastUseOf(place).name : null);
}

/** The place that a workload has had, or the one with the address that it has chosen. The newest comes first. */
export function findOwnPlace(
  draft: AttachmentRecord,
  wanted: WantedEndpoint,
  kept: readonly HostPlace[],
): HostPlace | undefined {
  const fitting = kept.filter((place) => hasAddresses(place, wanted));
  if (wanted.ip !== undefined) return fitting[0];
  return fitting.findLast((place) => isSameWorkload(draft, place)) ??
    fitting.findLast((place) => lastUseOf(place).name === wanted.name);
}

/**
 * The place of a different workload that this one replaces: both publish the same port, so only one of them can run. Or one
 * of the containers that start together, if their runtime does not tell them apart.
 */
export function findReplacedPlace(
  wanted: WantedEndpoint,
  kept: readonly HostPlace[],
  together: readonly string[],
): HostPlace | undefined {
  const { ports } = useOf(wanted);
  return kept.filter((place) => hasAddresses(place, wanted)).findLast((place) =>
    lastUseOf(place).ports.some((had) => ports.some((port) => isSamePort(port, had))) ||
    (place.attached.isFixed !== true && together.some((name) => name === ownerOf(place)))
  );
}

/**
 * Decides in the leader's place which names and ports a workload has on a kept place. Null: it may not have that place.
 *
 * @param field points to `wanted`
 * @throws {HostError} as the leader would refuse
 */
export function grantUse(
  draft: AttachmentRecord,
  wanted: WantedEndpoint,
  place: HostPlace,
  facts: Pick<SpareFacts, "projection" | "used">,
  field: string,
): PlaceUse | null {
  const [asked, last] = [useOf(wanted), lastUseOf(place)];
  const network = facts.projection.networks.find(({ id }) => id === place.network.id) ??
    place.network;
  const free = (use: PlaceUse): PlaceUse => {
    requireFreeNames(use, place.own.id, network, facts, field);
    requireFreePorts(use.ports, facts, field);
    return use;
  };
  // Docker tells aliases only after the start.
  const isRestart = isHandedOver(draft) && isHandedOver(place.record) &&
    isSameWorkload(draft, place);
  // An older leader could not be told of a change.
  if (facts.projection.keepsPlaces !== true) {
    return isRestart || isAlike(asked, last) ? free(last) : null;
  }
  if (isRestart) {
    try {
      return free(last.name === null ? asked : last);
    } catch (error) {
      if (!(error instanceof HostError)) throw error;
      return free(asked);
    }
  }
  // A peer that does not hear this host still gives the address the rights of the earlier names.
  const hasAll = (names: EndpointNames): boolean =>
    new Set(rightsOf(names)).isSubsetOf(new Set(rightsOf(asked)));
  // Names that a person has added to its endpoint were rights of this same workload.
  const { name, aliases = [] } = place.record;
  const isAsBefore = identityOf(draft) !== null && isSameWorkload(draft, place) &&
    !isHandedOver(place.record) &&
    hasAll({ name, aliases: place.attached !== place.record.endpoints[0] ? [] : aliases });
  const inherits = network.rules?.defaultAction === "deny" && !hasAll(last) && !isAsBefore;
  // Such a peer also sends it the packets of the earlier name's routes. Docker may tell a router's name only after the start.
  const inheritsRoute = isRouter(place) && asked.name !== last.name && !isAsBefore &&
    !(isHandedOver(draft) && asked.name === null);
  const lacksGrant = asked.ports.some((port) =>
    port.mode === "ingress" && !hasIngress(place, port, asked, network, facts.projection)
  );
  return inherits || inheritsRoute || lacksGrant ? null : free(asked);
}

/** The kept places whose workloads run at a different address of the same network. */
export function superseded(
  kept: readonly HostPlace[],
  running: readonly AttachmentRecord[],
): readonly Id[] {
  const keyOf = (
    record: AttachmentRecord,
    { networkId, interfaceName }: AttachedEndpoint,
  ): string =>
    // A workload can have several interfaces on one network.
    [identityOf(record), networkId, isHandedOver(record) || interfaceName].join(" ");
  const keys = new Set(
    running.flatMap((record) => record.endpoints.map((one) => keyOf(record, one))),
  );
  return kept.flatMap(({ record, attached }) =>
    identityOf(record) !== null && keys.has(keyOf(record, attached)) ? attached.endpointId : []
  );
}

/** Whether a runtime has taken the interfaces over, as Docker does. */
export function isHandedOver({ workload }: AttachmentRecord): boolean {
  return workload.target.kind === "handover";
}

/** Whether a workload is the one that has had a place. A container that Docker has not named is known by its chosen address. */
export function mayBeSame(draft: AttachmentRecord, place: HostPlace): boolean {
  return isSameWorkload(draft, place) ||
    (identityOf(draft) === null && isHandedOver(draft) && isHandedOver(place.record) &&
      place.attached.isFixed === true);
}

/** Any two commands without a name count as the same. */
function isSameWorkload(draft: AttachmentRecord, place: HostPlace): boolean {
  const identity = identityOf(draft);
  if (identity !== null) return identity === ownerOf(place);
  return ownerOf(place) === null && !isHandedOver(draft) && !isHandedOver(place.record);
}

function hasAddresses({ network, own }: HostPlace, wanted: WantedEndpoint): boolean {
  const { ip = own.ip, mac = own.mac } = wanted;
  return [network.id, network.name].includes(wanted.network) && ip === own.ip &&
    mac.toLowerCase() === own.mac;
}

/** Whether peers may lead a route to a place, by the leader's word or by the name of its last workload. */
function isRouter(place: HostPlace): boolean {
  const { own, network: { routes = [] } } = place;
  const { name } = lastUseOf(place);
  return own.keptRoutes !== undefined ||
    routes.flatMap(projectedRoutersOf).some(({ nodeId, via, endpointId }) =>
      endpointId === own.id || (nodeId === own.nodeId && via === name)
    );
}

/** Whether the leader has granted an ingress port to a place. Only replicas of one first alias share a port. */
function hasIngress(
  place: HostPlace,
  port: PublishedPort,
  { aliases: [alias] }: PlaceUse,
  { endpoints }: ProjectedNetwork,
  { ingress }: Projection,
): boolean {
  const { own } = place;
  const hasReplicas = (first: string | undefined): boolean =>
    first !== undefined &&
    BY_NAME.of(endpoints, first).some(({ id, aliases }) => id !== own.id && aliases[0] === first);
  if (own.ports.some((one) => one.mode === "ingress" && isSamePort(one, port))) {
    return alias === own.aliases[0] || !hasReplicas(own.aliases[0]);
  }
  const isReplica = alias === lastUseOf(place).aliases[0] && hasReplicas(alias);
  return own.keptPorts?.some((one) => isSamePort(one, port)) === true &&
    (isReplica || !ingress.some((one) => isSamePort(one, port)));
}

/** A container that is made anew, as by a systemd unit, has a different id among its aliases. */
function isAlike(one: PlaceUse, other: PlaceUse): boolean {
  const chosen = ({ aliases }: PlaceUse): string[] =>
    aliases.filter((alias) => !isContainerId(alias));
  return one.name === other.name && isSameSet(chosen(one), chosen(other)) &&
    isSameSet(one.ports.map(formatPort), other.ports.map(formatPort));
}

function formatPort({ mode, protocol, hostAddress, hostPort, port }: PublishedPort): string {
  return [mode, protocol, hostAddress, hostPort, port].join(" ");
}

function isSameSet(one: readonly string[], other: readonly string[]): boolean {
  return new Set(one).symmetricDifference(new Set(other)).size === 0;
}
