import { type Cancel, shortageOf } from "../../base/mod.ts";
import { FAR_NAMESPACE } from "../../kernel/far/mod.ts";
import { GATEWAY } from "../../kernel/gateway/mod.ts";
import { SANDBOX_PREFIX } from "../../kernel/mod.ts";
import {
  identifyProcess,
  inNamespace,
  isRunning,
  listNamedNamespaces,
  namedNamespacePath,
  type NetworkNamespace,
  openCurrentNamespace,
  openNamespace,
  openNamespaceOfPid,
  readSysctls,
  sameNamespace,
  SyscallError,
  type Watcher,
} from "../../lib/sys/mod.ts";
import type { AttachmentRequest, WorkloadTarget } from "../../model/mod.ts";
import { HostError, type LocatedWorkload, type Workloads } from "../mod.ts";
import { EmptyWatch } from "./empty_watch.ts";
import { NamespaceKeys } from "./namespace_keys.ts";
import { allPids } from "./processes.ts";

/** Errors that mean that a namespace or a process does not exist. */
const ABSENT = ["ENOENT", "ESRCH", "EINVAL", "EACCES", "ENOTDIR"];
/** Settings that turn a namespace into a router. */
const FORWARDING = ["net/ipv4/ip_forward", "net/ipv6/conf/all/forwarding"];

type ProcessTarget = Extract<WorkloadTarget, { kind: "pid" }>;

/** A namespace that is kept open for its `holders`, the callers that have located it. */
interface Held {
  readonly namespace: NetworkNamespace;
  holders: number;
}

/**
 * Workloads of this machine.
 *
 * The namespace of a process is held open from the moment it is located. Processes come and go in it, and the
 * process that named it may be the first to end. A namespace at a path is not held open: the path keeps it
 * alive. When the path is gone the namespace has to go too, which an open descriptor would prevent.
 */
export class MachineWorkloads implements Workloads {
  readonly #watcher: Watcher;
  readonly #keys: NamespaceKeys;
  /** By process. */
  readonly #held = new Map<string, Held>();

  /** `watcher` reports the end of processes. */
  constructor(watcher: Watcher, keys: NamespaceKeys = new NamespaceKeys()) {
    this.#keys = keys;
    this.#watcher = watcher;
  }

  /** Finds the workload that a user names by a path or a pid. */
  locate(
    wanted: Pick<AttachmentRequest, "netns" | "pid" | "handover">,
  ): LocatedWorkload {
    if (wanted.handover === true) {
      return { target: { kind: "handover", path: null }, namespace: this.#keys.prefix };
    }
    const target = wanted.netns === undefined
      ? locateProcess(wanted.pid)
      : { kind: "path" as const, path: wanted.netns };
    const namespace = openTarget(target);
    try {
      refuseOwn(namespace, target);
      const workload = { target, namespace: this.#keys.of(namespace) };
      if (target.kind === "pid") this.#hold(target, namespace);
      else namespace.close();
      return workload;
    } catch (error) {
      namespace.close();
      throw error;
    }
  }

  /** As {@linkcode MachineWorkloads.locate} after a restart; null when that workload is gone. */
  adopt(workload: LocatedWorkload): LocatedWorkload | null {
    const { target } = workload;
    if (target.kind === "host") return workload;
    const isThisBoot = this.isOfThisBoot(workload);
    if (target.kind === "path") return this.#adoptPath(workload, target, isThisBoot);
    if (!isThisBoot) return null;
    if (target.kind === "handover") return workload;
    const namespace = this.#find(workload.namespace, target);
    if (namespace === null) return null;
    this.#hold(target, namespace);
    return workload;
  }

  /** Whether it was located since the host has booted. */
  isOfThisBoot({ namespace }: LocatedWorkload): boolean {
    return namespace.startsWith(this.#keys.prefix);
  }

  /** Releases the namespace. To be called once for each time that it was located or adopted. */
  release({ target }: LocatedWorkload): void {
    if (target.kind !== "pid") return;
    const key = targetKey(target);
    const held = this.#held.get(key);
    if (held === undefined || --held.holders > 0) return;
    held.namespace.close();
    this.#held.delete(key);
  }

  /** Calls `callback` once, when no process is left in the namespace, or it is gone. */
  onEmpty(workload: LocatedWorkload, callback: () => void): Cancel {
    const namespace = this.open(workload.target);
    if (namespace === null || this.#keys.of(namespace) !== workload.namespace) {
      namespace?.close();
      const timer = setTimeout(callback, 0);
      return () => clearTimeout(timer);
    }
    // It stays open meanwhile, so that its inode, which identifies its processes, cannot be reused.
    const watch = new EmptyWatch(this.#watcher, namespace, callback);
    return () => watch.cancel();
  }

  /** Names of the interfaces that are in the workload now. */
  interfaceNames(workload: LocatedWorkload): readonly string[] {
    const namespace = this.open(workload.target);
    if (namespace === null) return [];
    try {
      // proc_pid_net(5): two lines of titles, then `  name: figures` for each device.
      const text = inNamespace(namespace, () => Deno.readTextFileSync("/proc/thread-self/net/dev"));
      const lines = text.split("\n").slice(2);
      return lines.flatMap((line) => line.match(/^\s*([^:]+):/)?.slice(1) ?? []);
    } finally {
      namespace.close();
    }
  }

  /** Whether packets that come in at one of the workload's interfaces may leave by a different one. */
  forwards(workload: LocatedWorkload): boolean {
    const namespace = this.open(workload.target);
    if (namespace === null) return false;
    try {
      return [...readSysctls(namespace, FORWARDING).values()].some((value) => value !== "0");
    } finally {
      namespace.close();
    }
  }

  /** The namespace of a workload, as a descriptor that the caller has to close; null when it is gone. */
  open(target: WorkloadTarget): NetworkNamespace | null {
    if (target.kind === "host") return openCurrentNamespace();
    if (target.kind !== "pid") {
      const { path } = target;
      return path === null ? null : nullIfAbsent(() => openNamespace(path));
    }
    const held = this.#held.get(targetKey(target));
    return held === undefined ? null : openNamespace(`/proc/self/fd/${held.namespace.fd}`);
  }

  #adoptPath(
    workload: LocatedWorkload,
    target: WorkloadTarget,
    isThisBoot: boolean,
  ): LocatedWorkload | null {
    const namespace = this.open(target);
    // After a reboot the namespace may not be made yet, so wait for it.
    if (namespace === null) return isThisBoot ? null : workload;
    const key = this.#keys.of(namespace);
    namespace.close();
    return !isThisBoot || key === workload.namespace ? { target, namespace: key } : null;
  }

  /** Finds the namespace through the process that was named, or through any process that is still in it. */
  #find(key: string, target: ProcessTarget): NetworkNamespace | null {
    if (isRunning(target)) {
      const namespace = nullIfAbsent(() => openNamespaceOfPid(target.pid));
      if (namespace !== null && this.#keys.of(namespace) === key) return namespace;
      namespace?.close();
      return null;
    }
    const seen = new Set<number>();
    for (const pid of allPids()) {
      const namespace = nullIfAbsent(() => openNamespaceOfPid(pid));
      if (namespace === null) continue;
      const { inode } = namespace.identity;
      if (!seen.has(inode) && this.#keys.proves(key, namespace)) return namespace;
      seen.add(inode);
      namespace.close();
    }
    return null;
  }

  #hold(target: ProcessTarget, namespace: NetworkNamespace): void {
    const key = targetKey(target);
    const held = this.#held.get(key);
    if (held === undefined) {
      this.#held.set(key, { namespace, holders: 1 });
    } else {
      namespace.close();
      held.holders++;
    }
  }
}

function targetKey(target: ProcessTarget): string {
  return `${target.pid}@${target.startTicks}`;
}

function locateProcess(pid: number | undefined): ProcessTarget {
  const process = pid === undefined ? null : identifyProcess(pid);
  if (process !== null) return { kind: "pid", ...process };
  throw new HostError("process-not-found", `There is no process ${pid} on this host`, {
    field: "/pid",
  });
}

function openTarget(target: Extract<WorkloadTarget, { kind: "path" | "pid" }>): NetworkNamespace {
  let namespace: NetworkNamespace;
  try {
    namespace = target.kind === "path"
      ? openNamespace(target.path)
      : openNamespaceOfPid(target.pid);
  } catch (cause) {
    if (!(cause instanceof SyscallError) || shortageOf(cause) !== null) throw cause;
    if (target.kind === "pid") throw hasEnded(target.pid, cause);
    throw new HostError(
      "netns-not-found",
      `${target.path} is not a network namespace on this host: ${cause.message}`,
      { field: "/netns", cause },
    );
  }
  // Check this only now that the namespace is open: before, the pid could still pass to a different process.
  if (target.kind === "path" || isRunning(target)) return namespace;
  namespace.close();
  throw hasEnded(target.pid);
}

function hasEnded(pid: number, cause?: unknown): HostError {
  return new HostError("process-not-found", `Process ${pid} has exited`, { field: "/pid", cause });
}

/** Refuses the host's own namespace, which would connect the host to the overlay, and sandboxes. */
function refuseOwn(namespace: NetworkNamespace, target: WorkloadTarget): void {
  const field = target.kind === "path" ? "/netns" : "/pid";
  const own = openCurrentNamespace();
  try {
    if (sameNamespace(own.identity, namespace.identity)) {
      throw new HostError(
        "invalid-value",
        "This is the host's own network namespace. Give the workload one of its own, or " +
          "use `agent host attach`",
        { field },
      );
    }
  } finally {
    own.close();
  }
  const isOwn = (name: string) =>
    name.startsWith(SANDBOX_PREFIX) || name === GATEWAY || name === FAR_NAMESPACE;
  for (const name of listNamedNamespaces(isOwn)) {
    const sandbox = nullIfAbsent(() => openNamespace(namedNamespacePath(name)));
    if (sandbox === null) continue;
    const isSandbox = sameNamespace(sandbox.identity, namespace.identity);
    sandbox.close();
    if (!isSandbox) continue;
    throw new HostError(
      "invalid-value",
      `Cannot use ${name}: ${GATEWAY}, ${FAR_NAMESPACE} and namespaces whose names begin ` +
        `with ${SANDBOX_PREFIX} are reserved for the agent`,
      { field },
    );
  }
}

/** The result of `open`; null when there is no such process or namespace. */
export function nullIfAbsent<T>(open: () => T): T | null {
  try {
    return open();
  } catch (error) {
    if (error instanceof SyscallError && ABSENT.includes(error.errnoName)) return null;
    throw error;
  }
}
