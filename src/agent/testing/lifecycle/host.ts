/** A host of the lifecycle test. What it remembers and decides is the product's code; its disk, its kernel and its connection are not. */
import { decodeUtf8, type Id, walk } from "../../../base/mod.ts";
import type { HandClock } from "../../../base/testing/clock.ts";
import { keepingLogger } from "../../../base/testing/logger.ts";
import { answerDeviceOrder, blockDevice } from "../../../host/devices/device_requests.ts";
import { DEVICES_FILE, JsonFile } from "../../../host/files/mod.ts";
import { NewestProjection } from "../../../host/leader/newest_projection.ts";
import { KeptProjection } from "../../../host/offline/kept/kept_projection.ts";
import { PinStore } from "../../../host/offline/pins/pin_store.ts";
import { Withdrawals } from "../../../host/upgrade/withdrawals.ts";
import { DeviceLedger } from "../../../kernel/devices/ledger.ts";
import { reportOf, type TestPlane } from "../../../manager/cluster/testing/plane.ts";
import { TestReader } from "../../../manager/cluster/testing/reader.ts";
import type {
  NodeFacts,
  ProjectedDevice,
  ProjectedNetwork,
  Projection,
} from "../../../model/mod.ts";
import { StreamFrame } from "../../../protocol/mod.ts";

/** The release key that every host trusts. */
export const SIGNER = "key";

function memoryFiles() {
  const files = new Map<string, Uint8Array>();
  return {
    read: (name: string) => files.get(name) ?? null,
    write: (name: string, bytes: Uint8Array) => void files.set(name, bytes),
    remove: (name: string) => void files.delete(name),
  };
}

export class SimulatedHost {
  readonly id: Id;
  readonly #facts: NodeFacts;
  readonly #cluster: TestPlane;
  readonly #clock: HandClock;
  readonly #disk = memoryFiles();
  /** Stands for node.json. */
  readonly #record: { clusterId: Id; nodeId: Id; incarnation?: { id: Id } };
  #boots = 0;
  #agent: ReturnType<SimulatedHost["boot"]>;
  #stream: TestReader | null = null;

  constructor(id: Id, facts: NodeFacts, cluster: TestPlane, clock: HandClock) {
    this.id = id;
    this.#facts = facts;
    this.#cluster = cluster;
    this.#clock = clock;
    this.#record = { clusterId: cluster.plane.state.clusterId, nodeId: id };
    this.boot();
  }

  /** What the kernel is given. */
  get projection(): Projection {
    const { leader, pins } = this.#agent;
    if (leader.value === null) throw new Error("The host has no projection");
    return pins.enforce(leader.value);
  }

  get withdrawn(): readonly string[] {
    return this.#agent.withdrawals.versions;
  }

  network(name: string): ProjectedNetwork | undefined {
    return this.projection.networks.find((one) => one.name === name);
  }

  /** The devices that get a WireGuard peer now. */
  admitted(): readonly ProjectedDevice[] {
    return this.#agent.ledger.admitted(this.#devices().map(({ device }) => device));
  }

  /** `agent device block` */
  block(network: string, name: string): Promise<void> {
    return blockDevice(network, name, this.#devicePorts());
  }

  /** Starts from the disk alone, as after a power cut: the last agent writes nothing more. */
  boot() {
    this.disconnect();
    const boot = ++this.#boots;
    const clock = {
      nowMs: () => this.#clock.nowMs(),
      monotonicMs: () => this.#clock.monotonicMs(),
      schedule: (delayMs: number, work: () => void) =>
        this.#clock.schedule(delayMs, () => boot === this.#boots && work()),
    };
    const ports = { files: this.#disk, clock, logger: keepingLogger() };
    const [leader, pins] = [new NewestProjection(clock), new PinStore(ports)];
    const kept = new KeptProjection({
      ...ports,
      runFiles: memoryFiles(),
      record: this.#record,
      bootId: `boot-${boot}`,
      store: { isMarked: true, mark() {} },
      onRead: (stored) => pins.include(stored),
    });
    if (kept.found !== null) leader.setKept(kept.found.projection);
    const withdrawals = new Withdrawals({
      ...ports,
      version: this.#facts.agentVersion,
      keys: { verify: ({ text }) => text },
      fallback: { discardWithdrawn() {} },
      onChange() {},
    });
    const ledger = new DeviceLedger(new JsonFile(this.#disk, DEVICES_FILE), clock);
    return this.#agent = { leader, pins, kept, withdrawals, ledger };
  }

  async connect(): Promise<void> {
    this.disconnect();
    this.#stream = await TestReader.open(this.#cluster, this.id);
  }

  disconnect(): void {
    this.#stream?.goAway();
    this.#stream = null;
  }

  /** Acts on all that the leader has sent, and reports. @returns whether there was a projection or an order */
  async exchange(): Promise<boolean> {
    const stream = this.#stream;
    const { leader, pins, kept, withdrawals, ledger } = this.#agent;
    let hasNews = false;
    while (stream !== null && !await stream.isQuiet()) {
      const frame = await stream.next();
      if (frame === null) throw new Error("The leader has closed the stream");
      if (frame.kind === StreamFrame.devices) {
        void answerDeviceOrder(frame.header, this.#devicePorts());
      } else if (frame.kind === StreamFrame.projection) {
        stream.frames.unshift(frame);
        const projection = await stream.projection();
        this.#record.incarnation = { id: projection.incarnation };
        pins.take(projection);
        kept.keep(projection);
        leader.set(projection);
      } else continue;
      hasNews = true;
    }
    if (stream === null) return false;
    const digest = leader.received?.digest ?? null;
    const blocks = this.#devices().filter(({ device }) => ledger.isBlocked(device)).map((
      { device, network },
    ) => ({ code: "device-blocked", subject: device.name, arguments: { network } }));
    const reply = await this.#cluster.plane.leader().report(
      this.id,
      reportOf(this.#facts, {
        received: digest,
        applied: digest,
        hostFaults: [...blocks, ...pins.faults(leader.value)],
        upgrade: { keys: [SIGNER], keyNumber: 0, withdrawalNumber: withdrawals.number },
      }),
    );
    withdrawals.follow(reply.upgrade?.withdrawals);
    ledger.followLeader(reply.stateTimeMs - this.#clock.monotonicMs());
    this.admitted();
    ledger.save();
    return hasNews;
  }

  #devices(): { readonly device: ProjectedDevice; readonly network: string }[] {
    const { tunnels = [], networks = [] } = this.#agent.leader.value ?? {};
    return tunnels.flatMap(({ networkId, devices }) => {
      const network = networks.find(({ id }) => id === networkId).name;
      return walk(devices).map((device) => ({ device, network }));
    });
  }

  #devicePorts() {
    const { leader, kept, ledger } = this.#agent;
    const kernel = {
      block: (device) => (ledger.block(device), ledger.save()),
      mayPass: () => false,
      findLag: () => null,
      readStatus: (_, devices) =>
        devices.map((one) => ({ id: one.id, isBlocked: ledger.isBlocked(one) })),
    };
    const request = ({ body }) => {
      this.#cluster.plane.leader().answered(this.id, "devices", JSON.parse(decodeUtf8(body)));
      return { status: 204 };
    };
    return {
      desired: { leader, kept, changed() {} },
      overlay: { settled() {}, devices: { load: () => kernel } },
      link: { request },
      logger: keepingLogger(),
    };
  }
}
