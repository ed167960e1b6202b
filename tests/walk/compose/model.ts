/** What the user of a Docker host has asked for. Only steps change it, and it learns nothing from the agent. */

/** The cluster network that shares labels. It is never deleted. */
export const EDGE = "edge";
/** The network that the Compose file defines. */
export const BACK = "app_back";
/** A bridge network of Docker. Its container `cache1` always runs, so no prune deletes it. */
export const LOCAL = "local";
/** The names of the cluster networks that come and go. */
export const PREVIEWS = ["pr1", "pr2"];
export const JOBS = ["job1", "job2", "job3"];
export const PROXY = "proxy1";
export const CACHE = "cache1";
export const SIDECAR = "app-side-1";
/** Finds the names of containers in a text. */
export const CONTAINER_NAMES = /\b(?:app-[a-z]+-1|job\d|proxy1|cache1)\b/g;

/** The name of the manager's workload on a network. Equal names would clash for a container on two networks. */
export const farNameOn = (network: string): string => `far-${network.replace("_", "-")}`;

export interface Network {
  readonly name: string;
  /** The first three bytes of its /24. */
  readonly prefix: string;
  deniesEgress?: boolean;
  /** Whether it admits only hosts with a node label, which a rejoin loses. */
  readonly needsLabel?: boolean;
  /** A namespace of the manager on this network. */
  far?: { readonly name: string; readonly netns: string; readonly ip: string };
}

export interface Container {
  readonly name: string;
  /** Its Compose service. The others are run by hand. */
  readonly service?: string;
  /** The container whose namespace a sidecar shares. */
  readonly owner?: string;
  readonly networks: Map<string, { aliases: string[]; ip?: string }>;
  readonly port?: number;
  restart: "no" | "always" | "unless-stopped";
  state: "running" | "stopped" | "absent";
  /** Whether its host keeps an endpoint on each of its networks, so that it can start without a leader. */
  hasEndpoints?: boolean;
  /** Whether it started without a leader. A peer whose agent is stopped then has no way to it. */
  isUnannounced?: boolean;
  /** What must stay the same until the user restarts it: its process, and its address on each network. */
  seen?: { readonly pid: number; readonly addresses: Map<string, string> };
}

/** Why the host has no leader. Only `cut` also stops the overlay traffic, and ends with the host's removal. */
export type Outage = "stopped" | "closed" | "cut";

const service = (name, networks, more = {}): Container => ({
  name: `app-${name}-1`,
  service: name,
  networks: new Map(Object.entries(networks).map(([key, aliases]) => [key, { aliases }])),
  restart: "unless-stopped",
  state: "absent",
  ...more,
});

const permanent = (name, network): Container => ({
  name,
  networks: new Map([[network, { aliases: [] }]]),
  restart: "always",
  state: "absent",
});

export class Model {
  /** The networks that exist, by name. */
  readonly networks = new Map<string, Network>([[LOCAL, { name: LOCAL, prefix: "172.30.0" }]]);
  containers: Container[] = [
    service("web", { [EDGE]: [], [BACK]: [] }, { port: 8080 }),
    service("db", { [BACK]: ["store"] }),
    service("vpn", { [EDGE]: ["tunnel"], [LOCAL]: [] }),
    service("side", {}, { owner: "app-vpn-1" }),
    permanent(PROXY, EDGE),
    permanent(CACHE, LOCAL),
  ];
  /** Further fields of the Compose file's network. */
  backOptions = {};
  outage?: { readonly kind: Outage; readonly sinceStep: number };
  /** Whether the host lacks the node label that some networks need. */
  lacksLabel = false;
  /** Whether Docker's own firewall rules are missing. What that does to its bridges is not the agent's to report. */
  isFlushed = false;

  get hasLeader(): boolean {
    return this.outage === undefined;
  }

  get running(): Container[] {
    return this.containers.filter(({ state }) => state === "running");
  }

  get services(): Container[] {
    return this.containers.filter(({ service }) => service !== undefined);
  }

  get jobs(): Container[] {
    return this.containers.filter(({ name }) => JOBS.includes(name));
  }

  container(name: string): Container {
    return this.containers.find((one) => one.name === name);
  }

  /** A container, followed by its sidecar if it has one. */
  withSidecar(container: Container): Container[] {
    return [container, ...this.containers.filter(({ owner }) => owner === container.name)];
  }

  /** The networks in a container's namespace. */
  networksOf(container: Container): Container["networks"] {
    return (container.owner ? this.container(container.owner) : container).networks;
  }

  membersOf(network: string): Container[] {
    return this.containers.filter(({ networks }) => networks.has(network));
  }

  /** Whether its only network was deleted, and has no successor yet. */
  isOrphan({ networks }: Container): boolean {
    return networks.keys().some((name) => !this.networks.has(name));
  }

  canStart(container: Container): boolean {
    return !this.isOrphan(container) && (this.hasLeader || container.hasEndpoints === true);
  }

  /** One network that allows egress is enough. A bridge does not count beside a cluster network. */
  hasEgress(container: Container): boolean {
    const names = [...this.networksOf(container).keys()].filter((name) => name !== LOCAL);
    return names.length === 0 || names.some((name) => !this.networks.get(name)?.deniesEgress);
  }

  markStarted(containers: readonly Container[]): void {
    for (const container of containers) {
      Object.assign(container, { state: "running", hasEndpoints: true, seen: undefined });
      container.isUnannounced = !this.hasLeader;
    }
  }

  markStopped(containers: readonly Container[]): void {
    for (const container of containers) container.state = "stopped";
  }

  markRemoved(containers: readonly Container[]): void {
    for (const one of containers) Object.assign(one, { state: "absent", hasEndpoints: false });
    const jobs = this.jobs.filter(({ state }) => state === "absent");
    this.containers = this.containers.filter((one) => !jobs.includes(one));
  }

  /** All containers have ended with dockerd, and those with a restart policy start again. */
  applyRestartPolicies(): void {
    this.markStopped(this.running.filter(({ restart }) => restart === "no"));
    this.markStarted(this.running);
  }

  /** A deleted network leaves the containers that have another one. The others wait for a successor. */
  deleteNetwork(name: string): void {
    this.networks.delete(name);
    for (const container of this.membersOf(name)) {
      if (container.networks.size > 1) container.networks.delete(name);
      else container.hasEndpoints = false;
      container.seen?.addresses.delete(name);
    }
  }
}
