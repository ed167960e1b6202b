/** Names of a container that do not mean on other hosts what its owner would expect. Pure. */
import { BY_NAME } from "../../../protocol/mod.ts";
import { isAlias, isContainerId, itemOf, MAX_ALIASES } from "../../../base/mod.ts";
import type { EndpointNames, ProjectedNetwork } from "../../../model/mod.ts";
import type { DockerContainer, DockerEndpoint } from "../engine/objects.ts";
import { isHook } from "../names/identity.ts";

/** `true` says that a container is meant to share its names, although it has volumes. */
const REPLICA_LABEL = "agent.replica";

/** What is known of a container on one network. It does not change while the container has its endpoint and its name. */
export interface NamedContainer {
  readonly names: EndpointNames;
  /** The aliases for which its endpoint has no room. */
  readonly dropped: readonly string[];
  /** Whether it can write to a volume, and does not say that it is a replica. */
  readonly hasOwnData: boolean;
}

/** @param names those that its endpoint gets */
export function namedContainer(
  names: EndpointNames,
  { Config, Mounts }: Pick<DockerContainer, "Config" | "Mounts">,
  { Aliases }: Pick<DockerEndpoint, "Aliases">,
): NamedContainer {
  // A hook has no clients, and its volumes belong to its service.
  if (isHook(Config.Labels)) return { names, dropped: [], hasOwnData: false };
  const dropped = (Aliases ?? []).map((alias) => alias.toLowerCase()).filter((alias) =>
    isAlias(alias) && !isContainerId(alias) && alias !== names.name &&
    !names.aliases.includes(alias)
  );
  const writes = (Mounts ?? []).some(({ Type, RW }) => Type === "volume" && RW === true);
  return { names, dropped, hasOwnData: writes && Config.Labels?.[REPLICA_LABEL] !== "true" };
}

/** One line each, with what to do. @param name as in Docker */
export function nameWarnings(
  name: string,
  { names, dropped, hasOwnData }: NamedContainer,
  endpointId: string,
  network: Pick<ProjectedNetwork, "name" | "endpoints" | "services">,
): string[] {
  const shared = hasOwnData ? sharedElsewhere(names, endpointId, network) : undefined;
  return [
    ...dropped.length === 0 ? [] : [
      `Other hosts cannot resolve ${name} as ${dropped.join(", ")}, and may query ` +
      `external DNS instead. An endpoint can have ${MAX_ALIASES} aliases, of which Compose ` +
      "uses two. Remove some aliases",
    ],
    ...shared === undefined ? [] : [
      `${name} has a volume, and a workload on another host is also called ${shared} on ` +
      `${network.name}. Clients use both. If that is unintended, remove one, and start Compose ` +
      `there with --no-deps. Otherwise, add the label ${REPLICA_LABEL}=true`,
    ],
  ];
}

/** A service says that there are replicas. */
function sharedElsewhere(
  { aliases }: EndpointNames,
  endpointId: string,
  { endpoints, services = [] }: Pick<ProjectedNetwork, "endpoints" | "services">,
): string | undefined {
  const own = itemOf(endpoints, endpointId);
  if (own === null || services.some(({ name }) => aliases.includes(name))) return undefined;
  const isShared = (alias: string): boolean =>
    BY_NAME.of(endpoints, alias).some((other) =>
      other.nodeId !== own.nodeId && other.isKept !== true && other.aliases.includes(alias)
    );
  // The shortest is that of the Compose service, which clients use.
  return own.aliases.toSorted((one, other) => one.length - other.length)
    .find(isShared);
}
