/** Decides in the leader's place which spare a workload gets, and whether its names and ports are free. All pure. */
import { type Id, quote } from "../../../base/mod.ts";
import type {
  EndpointNames,
  ProjectedEndpoint,
  ProjectedNetwork,
  Projection,
  PublishedPort,
} from "../../../model/mod.ts";
import {
  BY_NAME,
  BY_NODE,
  byId,
  isForIpv6,
  isSamePort,
  namesOf,
  publishedPortOf,
  spokeOf,
  takenNames,
} from "../../../protocol/mod.ts";
import { HostError } from "../../host_error.ts";
import type { WantedEndpoint } from "../../leader/leader_requests.ts";
import { endpointOf, isFree, rightsOf, type Spare, withUse } from "./spare.ts";

/** What a choice depends on. */
export interface SpareFacts {
  /** With the names that spares have now. */
  readonly projection: Projection;
  /** The one that was used longest ago comes first. */
  readonly spares: readonly Spare[];
  /** The endpoints of this host that have a workload. */
  readonly used: ReadonlySet<Id>;
  /** The addresses of the peers on a network that have not confirmed this host's names. */
  unconfirmedOn(networkId: Id): readonly string[];
}

/** Who asks. */
export interface SpareUser {
  /** Its name, path or container; null: nothing tells it from others. */
  readonly key: string | null;
  /** Whether it tells its aliases only after its start, as a container of Docker does. */
  readonly tellsAliasesLater: boolean;
}

/**
 * One spare for each wanted endpoint, with its new use.
 *
 * @throws {HostError} `unavailable` when only a leader can help; else as the leader would refuse, with its `field`
 */
export function chooseSpares(
  wanted: readonly WantedEndpoint[],
  user: SpareUser,
  facts: SpareFacts,
): readonly Spare[] {
  const chosen: Spare[] = [];
  wanted.forEach((asked, position) => {
    const field = `/endpoints/${position}`;
    const network = facts.projection.networks.find(({ id, name }) =>
      [id, name].includes(asked.network)
    );
    const own = facts.spares.filter(({ networkId }) => networkId === network?.id);
    if (network === undefined || own.length === 0) {
      wait(`This host has no spare endpoints on ${network?.name ?? asked.network}`);
    }
    const { name = null, aliases = [], publish = [] } = asked;
    const use = { name, aliases, ports: publish.map(publishedPortOf) };
    requireFreeNames(use, null, network, facts, field);
    if (use.ports.some(({ mode }) => mode === "ingress")) {
      wait("A spare endpoint cannot publish an ingress port");
    }
    requireFreePorts(use.ports, facts, field);
    const free = own.filter((one) =>
      isFree(one) && !chosen.some(({ id }) => id === one.id) &&
      endpointOf(one, facts.projection)?.isSpare === true
    );
    if (free.length === 0) wait(`This host has no spare endpoints left on ${network.name}`);
    const fitting = free.filter((one) => hasAddresses(endpointOf(one, facts.projection), asked));
    if (fitting.length === 0) wait("A spare endpoint cannot have a fixed address");
    chosen.push(withUse(bestOf(fitting, use, user, network, facts), use, user.key));
  });
  return chosen;
}

/**
 * @param ownId the endpoint that wants the names, if it has some already
 * @param field points to the names
 * @throws {HostError} `name-taken`
 */
export function requireFreeNames(
  names: EndpointNames,
  ownId: Id | null,
  network: ProjectedNetwork,
  { projection: { node }, used }: Pick<SpareFacts, "projection" | "used">,
  field: string,
): void {
  const holders = namesOf(names).flatMap((name) => BY_NAME.of(network.endpoints, name));
  for (const other of holders.sort(byId)) {
    if (other.id === ownId || (other.nodeId === node.id && !used.has(other.id))) continue;
    const [taken] = takenNames({ ...names, nodeId: node.id, spoke: spokeOf(node) }, other);
    if (taken === undefined) continue;
    throw new HostError(
      "name-taken",
      `An endpoint on ${network.name} already has the name ${quote(taken)}`,
      {
        field: field +
          (taken === names.name ? "/name" : `/aliases/${names.aliases.indexOf(taken)}`),
        details: { endpoint: other.id },
      },
    );
  }
}

/** Checks the ports of this host alone. @throws {HostError} `port-taken` */
export function requireFreePorts(
  ports: readonly PublishedPort[],
  { projection, used }: Pick<SpareFacts, "projection" | "used">,
  field: string,
): void {
  const others = projection.networks.flatMap(({ endpoints }) =>
    BY_NODE.of(endpoints, projection.node.id)
  )
    .flatMap(({ id, ports }) => used.has(id) ? ports : []);
  ports.forEach((port, index) => {
    // Replicas share an ingress port.
    const rivals = port.mode === "ingress"
      ? others.filter(({ mode }) => mode === "host")
      : [...others, ...projection.ingress];
    // One port for both families is asked for twice.
    const earlier = ports.slice(0, index).filter((one) =>
      isForIpv6(one) === isForIpv6(port) || one.port !== port.port
    );
    if (![...rivals, ...earlier].some((other) => isSamePort(port, other))) {
      return;
    }
    const message =
      `${port.protocol.toUpperCase()} port ${port.hostPort} on this host already forwards ` +
      "to an endpoint";
    throw new HostError("port-taken", message, { field: `${field}/publish/${index}/hostPort` });
  });
}

function hasAddresses(endpoint: ProjectedEndpoint | null, { ip, mac }: WantedEndpoint): boolean {
  return (ip === undefined || ip === endpoint?.ip) &&
    (mac === undefined || mac.toLowerCase() === endpoint?.mac);
}

/** A workload gets the spare that it had. It gets none with the rights of a different name, or with its requests from a proxy. */
function bestOf(
  free: readonly Spare[],
  names: EndpointNames,
  { key, tellsAliasesLater }: SpareUser,
  network: ProjectedNetwork,
  { projection, unconfirmedOn }: SpareFacts,
): Spare {
  const isOwn = ({ lastUser }: Spare): boolean => key !== null && lastUser === key;
  const ordered = [
    ...free.filter(isOwn),
    ...free.filter(({ lastUser }) => lastUser === null),
    ...free,
  ];
  const rights = rightsOf(names);
  const isClean = (one: Spare): boolean =>
    (tellsAliasesLater && isOwn(one)) || one.knownAs.every((name) => rights.includes(name));
  const mayBeProxied = (): boolean =>
    network.shareLabels !== undefined && !projection.node.isSpoke &&
    unconfirmedOn(network.id).length > 0;
  const best = ordered.find(isClean) ??
    (network.rules?.defaultAction === "deny" || mayBeProxied() ? undefined : ordered[0]);
  return best ?? wait(
    `The remaining spare endpoints on ${network.name} were last used under other names. ` +
      `They become available once the agent at ${unconfirmedOn(network.id).join(", ")} responds ` +
      "on its UDP port",
  );
}

function wait(reason: string): never {
  throw new HostError("unavailable", reason);
}
