/**
 * Finds the members of a clustered application that get new addresses at a boot. A program such as Redis Cluster stores its
 * peers' addresses with its data, and cannot find them again when all have changed. Pure.
 */
import { type Grouping, grouping, type Id, itemOf } from "../../../base/mod.ts";
import type { EndpointNames, KnownFault, ProjectedNetwork } from "../../../model/mod.ts";
import { memberStemOf, namesOf } from "../../../protocol/mod.ts";
import type { DockerContainer, DockerEndpoint } from "../engine/objects.ts";
import type { BootContainer } from "../record/boot.ts";

/** `true` says that a container's address may change. */
const DYNAMIC_ADDRESS_LABEL = "agent.dynamic-address";
/** Where servers keep their data. Other bind mounts usually hold configuration or code. */
const DATA_DIRECTORY = /^\/var\/lib\/|\/data\/?$/;

const BY_STEM: Grouping<EndpointNames> = grouping(({ name }) =>
  name === null ? [] : [memberStemOf(name)]
);

/** What a container's configuration says about its data and its address. */
export interface ContainerStorage {
  /** The host's paths of its writable volumes and data directories. */
  readonly dataPaths: readonly string[];
  /** Whether its address is fixed, or is declared not to matter. */
  readonly isAddressSettled: boolean;
}

/** A running container on one network. */
export interface StoringContainer extends ContainerStorage {
  /** As in Docker. */
  readonly name: string;
  readonly endpointId: Id;
  readonly network: Pick<ProjectedNetwork, "id" | "name" | "endpoints" | "services">;
}

/** Reads the configuration of a container on one network. */
export function storageOf(
  { Config, Mounts }: Pick<DockerContainer, "Config" | "Mounts">,
  { IPAMConfig }: Pick<DockerEndpoint, "IPAMConfig">,
): ContainerStorage {
  return {
    dataPaths: (Mounts ?? []).flatMap(({ Type, RW, Source = "", Destination = "" }) =>
      RW && (Type === "volume" || (Type === "bind" && DATA_DIRECTORY.test(Destination)))
        ? [Source]
        : []
    ),
    isAddressSettled: Boolean(IPAMConfig?.IPv4Address) ||
      Config.Labels?.[DYNAMIC_ADDRESS_LABEL] === "true",
  };
}

/** Finds the containers that have data of their own, peers, and an address that may change. */
export function findClusterMembers(
  containers: readonly StoringContainer[],
): readonly StoringContainer[] {
  const owners = new Map<string, Set<string>>();
  for (const { name, dataPaths } of containers) {
    for (const path of dataPaths) owners.getOrInsert(path, new Set()).add(name);
  }
  return containers.filter((one) =>
    !one.isAddressSettled && one.dataPaths.some((path) => owners.get(path)?.size === 1) &&
    hasPeer(one)
  );
}

/** One fault for each network. @param unnamed the containers that the driver cannot tell apart at a boot */
export function memberAddressFaults(
  members: readonly StoringContainer[],
  unnamed: readonly Pick<BootContainer, "networkId" | "name">[],
): readonly KnownFault[] {
  const keys = new Set(unnamed.map(({ networkId, name }) => `${networkId} ${name}`));
  const affected = members.filter(({ network, name }) => keys.has(`${network.id} ${name}`));
  return [...Map.groupBy(affected, ({ network }) => network.name)].map(([subject, some]) => ({
    code: "member-addresses",
    subject,
    arguments: { containers: some.map(({ name }) => name).sort().join(" ") },
  }));
}

/** The replicas of one service are interchangeable, so they are not each other's peers. */
function hasPeer({ endpointId, network: { endpoints, services = [] } }: StoringContainer): boolean {
  const own = itemOf(endpoints, endpointId);
  if (own === null || own.name === null) return false;
  const served = namesOf(own).filter((name) => services.some((one) => one.name === name));
  return BY_STEM.of(endpoints, memberStemOf(own.name)).some((other) =>
    other.id !== own.id && other.isKept !== true &&
    !namesOf(other).some((name) => served.includes(name))
  );
}
