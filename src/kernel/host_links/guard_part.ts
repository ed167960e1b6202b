import { messageOf } from "../../base/mod.ts";
import { type Connection, deleteLink, type Link, type NftTable } from "../../lib/netlink/mod.ts";
import { HostTable, type HostTableOptions } from "../filters/host_table.ts";
import type { SubnetGuard } from "../filters/subnet_guard.ts";
import { forwardingOf, HOST_LINK_TABLE } from "../gateway/mod.ts";
import { isHostLink } from "../access/mod.ts";
import type { DesiredEndpoint, DesiredNetwork } from "../round/desired.ts";
import type { KernelPart, Round } from "../round/kernel_part.ts";
import { type FoundHost, readFoundHost } from "./found.ts";
import { ARP_TABLE, planArpTable } from "./plan_arp.ts";
import { IPV6_TABLE, planIpv6Table } from "./plan_ipv6_table.ts";
import { planHostTable } from "./plan_table.ts";
import { HostWatch } from "./watch.ts";

/** What the parts of the host's links work with. */
export interface HostLinkOptions extends HostTableOptions {
  /** An rtnetlink connection in the host's namespace. */
  readonly connection: Connection;
  /** What the host closes, as found in this round; null: that has failed. */
  readonly subnets: { readonly guard: SubnetGuard | null };
  /** The same of IPv6. */
  readonly subnets6: { readonly guard: SubnetGuard | null };
}

/** All that the table depends on, beside the host's interfaces. */
interface Aim {
  /** What is desired. */
  readonly text: string;
  readonly guard: SubnetGuard | null;
}

const TITLE = "the guard of the host's interfaces";

/** Key of this part's problem. */
const PROBLEM = "host links";

/** Keeps the table of the host's links right, and takes away each link that it does not guard. It comes before the links. */
export class HostGuardPart implements KernelPart {
  /** The part that keeps the table of `plan_arp.ts`. */
  readonly arpTable: HostTable;
  readonly #options: HostLinkOptions;
  readonly #table: HostTable;
  readonly #ipv6Table: HostTable;
  readonly #watch: HostWatch;
  #wantedTable: NftTable | null = null;
  #wantedIpv6Table: NftTable | null = null;
  #readFor: Aim | null = null;
  /** What the links were last completed for; null: something is left to do. */
  #completed: Aim | null = null;
  #opened: readonly string[] | null = null;
  #isStanding = false;
  #found: FoundHost | null = null;
  #isRepair = false;
  #failure: string | null = null;

  constructor(options: HostLinkOptions) {
    this.#options = options;
    this.#watch = new HostWatch(options);
    this.#table = new HostTable({
      table: HOST_LINK_TABLE,
      title: TITLE,
      build: () => this.#wantedTable,
      guards: ({ target }) => target.kind === "host",
    }, options);
    this.#ipv6Table = new HostTable({
      table: IPV6_TABLE,
      title: `${TITLE} for IPv6`,
      build: () => this.#wantedIpv6Table,
      guards: ({ target, ip6 }) => target.kind === "host" && (target.hasPods || ip6 !== undefined),
    }, options);
    this.arpTable = new HostTable({
      table: ARP_TABLE,
      title: "the filter of ARP for the host's interfaces",
      build: ({ hostLinks }) =>
        hostLinks === undefined || options.support.lacks("arp") ? null : planArpTable(hostLinks),
      guards: () => false,
    }, options);
  }

  /** What this round has read; null: nothing has changed, or there is nothing to do. */
  get found(): FoundHost | null {
    return this.#found;
  }

  /** Whether the same was desired before, so that changes are repairs. */
  get isRepair(): boolean {
    return this.#isRepair;
  }

  get hasWork(): boolean {
    return this.#watch.isStale ||
      this.#failure === null && this.#tables.some(({ hasWork }) => hasWork);
  }

  /** Whether the kernel has the table for the desired links. */
  get isStanding(): boolean {
    return this.#isStanding;
  }

  /** Why the endpoint must not be attached; null when it may. No operator can allow a host's link without its guard. */
  refusal(endpoint: DesiredEndpoint, network: DesiredNetwork): string | null {
    if (endpoint.target.kind !== "host") return null;
    const { support } = this.#options;
    if (support.lacks("members") || support.lacks("senders")) {
      return "the host's kernel cannot guard an interface of the host. Boot a kernel with all of nf_tables (Linux 5.10 or newer)";
    }
    return this.#failure ?? this.#table.refusal(endpoint, network) ??
      this.#ipv6Table.refusal(endpoint, network);
  }

  readAgain(): void {
    this.#watch.readAgain();
    for (const table of this.#tables) table.readAgain();
  }

  poll(): readonly string[] {
    this.#watch.poll();
    return [];
  }

  look({ desired, problems }: Round): Promise<void> {
    const { hostLinks: links = [], gateway: { vxlanPorts } } = desired;
    const guard = links.length === 0 ? null : this.#options.subnets.guard;
    const open6 = this.#options.subnets6.guard?.open ?? [];
    const text = links.length === 0 ? "" : JSON.stringify([links, vxlanPorts, `${open6}`]);
    this.#isRepair = this.#completed?.text === text;
    if (this.#isRepair && this.#completed?.guard === guard && !this.hasWork) {
      return Promise.resolve();
    }
    // The host's own routes have changed, and ours follow.
    this.#isRepair &&= `${this.#completed?.guard?.open}` === `${guard?.open}`;
    this.#completed = null;
    this.#readFor = { text, guard };
    try {
      this.#watch.begin(links.length === 0 ? "rest" : "watch");
      if (links.length > 0 && guard === null) throw new Error("the host's routes cannot be read");
      const question = { links, guard, openedBefore: this.#opened };
      this.#found = readFoundHost(this.#options, () => this.#table.connection, question);
      this.#opened = this.#found?.opened ?? null;
      const opened = this.#opened ?? [];
      this.#wantedTable = guard && planHostTable({ links, guard, vxlanPorts, opened });
      this.#wantedIpv6Table = planIpv6Table(links, vxlanPorts, open6);
      this.#failure = null;
      if (this.#found === null) this.noteCompleted();
    } catch (error) {
      this.#failure = messageOf(error);
    }
    for (const table of this.#tables) {
      if (this.#isRepair) table.readAgain();
      else table.rebuild();
    }
    problems.set(PROBLEM, TITLE, this.#failure === null ? [] : [this.#failure]);
    return Promise.resolve();
  }

  async plan(round: Round): Promise<readonly string[]> {
    return [
      ...this.#surplus(round).map(({ name }) => `host: link delete ${name}`),
      ...(this.#found?.closed ?? []).map((name) => `host: sysctl ${forwardingOf(name)}=0`),
      ...await this.#table.plan(round),
      ...await this.#ipv6Table.plan(round),
    ];
  }

  /** First goes all that the new table would not guard. After a failure, the former table stays. */
  async apply(round: Round): Promise<void> {
    if (this.#failure !== null) return;
    const { host, namespace } = this.#options;
    try {
      await this.#delete(this.#surplus(round), round);
      for (const name of this.#found?.closed ?? []) {
        host.writeSysctl(namespace, forwardingOf(name), "0");
      }
      for (const table of this.#tables) {
        await table.apply(round);
        await table.sweep(round);
      }
      const { endpoints, networks } = round.desired;
      const guarded = this.#wantedTable === null
        ? []
        : endpoints.filter((endpoint) =>
          endpoint.target.kind === "host" &&
          networks.some((one) =>
            one.id === endpoint.networkId && this.refusal(endpoint, one) === null
          )
        );
      this.#isStanding = guarded.length > 0;
      await this.#delete(
        this.#present.filter(({ name }) => !guarded.some((one) => one.interfaceName === name)),
        round,
      );
    } catch (error) {
      this.#failure = messageOf(error);
      round.problems.set(PROBLEM, TITLE, [this.#failure]);
    }
  }

  /** The links have all that this round has found missing. Without this call, the next round reads again. */
  noteCompleted(): void {
    if (this.#failure !== null) return;
    this.#completed = this.#readFor;
    this.#watch.keepSettings(this.#found?.settingNames ?? []);
  }

  /** Nothing is left of former links, also not in other programs' firewalls. */
  noteCleared(): void {
    this.#opened = null;
  }

  endRound(): void {
    this.#found = null;
  }

  close(): void {
    this.#watch.close();
    for (const table of this.#tables) table.close();
  }

  get #tables(): readonly HostTable[] {
    return [this.#table, this.#ipv6Table];
  }

  get #present(): readonly Link[] {
    return this.#found?.links.filter(isHostLink) ?? [];
  }

  #surplus({ desired: { hostLinks = [] } }: Round): readonly Link[] {
    return this.#present.filter((link) => !hostLinks.some(({ name }) => name === link.name));
  }

  async #delete(links: readonly Link[], round: Round): Promise<void> {
    if (links.length === 0) return;
    const { connection, slicer } = this.#options;
    const requests = links.map(({ index }) => deleteLink(index));
    for (const error of await slicer.offThread(() => connection.batchOffThread(requests))) {
      if (error !== null && error.code !== "ENODEV") throw error;
    }
    round.note("host", links.length, []);
  }
}
