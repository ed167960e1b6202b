/** The real API, state and projections around one host's {@linkcode Discovery}. Only Docker and the stream are simulated. */
import assert from "node:assert/strict";
import { request } from "node:http";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { encodeNews, PieceReader } from "../../base/mod.ts";
import { HandClock } from "../../base/testing/clock.ts";
import { keepingLogger } from "../../base/testing/logger.ts";
import { Discovery, DockerMetadata } from "../../host/discovery/mod.ts";
import { NOTHING_INSTALLED, project } from "../../manager/state/mod.ts";
import { OWN_LEVEL, readProjection } from "../../protocol/mod.ts";
import { Scene } from "./cli_scene.ts";

/** The host is the worker `host2`. */
export class DiscoveryScene extends Scene {
  readonly clock = new HandClock();
  readonly #temporary = Deno.makeTempDirSync();
  readonly directory = `${this.#temporary}/discovery`;
  readonly proxyDirectory = `${this.#temporary}/proxies`;
  /** The files of the state directory. */
  readonly stateFiles = new Map();
  /** The attachments of other runtimes. */
  readonly others = [];
  /** The labels that Podman knows, by container ID. */
  readonly podman = new Map();
  /** The problems that Docker has with the cluster's networks. */
  dockerFaults = [];
  /** What the host has last said of recreated containers. */
  predecessors = new Map();
  level = OWN_LEVEL;
  /** The socket that requests go to. */
  socket = `${this.directory}/proxy/docker.sock`;
  /** This host's containers as dockerd shows them, by endpoint. */
  readonly inspected = new Map();
  /** The list `absent` of the next projections. */
  absent = [];
  /** The hosts that answer echoes. */
  readonly answering = new Set();
  projection = null;
  connected = true;
  /** The bodies that the host has sent. */
  readonly sent = [];
  discovery = this.start();
  readonly #pieces = new PieceReader();
  #last = null;
  #busy: Promise<unknown> = Promise.resolve();

  /** Starts with the network `proxy`, which shares `traefik`, and a workload of this host on it. */
  static async open(): Promise<DiscoveryScene> {
    const scene = new DiscoveryScene();
    await scene.must("network create proxy --share-labels traefik");
    await scene.addEndpoint("host2");
    await scene.settle();
    return scene;
  }

  /** The part of a new agent. */
  start(): Discovery {
    const attachments = () => [
      ...[...this.inspected.values()].flatMap((one) => Object.values(one.NetworkSettings.Networks))
        .map(({ EndpointID: endpointId, networkId }) => (
          { container: `docker/${endpointId}`, interfaces: [{ endpointId, networkId }] }
        )),
      ...this.others,
    ];
    const files = {
      read: (name) => this.stateFiles.get(name) ?? null,
      write: (name, bytes) => this.stateFiles.set(name, bytes),
    };
    const workloads = { setPredecessors: (all) => this.predecessors = all };
    const forward = (sent) =>
      this.#busy = sent.clone().text().then((body) => {
        this.sent.push(body);
        return this.app.fetch(sent, { principal: this.worker, address: "" });
      });
    return new Discovery({
      clock: this.clock,
      logger: keepingLogger(this.lines),
      directory: this.directory,
      proxyDirectory: this.proxyDirectory,
      files,
      attachments,
      dockerFaults: () => this.dockerFaults,
      inspectPodman: (id) => Promise.resolve(this.podman.get(id) ?? {}),
      runtime: new DockerMetadata({ known: () => this.inspected.values() }, attachments),
      peers: { answers: (_, nodeId) => this.answering.has(nodeId) },
      agent: () => ({
        projection: () => this.projection,
        connected: this.connected,
        level: this.level,
        workloads,
        forward,
      }),
    });
  }

  async addEndpoint(node: string, network = "proxy", workloadId?: string): Promise<string> {
    const path = `/v1/networks/${network}/endpoints`;
    return (await this.ask("POST", path, { body: { node, workloadId } })).json.id;
  }

  /** Starts a container on this host, and returns its key in `inspected`: its first endpoint, if any. @param more fields of its inspection */
  async runLocal(
    name: string,
    Labels: object,
    { networks = ["proxy"], ...more } = {},
  ): Promise<string> {
    const container = {
      Id: someId(),
      Name: `/${name}`,
      Created: new Date(this.inspected.size).toISOString(),
      State: { Status: "running" },
      Config: { Image: "web:1", Env: ["KEY=secret-env"], ExposedPorts: { "80": {} }, Labels },
      HostConfig: {},
      NetworkSettings: { Networks: {} },
      ...more,
    };
    const ids = [];
    for (const network of networks) ids.push(await this.connect(container, network));
    this.inspected.set(ids[0] ?? name, container);
    return ids[0] ?? name;
  }

  /** Connects a container of this host to a network. */
  async connect(container, network: string): Promise<string> {
    const EndpointID = await this.addEndpoint("host2", network, container.Id);
    const { networkId } = this.control.state.endpoints.get(EndpointID);
    container.NetworkSettings.Networks[network] = { EndpointID, networkId };
    return EndpointID;
  }

  /** The faults that last. */
  faults() {
    this.discovery.faults();
    this.clock.pass(2_000);
    return this.discovery.faults();
  }

  /** Gives the host the list of all networks. */
  announceNetworks(): void {
    this.discovery.noteNetworks([...this.control.state.networks.values()]);
  }

  /** Starts a container on another host. */
  async runOn(
    host: string,
    name: string,
    labels: object,
    { network = "proxy", containerId = someId(), ...more } = {},
  ) {
    const id = await this.addEndpoint(host, network, containerId);
    const { id: nodeId, role } = this.control.state.nodeByName(host);
    const metadata = {
      containerId,
      name,
      image: "web:1",
      createdAtMs: 0,
      ports: [],
      labels,
      ...more,
    };
    const { status } = await this.ask("POST", "/v1/self/containers", {
      body: { containers: [{ id, metadata }] },
      as: { kind: "node", id: nodeId, role },
    });
    assert.equal(status, 200);
    return id;
  }

  /** Gives the host projections until it has nothing more to send. */
  async settle(): Promise<void> {
    for (let count = -1; count !== this.sent.length;) {
      count = this.sent.length;
      const pieces = project(this.control.state, this.control.workerId, NOTHING_INSTALLED);
      const news = encodeNews(pieces, this.#last);
      const read = readProjection(this.#pieces, news, pieces.digest, this.projection);
      [this.#last, this.projection] = [pieces, { ...read, absent: this.absent }];
      this.discovery.update();
      await turn();
      await this.#busy;
      await turn();
    }
  }

  /** Resolves when the head of the socket's answer has arrived. */
  open(path: string, method = "GET", headers = {}) {
    return new Promise((resolve, reject) =>
      request({ socketPath: this.socket, agent: false, path, method, headers }, resolve).on(
        "error",
        reject,
      )
        .end()
    );
  }

  async docker(path: string, method = "GET") {
    const answer = await this.open(path, method);
    const body = await text(answer);
    return { status: answer.statusCode, text: body, json: /^[[{]/.test(body) && JSON.parse(body) };
  }

  /** Subscribes to events. `lines` grows until `ended` resolves. */
  async events(query = "", headers = {}) {
    const [answer, lines] = [await this.open(`/events${query}`, "GET", headers), []];
    createInterface({ input: answer.on("error", () => {}) }).on("error", () => {})
      .on("line", (line) => lines.push(line));
    return { lines, ended: new Promise((resolve) => answer.on("close", resolve)) };
  }

  /** The listed containers, as `NAME@HOST` and sorted. */
  async listed(filters: object = {}, all = 0): Promise<string[]> {
    const query = encodeURIComponent(JSON.stringify(filters));
    const { json } = await this.docker(`/v1.44/containers/json?all=${all}&filters=${query}`);
    return json.map(({ Names, Labels }) => `${Names[0].slice(1)}@${Labels["agent.node"]}`).sort();
  }

  /** Stops the host's part, and lets time pass until it has. */
  async stop(closing = this.discovery.close()): Promise<void> {
    let isClosed = false;
    // Events that are queued leave before the answer to a later request.
    await this.docker("/_ping").catch(() => {});
    void closing.then(() => isClosed = true);
    while (!isClosed) {
      this.clock.pass(100);
      await turn();
    }
  }

  override async [Symbol.asyncDispose]() {
    await this.stop();
    Deno.removeSync(this.#temporary, { recursive: true });
    await super[Symbol.asyncDispose]();
  }
}

function someId(): string {
  return crypto.getRandomValues(new Uint8Array(32)).toHex();
}

/** Lets pending promises and socket callbacks run. */
export function turn(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve));
}
