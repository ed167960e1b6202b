import { Cidr, itemOf } from "../../base/mod.ts";
import type {
  Attachment,
  AttachmentInterface,
  ProjectedEndpoint,
  ProjectedNetwork,
  Projection,
  WorkloadDns,
} from "../../model/mod.ts";
import { ipv6AddressOf, nameServerIn, subnetAt, WORKLOAD_DOMAIN } from "../../protocol/mod.ts";
import type { HostDns, OverlayStatus } from "../ports.ts";
import type { AttachedEndpoint, AttachmentRecord } from "./attachment_store.ts";

/** Makes the client's view of an attachment, from the present projection and kernel state. */
export function viewAttachment(
  record: AttachmentRecord,
  projection: Projection | null,
  status: OverlayStatus,
  hostDns: HostDns,
): Omit<Attachment, "joinsNetworks"> {
  const { id, workload, name, lease, endpoints, createdAtMs } = record;
  const { target } = workload;
  const places = endpoints.flatMap((endpoint) => placeOf(endpoint, projection));
  const [first] = places;
  return {
    id,
    netns: "path" in target ? target.path : null,
    pid: target.kind === "pid" ? target.pid : null,
    container: record.container ?? null,
    ...(record.workloadId !== undefined && { workloadId: record.workloadId }),
    name: first === undefined ? name : first.endpoint.name,
    aliases: first?.endpoint.aliases ?? [],
    ports: first?.endpoint.ports ?? [],
    dns: dnsOf(first?.network, hostDns),
    lease,
    interfaces: places.map((place) => viewInterface(place, status)),
    createdAt: new Date(createdAtMs).toISOString(),
  };
}

/** An endpoint of an attachment, with what the projection says of it. */
interface Place extends AttachedEndpoint {
  readonly network: ProjectedNetwork;
  readonly endpoint: ProjectedEndpoint;
}

/** Empty while the projection does not have the endpoint, for example soon after a restart. */
function placeOf(attached: AttachedEndpoint, projection: Projection | null): Place[] {
  for (const network of projection?.networks ?? []) {
    const endpoint = itemOf(network.endpoints, attached.endpointId);
    if (endpoint !== null) return [{ ...attached, network, endpoint }];
  }
  return [];
}

function viewInterface(
  { endpointId, interfaceName, network, endpoint }: Place,
  status: OverlayStatus,
): AttachmentInterface {
  // A runtime would fail to set the address.
  const ip6 = status.lacksIpv6 ? undefined : ipv6AddressOf(network, endpoint.ip);
  return {
    endpointId,
    networkId: network.id,
    networkName: network.name,
    interface: status.attached.has(endpointId) ? interfaceName : null,
    ip: endpoint.ip,
    prefixLength: Cidr.parse(subnetAt(network, endpoint.ip)).prefixLength,
    ...(ip6 !== undefined && { ip6 }),
    mac: endpoint.mac,
    mtuBytes: network.mtuBytes,
  };
}

/** The name server of one network answers for all networks of the workload that asks. */
export function dnsOf(
  network: Pick<ProjectedNetwork, "subnet"> | undefined,
  host: HostDns,
): WorkloadDns {
  if (network === undefined) return { nameservers: [], search: [], options: [] };
  // A host shortens these to reach its next server. A workload has only one, and would just give up early.
  const options = host.options.filter((option) => !/^(timeout|attempts):/.test(option));
  return {
    nameservers: [nameServerIn(Cidr.parse(network.subnet)).toString()],
    search: [WORKLOAD_DOMAIN, ...host.search],
    // `ndots:0` has `web` looked up as it is, in one step. But with it, musl never tries the host's domains.
    options: host.search.length > 0
      ? options
      : [...options.filter((option) => !option.startsWith("ndots:")), "ndots:0"],
  };
}
