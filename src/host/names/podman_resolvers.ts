import { existsSync } from "node:fs";
import { messageOf, RepeatingTask } from "../../base/mod.ts";
import { systemClock, type Watcher } from "../../lib/sys/mod.ts";
import type { Attachment } from "../../model/mod.ts";
import { intercept, type Interception } from "./interception.ts";
import { NETAVARK_DIRECTORY, type PodmanBridge, readBridges } from "./podman_bridges.ts";
import type { NameServer } from "./server/name_server.ts";
import type { RuntimeContainer } from "./server/runtime_names.ts";

/** How often to look for the bridges of a container that starts. Podman runs its program some 50 ms after the last. */
const STARTING_MS = 5;
/** How long a container counts as starting. */
const START_MS = 5_000;
/** How often to look otherwise, for `podman network connect`. */
const LOOK_MS = 1_000;
/** The domain of Podman's own names. */
const PODMAN_DOMAIN = "dns.podman";
/** The `container` of the plugin's attachments has the network, the container's id and the interface. */
const KEY = /^netavark\/[^/]+\/([^/]+)\//;

interface Container {
  readonly id: string;
  readonly sinceMs: number;
  title: string;
  /** The name servers of its overlay networks. */
  servers: readonly string[];
  neighbours: readonly RuntimeContainer[];
  open: { readonly servers: string; readonly interception: Interception } | null;
  problem: string | null;
}

/**
 * Answers inside Podman's containers that are on a bridge with names, too. Podman lists the name servers of all
 * networks in a random order, and a C library believes the first one that denies a name. netavark tells a plugin
 * nothing about a container's other networks, so they are read from the files of its name server.
 */
export class PodmanResolvers {
  readonly #watcher: Watcher;
  readonly #server: NameServer;
  readonly #attachments: () => readonly Attachment[];
  /** By the path of the namespace. */
  readonly #containers = new Map<string, Container>();
  readonly #looks = new RepeatingTask(systemClock, () => this.#look());
  #isOutdated = true;

  /** `watcher` reports datagrams. */
  constructor(watcher: Watcher, server: NameServer, attachments: () => readonly Attachment[]) {
    this.#watcher = watcher;
    this.#server = server;
    this.#attachments = attachments;
    this.#looks.later(0);
  }

  /** Attachments may have come or gone. */
  update(): void {
    this.#isOutdated = true;
    if (existsSync(NETAVARK_DIRECTORY)) this.#looks.later(STARTING_MS);
  }

  /** The containers in which it cannot answer, each with the reason. */
  problems(): readonly { readonly container: string; readonly reason: string }[] {
    return [...this.#containers.values()].flatMap(({ title, problem }) =>
      problem === null ? [] : [{ container: title, reason: problem }]
    );
  }

  /** Stops answering. */
  close(): void {
    this.#looks.close();
    for (const { open } of this.#containers.values()) open?.interception.suspend();
  }

  #look(): void {
    if (this.#isOutdated && existsSync(NETAVARK_DIRECTORY)) this.#listContainers();
    if (this.#containers.size === 0) return;
    this.#looks.onBeat(LOOK_MS);
    let bridges: readonly PodmanBridge[];
    try {
      bridges = readBridges();
    } catch (error) {
      for (const one of this.#containers.values()) one.problem = messageOf(error);
      return;
    }
    for (const [path, container] of this.#containers) {
      this.#follow(
        path,
        container,
        bridges.filter(({ containers }) => containers.has(container.id)),
      );
      if (systemClock.monotonicMs() - container.sinceMs < START_MS) this.#looks.later(STARTING_MS);
    }
  }

  #listContainers(): void {
    this.#isOutdated = false;
    const ours = this.#attachments().filter(({ container }) => KEY.test(container ?? ""));
    const byPath = Map.groupBy(ours, ({ netns }) => netns);
    for (const [path, { open }] of this.#containers) {
      if (byPath.has(path)) continue;
      open?.interception[Symbol.dispose]();
      this.#containers.delete(path);
    }
    for (const [path, attachments] of byPath) {
      const id = KEY.exec(attachments[0]?.container ?? "")?.[1];
      if (path === null || id === undefined) continue;
      const sinceMs = systemClock.monotonicMs();
      this.#containers.set(path, {
        id,
        sinceMs,
        neighbours: [],
        open: null,
        problem: null,
        ...this.#containers.get(path),
        title: attachments[0]?.name ?? id.slice(0, 12),
        servers: attachments.flatMap(({ dns }) => dns.nameservers),
      });
    }
  }

  #follow(path: string, container: Container, bridges: readonly PodmanBridge[]): void {
    container.neighbours = bridges.flatMap(({ containers }) => [...containers.values()]);
    // Each of these servers knows all bridges of the container that asks.
    const best = bridges.find(({ isInternal }) => !isInternal) ?? bridges[0];
    const others = [...bridges.map(({ server }) => server), ...container.servers];
    const wanted = best === undefined ? undefined : `${best.server} ${others}`;
    container.problem = null;
    if (wanted === container.open?.servers) return;
    container.open?.interception[Symbol.dispose]();
    container.open = null;
    if (best === undefined || wanted === undefined) return;
    try {
      const interception = intercept(this.#watcher, this.#server, {
        path,
        servers: [best.server, ...new Set(others.filter((one) => one !== best.server))],
        names: {
          domain: PODMAN_DOMAIN,
          isClosed: best.isInternal,
          neighbours: () => this.#containers.get(path)?.neighbours ?? [],
        },
      });
      container.open = { servers: wanted, interception };
    } catch (error) {
      container.problem = messageOf(error);
    }
  }
}
