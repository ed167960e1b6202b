/** The few calls of the Docker Engine API that the plugin needs. They are the same from version 1.41 on. */
import { existsSync, statSync } from "node:fs";
import { type IncomingMessage, request } from "node:http";
import { createInterface } from "node:readline";
import * as z from "zod";
import { type EngineRequest, sendRequest } from "./engine_socket.ts";
import { SocketActivation } from "./socket_activation.ts";

const SOCKET = "/run/docker.sock";
const PING = "/_ping";
/** Exists while dockerd runs, and has its process id. */
export const PID_FILE = "/run/docker.pid";
/** How long dockerd may take. It does not answer about a container while that container starts. */
const ANSWER_MS = 30_000;

const texts = z.record(z.string(), z.string()).nullish();
const member = z.object({
  Name: z.string(),
  EndpointID: z.string(),
  MacAddress: z.string().nullish(),
  /** Both addresses have a prefix length, or are empty. */
  IPv4Address: z.string().nullish(),
  IPv6Address: z.string().nullish(),
});
const network = z.object({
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
const endpoint = z.object({
  NetworkID: z.string(),
  EndpointID: z.string(),
  IPAddress: z.string().nullish(),
  Aliases: names,
  DNSNames: names,
  Links: names,
  DriverOpts: texts,
  IPAMConfig: z.object({ IPv4Address: z.string().optional() }).nullish(),
  GwPriority: z.number().optional(),
});
const container = z.object({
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
    Sysctls: texts,
    NetworkMode: z.string().optional(),
    RestartPolicy: z.object({ Name: z.string() }),
  }),
  NetworkSettings: z.object({
    SandboxKey: z.string().nullish(),
    Networks: z.record(z.string(), endpoint).nullish(),
  }),
});
const listed = z.object({
  Id: z.string(),
  Names: names,
  Labels: texts,
  State: z.string(),
  HostConfig: z.object({ NetworkMode: z.string().optional() }).nullish(),
  NetworkSettings: z.object({ Networks: z.record(z.string(), endpoint).nullish() }).nullish(),
});
const event = z.object({
  Action: z.string(),
  Actor: z.object({ ID: z.string(), Attributes: texts }),
});
// A schema costs more to build than to use.
const [networks, containers] = [z.array(network), z.array(listed)];
const [networkOrNull, containerOrNull] = [network.nullable(), container.nullable()];

/** Something that has happened to a container. */
export type ContainerEvent = z.infer<typeof event>;
/** A container as `docker inspect` shows it. */
export type DockerContainer = z.infer<typeof container>;
/** A container as the list shows it: without aliases. */
export type ListedContainer = z.infer<typeof listed>;
/** A container's settings for one network. */
export type DockerEndpoint = z.infer<typeof endpoint>;
/** A network as dockerd has it. */
export type DockerNetwork = z.infer<typeof network>;

const activation = new SocketActivation({ socket: SOCKET, pidFile: PID_FILE });

/** Whether dockerd seems to run, and has not begun to shut down. */
export function dockerdRuns(): boolean {
  return existsSync(PID_FILE) && !activation.isArmed();
}

/** The path to connect to. @throws if a connection would have systemd start a dockerd that was stopped */
function socketPath(): string {
  if (activation.isArmed()) throw new Error("dockerd is not running");
  return SOCKET;
}

/** Whether the container has a process, even a paused one. */
export function isRunning({ State }: DockerContainer): boolean {
  return State.Status === "running" || State.Status === "paused";
}

/** Whether dockerd starts the container again by itself. */
export function hasRestartPolicy({ HostConfig }: DockerContainer): boolean {
  return !["", "no"].includes(HostConfig.RestartPolicy.Name);
}

/** The id or the name of the container whose namespace a sidecar shares; undefined: it has its own. */
export function ownerOf({ HostConfig }: Pick<ListedContainer, "HostConfig">): string | undefined {
  return /^container:(.+)/.exec(HostConfig?.NetworkMode ?? "")?.[1];
}

/** Each function rejects with dockerd's own words. What does not exist is null, and no error. */
export const engine = {
  networks: async () => networks.parse(await call("GET", "/networks")),
  network: async (id: string) => networkOrNull.parse(await call("GET", `/networks/${id}`)),
  createNetwork: async (body: object) =>
    z.object({ Id: z.string() }).parse(await call("POST", "/networks/create", body)),
  deleteNetwork: (id: string) => call("DELETE", `/networks/${id}`),
  connect: (id: string, Container: string, EndpointConfig: object) =>
    call("POST", `/networks/${id}/connect`, { Container, EndpointConfig }),
  disconnect: (id: string, Container: string) =>
    call("POST", `/networks/${id}/disconnect`, { Container, Force: true }),
  /** @param signal replaces the timeout */
  container: async (id: string, signal?: AbortSignal) =>
    containerOrNull.parse(await call("GET", `/containers/${id}/json`, undefined, signal)),
  running: async () => containers.parse(await call("GET", "/containers/json")),
  /** Resolves when dockerd has answered about the container. */
  probe: (id: string, signal: AbortSignal) =>
    call("GET", `/containers/${id}/json`, undefined, signal),
  /** Also the stopped ones, newest first. */
  all: async () => containers.parse(await call("GET", "/containers/json?all=1")),
  majorVersion,
  /** The cheapest question. */
  ping: () => call("HEAD", PING),
  start: (id: string) => call("POST", `/containers/${id}/start`),
  follow,
  /** dockerd runs one prune at a time, and tells of it only afterwards. So this asks for a second one, whose filter matches nothing. */
  isPruning: (): Promise<boolean> =>
    call(
      "POST",
      `/networks/prune?filters=${
        encodeURIComponent(JSON.stringify({ label: [`agent.none=${crypto.randomUUID()}`] }))
      }`,
    )
      .then(() => false, (error) => /already running/.test(`${error}`)),
  async containers(filter: { readonly network: [string] }) {
    const filters = encodeURIComponent(JSON.stringify(filter));
    return z.array(z.object({ Id: z.string() })).parse(
      await call("GET", `/containers/json?all=1&filters=${filters}`),
    );
  },
};

/** Resolves when dockerd sends these events of containers and networks. `onEnd` is called once after that. */
async function follow(
  actions: readonly string[],
  signal: AbortSignal,
  onEvent: (one: ContainerEvent) => void,
  onEnd: () => void,
): Promise<void> {
  const filters = encodeURIComponent(
    JSON.stringify({ type: ["container", "network"], event: actions }),
  );
  const path = `${await versionPrefix(signal)}/events?filters=${filters}`;
  const input = await new Promise<IncomingMessage>((resolve, reject) => {
    request({ socketPath: socketPath(), agent: false, path, signal }, resolve).on("error", reject)
      .end();
  });
  input.on("error", () => {}).on("close", onEnd);
  createInterface({ input }).on("error", () => {}).on("line", (line) => {
    try {
      onEvent(event.parse(JSON.parse(line)));
    } catch {
      input.destroy();
    }
  });
}

/** The prefix of paths, such as `/v1.41`, and the process of dockerd that has named it. An upgrade changes both. */
let version: { readonly prefix: string; readonly daemon: number | undefined } | null = null;

/** The major version, and the process of dockerd that has named it. */
let release: { readonly major: number; readonly daemon: number | undefined } | null = null;

/** 28 for Docker 28.5.1. Each dockerd is asked once, because it runs other programs for the answer. */
async function majorVersion(): Promise<number> {
  const daemon = statSync(PID_FILE, { throwIfNoEntry: false })?.mtimeMs;
  if (release !== null && release.daemon === daemon) return release.major;
  const { Version } = z.object({ Version: z.string() }).parse(await call("GET", "/version"));
  release = { major: Number.parseInt(Version), daemon };
  return release.major;
}

/** Docker has deprecated paths without a version. */
async function versionPrefix(signal: AbortSignal): Promise<string> {
  const daemon = statSync(PID_FILE, { throwIfNoEntry: false })?.mtimeMs;
  if (version !== null && version.daemon === daemon) return version.prefix;
  const named = (await sendRequest(socketPath(), { method: "HEAD", path: PING, signal })).header(
    "api-version",
  );
  if (named === undefined || !/^\d+\.\d+$/.test(named)) return "";
  version = { prefix: `/v${named}`, daemon };
  return version.prefix;
}

async function call(
  method: EngineRequest["method"],
  path: string,
  body?: object,
  signal: AbortSignal = AbortSignal.timeout(ANSWER_MS),
): Promise<unknown> {
  const prefix = path === PING ? "" : await versionPrefix(signal);
  const response = await sendRequest(socketPath(), { method, path: prefix + path, body, signal });
  const answer: unknown = JSON.parse(response.body || "null");
  if (response.status < 400) return answer;
  if (response.status === 404 && method !== "POST") return null;
  throw new Error(z.object({ message: z.string() }).parse(answer).message);
}
