/**
 * Chains of other programs that drop what the host forwards: those of Docker, ufw or an administrator. A packet that our
 * own table accepts still has to pass them. So a chain that drops by default gets rules that accept the gateway's packets.
 */
import type { Clock } from "../../base/mod.ts";
import {
  type Connection,
  deleteForwardRule,
  dumpForwardChains,
  dumpForwardRules,
  dumpNftCounters,
  type ForwardChain,
  type ForwardRule,
  insertForwardRule,
  type InstalledForwardRule,
  NetlinkError,
  type Request,
} from "../../lib/netlink/mod.ts";
import type { Host } from "../access/mod.ts";
import { FIREWALLD, Firewalld } from "./firewalld.ts";
import { HOST_LINK } from "./names.ts";
import { COUNTERS, TABLE } from "./tables.ts";

/** Begins the names of all tables that the agent has in the host's namespace. */
const OWN_TABLES = "agent_";

/** What to change in a chain of a different program. */
export interface ForeignChange {
  /** Name of its table. */
  readonly table: string;
  readonly requests: readonly Request[];
}

/** A chain of a different program. */
interface ForeignChain extends ForwardChain {
  /** Those of its rules that accept the gateway's packets. */
  readonly accepting: readonly InstalledForwardRule[];
}

/** How long dropped connections are remembered after the last one. */
const REMEMBERED_MS = 60_000;

/** The firewalls of other programs on a host. */
export class Firewalls {
  readonly firewalld: Firewalld;
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #host: Pick<Host, "readHostNetFile">;
  /** Tables that only their owner may change. */
  readonly #closedTables = new Set<string>();
  /** Number of dropped connections at the last reading. */
  #dropped = 0n;
  #lastDropAtMs = -Infinity;
  /** Whether the drops since the last reading have a cause that is gone. */
  #isMended = false;
  #alarm: string | null = null;

  constructor(
    clock: Pick<Clock, "monotonicMs">,
    host: Pick<Host, "readHostNetFile" | "runFirewallCmd">,
  ) {
    this.#clock = clock;
    this.#host = host;
    this.firewalld = new Firewalld(host, clock, () => this.#isMended = true);
  }

  /** Says whose rules have dropped connections within the last minute, and what to do; null: there were none. */
  get alarm(): string | null {
    return this.#areDropsRecent && !this.firewalld.isBusy ? this.#alarm : null;
  }

  /**
   * Reads the chains, and finds what to change in them.
   *
   * @param waysOut interfaces that lead to other hosts
   * @param aim `open`: the gateway's packets should pass; `close`: there is no gateway
   */
  look(
    connection: Connection,
    waysOut: readonly string[],
    aim: "open" | "close",
  ): readonly ForeignChange[] {
    // Our own table decides what may go to the gateway. From there, only the ways to other hosts are opened.
    const rules = [{ to: HOST_LINK }, ...waysOut.map((name) => ({ from: HOST_LINK, to: name }))];
    const chains = connection.dump(dumpForwardChains())
      .filter(({ table }) => !table.name.startsWith(OWN_TABLES))
      .map((chain) => ({ ...chain, accepting: connection.dump(dumpForwardRules(chain, rules)) }));
    const changes = chains
      // While firewalld reloads, it has one more table.
      .filter(({ table: { name } }) =>
        !name.startsWith(FIREWALLD.name) && !this.#closedTables.has(name)
      )
      .map((chain) => planChain(chain, aim === "open" && chain.drops ? rules : []))
      .filter(({ requests }) => requests.length > 0);
    const isLegacy = /^filter$/m.test(this.#host.readHostNetFile("ip_tables_names") ?? "");
    this.#alarm = changes.length === 0 ? describeDrops(chains, isLegacy) : null;
    return changes;
  }

  /** Changes a chain. @throws {NetlinkError} */
  async change(connection: Connection, { table, requests }: ForeignChange): Promise<void> {
    try {
      await connection.transactOffThread(requests);
    } catch (error) {
      if (!(error instanceof NetlinkError) || error.code !== "EPERM") throw error;
      // If the table drops connections, the alarm says so.
      this.#closedTables.add(table);
    }
    this.#isMended = true;
    this.count(connection);
  }

  /** Reads the counters of our table. @returns whether connections were dropped since then @throws {NetlinkError} */
  count(connection: Connection): boolean {
    const read = (chain: string) =>
      connection.dump(dumpNftCounters(TABLE, chain)).flat()
        .reduce((sum, { packets }) => sum + packets, 0n);
    // In this order, a packet that comes in between counts as passed.
    const arrived = read(COUNTERS.before);
    const dropped = arrived - read(COUNTERS.after);
    const isNew = dropped > this.#dropped;
    // A table that was made again counts from zero.
    this.#dropped = dropped;
    if (this.#isMended) this.#lastDropAtMs = -Infinity;
    else if (isNew) this.#lastDropAtMs = this.#clock.monotonicMs();
    this.#isMended = false;
    return isNew;
  }

  get #areDropsRecent(): boolean {
    return !this.#isMended && this.#clock.monotonicMs() - this.#lastDropAtMs < REMEMBERED_MS;
  }
}

function planChain(chain: ForeignChain, wanted: readonly ForwardRule[]): ForeignChange {
  const isIn = (rules: readonly ForwardRule[], { from, to }: ForwardRule) =>
    rules.some((rule) => rule.from === from && rule.to === to);
  const requests = [
    ...chain.accepting.filter((rule) => !isIn(wanted, rule))
      .map((rule) => deleteForwardRule(chain, rule)),
    ...wanted.filter((rule) => !isIn(chain.accepting, rule))
      .map((rule) => insertForwardRule(chain, rule)),
  ];
  return { table: chain.table.name, requests };
}

/** Says which chains may have dropped connections, and what to do. Those with our rules have not. */
function describeDrops(chains: readonly ForeignChain[], isLegacy: boolean): string {
  const others = chains.filter(({ accepting }) => accepting.length === 0);
  const names = others.map(({ table, name }) =>
    `chain ${name} of table ${table.family} ${table.name}`
  );
  if (isLegacy) names.push("chain FORWARD of iptables-legacy");
  const found = names.length > 0 ? names.join(" or ") : "the rules of a different program";
  const remedy = others.some(({ table }) => table.name === FIREWALLD.name)
    ? `run: firewall-cmd --permanent --zone=trusted --add-interface=${HOST_LINK} && firewall-cmd --reload`
    : `let ${found} accept what comes from ${HOST_LINK} and what goes there`;
  return `this host's firewall drops connections between workloads and the outside: ${remedy}`;
}
