/**
 * Virtual IPs. A network with services has a balancer on each of its hosts: a namespace with two links to the bridge.
 *
 * ```
 * client ─ bridge ─ lbfront ═ agent_lb_NETWORK ═ lbback ─ bridge ─ replica
 *        to the virtual IP     translates                to the replica; rules judge this
 * ```
 *
 * Translation in the sandbox itself would need `br_netfilter` or `nf_conntrack_bridge`, and would put every connection of the
 * network into conntrack. Rules would see the virtual IP in place of the replica.
 *
 * `steering_table.ts` hands frames to the balancer, `balancer_table.ts` chooses the replica, and `plan.ts` has the links.
 */
import { type Id, messageOf, type Slicer } from "../../base/mod.ts";
import { Connection, deleteLink, deleteNftTable, hasNftTable } from "../../lib/netlink/mod.ts";
import type { DrainOrder, KnownFault, ReplicaUse } from "../../model/mod.ts";
import { createOwned, findTableLack, type Host, type Namespace, readMark } from "../access/mod.ts";
import type { LiveSandbox, Sandboxes } from "../networks/mod.ts";
import {
  type DesiredBalancer,
  familiesOf,
  type KernelPart,
  type Round,
  SANDBOX_PREFIX,
  sandboxName,
} from "../round/mod.ts";
import { type BalancerSupport, balancerTable } from "./balancer_table.ts";
import { LiveBalancer } from "./live_balancer.ts";
import { BACK, BALANCER_MARK, BALANCER_PREFIX, FRONT } from "./names.ts";
import { STEERING_TABLE, steeringTable } from "./steering_table.ts";

/** What a {@linkcode ServicesPart} works with. */
export interface ServicesPartOptions {
  readonly host: Host;
  readonly sandboxes: Sandboxes;
  readonly slicer: Slicer;
  readonly names: { useVirtualIps?(isPossible: boolean): void } | null;
  /** Has the next round look at a sandbox, and begins that round. */
  readonly onNews: (name: string) => void;
}

/** A balancer whose tables have every kind of rule. */
const SAMPLE: DesiredBalancer = {
  subnet: "192.0.2.0/24",
  mtuBytes: 1500,
  ownIp: "192.0.2.1",
  frontMac: "02:00:00:00:00:01",
  backMac: "02:00:00:00:00:02",
  services: [{
    ip: "192.0.2.3",
    mac: "02:00:00:00:00:03",
    ports: [],
    replicas: [],
    shares: [["192.0.2.4"]],
    isIpv4Only: true,
  }],
  clients: [],
  routes: [],
};

/** The balancers of this host. It comes after the rules, which let their frames pass, and before the endpoints. */
export class ServicesPart implements KernelPart {
  readonly #options: ServicesPartOptions;
  readonly #balancers = new Map<LiveSandbox, LiveBalancer>();
  /** Names of the sandboxes that have a balancer, or remains of one. */
  readonly #used = new Set<string>();
  /** A text says what the kernel lacks. Null: not tried yet. */
  #support: BalancerSupport | string | null = null;
  #hasServices = false;

  constructor(options: ServicesPartOptions) {
    this.#options = options;
  }

  readAgain(): void {
    for (const balancer of this.#balancers.values()) balancer.readAgain();
  }

  poll(): readonly string[] {
    return [...this.#balancers].flatMap(([{ name }, { isNamed }]) => isNamed ? [] : name);
  }

  look({ full }: Round): Promise<void> {
    for (const name of full ? this.#options.host.listNamed() : []) {
      if (name.startsWith(BALANCER_PREFIX)) {
        this.#used.add(sandboxName(name.slice(BALANCER_PREFIX.length)));
      }
    }
    return Promise.resolve();
  }

  async plan(round: Round): Promise<readonly string[]> {
    const lines = this.#unwanted(round).map((name) => `${balancerName(name)}: delete the balancer`);
    for (const [name, { balancer: wanted }] of round.wanted.networks) {
      if (wanted === undefined || typeof this.#support === "string") continue;
      const live = this.#options.sandboxes.get(name);
      const balancer = live && this.#balancers.get(live);
      if (balancer && this.#support) lines.push(...await balancer.plan(wanted, this.#support));
      else lines.push(`${balancerName(name)}: make the balancer`);
    }
    return lines;
  }

  async apply(round: Round): Promise<void> {
    const { sandboxes, names } = this.#options;
    for (const [live, balancer] of this.#balancers) {
      if (sandboxes.get(live.name) !== live || !balancer.isNamed) this.#forget(live);
    }
    for (const name of this.#unwanted(round)) {
      await this.#attempt(name, round, () => this.#remove(name, round));
    }
    this.#hasServices = round.desired.networks.some(({ balancer }) => balancer !== undefined);
    if (!this.#hasServices) return;
    // An administrator may have installed a module.
    if (this.#support === null || (round.full && typeof this.#support === "string")) {
      this.#support = await this.#findSupport();
      names?.useVirtualIps?.(typeof this.#support !== "string");
    }
    const support = this.#support;
    if (typeof support === "string") return;
    for (const name of round.names) {
      const [live, network] = [sandboxes.get(name), round.wanted.networks.get(name)];
      const wanted = network?.balancer;
      if (live === null || wanted === undefined || round.problems.isDown(name)) continue;
      await this.#attempt(name, round, () => this.#open(live).set(wanted, support, round));
    }
  }

  faults(): readonly KnownFault[] {
    const support = this.#hasServices ? this.#support : null;
    if (typeof support === "string") {
      return [{ code: "virtual-ips-unavailable", subject: null, arguments: { reason: support } }];
    }
    return support?.hasTimeoutPolicies === false
      ? [{ code: "service-retry-unavailable", subject: null, arguments: {} }]
      : [];
  }

  /** Whether this host's kernel still uses the replica with this IPv4 address. Null: it cannot tell now. */
  async readUse(
    networkId: Id,
    ip: string,
    { resets }: Pick<DrainOrder, "resets"> = {},
  ): Promise<ReplicaUse | null> {
    const [, live] =
      [...this.#balancers].find(([one]) => this.#options.sandboxes.owner(one) === networkId) ?? [];
    if (!live?.installed) return null;
    if (resets) await live.resetConnections(live.installed, ip);
    return {
      isChosen: live.installed.services.some(({ shares }) =>
        shares.some((one) => one.includes(ip))
      ),
      connections: await live.countConnections(live.installed, ip),
    };
  }

  close(): void {
    for (const live of this.#balancers.keys()) this.#forget(live);
  }

  #unwanted({ wanted }: Round): readonly string[] {
    return [...this.#used].filter((name) => wanted.networks.get(name)?.balancer === undefined);
  }

  /** The problem names no network, so that workloads still attach to it. */
  async #attempt(name: string, { problems }: Round, work: () => Promise<void>): Promise<void> {
    const key = balancerName(name);
    if (problems.has(key)) return;
    try {
      await work();
    } catch (error) {
      problems.set(key, `the services of network ${name.slice(SANDBOX_PREFIX.length)}`, [
        messageOf(error),
      ]);
    }
  }

  /** This also has the kernel load its modules, so that a balancer finds the settings of conntrack. */
  async #findSupport(): Promise<BalancerSupport | string> {
    const { host, slicer } = this.#options;
    const namespace = host.createUnnamed();
    const lackFor = (support: BalancerSupport): Promise<string | null> =>
      slicer.offThread(() =>
        findTableLack(host, namespace, [
          steeringTable(SAMPLE),
          ...familiesOf(SAMPLE).map((family) => balancerTable(SAMPLE, family, support)),
        ])
      );
    try {
      if (await lackFor({ hasTimeoutPolicies: true }) === null) return { hasTimeoutPolicies: true };
      return await lackFor({ hasTimeoutPolicies: false }) ?? { hasTimeoutPolicies: false };
    } finally {
      namespace.close();
    }
  }

  #open(sandbox: LiveSandbox): LiveBalancer {
    const known = this.#balancers.get(sandbox);
    if (known !== undefined) return known;
    const { host, slicer, onNews } = this.#options;
    const name = balancerName(sandbox.name);
    const namespace = this.#openOwn(name) ?? createOwned(host, name, BALANCER_MARK);
    this.#used.add(sandbox.name);
    const balancer = new LiveBalancer({
      host,
      slicer,
      sandbox,
      name,
      namespace,
      onNews: () => onNews(sandbox.name),
    });
    this.#balancers.set(sandbox, balancer);
    return balancer;
  }

  /** Null: there is no such namespace, or it is not ours. */
  #openOwn(name: string): Namespace | null {
    const { host } = this.#options;
    const namespace = host.openNamed(name);
    if (namespace === null) return null;
    using opened = new DisposableStack();
    opened.defer(() => namespace.close());
    const connection = new Connection(host.openTransport(namespace));
    try {
      if (readMark(connection) !== BALANCER_MARK) return null;
    } finally {
      connection.close();
    }
    opened.move();
    return namespace;
  }

  /** The steering goes first, so direct connections go on. The name goes last, so the next agent finds what is left. */
  async #remove(name: string, round: Round): Promise<void> {
    const { host, sandboxes, slicer } = this.#options;
    const live = sandboxes.get(name);
    if (live !== null) {
      this.#forget(live);
      const { connection } = live.portTables;
      if (hasNftTable(connection, STEERING_TABLE)) {
        await slicer.offThread(() =>
          connection.transactOffThread([deleteNftTable(STEERING_TABLE)])
        );
      }
      await slicer.offThread(() =>
        live.connection.batchOffThread([FRONT, BACK].map(({ index }) => deleteLink(index)))
      );
    }
    const namespace = this.#openOwn(balancerName(name));
    if (namespace !== null) {
      namespace.close();
      host.deleteNamed(balancerName(name));
      round.note(balancerName(name), 1, []);
    }
    this.#used.delete(name);
  }

  #forget(live: LiveSandbox): void {
    this.#balancers.get(live)?.close();
    this.#balancers.delete(live);
  }
}

function balancerName(sandbox: string): string {
  return BALANCER_PREFIX + sandbox.slice(SANDBOX_PREFIX.length);
}
