/** A host whose dockerd is a model in memory. The record, the plan and the applier are the real ones. */
import { HandClock } from "../../../base/testing/clock.ts";
import { keepingLogger } from "../../../base/testing/logger.ts";
import { Applier } from "../applier.ts";
import { findNetwork, isRunning } from "../engine/objects.ts";
import { ownSettings } from "../plan/docker_networks.ts";
import { summarize } from "../plan/faults.ts";
import { plan } from "../plan/plan.ts";
import { ContainerRecord } from "../record/record.ts";

/** The labels of a container of the Compose service `app`. */
export const SERVICE = {
  "com.docker.compose.project": "site",
  "com.docker.compose.service": "app",
  "com.docker.compose.oneoff": "False",
};

/** A state directory in memory. */
export function memoryFiles(texts = {}) {
  return {
    texts,
    read: (name) => name in texts ? new TextEncoder().encode(texts[name]) : null,
    write: (name, bytes) => void (texts[name] = new TextDecoder().decode(bytes)),
    remove: (name) => void delete texts[name],
  };
}

export class DockerModel {
  readonly clock = new HandClock();
  readonly files = memoryFiles();
  cluster = {
    link: "leader",
    networks: [],
    withdrawn: new Map(),
    keptContainers: [],
    lendsSpares: false,
  };
  facts = {
    gatewayBridge: "docker_gwbridge",
    ports: new Map(),
    bridgeDefaults: {},
    namesContainers: true,
  };
  chosen = [];
  networks = [];
  /** By name. */
  containers = {};
  /** Docker's IDs of the endpoints that the agent has. */
  attached = new Set();
  /** The calls that dockerd refuses, as they appear in the result of `settle`. */
  refusing = new Set();
  record;
  #applier;
  #plan;
  #calls = [];
  #serial = 0;

  /** @param names of cluster networks, which Docker has too */
  constructor(...names) {
    for (const name of names) this.addNetwork(name, ownSettings(this.offer(name)));
    this.restartAgent();
  }

  /** Creates a cluster network. Each has a new ID and the same subnet as its predecessor. */
  offer(name, more = {}) {
    const subnet = `10.64.${name.length}.0/24`;
    const id = `${name}-${++this.#serial}`;
    const network = { id, name, subnet, internal: false, encrypted: false, ...more };
    this.cluster.networks = [...this.cluster.networks, network];
    return network;
  }

  /** Takes a network off the leader's list, which ends its endpoints. Without `existence`, the leader has not said why. */
  withdraw(name, existence) {
    const network = this.cluster.networks.find((one) => one.name === name);
    this.cluster.networks = this.cluster.networks.filter((one) => one !== network);
    if (existence) this.cluster.withdrawn.set(network.id, existence);
    for (const one of Object.values(this.containers)) {
      this.attached.delete(one.NetworkSettings.Networks[name]?.EndpointID);
    }
    return network;
  }

  addNetwork(Name, settings = { Driver: "bridge" }) {
    const Id = `${++this.#serial}`.padEnd(64, "f");
    this.networks = [...this.networks, { Id, Name, Driver: "null", IPAM: {}, ...settings }];
    return { Id };
  }

  removeNetwork(key) {
    this.networks = this.networks.filter((one) => one !== findNetwork(this.networks, key));
  }

  /** Creates and starts a container with a restart policy. It was created with the first network. */
  run(name, networks, { Labels, Aliases, policy = "always", mode = networks[0] } = {}) {
    this.containers[name] = {
      Id: name.padEnd(64, "0"),
      Name: `/${name}`,
      State: { Status: "created", Error: "" },
      Config: { Labels },
      HostConfig: { NetworkMode: mode, RestartPolicy: { Name: policy } },
      NetworkSettings: {
        SandboxKey: name,
        Networks: Object.fromEntries(
          networks.map((one) => [one, { NetworkID: "", EndpointID: "", Aliases }]),
        ),
      },
    };
    this.start(name);
    this.#look();
  }

  start(name) {
    const container = this.containers[name];
    container.State = { Status: "running", Error: "", StartedAt: `${2000 + ++this.#serial}` };
    for (const network of Object.keys(container.NetworkSettings.Networks)) {
      this.#join(container, network);
    }
  }

  /** With an error, this is a failed start. Docker 29 can drop a network then. */
  stop(name, error = "", dropped) {
    const container = this.containers[name];
    container.State = { Status: "exited", Error: error };
    for (const endpoint of Object.values(container.NetworkSettings.Networks)) {
      this.attached.delete(endpoint.EndpointID);
      Object.assign(endpoint, { EndpointID: "", IPAddress: "" });
    }
    delete container.NetworkSettings.Networks[dropped];
  }

  connect(name, network, settings = {}) {
    const container = this.containers[name];
    container.NetworkSettings.Networks[network] = { ...settings, NetworkID: "", EndpointID: "" };
    if (isRunning(container)) this.#join(container, network);
  }

  disconnect(name, network) {
    const { Networks } = this.containers[name].NetworkSettings;
    this.attached.delete(Networks[network].EndpointID);
    delete Networks[network];
  }

  /** The host is removed, and joins again. */
  rejoin() {
    this.attached.clear();
    this.record.markRejoined();
    this.restartAgent();
  }

  /** Replaces the agent by one that has only the disk. */
  restartAgent({ isKilled = false } = {}) {
    if (!isKilled) this.record?.close();
    this.record = new ContainerRecord(this.files, this.clock);
    const nameOf = (id) => id.replace(/0+$/, "");
    const call = (line, effect) => {
      this.#calls.push(line);
      return this.refusing.has(line) ? Promise.reject(new Error("no")) : Promise.resolve(effect());
    };
    this.#applier = new Applier({
      clock: this.clock,
      logger: keepingLogger([]),
      record: this.record,
      replan() {},
      matches: { inherit() {}, isRefused: () => false },
      view: { isCurrent: () => true, inspect() {}, listNetworks: () => Promise.resolve() },
      host: { restorePorts: (path) => call(`raise ${path}`, () => this.facts.ports.delete(path)) },
      dockerd: {
        createNetwork: (name, body) => call(`create ${name}`, () => this.addNetwork(name, body)),
        deleteNetwork: (id) =>
          call(`delete ${findNetwork(this.networks, id).Name}`, () => this.removeNetwork(id)),
        start: (id) => call(`start ${nameOf(id)}`, () => this.start(nameOf(id))),
        connect: (network, id, settings) =>
          call(
            `connect ${nameOf(id)} ${network}`,
            () => this.connect(nameOf(id), network, settings),
          ),
        disconnect: (network, id) =>
          call(`disconnect ${nameOf(id)} ${network}`, () => this.disconnect(nameOf(id), network)),
      },
    });
  }

  /** The driver has served or refused a container. */
  noteDriverCall() {
    this.#applier.noteDriverCall();
  }

  /** Plans and applies until nothing is due. Resolves with the calls to dockerd, and then the codes of the faults. */
  async settle(rounds = 12) {
    this.#calls = [];
    for (let round = 0; round < rounds; round++) {
      this.#applier.apply(this.#look().actions);
      await new Promise((resolve) => setImmediate(resolve));
    }
    const faults = this.faults.map(({ code, containers }) => `${code} ${containers}`.trim());
    return [...this.#calls, ...faults].join("; ");
  }

  /** As in the host's status. */
  get faults() {
    return summarize([...this.#applier.faults(), ...this.#plan.faults]);
  }

  #look() {
    const { networks, attached, cluster, chosen } = this;
    const containers = structuredClone(Object.values(this.containers));
    const common = { networks, containers, attached, isComplete: true };
    this.record.observe({
      ...common,
      has: (id) => containers.some(({ Id }) => Id === id),
      clusterNetworks: cluster.networks,
      withdrawn: cluster.withdrawn,
    });
    return this.#plan = plan({
      ...common,
      record: this.record.content,
      host: this.facts,
      chosen,
      cluster,
      attachments: [],
      making: [],
      runDirectory: "/run/agent",
      projected: (id) => cluster.networks.find((one) => one.id === id),
      isRefused: () => false,
    });
  }

  #join(container, name) {
    const [network, EndpointID] = [findNetwork(this.networks, name), `ep${++this.#serial}`];
    const endpoint = container.NetworkSettings.Networks[name];
    Object.assign(endpoint, { NetworkID: network.Id, EndpointID, IPAddress: this.nextAddress });
    if (network.Driver === "agent") this.attached.add(EndpointID);
  }

  /** The address of the next endpoint. */
  nextAddress = "10.64.0.2";
}
