import { readFileSync } from "node:fs";
import * as z from "zod";
import type { Clock } from "../../../base/mod.ts";
import { inTime } from "../../dataplane/mod.ts";
import type { RuntimeContainer, RuntimeNames } from "../../names/mod.ts";
import type { ContainerView } from "../container_view.ts";
import { type DockerContainer, dockerdRuns } from "../engine/engine.ts";
import { nameOf } from "../workarounds/starting.ts";

/** How long a look at dockerd is good for further questions. */
const FRESH_MS = 100;
/** The same without a question. */
const SELDOM_MS = 2_000;
const DAEMON_FILE = "/etc/docker/daemon.json";
const daemonFile = z.object({ dns: z.array(z.union([z.ipv4(), z.ipv6()])) });
/** dockerd answers no names on these networks. */
const NAMELESS = ["bridge", "host", "none"];

interface Container {
  /** Of its namespace. */
  readonly path: string;
  /** The container on each of its networks. */
  readonly places: readonly RuntimeContainer[];
  /** What `--link` calls other containers. */
  readonly links: readonly { readonly name: string; readonly alias: string }[];
  /** Those of `--dns`. */
  readonly servers: readonly string[];
}

/** The names that dockerd answers itself. A question to dockerd cannot find them out, because it asks outside for others. */
export class DockerNames {
  readonly #clock: Clock;
  readonly #view: ContainerView;
  #containers: readonly Container[] = [];
  #daemonServers: readonly string[] = [];
  #looking: Promise<unknown> | null = null;
  #lookedAtMs = -Infinity;

  constructor(clock: Clock, view: ContainerView) {
    this.#view = view;
    this.#clock = clock;
  }

  /** What dockerd knows for the container with this namespace. */
  of(path: string): RuntimeNames {
    return {
      neighbours: () => this.#neighbours(path),
      chosenServers: () => this.#serversOf(path),
      refresh: () => this.#refresh(FRESH_MS),
    };
  }

  /** Follows dockerd while no question needs that. */
  refreshSeldom(): Promise<void> {
    return this.#refresh(SELDOM_MS);
  }

  /** Asks dockerd. If it fails or is slow, the last names stay: the plugin reports that trouble. */
  async #refresh(freshMs: number): Promise<void> {
    if (this.#clock.monotonicMs() - this.#lookedAtMs < freshMs || !dockerdRuns()) return;
    await (this.#looking ??= this.#lookInTime());
  }

  #lookInTime(): Promise<unknown> {
    const look = this.#look().catch(() => {}).finally(() => {
      this.#looking = null;
      this.#lookedAtMs = this.#clock.monotonicMs();
    });
    return inTime(look, this.#clock);
  }

  async #look(): Promise<void> {
    const containers: Container[] = [];
    for (const listed of await this.#view.running()) {
      const networks = Object.entries(listed.NetworkSettings?.Networks ?? {});
      if (networks.every(([name]) => NAMELESS.includes(name))) continue;
      const endpointIds = networks.map(([, { EndpointID }]) => EndpointID);
      const container = await this.#view.having(listed.Id, nameOf(listed), endpointIds);
      if (container !== null) containers.push(placed(container, endpointIds));
    }
    this.#containers = containers;
    this.#daemonServers = readDaemonServers();
  }

  #neighbours(path: string): readonly RuntimeContainer[] {
    const all = this.#containers;
    const { places: ownPlaces = [], links = [] } = all.find((one) => one.path === path) ?? {};
    const own = ownPlaces.map(({ network }) => network);
    const near = all.flatMap(({ places }) => places.filter(({ network }) => own.includes(network)));
    return links.length === 0 ? near : near.map((one) => (
      {
        ...one,
        names: [
          ...one.names,
          ...links.filter(({ name }) => one.names.includes(name)).map(({ alias }) => alias),
        ],
      }
    ));
  }

  /** A loopback address would be the container's own. */
  #serversOf(path: string): readonly string[] {
    const own = this.#containers.find((one) => one.path === path)?.servers ?? [];
    return (own.length > 0 ? own : this.#daemonServers).filter((ip) => !/^(127\.|::1$)/.test(ip));
  }
}

/** @param endpointIds those that it still has */
function placed(container: DockerContainer, endpointIds: readonly string[]): Container {
  const { SandboxKey, Networks } = container.NetworkSettings;
  const places = Object.entries(Networks ?? {}).filter(([network, { EndpointID }]) =>
    !NAMELESS.includes(network) && endpointIds.includes(EndpointID)
  )
    .map(([network, { IPAddress, Aliases, DNSNames }]): RuntimeContainer => {
      const names = [container.Name.replace(/^\//, ""), ...Aliases ?? [], ...DNSNames ?? []];
      const lower = names.map((name) => name.toLowerCase());
      return { network, ip: IPAddress ?? "", names: lower, workloadId: container.Id };
    });
  const links = Object.values(Networks ?? {}).flatMap(({ Links }) => Links ?? []).map((text) => {
    const [name = "", alias = name] = text.toLowerCase().split(":").map((part) =>
      part.replace(/.*\//, "")
    );
    return { name, alias };
  });
  return { path: SandboxKey ?? "", places, links, servers: container.HostConfig.Dns ?? [] };
}

/** The API does not tell them. */
function readDaemonServers(): readonly string[] {
  try {
    return daemonFile.parse(JSON.parse(readFileSync(DAEMON_FILE, "utf8"))).dns;
  } catch {
    return [];
  }
}
