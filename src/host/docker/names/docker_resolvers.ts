import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { messageOf, RepeatingTask } from "../../../base/mod.ts";
import {
  type DirectoryWatch,
  SyscallError,
  systemClock,
  type Watcher,
} from "../../../lib/sys/mod.ts";
import {
  intercept,
  type Interception,
  INTERCEPTION_PORT,
  type NameServer,
} from "../../names/mod.ts";
import type { ContainerView } from "../view.ts";
import { DockerNames } from "./docker_names.ts";
import type { ContainerResolvers } from "../host.ts";

/** A container of Docker asks dockerd at this address. A driver cannot name a different server. */
export const DOCKERD = "127.0.0.11";

/**
 * How often to try the namespace of a container that starts, unless inotify will report it. Docker before version 28 makes
 * it after its last call to the driver, some 100 ms before the container's program runs.
 */
const STARTING_MS = 5;
/** How long a start may take. After that, a failure is a problem, and is tried again less often. */
const START_MS = 30_000;

/** While a container starts, its path is missing, then is no namespace, and then lacks its loopback address. */
const NOT_YET = ["ENOENT", "EINVAL", "EADDRNOTAVAIL"];

interface Container {
  readonly sinceMs: number;
  open: Interception | null;
  problem: string | null;
}

/** Answers the names of the cluster inside Docker's containers. */
export class DockerResolvers implements ContainerResolvers {
  readonly #watcher: Watcher;
  readonly #server: NameServer;
  /** By the path of the namespace. */
  readonly #containers = new Map<string, Container>();
  readonly #names: DockerNames;
  readonly #opening = new RepeatingTask(systemClock, () => this.#openMissing());
  #newFiles: DirectoryWatch | null = null;

  /** `watcher` reports datagrams. */
  constructor(watcher: Watcher, server: NameServer, view: ContainerView) {
    this.#names = new DockerNames(systemClock, view);
    this.#watcher = watcher;
    this.#server = server;
  }

  /** Answers in the namespaces at these paths as soon as they exist, and in no others. */
  keep(paths: ReadonlySet<string>): void {
    for (const [path, { open }] of this.#containers) {
      if (paths.has(path)) continue;
      open?.[Symbol.dispose]();
      this.#containers.delete(path);
    }
    for (const path of paths) {
      if (this.#containers.has(path)) continue;
      this.#containers.set(path, { sinceMs: systemClock.monotonicMs(), open: null, problem: null });
    }
    void this.#opening.want();
  }

  /** Stops answering. The containers' DNS queries wait some seconds for the next agent. */
  suspend(): void {
    for (const { open } of this.#containers.values()) open?.suspend();
    this.#containers.clear();
    this.#newFiles?.close();
    this.#newFiles = null;
  }

  /** Why it does not answer in some containers. */
  problems(): readonly string[] {
    return [...this.#containers.values()].flatMap(({ problem }) => problem ?? []);
  }

  /** Returns whether the file is missing, and its creation will cause the next try. */
  #watchFor(path: string): boolean {
    try {
      this.#newFiles ??= this.#watcher.watchDirectories(() => void this.#opening.want());
      this.#newFiles.add(dirname(path));
      return !existsSync(path);
    } catch {
      // The directory comes with the first container, and other programs may have used up inotify.
      return false;
    }
  }

  #openMissing(): void {
    for (const [path, container] of this.#containers) {
      try {
        container.open ??= intercept(this.#watcher, this.#server, {
          path,
          servers: [DOCKERD],
          names: this.#names.of(path),
        });
        container.problem = null;
      } catch (error) {
        const remainingMs = container.sinceMs + START_MS - systemClock.monotonicMs();
        if (remainingMs > 0 && error instanceof SyscallError && NOT_YET.includes(error.errnoName)) {
          this.#opening.later(this.#watchFor(path) ? remainingMs : STARTING_MS);
          continue;
        }
        container.problem =
          "A container cannot resolve names on other hosts, because the agent cannot intercept its " +
          `DNS queries. That needs Linux 5.13 or newer, and a free port ${INTERCEPTION_PORT} in the ` +
          "container. As a workaround, set --dns to the first address of its network. " +
          `Details: ${messageOf(error)}`;
      }
    }
  }
}
