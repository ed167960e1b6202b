/** The few calls of the Docker Engine API that the plugin needs. They are the same from version 1.41 on. */
import { existsSync, statSync } from "node:fs";
import { type IncomingMessage, request } from "node:http";
import { createInterface } from "node:readline";
import * as z from "zod";
import { systemClock } from "../../../lib/sys/mod.ts";
import { type EngineRequest, type EngineResponse, sendRequest } from "./engine_socket.ts";
import {
  dockerContainer,
  type DockerEvent,
  dockerEvent,
  dockerNetwork,
  listedContainer,
} from "./objects.ts";
import { SocketActivation, subStateOf } from "./socket_activation.ts";

const SOCKET = "/run/docker.sock";
const PING = "/_ping";
/** Exists while dockerd runs, and has its process id. */
export const PID_FILE = "/run/docker.pid";
/** How long dockerd may take. It does not answer about a container while that container starts. */
const ANSWER_MS = 30_000;

// A schema costs more to build than to use.
const [networks, containers] = [z.array(dockerNetwork), z.array(listedContainer)];
const [networkOrNull, containerOrNull] = [dockerNetwork.nullable(), dockerContainer.nullable()];

const activation = new SocketActivation({
  socket: SOCKET,
  pidFile: PID_FILE,
  subState: () => subStateOf("docker.service"),
  clock: systemClock,
});

/** Whether dockerd seems to run, and has not begun to shut down. */
export function dockerdRuns(): boolean {
  return existsSync(PID_FILE) && !activation.isArmed();
}

async function send(request: EngineRequest): Promise<EngineResponse> {
  await activation.untilSafe(request.signal);
  return await sendRequest(SOCKET, request);
}

/** Each function rejects with dockerd's own words. What does not exist is null, and no error. */
export const engine = {
  networks: async () => networks.parse(await call("GET", "/networks")),
  network: async (id: string) => networkOrNull.parse(await call("GET", `/networks/${id}`)),
  createNetwork: async (Name: string, settings: object) =>
    z.object({ Id: z.string() })
      .parse(await call("POST", "/networks/create", { ...settings, Name, CheckDuplicate: true })),
  deleteNetwork: (id: string) => call("DELETE", `/networks/${id}`),
  connect: (id: string, Container: string, EndpointConfig: object) =>
    call("POST", `/networks/${encodeURIComponent(id)}/connect`, { Container, EndpointConfig }),
  disconnect: (id: string, Container: string) =>
    call("POST", `/networks/${encodeURIComponent(id)}/disconnect`, { Container, Force: true }),
  /** @param signal replaces the timeout */
  container: async (id: string, signal?: AbortSignal) =>
    containerOrNull.parse(await call("GET", `/containers/${id}/json`, undefined, signal)),
  /** Resolves when dockerd has answered about the container. */
  probe: (id: string, signal: AbortSignal) =>
    call("GET", `/containers/${id}/json`, undefined, signal),
  /** Also the stopped ones, newest first. */
  all: async (filters: object = {}) =>
    containers.parse(await call("GET", `/containers/json?all=1&${query(filters)}`)),
  majorVersion,
  /** The cheapest question. */
  ping: () => call("HEAD", PING),
  start: (id: string) => call("POST", `/containers/${id}/start`),
  follow,
  /** dockerd runs one prune at a time, and tells of it only afterwards. So this asks for a second one, whose filter matches nothing. */
  isPruning: (): Promise<boolean> =>
    call("POST", `/networks/prune?${query({ label: [`agent.none=${crypto.randomUUID()}`] })}`)
      .then(() => false, (error) => /already running/.test(`${error}`)),
};

function query(filters: object): string {
  return `filters=${encodeURIComponent(JSON.stringify(filters))}`;
}

/** Resolves when dockerd sends these events of containers and networks. `onEnd` is called once after that. */
async function follow(
  actions: readonly string[],
  signal: AbortSignal,
  onEvent: (one: DockerEvent) => void,
  onEnd: () => void,
): Promise<void> {
  const filters = query({ type: ["container", "network"], event: actions });
  const path = `${await versionPrefix(signal)}/events?${filters}`;
  await activation.untilSafe(signal);
  const input = await new Promise<IncomingMessage>((resolve, reject) => {
    request({ socketPath: SOCKET, agent: false, path, signal }, resolve).on("error", reject)
      .end();
  });
  input.on("error", () => {}).on("close", onEnd);
  createInterface({ input }).on("error", () => {}).on("line", (line) => {
    try {
      onEvent(dockerEvent.parse(JSON.parse(line)));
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
  const named = (await send({ method: "HEAD", path: PING, signal })).header(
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
  const response = await send({ method, path: prefix + path, body, signal });
  const answer: unknown = JSON.parse(response.body || "null");
  if (response.status < 400) return answer;
  if (response.status === 404 && method !== "POST") return null;
  throw new Error(z.object({ message: z.string() }).parse(answer).message);
}
