import { isSameJson, type Slicer } from "../../base/mod.ts";
import {
  Connection,
  deleteFlow,
  dumpAddresses,
  dumpFlows,
  dumpLinks,
  dumpMarkRules,
  dumpNeighbours,
  dumpRoutes,
  type Flow,
  type FlowFilter,
  IPPROTO,
  type NftTable,
  RTNLGRP_IPV4_IFADDR,
  RTNLGRP_IPV4_ROUTE,
  RTNLGRP_LINK,
} from "../../lib/netlink/mod.ts";
import {
  applySteps,
  byIndex,
  formatStep,
  hasName,
  type Host,
  KeptNamespace,
  KeptTables,
  type Namespace,
  type OpenNamespace,
  type Step,
  type StepLog,
} from "../access/mod.ts";
import type { LiveSandbox } from "../networks/mod.ts";
import { type BalancerSupport, balancerTable } from "./balancer_table.ts";
import { challengesFor } from "./challenge.ts";
import { type DesiredBalancer, familiesOf } from "../round/mod.ts";
import { type Answerers, answerersOf, isStale, mayHaveStale } from "./flows.ts";
import { SERVICES_TABLE } from "./names.ts";
import { BALANCER_SETTINGS, type ObservedBalancer, planLinks, planRouting } from "./plan.ts";
import { STEERING_TABLE, steeringTable } from "./steering_table.ts";

/** What a {@linkcode LiveBalancer} works with. */
export interface LiveBalancerOptions {
  readonly host: Host;
  readonly slicer: Slicer;
  readonly sandbox: LiveSandbox;
  readonly name: string;
  /** The balancer takes it over. */
  readonly namespace: Namespace;
  /** Called when a different program may have changed something. */
  readonly onNews: () => void;
}

/** One network's balancer in the kernel. */
export class LiveBalancer {
  readonly #options: LiveBalancerOptions;
  readonly #own: OpenNamespace;
  readonly #routing: KeptNamespace;
  readonly #tables: KeptTables;
  readonly #steering: KeptTables;
  /** By family and protocol, as of the last look at conntrack. */
  readonly #answerers = new Map<string, Answerers>();
  #installed: DesiredBalancer | null = null;
  /** False while a change is under way, and after one has failed. */
  #isComplete = false;
  #observed: ObservedBalancer | null = null;

  constructor(options: LiveBalancerOptions) {
    const { host, namespace, sandbox, slicer } = this.#options = options;
    this.#own = { namespace, connection: new Connection(host.openTransport(namespace)) };
    this.#routing = new KeptNamespace({ ...options, ...this.#own }, {
      groups: [RTNLGRP_LINK, RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV4_ROUTE],
      isNews: () => true,
    });
    const own = (["ip", "ip6"] as const).map((family) => ({ family, name: SERVICES_TABLE }));
    const onNews = (): void => {
      this.#routing.readAgain();
      options.onNews();
    };
    const ofBoth = { host, slicer, onNews };
    this.#tables = new KeptTables(own, { ...ofBoth, namespace });
    this.#steering = new KeptTables([STEERING_TABLE], { ...ofBoth, namespace: sandbox.namespace });
  }

  /** What the kernel was last given in full; null before that. */
  get installed(): DesiredBalancer | null {
    return this.#installed;
  }

  /** Whether its namespace still has its name. */
  get isNamed(): boolean {
    const { host, namespace, name } = this.#options;
    return hasName(host, namespace, name);
  }

  /** Has the next change begin with a look at the kernel. */
  readAgain(): void {
    for (const one of [this.#routing, this.#tables, this.#steering]) one.readAgain();
  }

  /** What {@linkcode set} would do, one line for each operation. */
  async plan(wanted: DesiredBalancer, support: BalancerSupport): Promise<readonly string[]> {
    const observed = this.#observe(wanted);
    return [
      ...this.#planLinks(wanted, observed),
      ...await this.#planRest(wanted, observed, support),
    ].flatMap(formatStep);
  }

  /** Makes the kernel right. @throws when it is not right afterwards */
  async set(wanted: DesiredBalancer, support: BalancerSupport, log: StepLog): Promise<void> {
    const isRepair = this.#isComplete && isSameJson(wanted, this.#installed);
    const isKnown = !this.#routing.isStale;
    // The sandbox hears of changes of its ports itself.
    if (
      isRepair && isKnown && this.#observed && this.#planLinks(wanted, this.#observed).length === 0
    ) return;
    const { host, slicer, sandbox, name } = this.#options;
    const apply = async (steps: readonly Step[]): Promise<void> => {
      const failure = await applySteps(
        steps,
        { host, slicer, open: (where) => where === name ? this.#own : sandbox },
        ({ where, lines }) => log.note(where, lines.length, isRepair ? lines.slice(0, 1) : []),
      );
      if (failure !== null) throw new Error(failure);
    };
    this.#isComplete = false;
    this.#routing.watch();
    this.#routing.begin("");
    this.#observed = this.#observe(wanted);
    const links = this.#planLinks(wanted, this.#observed);
    if (links.length > 0) {
      await apply(links).finally(() => sandbox.readAgain());
      this.#observed = this.#observe(wanted);
    }
    await apply(await this.#planRest(wanted, this.#observed, support));
    await this.#forgetStaleFlows(wanted);
    this.#installed = wanted;
    this.#isComplete = true;
  }

  /**
   * Number of open TCP connections that this balancer has passed to the replica with this IPv4 address. An unanswered SYN for a
   * virtual IP counts, because its repetition goes to the same replica.
   */
  async countConnections(balancer: DesiredBalancer, ip: string): Promise<number> {
    const { host, namespace, slicer } = this.#options;
    // A round may be in the middle of a dump on the tables' socket.
    const connection = new Connection(host.openNftTransport(namespace));
    try {
      let count = 0;
      for (const { version: family, addressOf } of familiesOf(balancer)) {
        const address = addressOf(ip);
        const flows = await connection.dumpInParts(
          dumpFlows({
            family,
            protocol: IPPROTO.tcp,
            isOpen: true,
            isServed: true,
            isAnswered: true,
            orTranslated: true,
          }),
          () => slicer.pause(),
        );
        count += flows.filter(({ answeredBy }) => answeredBy.equals(address)).length;
      }
      return count;
    } finally {
      connection.close();
    }
  }

  /** Resets the TCP connections that a virtual IP has led to the replica with this IPv4 address. */
  async resetConnections(balancer: DesiredBalancer, ip: string): Promise<void> {
    const { host, namespace } = this.#options;
    const connection = new Connection(host.openNftTransport(namespace));
    try {
      for (const { version: family, addressOf } of familiesOf(balancer)) {
        const address = addressOf(ip);
        await this.#forget(
          connection,
          { family, protocol: IPPROTO.tcp },
          ({ destination, answeredBy }) =>
            answeredBy.equals(address) && !destination.equals(address),
        );
      }
    } finally {
      connection.close();
    }
  }

  /** The kernel goes on. */
  close(): void {
    for (
      const one of [
        this.#routing,
        this.#tables,
        this.#steering,
        this.#own.connection,
        this.#own.namespace,
      ]
    ) one.close();
  }

  #observe(wanted: DesiredBalancer): ObservedBalancer {
    const { connection } = this.#own;
    const families = familiesOf(wanted).map(({ version }) => version);
    return {
      links: byIndex(connection.dump(dumpLinks())),
      addresses: families.flatMap((family) => connection.dump(dumpAddresses({ family }))),
      neighbours: families.flatMap((family) => connection.dump(dumpNeighbours({ family }))),
      routes: families.flatMap((family) =>
        connection.dump(dumpRoutes({ family, type: "unicast" }))
      ),
      rules: families.flatMap((family) => connection.dump(dumpMarkRules(family))),
      settings: this.#routing.readSettings(BALANCER_SETTINGS.map(([name]) => name)),
    };
  }

  #planLinks(wanted: DesiredBalancer, observed: ObservedBalancer): readonly Step[] {
    const { sandbox, name, namespace: { fd } } = this.#options;
    return planLinks(
      wanted,
      { sandbox: sandbox.name, balancer: name, fd },
      sandbox.sandbox,
      observed,
    );
  }

  /** A replica's answers are steered before it is chosen. A new service is translated before it is steered, or it would refuse clients. */
  async #planRest(
    wanted: DesiredBalancer,
    observed: ObservedBalancer,
    support: BalancerSupport,
  ): Promise<readonly Step[]> {
    const { sandbox, name } = this.#options;
    const steering = await this.#planTable(sandbox.name, this.#steering, steeringTable(wanted));
    const tables: Step[] = [];
    for (const family of familiesOf(wanted)) {
      tables.push(
        ...await this.#planTable(name, this.#tables, balancerTable(wanted, family, support)),
      );
    }
    const known = new Set(observed.addresses.map(({ address }) => `${address}`));
    const hasNewService = wanted.services.some(({ ip }) => !known.has(ip));
    return [
      ...planRouting(wanted, name, observed),
      ...(hasNewService ? [...tables, ...steering] : [...steering, ...tables]),
    ];
  }

  async #planTable(
    where: string,
    kept: KeptTables,
    table: NftTable,
  ): Promise<readonly Step[]> {
    if ((await kept.plan([table], [table])).length === 0) return [];
    const run = async (): Promise<void> => void await kept.set([table], [table]);
    return [{ where, lines: [`set table ${table.family} ${table.name}`], run }];
  }

  async #reset(forgotten: readonly Flow[]): Promise<void> {
    const { host, namespace, slicer } = this.#options;
    for (const flow of forgotten) {
      try {
        host.sendTcp(namespace, { from: flow.destination, to: flow.source }, challengesFor(flow));
      } catch {
        // The client is gone, or its next packet gets the reset.
      }
      await slicer.pause();
    }
  }

  async #forgetStaleFlows(wanted: DesiredBalancer): Promise<void> {
    for (const family of familiesOf(wanted)) {
      for (const protocol of ["udp", "tcp"] as const) {
        const [key, answerers] = [`${protocol}${family.version}`, answerersOf(family, protocol)];
        if (mayHaveStale(this.#answerers.get(key) ?? new Map(), answerers)) {
          await this.#forget(this.#tables.connection, {
            family: family.version,
            protocol: IPPROTO[protocol],
          }, (flow) => isStale(flow, answerers));
        }
        this.#answerers.set(key, answerers);
      }
    }
  }

  async #forget(
    connection: Connection,
    kind: FlowFilter,
    isUnwanted: (flow: Flow) => boolean,
  ): Promise<void> {
    const { slicer } = this.#options;
    const findStale = async (filter: FlowFilter): Promise<Flow[]> => {
      const asked = dumpFlows({ ...filter, isOpen: true });
      const flows = await connection.dumpInParts(asked, () => slicer.pause());
      return flows.filter(isUnwanted);
    };
    const stale = await findStale(kind);
    if (stale.length === 0) return;
    // A client that still connects would take the SYN of a reset for its answer. It gets a different replica.
    const toReset = kind.protocol === IPPROTO.tcp
      ? await findStale({ ...kind, isAnswered: true })
      : [];
    // A flow that has ended meanwhile is no failure.
    await slicer.offThread(() => connection.batchOffThread(stale.map(deleteFlow)));
    await this.#reset(toReset);
  }
}
