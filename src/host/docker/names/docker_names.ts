import { type Clock, pause } from "../../../base/mod.ts";
import type { RuntimeContainer, RuntimeNames } from "../../names/mod.ts";
import { readDaemonConfig } from "../engine/daemon_config.ts";
import { type DockerContainer, endpointsOf, isRunning } from "../engine/objects.ts";
import type { ContainerView } from "../view.ts";
import { isGvisor } from "../workarounds/sandbox_names.ts";

/** How long a DNS query waits for the inspection of a container that is just starting. */
const STARTING_MS = 250;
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
  readonly isSandbox: boolean;
}

/** The names that dockerd answers itself. A question to dockerd cannot find them out, because it asks outside for others. */
export class DockerNames {
  readonly #clock: Clock;
  readonly #view: ContainerView;
  /** Null: the view has changed since they were derived. */
  #known:
    | { readonly containers: readonly Container[]; readonly servers: readonly string[] }
    | null = null;

  constructor(clock: Clock, view: ContainerView) {
    this.#view = view;
    this.#clock = clock;
    view.watch({ onChange: () => this.#known = null });
  }

  /** What dockerd knows for the container with this namespace. */
  of(path: string): RuntimeNames {
    return {
      neighbours: () => this.#neighbours(path),
      chosenServers: () => this.#serversOf(path),
      isSandbox: () => this.#derive().containers.some((one) => one.isSandbox && one.path === path),
      refresh: () => this.#refresh(),
    };
  }

  async #refresh(): Promise<void> {
    const done = new AbortController();
    void this.#view.idle().then(() => done.abort());
    await pause(this.#clock, STARTING_MS, done.signal);
  }

  #derive(): { readonly containers: readonly Container[]; readonly servers: readonly string[] } {
    return this.#known ??= {
      containers: this.#view.known().filter(isRunning).map(placed).toArray(),
      servers: readDaemonConfig().dns,
    };
  }

  #neighbours(path: string): readonly RuntimeContainer[] {
    const all = this.#derive().containers;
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
    const { containers, servers } = this.#derive();
    const own = containers.find((one) => one.path === path)?.servers ?? [];
    return (own.length > 0 ? own : servers).filter((ip) => !/^(127\.|::1$)/.test(ip));
  }
}

function placed(container: DockerContainer): Container {
  const { SandboxKey, Networks } = container.NetworkSettings;
  const places = endpointsOf(container)
    .filter(([network, { EndpointID }]) => !NAMELESS.includes(network) && EndpointID !== "")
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
  const { Dns, Runtime } = container.HostConfig;
  return {
    path: SandboxKey ?? "",
    places,
    links,
    servers: Dns ?? [],
    isSandbox: isGvisor(Runtime),
  };
}
