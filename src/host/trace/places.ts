/** Which namespaces of this host a probe can pass. */
import { type Id, IpAddress, type Slicer } from "../../base/mod.ts";
import { FAR_NAMESPACE } from "../../kernel/far/mod.ts";
import { GATEWAY } from "../../kernel/gateway/mod.ts";
import { type Host, type Namespace, SANDBOX_PREFIX, sandboxName } from "../../kernel/mod.ts";
import { Connection, dumpAddresses } from "../../lib/netlink/mod.ts";
import type {
  Projection,
  TracedEnd,
  TracePlace,
  TraceWatch,
  WorkloadTarget,
} from "../../model/mod.ts";
import { hostsOf, reachIn } from "../../protocol/mod.ts";
import type { TableWish } from "./table.ts";

/** How a namespace is found: by its name, as that of a workload, or as the host's own. */
export type Location = { readonly name: string } | { readonly target: WorkloadTarget } | "host";

/** A namespace to watch. */
export interface PlaceToWatch extends TableWish {
  readonly place: TracePlace;
  readonly location: Location;
}

/** What {@linkcode findPlaces} needs. */
export interface PlacePorts {
  readonly host: Host;
  readonly slicer: Slicer;
  /** The workload that has an endpoint of this host; null: none has. */
  readonly targetOf: (endpointId: Id) => WorkloadTarget | null;
}

/** Null: it is gone. */
export function openLocation(host: Host, location: Location): Namespace | null {
  if (location === "host") return host.openHostNamespace();
  return "name" in location ? host.openNamed(location.name) : host.openTarget(location.target);
}

/** @throws with words that follow the host's name, if it lacks the network or one of the ends */
export async function findPlaces(
  { probe, networkId, source, target, peerId, detail }: TraceWatch,
  projection: Projection | null,
  ports: PlacePorts,
): Promise<readonly PlaceToWatch[]> {
  const network = projection?.networks.find(({ id }) => id === networkId);
  if (projection === null || network === undefined) throw new Error("lacks the network");
  const member = hostsOf(network.endpoints).find(({ nodeId }) => nodeId === peerId);
  const reach = member && reachIn(projection)(member);
  const peer = reach ? { side: reach.side, address: IpAddress.parse(reach.address) } : undefined;
  const places: PlaceToWatch[] = [{ place: "host", location: "host", probe, hasVxlan: true, peer }];
  for (const [place, end] of [["source", source], ["target", target]] as const) {
    const location = end && await locate(end, ports);
    // A probe to a pod that is gone still shows how far it comes.
    if (place === "source" && end !== null && location === null) {
      throw new Error(`has no pod with the address ${end.podAddress}`);
    }
    if (location !== null && location !== "host") places.push({ place, location, probe });
  }
  const keepsSizes = source === null && probe.protocol === "udp";
  places.push({
    place: "network",
    location: { name: sandboxName(network.name) },
    probe,
    keepsSizes,
  });
  if (peerId === null && target === null) {
    places.push({ place: "gateway", location: { name: GATEWAY }, probe });
  }
  // The pod behind a Service can be in any site.
  if (peer?.side === "far" || (peerId === null && target === null)) {
    places.push({ place: "far", location: { name: FAR_NAMESPACE }, probe, hasVxlan: true });
  }
  const origin = source && (places.find(({ place }) => place === "source") ?? places[0]);
  return places.map((one) => ({
    ...one,
    hasRounds: detail !== undefined,
    isOrigin: one === origin,
  }));
}

/** Null: there is no such pod. */
async function locate(
  { endpointId, podAddress }: TracedEnd,
  ports: PlacePorts,
): Promise<Location | null> {
  const target = ports.targetOf(endpointId);
  if (target === null) throw new Error("has no workload for the endpoint");
  if (target.kind !== "host") return { target };
  if (podAddress === undefined) return "host";
  const name = await findPod(IpAddress.parse(podAddress), ports);
  return name === null ? null : { name };
}

/** The agent does not make pods. Their runtimes give each namespace a name. */
async function findPod(address: IpAddress, { host, slicer }: PlacePorts): Promise<string | null> {
  for (const name of host.listNamed()) {
    if (name.startsWith(SANDBOX_PREFIX) || name === GATEWAY || name === FAR_NAMESPACE) continue;
    await slicer.pause();
    using opened = new DisposableStack();
    const namespace = opened.adopt(host.openNamed(name), (one) => one?.close());
    if (namespace === null) continue;
    const connection = opened.adopt(
      new Connection(host.openTransport(namespace)),
      (one) => one.close(),
    );
    const addresses = connection.dump(dumpAddresses({ family: address.family }));
    if (addresses.some((one) => one.address.equals(address))) return name;
  }
  return null;
}
