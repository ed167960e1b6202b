/**
 * A member that costs so little that thousands fit into one process. It is the real {@linkcode HostAgent}, with its
 * own key, address and connections. Only the machine is simulated: files, workloads and the kernel.
 *
 * @module
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { Socket } from "node:net";
import type { Bytes, Logger } from "../../../src/base/mod.ts";
import {
  BootId,
  BootKeys,
  HostAgent,
  IdentityStore,
  joinCluster,
  type NodeFiles,
  type RunFiles,
  untilAnswered,
  type Workloads,
} from "../../../src/host/mod.ts";
import { SimulatedOverlay } from "../../../src/host/testing/overlay.ts";
import { farNetworkToCheck, networkToCheck } from "../../../src/host/underlay/pair_checks.ts";
import { createKeyAndCsr } from "../../../src/lib/ca/mod.ts";
import { systemRandom as random } from "../../../src/lib/sys/mod.ts";
import { Dialer, type DialRequest } from "../../../src/lib/tls/mod.ts";
import type { CheckOrder, CheckReport, NodeFacts, Projection } from "../../../src/model/mod.ts";
import { OWN_LEVEL } from "../../../src/protocol/mod.ts";
import { LightUpgrades } from "./light_upgrades.ts";
import { inTurn, ownClock } from "./own_time.ts";
import { underlayAddressOf } from "./places.ts";

/** How long the simulated kernel takes for a projection. So the arrival and the result are two events, as on a real host. */
const KERNEL_MS = 10;
/** How long the simulated probes of a check take. */
const PROBES_MS = 50;
/** The name under which SQLite keeps a database in memory. */
export const IN_MEMORY = ":memory:";

/** What the runtime has when it opens the socket of a TLS connection. */
interface DialOptions {
  readonly key?: string;
  readonly secureContext?: { readonly context: { readonly key?: string } };
  localAddress?: string | undefined;
}

const joiner = new AsyncLocalStorage<string>();
const addressByKey = new Map<string, string>();

/** Lets each member call from its own address. All addresses are of this host, so the kernel would choose one for all. */
export function dialFromOwnAddresses(): void {
  const { connect } = Socket.prototype;
  Object.assign(Socket.prototype, {
    connect(this: Socket, ...args: unknown[]) {
      const [options] = args.flat() as [DialOptions];
      const key = options.secureContext?.context.key ?? options.key;
      options.localAddress = addressByKey.get(key ?? "") ?? joiner.getStore();
      return Reflect.apply(connect, this, args);
    },
  });
}

/**
 * Lets members take turns at reading their streams. A thousand projections in one turn would take seconds, in which the leader
 * gives up on the handshakes of other members.
 */
export function readStreamsInTurn(): void {
  const { openStream } = Dialer.prototype;
  Dialer.prototype.openStream = async function (this: Dialer, request: DialRequest) {
    const stream = await openStream.call(this, request);
    return { ...stream, chunks: eachInTurn(stream.chunks) };
  };
}

async function* eachInTurn<Item>(items: AsyncIterable<Item>): AsyncGenerator<Item> {
  for await (const item of items) {
    await inTurn();
    yield item;
  }
}

class MemoryFiles implements NodeFiles, RunFiles {
  readonly #files = new Map<string, Bytes>();

  read(name: string): Bytes | null {
    return this.#files.get(name) ?? null;
  }
  size(name: string): number | null {
    return this.read(name)?.length ?? null;
  }
  write(name: string, bytes: Uint8Array): void {
    this.#files.set(name, new Uint8Array(bytes));
  }
  replace(name: string, bytes: Uint8Array): void {
    this.write(name, bytes);
  }
  append(name: string, bytes: Uint8Array, length: number): "appended" | "other-file" {
    const before = this.read(name);
    if (before?.length !== length) return "other-file";
    this.write(name, new Uint8Array([...before, ...bytes]));
    return "appended";
  }
  remove(name: string): void {
    this.#files.delete(name);
  }
}

/** Workloads that exist wherever a client names one, and never end. */
const WORKLOADS: Workloads = {
  locate: ({ netns = "" }) => ({ target: { kind: "path", path: netns }, namespace: netns }),
  adopt: (workload) => workload,
  isOfThisBoot: () => true,
  release: () => {},
  interfaceNames: () => [],
  forwards: () => false,
  onEmpty: () => () => {},
};

class SlowOverlay extends SimulatedOverlay {
  override setDesired(...args: Parameters<SimulatedOverlay["setDesired"]>): void {
    this.gate ??= after(KERNEL_MS).then(() => void (this.gate = null));
    this.desired.length = 0;
    super.setDesired(...args);
  }
}

/** One member, from its join on. */
export class LightMember {
  /** When the leader has last accepted a report, and when the kernel's status has last changed, by `Date.now`. */
  heardAtMs = 0;
  changedAtMs = 0;
  /** When it has last got the order for a check. */
  checkedAtMs = 0;
  agent: HostAgent | null = null;
  upgrades: LightUpgrades | null = null;
  readonly #facts: NodeFacts;
  readonly #files = new MemoryFiles();
  readonly #clock = ownClock();

  /** `place` counts the members from 0. */
  constructor(place: number, hostname: string = `light${place}`) {
    const vtepAddress = underlayAddressOf(place);
    this.#facts = {
      hostname,
      controlAddress: `${vtepAddress}:7443`,
      vtepAddress,
      underlayMtuBytes: 1500,
      hostRoutes: [],
      encryption: "ok",
      gateway: "ok",
      agentVersion: "0.0.0",
      featureLevel: OWN_LEVEL,
    };
  }

  /** @param waitMs as `agent join --wait` */
  async join(address: string, token: string, waitMs = 0): Promise<void> {
    const [key, clock] = [createKeyAndCsr(), this.#clock];
    const attempt = () =>
      joinCluster({
        address,
        token,
        key,
        facts: this.#facts,
        store: new IdentityStore(this.#files),
        clock,
        random,
        tryEncryption: () => Promise.resolve("ok"),
        onStep: () => {},
        becomeManager: () => Promise.reject(new Error("A light member is a worker")),
      });
    await joiner.run(
      this.#facts.vtepAddress,
      () => untilAnswered({ waitMs, clock, onStep: () => {} }, attempt),
    );
  }

  start(logger: Logger): HostAgent {
    const own = ({ privateKeyPem }: { readonly privateKeyPem: string }) =>
      addressByKey.set(privateKeyPem, this.#facts.vtepAddress);
    own(new IdentityStore(this.#files).readTls().identity);
    const runFiles = new MemoryFiles();
    const ports = { clock: this.#clock, random, logger };
    const boot = new BootId({ files: runFiles, kernel: crypto.randomUUID(), random });
    const bootKeys = new BootKeys({
      files: runFiles,
      boot,
      firstReportNumber: Date.now(),
      ...ports,
    });
    const overlay = new SlowOverlay(bootKeys, () => true);
    const upgrades = this.upgrades = new LightUpgrades({
      ...ports,
      files: this.#files,
      get: (path) => agent.fetchFromAny(path),
      onChange: () => agent.factsChanged(),
    }, this.#facts.agentVersion);
    const agent = this.agent = new HostAgent({
      upgrades,
      ...ports,
      files: this.#files,
      attachmentsPath: IN_MEMORY,
      workloads: WORKLOADS,
      overlay,
      boot,
      bootKeys,
      ownLeader: null,
      facts: () => ({ ...this.#facts, agentVersion: upgrades.version }),
      addresses: {
        change: null,
        fault: () => null,
        deadInterface: () => null,
        answered: () => void (this.heardAtMs = Date.now()),
      },
      ipsec: () => null,
      peerCounts: () => ({ atMs: 0, peers: [] }),
      plainRates: () => [],
      pathRevision: () => 0,
      // A member's monotonic clock stops while the process is behind. That is no clock step, and must cause no report.
      clockOffsetMs: () => 0,
      check: async (order, projection) => {
        this.checkedAtMs = Date.now();
        await after(PROBES_MS);
        return passedCheck(order, projection);
      },
      onIdentity: own,
      onAccepted: () => {},
      onManagers: () => {},
      onRemoved: () => logger.error("A member was removed"),
    });
    overlay.onStatus = (status) => {
      this.changedAtMs = Date.now();
      agent.overlayChanged(status);
    };
    return agent;
  }
}

/** The result of a check in which all probes came through. */
function passedCheck(order: CheckOrder, projection: Projection | null): CheckReport {
  const { networkId, checkId } = order;
  const network = projection?.networks.find(({ id }) => id === networkId);
  const epochs = network?.encryption?.epochs.map(({ epoch }) => epoch);
  const counted = { outPackets: 12, inPackets: 12, integrityFailures: 0, replays: 0 };
  const everything = { small: "all", full: "all" } as const;
  const peers = projection && network
    ? [networkToCheck, farNetworkToCheck].flatMap((side) =>
      side(order, projection, network)?.peers ?? []
    )
    : [];
  return {
    v: 1,
    networkId,
    checkId,
    problem: null,
    neededMtuBytes: 1500,
    refused: [],
    peers: peers.map(({ nodeId }) => ({
      nodeId,
      heard: everything,
      answered: everything,
      hasSent: true,
      refusesSource: false,
      routeMtuBytes: 1500,
      mtuLearned: false,
      esp: epochs === undefined ? null : { ...counted, outEpochs: epochs, inEpochs: epochs },
    })),
  };
}

function after(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
