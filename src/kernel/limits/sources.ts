/** Which workloads are behind the source addresses of egress. */
import { type Id, IpAddress } from "../../base/mod.ts";
import type { Host, Namespace } from "../access/mod.ts";
import type { VerifiedContainer } from "../filters/mod.ts";
import { GATEWAY } from "../gateway/mod.ts";
import { formatTarget } from "../networks/mod.ts";
import type { Desired } from "../round/mod.ts";

/** Where a workload's packets still have its own address: in the host's namespace for Docker's containers, else in the gateway. */
export type EgressPlace = "host" | "gateway";

/** A workload, as one of these places sees it. The place has checked that the addresses are its own. */
export interface EgressSource {
  /** Its name, or else its address. */
  readonly title: string;
  readonly addresses: readonly IpAddress[];
  readonly networkIds: readonly Id[];
}

/** The egress that one place sees. */
export interface Egress {
  readonly sources: readonly EgressSource[];
  /** The bridge from which it reaches the host's namespace. */
  readonly dockerBridge: string;
}

/** Knows the addresses of Docker's containers. */
export interface DockerSources {
  readonly verified: readonly VerifiedContainer[];
  /** The addresses of all containers that are attached, or were and still have their port. Null: some are not known. */
  readonly addressesInUse: readonly IpAddress[] | null;
}

/** Null: the host has no gateway. */
export function openPlace(host: Host, place: EgressPlace): Namespace | null {
  return place === "host" ? host.openHostNamespace() : host.openNamed(GATEWAY);
}

/** The workloads of one place. */
export function sourcesAt(
  place: EgressPlace,
  { endpoints }: Pick<Desired, "endpoints">,
  docker: DockerSources,
): readonly EgressSource[] {
  if (place === "host") return docker.verified;
  const routed = endpoints.filter(({ target: { kind } }) => kind !== "handover" && kind !== "host");
  return [...Map.groupBy(routed, ({ target }) => formatTarget(target))].map(([target, own]) => ({
    title: own[0]?.name ?? own[0]?.ip ?? target,
    addresses: own.flatMap(({ ip, ip6 }) => ip6 === undefined ? [ip] : [ip, ip6])
      .map((address) => IpAddress.parse(address)),
    networkIds: own.map(({ networkId }) => networkId),
  }));
}

/**
 * The addresses that workloads can still send from. Null: that is not known now. A Docker container can lose its endpoints, or its
 * verification, and keep its connections.
 */
export function addressesInUse(
  place: EgressPlace,
  desired: Pick<Desired, "endpoints">,
  docker: DockerSources,
): ReadonlySet<string> | null {
  const addresses = place === "host"
    ? docker.addressesInUse
    : sourcesAt(place, desired, docker).flatMap(({ addresses }) => addresses);
  return addresses && new Set(addresses.map(String));
}

/** The part of a limit that says which workloads it binds. */
interface Binding {
  readonly network: { readonly id: Id };
  readonly within?: ReadonlySet<Id>;
}

/** The workloads that one of these limits binds. A limited operator's spares those that are also on somebody else's network. */
export function boundSources(
  limits: readonly Binding[],
  sources: readonly EgressSource[],
): readonly EgressSource[] {
  const byNetwork = Map.groupBy(limits, ({ network }) => network.id);
  return sources.filter(({ networkIds }) =>
    networkIds.some((id) =>
      byNetwork.get(id)?.some(({ within }) => !within || networkIds.every((one) => within.has(one)))
    )
  );
}

/** The addresses whose connections count against one of these limits. */
export function countedAddresses(
  limits: readonly Binding[],
  sources: readonly EgressSource[],
): ReadonlySet<string> {
  return new Set(boundSources(limits, sources).flatMap(({ addresses }) => addresses.map(String)));
}
