/** The objects of the Docker Engine API, as far as the agent reads them. Pure. */
import * as z from "zod";

const texts = z.record(z.string(), z.string()).nullish();
const member = z.object({
  Name: z.string(),
  EndpointID: z.string(),
  MacAddress: z.string().nullish(),
  /** Both addresses have a prefix length, or are empty. */
  IPv4Address: z.string().nullish(),
  IPv6Address: z.string().nullish(),
});
/** A network as dockerd has it. */
export const dockerNetwork = z.object({
  Id: z.string(),
  Created: z.string().optional(),
  Name: z.string(),
  Driver: z.string(),
  Labels: texts,
  Internal: z.boolean().optional(),
  Attachable: z.boolean().optional(),
  EnableIPv6: z.boolean().optional(),
  Options: texts,
  IPAM: z.object({
    Driver: z.string().optional(),
    Options: texts,
    Config: z.array(
      z.object({
        Subnet: z.string().optional(),
        IPRange: z.string().optional(),
        Gateway: z.string().optional(),
      }),
    ).nullish(),
  }),
  /** By the id of the container. Lists of networks leave them out. */
  Containers: z.record(z.string(), member).nullish(),
});
const names = z.array(z.string()).nullish();
/** What a user can set for one network of a container. */
export const endpointSettings = z.object({
  Aliases: names,
  Links: names,
  DriverOpts: texts,
  IPAMConfig: z.looseObject({ IPv4Address: z.string().optional() }).nullish(),
  GwPriority: z.number().optional(),
});
const endpoint = endpointSettings.extend({
  NetworkID: z.string(),
  EndpointID: z.string(),
  IPAddress: z.string().nullish(),
  DNSNames: names,
});
/** The answer of `docker inspect`. */
export const dockerContainer = z.object({
  Id: z.string(),
  Created: z.string().optional(),
  Name: z.string(),
  Image: z.string().optional(),
  State: z.object({
    Error: z.string(),
    Status: z.string().optional(),
    Paused: z.boolean().optional(),
    StartedAt: z.string().optional(),
    Health: z.object({
      Status: z.string(),
      Log: z.array(z.object({ Start: z.string(), ExitCode: z.number() })).nullish(),
    }).nullish(),
  }),
  Config: z.object({
    Hostname: z.string().optional(),
    Image: z.string().nullish(),
    ExposedPorts: z.record(z.string(), z.unknown()).nullish(),
    Labels: texts,
    StopSignal: z.string().nullish(),
    StopTimeout: z.number().nullish(),
  }),
  Mounts: z.array(z.object({
    Type: z.string().optional(),
    RW: z.boolean().optional(),
    Source: z.string().optional(),
    Destination: z.string().optional(),
  })).nullish(),
  HostConfig: z.object({
    Dns: names,
    Runtime: z.string().optional(),
    Sysctls: texts,
    NetworkMode: z.string().optional(),
    RestartPolicy: z.object({ Name: z.string() }),
  }),
  NetworkSettings: z.object({
    SandboxKey: z.string().nullish(),
    Networks: z.record(z.string(), endpoint).nullish(),
  }),
});
/** An item of dockerd's list of containers. */
export const listedContainer = z.object({
  Id: z.string(),
  Names: names,
  Labels: texts,
  State: z.string(),
  HostConfig: z.object({ NetworkMode: z.string().optional() }).nullish(),
  NetworkSettings: z.object({ Networks: z.record(z.string(), endpoint).nullish() }).nullish(),
});
/** A line of the event stream. */
export const dockerEvent = z.object({
  Type: z.string(),
  Action: z.string(),
  Actor: z.object({ ID: z.string(), Attributes: texts }),
});

/** Something that has happened to a container or a network. */
export type DockerEvent = z.infer<typeof dockerEvent>;
/** A container as `docker inspect` shows it. */
export type DockerContainer = z.infer<typeof dockerContainer>;
/** A container as the list shows it: without aliases. */
export type ListedContainer = z.infer<typeof listedContainer>;
/** A container's settings for one network. */
export type DockerEndpoint = z.infer<typeof endpoint>;
/** The part of those that a user has set. */
export type EndpointSettings = z.infer<typeof endpointSettings>;
/** A network as dockerd has it. */
export type DockerNetwork = z.infer<typeof dockerNetwork>;

type AnyContainer = DockerContainer | ListedContainer;

/** Whether the container has a process, even a paused one. */
export function isRunning({ State }: DockerContainer): boolean {
  return State.Status === "running" || State.Status === "paused";
}

/** Whether the container stays down by itself. One that waits for its restart does not. */
export function isStopped({ State }: DockerContainer): boolean {
  return State.Status === "exited" || State.Status === "created";
}

/** Whether the last start has failed. dockerd keeps the reason until the container runs. */
export function hasFailed(container: DockerContainer): boolean {
  return !isRunning(container) && container.State.Error !== "";
}

/** Whether dockerd starts the container again by itself. */
export function hasRestartPolicy({ HostConfig }: DockerContainer): boolean {
  return !["", "no"].includes(HostConfig.RestartPolicy.Name);
}

/** The id or the name of the container whose namespace a sidecar shares; undefined: it has its own. */
export function ownerOf({ HostConfig }: AnyContainer): string | undefined {
  return /^container:(.+)/.exec(HostConfig?.NetworkMode ?? "")?.[1];
}

/** The list also has the names under which old-style links lead to the container, such as `/web/db`. */
export function nameOf(container: AnyContainer): string {
  const names = "Name" in container ? [container.Name] : container.Names;
  return names?.find((name) => name.lastIndexOf("/") === 0)?.slice(1) ?? "";
}

/** Whether a container has this name. A kept place from 0.3.0 has it in lower case. */
export function isCalled(container: AnyContainer, name: string): boolean {
  return [nameOf(container), nameOf(container).toLowerCase()].includes(name);
}

/** A container's networks. Before its first start, the key is the name or the ID that its user gave. */
export function endpointsOf(container: AnyContainer | undefined): [string, DockerEndpoint][] {
  return Object.entries(container?.NetworkSettings?.Networks ?? {});
}

/** The settings with which a container can be connected again. */
export function settingsOf(endpoint: DockerEndpoint): EndpointSettings {
  return endpointSettings.parse(endpoint);
}

/** Looks a network up as dockerd does: by its name, or else by a prefix of its ID. */
export function findNetwork(all: readonly DockerNetwork[], key: string): DockerNetwork | undefined {
  return all.find(({ Name }) => Name === key) ?? all.find(({ Id }) => Id.startsWith(key));
}
