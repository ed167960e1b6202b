/** The cluster of the lifecycle test: a real leader with its store, one simulated host, and one clock that the test turns. */
import assert from "node:assert/strict";
import { encodeBase64url, type Id } from "../../../base/mod.ts";
import { HandClock } from "../../../base/testing/clock.ts";
import { commit, factsOf, TestPlane, testRandom } from "../../../manager/cluster/testing/plane.ts";
import type { ClusterState } from "../../../manager/state/mod.ts";
import type { CommandKind, Network, NodeFacts, ProjectedDevice } from "../../../model/mod.ts";
import { OWN_LEVEL } from "../../../protocol/mod.ts";
import { SimulatedHost } from "./host.ts";

export const YEAR_MS = 365 * 86_400_000;
/** The network that has devices. */
export const OFFICE = "office";

/** The time between two reports of the host. */
const REPORT_MS = 3_000;

export const someHash = (): string => encodeBase64url(testRandom.bytes(32));
export const someKey = (): string => testRandom.bytes(32).toBase64();
export const someKeys = () => ({ privateKey: someKey(), publicKey: someKey() });

export const newestFacts = (hostname: string): NodeFacts =>
  factsOf(hostname, { featureLevel: OWN_LEVEL, encryption: "ok" });

export class World implements AsyncDisposable {
  readonly clock: HandClock;
  readonly cluster: TestPlane;
  /** It has a workload on every network, and is the device host. */
  host: SimulatedHost;
  /** The kinds of all commands that the leader has applied, including its own. */
  readonly written = new Set<CommandKind>();

  private constructor(clock: HandClock, cluster: TestPlane) {
    this.clock = clock;
    this.cluster = cluster;
  }

  /** The device `employee` has access throughout, which shows that a change has not simply locked everybody out. */
  static async start(): Promise<World> {
    const clock = new HandClock();
    const world = new World(clock, await TestPlane.found({ clock, facts: newestFacts("first") }));
    const { state } = world;
    const apply = state.apply.bind(state);
    state.apply = (entry) => (world.written.add(entry.kind), apply(entry));
    // A recovery can lose writes only if there was another manager.
    await world.join("second", { role: "manager" });
    await world.startHost(await world.join("gate"));
    await world.enableDevices(await world.addNetwork(OFFICE));
    await world.addDevice("employee");
    return world;
  }

  get state(): ClusterState {
    return this.cluster.plane.state;
  }

  newId(): Id {
    return this.cluster.plane.newId();
  }

  write(kind: CommandKind, body: object) {
    return commit(this.cluster.plane, { kind: "anonymous" }, { kind, body });
  }

  /** Creates a network with a workload on the host. */
  async addNetwork(name: string, options: object = {}): Promise<Network> {
    const body = { id: this.newId(), name, labels: {}, allowedNodes: "any", ...options };
    const network = await this.write("network.create", body);
    await this.addEndpoint(network, this.host.id, "own");
    return network;
  }

  async addEndpoint({ id: networkId }: Pick<Network, "id">, nodeId: Id, name: string): Promise<Id> {
    const id = this.newId();
    await this.write("endpoints.create", { endpoints: [{ id, networkId, nodeId, name }] });
    return id;
  }

  addToken(options: object = {}) {
    const terms = { role: "worker", lifetimeMs: 3_600_000, uses: 1, ...options };
    return this.write("token.create", { id: this.newId(), secretHash: someHash(), ...terms });
  }

  /** Adds a member with a token that has these options. It runs no agent. */
  async join(hostname: string, options: object = {}): Promise<Id> {
    const { secretHash, role } = await this.addToken(options);
    const node = { id: this.newId(), role, labels: {}, facts: newestFacts(hostname) };
    await this.write("node.join", {
      secretHash,
      node: { ...node, certificate: this.certificate() },
    });
    return node.id;
  }

  /** The record of a certificate for a new key. */
  certificate() {
    const [serial, notAfterMs] = [testRandom.bytes(16).toHex(), this.clock.nowMs() + YEAR_MS];
    return { serial, spkiHash: someHash(), notAfterMs, certificate: someHash() };
  }

  async startHost(id: Id): Promise<void> {
    this.host = new SimulatedHost(id, this.state.nodes.get(id).facts, this.cluster, this.clock);
    await this.host.connect();
  }

  enableDevices({ id: networkId }: Network, keys = someKeys()) {
    const settings = { nodeId: this.host.id, publicHost: "vpn.example.com" };
    return this.write("devices.enable", { networkId, keys, ...settings });
  }

  addDevice(name: string, { lifetimeMs = YEAR_MS / 4, network = OFFICE } = {}) {
    return this.write("device.add", {
      ...{ id: this.newId(), networkId: this.state.networkByName(network).id, name, lifetimeMs },
      ...{ group: "staff", publicKey: someKey(), dns: true, operatorId: null },
    });
  }

  /** Whether the host lets this key in. */
  admits({ publicKey }: Pick<ProjectedDevice, "publicKey">): boolean {
    return this.host.admitted().some((one) => one.publicKey === publicKey);
  }

  /** Lets the leader and the host finish what they can without time passing. */
  async settle(): Promise<void> {
    for (let quiet = 0, rounds = 0; quiet < 2; rounds++) {
      assert.ok(rounds < 200, "The cluster does not come to rest");
      const { revision } = this.state;
      this.clock.pass(0);
      const hasNews = await this.host.exchange();
      // The log keeps its order, so this also waits for the leader's own writes.
      await this.write("time.tick", {});
      quiet = hasNews || revision !== this.state.revision ? 0 : quiet + 1;
    }
  }

  /** Lets time pass while the host reports. */
  async pass(ms: number): Promise<void> {
    for (let leftMs = ms; leftMs > 0; leftMs -= REPORT_MS) {
      this.clock.pass(Math.min(leftMs, REPORT_MS));
      await this.settle();
    }
  }

  /** Stops the manager, and starts it again. `replace` makes a new store from the old one, and its result is returned. */
  async restartManager<Result>(
    replace?: (directories: { readonly from: string; readonly to: string }) => Result,
  ): Promise<Awaited<Result> | undefined> {
    const { plane, store, directory } = this.cluster;
    await plane.close();
    await store.close();
    const [from, to] = [`${directory}/store`, `${directory}/store.new`];
    const result = await replace?.({ from, to });
    if (replace !== undefined) {
      Deno.removeSync(from, { recursive: true });
      Deno.renameSync(to, from);
    }
    await this.cluster.restart();
    await this.host.connect();
    await this.settle();
    return result;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.host.disconnect();
    await this.cluster[Symbol.asyncDispose]();
  }
}
