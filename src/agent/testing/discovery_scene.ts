/** The real API, state and projections around one host's {@linkcode Discovery}. Only Docker and the stream are simulated. */
import assert from "node:assert/strict";
import { request } from "node:http";
import { text } from "node:stream/consumers";
import { encodeNews, PieceReader } from "../../base/mod.ts";
import { HandClock } from "../../base/testing/clock.ts";
import { keepingLogger } from "../../base/testing/logger.ts";
import { Discovery, DockerMetadata } from "../../host/discovery/mod.ts";
import { NOTHING_INSTALLED, project } from "../../manager/state/mod.ts";
import { readProjection } from "../../protocol/mod.ts";
import { Scene } from "./cli_scene.ts";

/** The host is the worker `host2`. */
export class DiscoveryScene extends Scene {
  readonly clock = new HandClock();
  readonly directory = Deno.makeTempDirSync();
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

  get socket(): string {
    return `${this.directory}/proxy/docker.sock`;
  }

  /** The part of a new agent. */
  start(): Discovery {
    const attachments = () =>
      [...this.inspected.keys()].map((endpointId) => (
        { container: `docker/${endpointId}`, interfaces: [{ endpointId }] }
      ));
    const forward = (sent) =>
      this.#busy = sent.clone().text().then((body) => {
        this.sent.push(body);
        return this.app.fetch(sent, { principal: this.worker, address: "" });
      });
    return new Discovery({
      clock: this.clock,
      logger: keepingLogger(this.lines),
      directory: this.directory,
      runtime: new DockerMetadata({ known: () => this.inspected.values() }, attachments),
      peers: { answers: (_, nodeId) => this.answering.has(nodeId) },
      agent: () => ({ projection: () => this.projection, connected: this.connected, forward }),
    });
  }

  async addEndpoint(node: string, network = "proxy", workloadId?: string): Promise<string> {
    const path = `/v1/networks/${network}/endpoints`;
    return (await this.ask("POST", path, { body: { node, workloadId } })).json.id;
  }

  /** Starts a container on this host. @param more fields of its inspection */
  async runLocal(name: string, Labels: object, more: object = {}): Promise<string> {
    const Id = someId();
    const id = await this.addEndpoint("host2", "proxy", Id);
    const Config = { Image: "web:1", Env: ["KEY=secret-env"], ExposedPorts: { "80": {} }, Labels };
    const NetworkSettings = { Networks: { proxy: { EndpointID: id } } };
    this.inspected.set(id, { Id, Name: `/${name}`, Config, NetworkSettings, ...more });
    return id;
  }

  /** Starts a container on another host. */
  async runOn(
    host: string,
    name: string,
    labels: object,
    { network = "proxy", containerId = someId() } = {},
  ) {
    const id = await this.addEndpoint(host, network, containerId);
    const { id: nodeId, role } = this.control.state.nodeByName(host);
    const metadata = { containerId, name, image: "web:1", createdAtMs: 0, ports: [], labels };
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
  open(path: string, method = "GET") {
    return new Promise((resolve, reject) =>
      request({ socketPath: this.socket, agent: false, path, method }, resolve).on("error", reject)
        .end()
    );
  }

  async docker(path: string, method = "GET") {
    const answer = await this.open(path, method);
    const body = await text(answer);
    return { status: answer.statusCode, text: body, json: /^[[{]/.test(body) && JSON.parse(body) };
  }

  /** Subscribes to events. `lines` grows until `ended` resolves. */
  async events(query = "") {
    const [answer, lines] = [await this.open(`/events${query}`), []];
    answer.on("error", () => {}).on("data", (data) => lines.push(...`${data}`.trim().split("\n")));
    return { lines, ended: new Promise((resolve) => answer.on("close", resolve)) };
  }

  /** The listed containers, as `NAME@HOST` and sorted. */
  async listed(filters: object = {}): Promise<string[]> {
    const query = encodeURIComponent(JSON.stringify(filters));
    const { json } = await this.docker(`/v1.44/containers/json?all=1&filters=${query}`);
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
    Deno.removeSync(this.directory, { recursive: true });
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
