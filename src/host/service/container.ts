/**
 * Finds the options that the agent's container lacks. They are warnings: an agent that runs partly is still reachable.
 * A system container with its own init, as in LXC, counts as a host.
 */
import { Mounts } from "../../lib/layout/mod.ts";
import { hasCapability } from "../../lib/sys/mod.ts";
import type { Directories, KnownFault } from "../../model/mod.ts";
import { isThere } from "../files/mod.ts";
import { RunningAgent } from "./running_agent.ts";
import { CAPABILITIES } from "./service_unit.ts";

/** The programs that runtimes start as process 1 to reap zombies. */
const CONTAINER_INIT = /^(docker-init|podman-init|catatonit|tini|dumb-init)$/m;
const DOCKER_SETTINGS = "/etc/docker/daemon.json";

/** What the agent sees of its container. */
export interface OwnContainer {
  readonly mounts: Mounts;
  /** Null if the container has its own PID namespace, which hides the host. */
  readonly hostMounts: Mounts | null;
  readonly hasOwnNetwork: boolean;
  readonly lacksDockerSettings: boolean;
  readonly missingCapabilities: readonly string[];
  /** The AppArmor profile or SELinux context. */
  readonly securityLabel: string;
}

/** An option of `docker run`, and what goes wrong without it. */
export type MissingOption = { readonly option: string; readonly reason: string };

/** Warns of each missing option, and returns the faults. Call it before the agent mounts anything. */
export function checkContainer(
  { stateDir }: Directories,
  warn: (line: string) => void,
): readonly KnownFault[] {
  const view = readContainer();
  const missing = view === null ? [] : missingOptions(view, stateDir);
  for (const { option, reason } of missing) {
    warn(`The agent's container needs \`${option}\`. Otherwise, ${reason}`);
  }
  return missing.map((one) => ({ code: "container-option", subject: one.option, arguments: one }));
}

/** The options that a container lacks. Some show only once it has `--pid host`. */
export function missingOptions(view: OwnContainer, stateDir: string): MissingOption[] {
  const { mounts, missingCapabilities, securityLabel } = view;
  const rows: readonly (readonly [isMissing: boolean, option: string, reason: string])[] = [
    [
      missingCapabilities.length > 0,
      missingCapabilities.map((name) => name.replace("CAP_", "--cap-add ")).join(" "),
      "the kernel refuses parts of the network setup",
    ],
    [view.hasOwnNetwork, "--network host", "tunnels end when the container stops"],
    [view.hostMounts === null, "--pid host", "the agent cannot see the processes of workloads"],
    [
      mounts.isOnRoot(stateDir),
      `-v ${stateDir}:${stateDir}`,
      "the host loses its membership when the container is replaced",
    ],
    [
      !sharesRun(view),
      "-v /run:/run:rshared",
      "the networks in /run/netns may end with the container, and Docker's containers may not resolve names",
    ],
    [
      view.lacksDockerSettings,
      "-v /etc/docker:/etc/docker:ro",
      "the agent ignores Docker's DNS and firewall settings",
    ],
    [
      mounts.isReadOnly("/proc/sys/net"),
      "--security-opt systempaths=unconfined",
      "/proc/sys is read-only",
    ],
    [
      /^(docker|containers)-default.*\(enforce\)/.test(securityLabel),
      "--security-opt apparmor=unconfined",
      "AppArmor forbids mounting namespaces",
    ],
    [
      securityLabel.includes(":container_t:"),
      "--security-opt label=disable",
      "SELinux may deny access to the host's files",
    ],
  ];
  return rows.filter(([isMissing]) => isMissing).map(([, option, reason]) => ({ option, reason }));
}

/** @throws if stopping the agent would kill this command before it has cleaned up the host */
export function checkLeave(directories: Directories): void {
  // Other users cannot open the lock, and get their error from the agent's socket.
  const agent = Deno.uid() === 0 ? RunningAgent.find(directories) : null;
  if (agent === null || !containerStopsWith(agent)) return;
  throw new Error(
    "Cannot leave from inside the agent's container, which would stop before the cleanup. " +
      "Run `docker update --restart no agent`, then `docker compose run --rm agent leave`",
  );
}

/** Whether the agent is the main process of the container that this command runs in, as under `docker exec`. */
function containerStopsWith(agent: RunningAgent): boolean {
  // Outside the agent's PID namespace, process 1 is this command or a different program.
  if (agent.pid === 1) return Deno.pid !== 1 && read("/proc/1/comm") === read("/proc/self/comm");
  if (readContainer() === null || agent.isInBackground()) return false;
  const isInside = (pid: number | string): boolean =>
    ifReadable(() => Deno.readLinkSync(`/proc/${pid}/ns/mnt`)) ===
      Deno.readLinkSync("/proc/self/ns/mnt");
  const parent = /^PPid:\s*(\d+)$/m.exec(read(`/proc/${agent.pid}/status`))?.[1];
  return parent !== undefined && isInside(agent.pid) &&
    (!isInside(parent) || CONTAINER_INIT.test(read(`/proc/${parent}/comm`)));
}

/** Whether the agent has the host's sockets, its namespaces reach the host, and Docker's reach the agent. */
function sharesRun({ mounts, hostMounts }: OwnContainer): boolean {
  const [own, docker] = ["/run/netns", "/run/docker/netns"];
  const { shared } = mounts.propagationOf(own);
  if (mounts.isOnRoot("/run") || shared === undefined) return false;
  if (hostMounts === null) return true;
  const source = hostMounts.propagationOf(docker).shared;
  return mounts.deviceOf("/run") === hostMounts.deviceOf("/run") &&
    shared === hostMounts.propagationOf(own).shared &&
    source !== undefined && Object.values(mounts.propagationOf(docker)).includes(source);
}

/** Null outside a container. */
function readContainer(): OwnContainer | null {
  const isFirst = Deno.pid === 1 || (Deno.ppid === 1 && CONTAINER_INIT.test(read("/proc/1/comm")));
  if (!isFirst && !Deno.env.has("container") && !isThere("/.dockerenv")) return null;
  const mounts = Mounts.read();
  // Unlike /proc/1/root, this needs no capability.
  const hostMounts = isFirst ? null : new Mounts(read("/proc/1/mountinfo"));
  if (hostMounts?.hasRootOf(mounts)) return null;
  const hostNetwork = ifReadable(() => Deno.readLinkSync("/proc/1/ns/net"));
  return {
    mounts,
    hostMounts,
    hasOwnNetwork: hostNetwork !== null && hostNetwork !== Deno.readLinkSync("/proc/self/ns/net"),
    lacksDockerSettings: read(DOCKER_SETTINGS) === "" &&
      read(`/proc/1/root${DOCKER_SETTINGS}`) !== "",
    missingCapabilities: CAPABILITIES.filter((name) => !hasCapability(name)),
    securityLabel: read("/proc/self/attr/current"),
  };
}

function read(path: string): string {
  return ifReadable(() => Deno.readTextFileSync(path)) ?? "";
}

/** A confined container may be denied any part of /proc. */
function ifReadable(read: () => string): string | null {
  try {
    return read();
  } catch {
    return null;
  }
}
