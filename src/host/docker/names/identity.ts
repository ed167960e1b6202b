/** The names of a container's endpoint. They decide about its address, too: the leader remembers that by the name. */
import { containerNames, isContainerId } from "../../../base/mod.ts";
import type { EndpointNames, WorkloadIdentity } from "../../../model/mod.ts";
import { ipv4OnlyAliasOf, oneOffAliasOf } from "../../../protocol/mod.ts";
import type { DockerContainer, DockerEndpoint } from "../engine/objects.ts";

/** Compose gives it to each container of a service. */
export const COMPOSE_LABEL = "com.docker.compose.service";
/** Compose gives it to each container and network of a project. */
const PROJECT_LABEL = "com.docker.compose.project";
/** `True` for `compose run`, else `False`. An image that Compose has built has the first label, but not this one. */
const ONE_OFF_LABEL = "com.docker.compose.oneoff";
/** Marks the container of a `pre_start` hook. It has its service's aliases, but lacks the previous label. */
const HOOK_LABEL = "com.docker.compose.hook";

type DockerLabels = DockerContainer["Config"]["Labels"];

/** What is known of a container before it has started. */
export interface KnownContainer {
  /** As in Docker. */
  readonly name: string;
  /** Whether containers of other hosts may have the same name. False also when that is not known yet. */
  readonly isShared: boolean;
  /** The alias that gives it the rules of its Compose service. */
  readonly serviceAlias?: string | undefined;
  /** Its Docker network is refused. Its endpoint gets no names, so no client resolves to it before the refusal. */
  readonly isRefused?: true;
}

/** The alias that a container's labels promise. dockerd lists these before the start. */
export function serviceAliasOf(labels: DockerLabels): Pick<KnownContainer, "serviceAlias"> {
  const { [COMPOSE_LABEL]: service, [ONE_OFF_LABEL]: oneOff } = labels ?? {};
  if (service === undefined) return {};
  if (isOneOff(labels)) return { serviceAlias: oneOffAliasOf(service) };
  return oneOff === undefined ? {} : { serviceAlias: service };
}

/** Whether Compose runs the container before a service starts, typically for a migration. */
export function isHook(labels: DockerLabels): boolean {
  return labels?.[HOOK_LABEL] !== undefined;
}

/** Whether the container gets the rules of its service, but none of its clients. */
function isOneOff(labels: DockerLabels): boolean {
  return labels?.[ONE_OFF_LABEL] === "True" || isHook(labels);
}

/** The service of a container that `compose up` has made. */
export function composeServiceOf(labels: DockerLabels): string | undefined {
  return labels?.[ONE_OFF_LABEL] === "False" ? labels[COMPOSE_LABEL] : undefined;
}

/** Whether two containers or networks belong to one project of Compose. */
export function isSameProject(one: DockerLabels, other: DockerLabels): boolean {
  return one?.[PROJECT_LABEL] !== undefined && one[PROJECT_LABEL] === other?.[PROJECT_LABEL];
}

/** The identity and all names of a running container on one network. One compose file gives the same name on each host, so that is shared. */
export function endpointNames(
  name: string,
  { Id, Config, HostConfig }: DockerContainer,
  { Aliases, DNSNames, DriverOpts }: DockerEndpoint,
): EndpointNames & WorkloadIdentity {
  const { serviceAlias } = isOneOff(Config.Labels) ? serviceAliasOf(Config.Labels) : {};
  const given = [...Aliases ?? [], ...DNSNames?.filter((one) => one !== name) ?? []];
  // A hook inherits all aliases of its service, and its hostname.
  const isInherited = (alias: string): boolean =>
    isHook(Config.Labels) && alias !== name && !isContainerId(alias);
  const names = containerNames(name, [
    ...COMPOSE_LABEL in (Config.Labels ?? {}) ? [name] : [],
    ...serviceAlias === undefined ? [] : [serviceAlias],
    ...disablesIpv6(HostConfig, DriverOpts) ? [ipv4OnlyAliasOf(Id.slice(0, 12))] : [],
    ...given.map((alias) => isInherited(alias) ? oneOffAliasOf(alias) : alias),
  ]);
  // Hosts before 0.10.0 recognize the hostname by its place behind the id. Docker lists it earlier if it is also an alias.
  const hostname = Config.Hostname?.toLowerCase();
  const rank = (alias: string): number =>
    isContainerId(alias) ? 1 : alias === hostname && alias !== names.name ? 2 : 0;
  const aliases = names.aliases.toSorted((one, other) => rank(one) - rank(other));
  const chosen = aliases.find((alias) => alias === hostname && alias !== Id.slice(0, 12));
  return { ...names, aliases, workloadId: Id, hostname: chosen };
}

/** Whether an endpoint has these names and this identity already. */
export function hasNames(
  present: EndpointNames & WorkloadIdentity,
  { name, aliases, workloadId }: EndpointNames & WorkloadIdentity,
): boolean {
  return workloadId === present.workloadId && name === present.name &&
    aliases.join() === present.aliases.join();
}

/** Whether a container has more aliases than those that dockerd adds. Compose drops the others when it reconnects a container. */
export function hasOwnAliases(container: DockerContainer, aliases: readonly string[]): boolean {
  const service = composeServiceOf(container.Config.Labels);
  return aliases.some((one) =>
    one === service || !(container.Id.startsWith(one) || container.Name === `/${one}`)
  );
}

/**
 * The names with which to ask for the endpoint of a starting container, in turn while they are taken. dockerd tells
 * aliases only after the start. So a name that others share is tried as a shared one. The alias of a Compose service
 * is known earlier, and its rules then hold for the first packet.
 */
export function firstNames(container: KnownContainer | null): readonly EndpointNames[] {
  const { name } = containerNames(container?.name, []);
  if (container === null || container.isRefused || name === null) return [];
  const shared = { name, aliases: [name] };
  if (!container.isShared) return [{ name, aliases: [] }, shared];
  if (container.serviceAlias === undefined) return [shared];
  return [containerNames(name, [name, container.serviceAlias]), shared];
}

/** Docker sets the same switches by itself where a network has no IPv6, so only the container's declared settings tell the user's choice. */
function disablesIpv6(
  { Sysctls }: DockerContainer["HostConfig"],
  options: DockerEndpoint["DriverOpts"],
): boolean {
  return Sysctls?.["net.ipv6.conf.all.disable_ipv6"] === "1" ||
    /\.disable_ipv6=1\b/.test(options?.["com.docker.network.endpoint.sysctls"] ?? "");
}
