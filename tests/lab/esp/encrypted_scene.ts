/**
 * Encrypted networks of a real cluster, under observation from the first packet to the last: nothing readable
 * passes between the hosts, and no key is used twice. Every host has a listener for ACQUIRE.
 *
 * @module
 */
import assert from "node:assert/strict";
import type {
  EncryptionView,
  NetworkRequest,
  NetworkView,
} from "../../../src/protocol/schema/mod.ts";
import { Cluster, type ClusterHost, withHosts, type Workload } from "../cluster/cluster.ts";
import { waitFor } from "../cluster/wait.ts";
import type { TestLab } from "../hosts.ts";
import { UdpPair } from "../traffic/udp_pair.ts";
import { UnderlayWatch } from "../traffic/underlay_watch.ts";
import { KeyLedger } from "./key_ledger.ts";

/** A network, and one workload on each of some hosts. */
export interface EncryptedNetwork {
  readonly view: NetworkView;
  readonly encryption: EncryptionView;
  readonly workloads: readonly Workload[];
}

/** Deno's checks for open operations and resources. */
export const sanitized = { sanitizeOps: true, sanitizeResources: true };

/** Maximum time until a pair that needs a new key has one. It takes about 300 ms on an idle machine. */
export const REKEY_MS = 10_000;

export class EncryptedScene {
  readonly lab: TestLab;
  readonly cluster: Cluster;
  readonly watch: UnderlayWatch;
  readonly ledger: KeyLedger;

  /** Hosts of the cluster, perhaps not all. */
  readonly hosts: readonly ClusterHost[];

  private constructor(
    { lab, cluster, watch, ledger }: Pick<EncryptedScene, "lab" | "cluster" | "watch" | "ledger">,
    hosts: readonly ClusterHost[],
  ) {
    this.hosts = hosts;
    this.lab = lab;
    this.cluster = cluster;
    this.watch = watch;
    this.ledger = ledger;
  }

  /**
   * Runs a test on a cluster. It must cause ESP packets. It must not cause packets in the clear, unless it has
   * `plain` networks or sends `forged` packets. No key may be used twice.
   */
  static run(
    count: number,
    test: (scene: EncryptedScene) => Promise<void>,
    { plain = false, forged = false, managers = 1, prepare }: {
      readonly plain?: boolean;
      readonly forged?: boolean;
      readonly managers?: number;
      /** Called before any agent starts. */
      readonly prepare?: (hosts: readonly ClusterHost[]) => Promise<void>;
    } = {},
  ): Promise<void> {
    return withHosts(count, async (lab, hosts) => {
      const watch = await UnderlayWatch.start(lab, { plain });
      const ledger = new KeyLedger();
      try {
        for (const host of hosts) await ledger.watch(host.lab);
        await prepare?.(hosts);
        const cluster = await Cluster.form(hosts, { managers });
        // A joining host is tested by UDP in the clear. There is no network yet.
        const from = await watch.mark();
        await test(new EncryptedScene({ lab, cluster, watch, ledger }, hosts));
        if (!forged) await watch.assertEspOnly({ from, atLeast: 10 });
        await watch.stop();
        assert(await ledger.close() > 0, "there were keys");
      } finally {
        // Harmless if it is closed already. An earlier error is the one to report.
        await ledger.close().catch(() => {});
      }
    });
  }

  /** The same scene with only the first hosts. */
  first(count: number): EncryptedScene {
    return new EncryptedScene(this, this.hosts.slice(0, count));
  }

  get manager(): ClusterHost {
    return this.cluster.manager;
  }

  /** Makes an encrypted network with a workload on each of these hosts, all pairs of which reach each other. */
  async add(
    name: string,
    hosts: readonly ClusterHost[] = this.hosts,
    more: Partial<NetworkRequest> = {},
  ): Promise<EncryptedNetwork> {
    const made = await this.manager.createNetwork(name, { encrypted: true, ...more });
    const workloads = await Promise.all(
      hosts.map((host) => host.addWorkload(`${name}-${host.name}`, [name])),
    );
    await acquaint(workloads);
    const view = await this.view(name);
    const { encryption } = view;
    assert(encryption !== null && made.encrypted);
    for (const [near, far] of pairs(workloads)) {
      using udp = new UdpPair(near, far);
      await udp.getsThrough();
    }
    return { view, encryption, workloads };
  }

  view(name: string): Promise<NetworkView> {
    return this.manager.socket.get<NetworkView>(`/v1/networks/${name}`);
  }

  /** The live epochs, newest first. */
  async epochs(name: string): Promise<readonly number[]> {
    return (await this.view(name)).encryption?.epochs.map(({ epoch }) => epoch) ?? [];
  }

  /** Begins an epoch without waiting for the hosts. Returns its number. */
  async rotate(name: string): Promise<number> {
    const view = await this.manager.socket.post<NetworkView>(`/v1/networks/${name}/rotate`, {});
    return view.encryption?.epochs[0]?.epoch ?? assert.fail("a network that rotates has epochs");
  }

  /** Waits until only the newest epoch is needed. */
  async settled(name: string): Promise<void> {
    await waitFor(`all members of ${name} to use only its newest epoch`, async () => {
      return (await this.epochs(name)).length === 1;
    });
  }

  /** Waits until the agent has nothing to change in the host's kernel. */
  async repaired(host: ClusterHost): Promise<void> {
    await waitFor(`the plan of ${host.name} to be empty`, async () => {
      const plan = await host.plan();
      if (plan.length > 0) throw new Error(plan.join("\n"));
      return true;
    });
  }

  /** Stops the agents during `action`, so that they notice its effects only afterwards. */
  async whileStopped(hosts: readonly ClusterHost[], action: () => Promise<void>): Promise<void> {
    const signal = (name: string) =>
      Promise.all(hosts.map((host) => host.lab.exec("kill", `-${name}`, `${host.agentPid()}`)));
    await signal("STOP");
    try {
      await action();
    } finally {
      await signal("CONT");
    }
  }
}

/**
 * Tells each workload the MAC addresses of the others. So it keeps sending when the network is broken. Otherwise
 * it would wait for an answer to ARP.
 */
export async function acquaint(workloads: readonly Workload[]): Promise<void> {
  await Promise.all(workloads.map((own) => {
    const others = workloads.filter((other) => other !== own);
    if (others.length === 0) return;
    const entries = others.map(({ ip, mac }) =>
      `neigh replace ${ip} lladdr ${mac} dev eth0 nud permanent`
    );
    return own.sh(`ip -batch - <<BATCH\n${entries.join("\n")}\nBATCH`);
  }));
}

/** Every ordered pair. */
export function* pairs<T>(items: readonly T[]): Generator<readonly [T, T]> {
  for (const from of items) for (const to of items) if (from !== to) yield [from, to];
}

/** The item at this index, which must exist. */
export function at<T>(items: readonly T[], index: number): T {
  return items[index] ?? assert.fail(`there is an item ${index}`);
}
