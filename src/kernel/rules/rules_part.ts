/**
 * Rules between the workloads of a network. Each host has them in one table in the network's namespace, and judges all
 * packets that its bridge forwards. So the sender's host and the receiver's both decide.
 *
 * `table.ts` shows the table, `lookups.ts` how it finds a rule, and `counts.ts` what it counts.
 */
import { type Id, isSameJson, messageOf, type Slicer } from "../../base/mod.ts";
import { hasNftTable, type Link, type NftElement, setLink } from "../../lib/netlink/mod.ts";
import type { KnownFault, RuleCounts } from "../../model/mod.ts";
import type { Host } from "../access/mod.ts";
import type { GuardSupport } from "../filters/mod.ts";
import {
  type DesiredNetwork,
  type DesiredRules,
  type KernelPart,
  maybePortName,
  portName,
  type Round,
} from "../round/mod.ts";
import type { LiveSandbox, Sandboxes } from "../networks/mod.ts";
import { FAMILIES, type TableForm } from "./forms.ts";
import { formatFullness } from "./fullness.ts";
import { LiveRules } from "./live_rules.ts";
import { RULES_TABLE } from "./table.ts";

/** What a {@linkcode RulesPart} works with. */
export interface RulesPartOptions {
  readonly host: Host;
  readonly sandboxes: Sandboxes;
  readonly slicer: Slicer;
  readonly support: Pick<GuardSupport, "lacks">;
  /** Has the next round look at a sandbox, and begins that round. */
  readonly onNews: (name: string) => void;
}

/** How often settings, the sets of refused connections and the tables of conntrack are looked at. */
const POLLS_PER_LOOK = 10;

/** A sandbox that has a table of rules, or should have one. */
interface Closed {
  readonly network: Pick<DesiredNetwork, "id" | "name">;
  readonly table: LiveRules;
}

/**
 * The tables of this host's networks that are not open. It comes after the sandboxes and before the endpoints, so a port
 * opens only when the table knows its workload. Where the table cannot be made right, all ports go down, unless it
 * would only count.
 */
export class RulesPart implements KernelPart {
  /** Gets the counts of refused connections that a network's table has dropped. */
  onForgotten: ((networkId: Id, elements: readonly NftElement[]) => void) | undefined;
  readonly #options: RulesPartOptions;
  readonly #closed = new Map<LiveSandbox, Closed>();
  /** Sandboxes that are known to have no table. */
  readonly #open = new WeakSet<LiveSandbox>();
  /** The form that this kernel last took. */
  #form: TableForm | null = null;
  #polls = 0;
  #faults: readonly KnownFault[] = [];

  constructor(options: RulesPartOptions) {
    this.#options = options;
  }

  readAgain(): void {
    // No other program can change an owned table.
    for (const { table } of this.#closed.values()) if (!table.form?.owned) table.readAgain();
  }

  poll(): readonly string[] {
    const isDue = ++this.#polls % POLLS_PER_LOOK === 0;
    const names: string[] = [];
    for (const [{ name }, { network, table }] of this.#present()) {
      // Without its settings, no packet reaches a table `inet`.
      if ((isDue || table.form?.family === "inet") && table.hasWrongSettings()) {
        table.readAgain();
        names.push(name);
      }
      if (!isDue) continue;
      table.makeRoom();
      if (this.#noteFullness(network.name, table.readFullness())) names.push(name);
    }
    return names;
  }

  async plan({ names, wanted }: Round): Promise<readonly string[]> {
    const lines: string[] = [];
    for (const name of names) {
      const live = this.#options.sandboxes.get(name);
      const network = wanted.networks.get(name);
      if (network?.rules !== undefined) {
        const table = live === null ? undefined : this.#closed.get(live)?.table;
        if (!await table?.has(network.rules)) {
          lines.push(`${name}: ${formatSetting(network.rules)}`);
        }
      } else if (network !== undefined && live !== null && this.#hasTable(live)) {
        lines.push(`${name}: delete the rules`);
      }
    }
    return lines;
  }

  async apply(round: Round): Promise<void> {
    const { sandboxes } = this.#options;
    this.#present();
    for (const name of round.names) {
      const live = sandboxes.get(name);
      const network = round.wanted.networks.get(name);
      if (live === null || network === undefined) continue;
      if (network.rules === undefined && this.#open.has(live)) continue;
      if (sandboxes.owner(live) !== network.id) continue;
      // A failure is tried again only in a round over everything.
      const wasDown = round.problems.isDown(name);
      if (wasDown && this.#closed.get(live)?.table.form === null && !round.isOverAll) continue;
      try {
        if (network.rules === undefined) await this.#delete(live, network, round);
        else await this.#enforce(live, network, network.rules, round);
      } catch (error) {
        const onlyCounts = network.rules?.defaultAction === "count";
        const isSafe = network.rules === undefined || onlyCounts ||
          this.#closed.get(live)?.table.wasGiven(network.rules);
        const failures = [
          messageOf(error),
          ...await this.#takeDown(live, isSafe ? [] : portsOf(live)),
        ];
        const subject = { networkId: network.id, endpointId: null };
        round.problems.set(name, `network ${network.name}`, failures, subject);
        if (onlyCounts && !wasDown) round.problems.limitToPeers(name);
      }
    }
  }

  faults(): readonly KnownFault[] {
    return this.#faults;
  }

  /** What the kernel has counted on a network; null when it has no table of rules for it. */
  readCounts(networkId: Id): RuleCounts | null {
    const found = this.#present().find(([, { network }]) => network.id === networkId);
    return found?.[1].table.readCounts() ?? null;
  }

  /** The family of a network's table; null when it has none. */
  familyOf(networkId: Id): TableForm["family"] | null {
    const found = this.#closed.values().find(({ network }) => network.id === networkId);
    return found?.table.form?.family ?? null;
  }

  close(): void {
    for (const live of this.#closed.keys()) this.#forget(live);
  }

  async #enforce(
    live: LiveSandbox,
    network: DesiredNetwork,
    rules: DesiredRules,
    round: Round,
  ): Promise<void> {
    const table = this.#tableOf(live, network);
    if (this.#options.support.lacks("senders")) {
      throw new Error(
        "the host's kernel cannot enforce rules, because it cannot check workloads' " +
          "source addresses. Boot a kernel with full nf_tables support (Linux 5.10 or newer)",
      );
    }
    if (table.isRight(rules)) return;
    // A port that could not be deleted must not get the rights of its address's next holder.
    const wanted = new Set(round.wanted.endpoints.get(live.name)?.map(({ id }) => portName(id)));
    const [failure] = await this.#takeDown(
      live,
      portsOf(live).filter(({ name }) => !wanted.has(name)),
    );
    if (failure !== undefined) throw new Error(failure);
    const isRepair = table.wasGiven(rules);
    const isChanged = await table.set(rules, this.#form);
    this.#form = table.form;
    if (isChanged) round.note(live.name, 1, isRepair ? [formatSetting(rules)] : []);
  }

  async #delete(live: LiveSandbox, network: DesiredNetwork, round: Round): Promise<void> {
    if (this.#hasTable(live)) {
      const staysTracked = network.connectionLog !== undefined;
      await this.#tableOf(live, network).delete({ staysTracked });
      round.note(live.name, 1, []);
    }
    this.#forget(live);
    this.#open.add(live);
  }

  /** An earlier agent may have left one. */
  #hasTable({ portTables }: LiveSandbox): boolean {
    return !this.#options.support.lacks("senders") &&
      FAMILIES.some((family) => hasNftTable(portTables.connection, { family, name: RULES_TABLE }));
  }

  /** @returns why a port is still up */
  async #takeDown(live: LiveSandbox, ports: readonly Link[]): Promise<readonly string[]> {
    const requests = ports.filter(({ up }) => up).map(({ index }) => setLink(index, { up: false }));
    if (requests.length === 0) return [];
    const { slicer, sandboxes } = this.#options;
    const results = await slicer.offThread(() => live.connection.batchOffThread(requests));
    live.readLinksAgain();
    await live.look(sandboxes.hostNamespace, () => slicer.pause());
    return results.flatMap((error) =>
      error === null || error.code === "ENODEV" ? [] : error.message
    );
  }

  #tableOf(live: LiveSandbox, { id, name }: DesiredNetwork): LiveRules {
    const { host, slicer, onNews } = this.#options;
    const table = this.#closed.get(live)?.table ??
      new LiveRules({
        host,
        slicer,
        namespace: live.namespace,
        onNews: () => onNews(live.name),
        onForgotten: (elements) => this.onForgotten?.(id, elements),
      });
    this.#closed.set(live, { network: { id, name }, table });
    this.#open.delete(live);
    return table;
  }

  /** Forgets the sandboxes that are gone, whose namespaces our sockets would keep. Returns the others. */
  #present(): readonly (readonly [LiveSandbox, Closed])[] {
    for (const live of this.#closed.keys()) {
      if (this.#options.sandboxes.get(live.name) !== live) this.#forget(live);
    }
    return [...this.#closed];
  }

  #forget(live: LiveSandbox): void {
    const closed = this.#closed.get(live);
    if (closed === undefined) return;
    closed.table.close();
    this.#noteFullness(closed.network.name, 0);
    this.#closed.delete(live);
  }

  /** @returns whether that is news */
  #noteFullness(network: string, percent: number): boolean {
    const share = formatFullness(percent);
    const fault: KnownFault | undefined = share === null
      ? undefined
      : { code: "rules-table-filling", subject: network, arguments: { share } };
    if (isSameJson(fault, this.#faults.find(({ subject }) => subject === network))) return false;
    this.#faults = this.#faults.filter(({ subject }) => subject !== network).concat(fault ?? []);
    return true;
  }
}

function portsOf({ sandbox }: LiveSandbox): readonly Link[] {
  return [...sandbox.links.values()].filter(({ name }) => maybePortName(name));
}

function formatSetting({ rules, defaultAction }: DesiredRules): string {
  return `set the rules: ${rules.length}, and the default ${defaultAction}`;
}
