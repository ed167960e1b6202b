/** The names of a container's endpoint. They decide about its address, too: the leader remembers that by the name. */
import { containerNames } from "../../base/mod.ts";
import type { EndpointNames } from "../../model/mod.ts";
import type { DockerContainer, DockerEndpoint } from "./engine.ts";

/** Compose gives it to each container of a service. */
export const COMPOSE_LABEL = "com.docker.compose.service";

/** What is known of a container before it has started. */
export interface KnownContainer {
  /** As in Docker. */
  readonly name: string;
  /** Whether containers of other hosts may have the same name. False also when that is not known yet. */
  readonly isShared: boolean;
}

/** All names of a running container on one network. One compose file gives the same name on each host, so that is shared. */
export function endpointNames(
  name: string,
  { Config }: DockerContainer,
  { Aliases, DNSNames }: DockerEndpoint,
): EndpointNames {
  return containerNames(name, [
    ...COMPOSE_LABEL in (Config.Labels ?? {}) ? [name] : [],
    ...Aliases ?? [],
    ...DNSNames?.filter((one) => one !== name) ?? [],
  ]);
}

/**
 * The names with which to ask for the endpoint of a starting container, in turn while they are taken. dockerd tells
 * aliases only after the start. So a name that others share is tried as a shared one.
 */
export function firstNames(container: KnownContainer | null): readonly EndpointNames[] {
  const { name } = containerNames(container?.name, []);
  if (container === null || name === null) return [];
  const shared = { name, aliases: [name] };
  return container.isShared ? [shared] : [{ name, aliases: [] }, shared];
}
