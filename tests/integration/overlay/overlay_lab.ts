import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { encodeBase32, encodeBase64url, type Id, SecretBytes } from "../../../src/base/mod.ts";
import type { KeyRing } from "../../../src/kernel/ipsec/mod.ts";
import { buildDesired, type Desired, Reconciler } from "../../../src/kernel/mod.ts";
import {
  type BootKeyPair,
  bootKeyPair,
  type Installation,
  Journal,
  type LiveEpochs,
  slotPort,
} from "../../../src/lib/esp/mod.ts";
import { createLogger, systemClock, Watcher } from "../../../src/lib/sys/mod.ts";
import type {
  KubernetesRanges,
  LocalEndpoint,
  Multicast,
  ProjectedEncryption,
  ProjectedRoute,
  ProjectedRules,
  Projection,
  PublishedPort,
  WorkloadTarget,
} from "../../../src/model/mod.ts";
import { TestHost } from "./overlay_host.ts";

/** A network of the lab, with endpoints by name: `a1` is on host 1. */
export interface LabNetwork {
  readonly name: string;
  readonly vni?: number;
  readonly mtuBytes?: number;
  readonly port?: number;
  /** Encrypts the network. */
  readonly encryption?: LabEncryption;
  /** Hosts that may be on it although their kernels cannot guard it. */
  readonly unguarded?: readonly number[];
  /** By default it has no way out. */
  readonly internal?: boolean;
  readonly endpoints: readonly LabEndpoint[];
  /** `via` is the number of an endpoint. One behind a host that is not for pods is a LAN. */
  readonly routes?: readonly (Omit<ProjectedRoute, "endpointId"> & { readonly via: number })[];
  readonly kubernetes?: KubernetesRanges;
  readonly rules?: ProjectedRules;
  readonly multicast?: Multicast;
  readonly subnet6?: string;
}

/** The encryption of a network. The slot decides the port. */
export interface LabEncryption {
  readonly slot: number;
  /** Live epochs, newest first. */
  readonly epochs: readonly number[];
  /** The epochs that each host has reported to receive; by default all of `epochs`. */
  readonly receives?: ReadonlyMap<number, readonly number[]>;
  /** Hosts without an endpoint that may still have SAs. */
  readonly left?: readonly number[];
}

/** Port of slot 0. */
export const FIRST_PORT = 20_000;

/** An endpoint of the lab. */
export interface LabEndpoint {
  readonly host: number;
  /** Last byte of its address. */
  readonly number: number;
  readonly name?: string;
  readonly aliases?: readonly string[];
  /** The workload to which it is or will be attached; absent: none. */
  readonly workload?: string;
  readonly target?: WorkloadTarget;
  /** By default `eth0`. */
  readonly interfaceName?: string;
  readonly isContainer?: boolean;
  readonly ports?: readonly PublishedPort[];
}

/** Makes an id from a text. */
export function id(text: string): Id {
  return encodeBase32(createHash("sha256").update(text).digest().subarray(0, 16));
}

/** The node on a host. */
export function nodeOf(host: number): Id {
  return id(`node ${host}`);
}

/** The order in which managers send lists. */
function by<Key extends string>(key: Key) {
  return (left: Record<Key, string>, right: Record<Key, string>) => left[key] < right[key] ? -1 : 1;
}

function digest(text: string): Uint8Array {
  return new Uint8Array(createHash("sha256").update(text).digest());
}

/** A boot key and its journal, in memory. */
export class LabKeyRing implements KeyRing {
  pair: BootKeyPair | null;
  /** The public key that the managers have committed. */
  committed: Uint8Array;
  journal = new Journal();
  revision = 1;
  readonly recorded: Installation[] = [];

  constructor(seed: string) {
    this.pair = bootKeyPair(new SecretBytes(digest(`boot key ${seed}`)));
    this.committed = this.pair.publicKey;
  }

  /** Makes a new boot key, like after a reboot or the loss of `/run`. */
  renew(seed: string): void {
    this.pair = bootKeyPair(new SecretBytes(digest(`boot key ${seed}`)));
    this.committed = this.pair.publicKey;
    this.journal = new Journal();
    this.revision++;
  }

  record(installations: readonly Installation[]): void {
    this.recorded.push(...installations);
    for (const installation of installations) this.journal.add(installation);
  }

  compact(live: LiveEpochs): void {
    this.journal.retireAllBut(live);
  }
}

let labs = 0;

/**
 * Hosts as network namespaces on an underlay bridge, and workloads. All names begin with the lab's prefix, so that
 * labs and test runs do not disturb each other.
 */
export class Lab {
  readonly prefix = `ov${Deno.pid % 100_000}${String.fromCharCode(97 + labs++ % 26)}`;
  readonly watcher = new Watcher();
  readonly hosts: number[] = [];
  /** What the reconcilers have logged, such as repairs. */
  readonly warnings: string[] = [];
  readonly #reconcilers = new Map<number, Reconciler>();
  readonly #rings = new Map<number, LabKeyRing>();

  /** Makes the hosts, runs the test, and always removes everything afterwards. */
  static async run(hosts: number, test: (lab: Lab) => Promise<void>): Promise<void> {
    const lab = new Lab();
    for (let host = 1; host <= hosts; host++) lab.hosts.push(host);
    try {
      await lab.#build(hosts);
      await test(lab);
    } finally {
      await lab.#tearDown();
    }
  }

  host(number: number): string {
    return `${this.prefix}-host${number}`;
  }

  workload(name: string): string {
    return `${this.prefix}-${name}`;
  }

  path(workload: string): string {
    return `/run/netns/${this.workload(workload)}`;
  }

  sandbox(host: number, network: string): string {
    return `${this.prefix}-${host}-agent-${network}`;
  }

  /** Whether there is a namespace of this name. */
  has(namespace: string): boolean {
    return [...Deno.readDirSync("/run/netns")].some(({ name }) => name === namespace);
  }

  async addWorkload(name: string): Promise<void> {
    await run(`ip netns add ${this.workload(name)}`);
  }

  /** The keys that this host keeps in `/run`. They outlive reconcilers. */
  ring(host: number): LabKeyRing {
    const found = this.#rings.get(host) ?? new LabKeyRing(`${host}`);
    this.#rings.set(host, found);
    return found;
  }

  /** Starts a reconciler on a host. Does not close an earlier one. */
  start(host: number, testHost: TestHost = this.testHost(host)): Reconciler {
    const reconciler = new Reconciler({
      host: testHost,
      keys: this.ring(host),
      clock: systemClock,
      logger: createLogger({
        level: "warn",
        write: (line) => void this.warnings.push(new TextDecoder().decode(line)),
      }),
    });
    this.#reconcilers.set(host, reconciler);
    return reconciler;
  }

  reconciler(host: number): Reconciler {
    return this.#reconcilers.get(host) ?? this.start(host);
  }

  testHost(host: number): TestHost {
    return new TestHost(`/run/netns/${this.host(host)}`, `${this.prefix}-${host}-`, this.watcher);
  }

  /** The desired state of one host with these networks. `more` replaces parts of its projection. */
  desired(host: number, networks: readonly LabNetwork[], more: Partial<Projection> = {}): Desired {
    return buildDesired(...this.inputs(host, networks, more));
  }

  /** What that state follows from. */
  inputs(
    host: number,
    networks: readonly LabNetwork[],
    more: Partial<Projection> = {},
  ): [Projection, LocalEndpoint[]] {
    const attachments: LocalEndpoint[] = [];
    const projected = networks.map((network, place) => {
      const networkId = id(`network ${network.name}`);
      const subnet = `10.64.${place}`;
      const endpoints = network.endpoints.map((endpoint) => {
        const endpointId = id(`${network.name} ${endpoint.number}`);
        const target = endpoint.target ??
          (endpoint.workload === undefined
            ? null
            : { kind: "path" as const, path: this.path(endpoint.workload) });
        if (endpoint.host === host && target !== null) {
          const interfaceName = endpoint.interfaceName ?? "eth0";
          const { isContainer = false } = endpoint;
          attachments.push({ endpointId, networkId, target, interfaceName, isContainer });
        }
        return {
          id: endpointId,
          name: endpoint.name ?? null,
          aliases: endpoint.aliases ?? [],
          ports: endpoint.ports ?? [],
          ip: `${subnet}.${endpoint.number}`,
          mac: `02:00:0a:40:0${place}:${endpoint.number.toString(16).padStart(2, "0")}`,
          nodeId: nodeOf(endpoint.host),
          vtepAddress: `192.0.2.${endpoint.host}`,
        };
      }).sort(by("id"));
      return {
        id: networkId,
        name: network.name,
        vni: network.vni ?? 4096 + place,
        subnet: `${subnet}.0/24`,
        mtuBytes: network.mtuBytes ?? 1450,
        unguardedNodes: (network.unguarded ?? []).map(nodeOf),
        internal: network.internal ?? true,
        port: network.encryption === undefined
          ? network.port ?? 19_999
          : slotPort(network.encryption.slot, FIRST_PORT),
        encryption: this.#encryption(network),
        endpoints,
        ...(network.subnet6 && { subnet6: network.subnet6 }),
        ...(network.multicast && { multicast: network.multicast }),
        ...(network.rules && { rules: network.rules }),
        ...(network.kubernetes && { kubernetes: network.kubernetes }),
        ...(network.routes && {
          routes: network.routes.map(({ via, ...route }) => (
            { ...route, endpointId: id(`${network.name} ${via}`) }
          )),
        }),
      };
    });
    const lans = networks.flatMap(({ routes = [] }) => routes).filter(({ isPods }) => !isPods)
      .map(({ prefix }) => prefix);
    const ranges = networks.flatMap(({ kubernetes }) => kubernetes ?? []);
    const here = projected.filter(({ endpoints }) =>
      endpoints.some(({ nodeId }) => nodeId === nodeOf(host))
    );
    const retained = projected.flatMap(({ id, port, encryption, endpoints }) => {
      const left = encryption?.holders.find(({ nodeId, state }) =>
        nodeId === nodeOf(host) && state === "left"
      );
      if (encryption === null || left === undefined || endpoints === undefined) return [];
      const peers = encryption.holders.filter((holder) => holder !== left);
      const epochs = encryption.epochs.map(({ epoch }) => epoch);
      return [{ id, slot: encryption.slot, port, epochs, peers }];
    });
    const installed = networks.flatMap(({ name, encryption }) =>
      encryption === undefined ? [] : [{
        networkId: id(`network ${name}`),
        members: this.hosts.map((number) => ({
          nodeId: nodeOf(number),
          epochs: encryption.receives?.get(number) ?? encryption.epochs,
          upTo: 1_000,
        })).sort(by("nodeId")),
      }]
    );
    const projection: Projection = {
      v: 2,
      clusterId: id("cluster"),
      incarnation: id("incarnation"),
      generation: 0,
      addressPool: "10.64.0.0/11",
      subnets: [
        ...projected.map(({ subnet }) => subnet),
        ...ranges.map(({ podRange }) => podRange),
        ...lans,
      ],
      ...(lans.length > 0 && { lans }),
      ...(ranges.length > 0 && { serviceRanges: ranges.map(({ serviceRange }) => serviceRange) }),
      plainVxlanPort: 19_999,
      node: {
        id: nodeOf(host),
        index: host,
        vtepAddress: `192.0.2.${host}`,
        bootKey: encodeBase64url(this.ring(host).committed),
      },
      networks: here,
      ingress: [],
      ingressHosts: [],
      retained,
      installed,
      goneUpTo: 0,
      digest: "",
      ...more,
    };
    return [projection, attachments];
  }

  #encryption({ name, encryption, endpoints }: LabNetwork): ProjectedEncryption | null {
    if (encryption === undefined) return null;
    const { slot, epochs, left = [] } = encryption;
    const attached = new Set(endpoints.map(({ host }) => host));
    const holders = [...new Set([...attached, ...left])].map((host) => ({
      nodeId: nodeOf(host),
      index: host,
      vtepAddress: `192.0.2.${host}`,
      bootKey: encodeBase64url(this.ring(host).committed),
      revision: this.ring(host).revision,
      state: attached.has(host) ? "attached" as const : "left" as const,
    })).sort(by("nodeId"));
    return {
      slot,
      holders,
      upTo: Math.max(0, ...holders.map(({ revision }) => revision)),
      epochs: epochs.map((epoch) => ({
        epoch,
        secret: encodeBase64url(digest(`secret ${name} ${epoch}`)),
      })),
    };
  }

  /** Applies these networks on the hosts, one after the other, without a problem. */
  async apply(hosts: readonly number[], networks: readonly LabNetwork[]): Promise<void> {
    for (const host of hosts) {
      const reconciler = this.reconciler(host);
      reconciler.setDesired(this.desired(host, networks));
      const { problems } = await reconciler.settled();
      assert.deepEqual(problems, []);
    }
  }

  /** Runs a command in a workload, a host or a sandbox. */
  in(namespace: string, command: string): Promise<string> {
    return run(`ip netns exec ${namespace} ${command}`);
  }

  async reaches(workload: string, address: string): Promise<boolean> {
    const ping = `ping -q -c 1 -W 2 ${address}`;
    return (await attempt(`ip netns exec ${this.workload(workload)} ${ping}`)).success;
  }

  /**
   * Captures on a host's underlay while `action` runs, and until a packet matches `last`. So all earlier packets are
   * captured.
   */
  async capture(
    host: number,
    filter: string,
    last: RegExp,
    action: () => Promise<void>,
  ): Promise<string> {
    // tcpdump does not recognise VXLAN by this port. With its default size of packets, its buffer would lose a burst.
    const tcpdump = "tcpdump --immediate-mode -l -n -s 2048 -i under0 -T vxlan";
    const process = new Deno.Command("ip", {
      args: ["netns", "exec", this.host(host), ...tcpdump.split(" "), filter],
      stdin: "null",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    const [errors, packets] = [process.stderr, process.stdout].map((stream) => stream.getReader());
    assert.ok(errors !== undefined && packets !== undefined);
    try {
      await readUntil(errors, /listening on/);
      await action();
      return await readUntil(packets, last);
    } finally {
      process.kill("SIGKILL");
      await Promise.all([errors.cancel(), packets.cancel(), process.status]);
    }
  }

  async #build(hosts: number): Promise<void> {
    const underlay = `${this.prefix}-underlay`;
    // With snooping, the bridge would send its own packets.
    const bridge = "bridge0 up type bridge mcast_snooping 0";
    await run(`ip netns add ${underlay}; ip -n ${underlay} link add ${bridge}`);
    for (let number = 1; number <= hosts; number++) {
      const host = this.host(number);
      await run(
        `ip netns add ${host}; ip -n ${host} link set lo up
        ip link add under0 netns ${host} type veth peer name port${number} netns ${underlay}
        ip -n ${underlay} link set port${number} master bridge0 up
        ip -n ${host} address add 192.0.2.${number}/24 dev under0
        ip -n ${host} link set under0 up`,
      );
    }
  }

  async #tearDown(): Promise<void> {
    for (const reconciler of this.#reconcilers.values()) await reconciler.close();
    await this.watcher.close();
    await run(
      `for name in $(ip netns | cut -d ' ' -f 1 | grep '^${this.prefix}-'); do
        ip netns delete $name
      done`,
    );
  }
}

/** Runs a shell script. @throws when it fails */
export async function run(script: string): Promise<string> {
  const { success, output } = await attempt(script);
  assert.ok(success, `${script}: ${output}`);
  return output;
}

/** Runs a shell script, which may fail. `output` has both of its outputs. */
export async function attempt(script: string): Promise<{ success: boolean; output: string }> {
  const command = new Deno.Command("sh", { args: ["-ec", script], stdin: "null" });
  const { success, stdout, stderr } = await command.output();
  const decoder = new TextDecoder();
  return { success, output: decoder.decode(stdout) + decoder.decode(stderr) };
}

/** Waits for a condition. */
export async function until(what: string, condition: () => Promise<boolean>): Promise<void> {
  const end = performance.now() + 20_000;
  while (!await condition()) {
    assert.ok(performance.now() < end, `waited in vain: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

async function readUntil(
  reader: ReadableStreamDefaultReader<Uint8Array>,
  last: RegExp,
): Promise<string> {
  const decoder = new TextDecoder();
  let text = "";
  while (!last.test(text)) {
    const { value } = await reader.read();
    assert.ok(value, `tcpdump ended too soon: ${text}`);
    text += decoder.decode(value);
  }
  return text;
}

/** Needs: root, the kernel's vxlan, bridge and veth, and `ip`, `bridge`, `ping`. */
export function overlayTest(name: string, hosts: number, test: (lab: Lab) => Promise<void>): void {
  Deno.test({
    name: `overlay: ${name}`,
    sanitizeOps: true,
    sanitizeResources: true,
    fn: () => Lab.run(hosts, test),
  });
}

/** A network with two workloads on the first host and one on the second. */
export const SHOP: LabNetwork = {
  name: "shop",
  endpoints: [
    { host: 1, number: 2, workload: "web" },
    { host: 1, number: 3, workload: "cart" },
    { host: 2, number: 4, workload: "store" },
  ],
};

/** Makes {@linkcode SHOP} and its workloads. */
export async function startShop(lab: Lab): Promise<void> {
  for (const workload of ["web", "cart", "store"]) await lab.addWorkload(workload);
  await lab.apply([1, 2], [SHOP]);
}
