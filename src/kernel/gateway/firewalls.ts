/**
 * Chains of other programs that drop what the host forwards: those of Docker, ufw or an administrator. A packet that our
 * own table accepts still has to pass them. So a chain that drops by default gets rules that accept the packets of the agent's links.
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
  type NftFamily,
  type NftTableId,
  type Request,
} from "../../lib/netlink/mod.ts";
import type { Host } from "../access/mod.ts";
import { FIREWALLD, Firewalld } from "./firewalld.ts";
import { HOST_LINK } from "./names.ts";
import { type CounterPair, COUNTERS, TABLE } from "./tables.ts";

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
  readonly wish: FirewallWish;
  /** Those of its rules that accept the agent's packets. */
  readonly accepting: readonly InstalledForwardRule[];
}

/** What the chains at one hook should accept. */
export interface FirewallWish {
  readonly hook: "input" | "forward";
  /** Of the chains' tables. Absent: those that see IPv4. */
  readonly families?: readonly NftFamily[];
  /** Where in a chain new rules go. */
  readonly place: "first" | "last";
  /** All rules that may be there from the agent. */
  readonly known: readonly ForwardRule[];
  /** Those of them that a chain needs if it drops by default. */
  readonly wanted: readonly ForwardRule[];
}

/** The connections that are watched. */
export interface WatchedConnections {
  /** The agent's table that counts them. */
  readonly table: NftTableId;
  readonly counters: readonly CounterPair[];
  /** The alarm. `culprits` names the chains that may have dropped them. */
  describe(culprits: string, among: { readonly isFirewalld: boolean }): string;
}

const OF_GATEWAY: WatchedConnections = {
  table: TABLE,
  counters: [COUNTERS],
  describe(culprits, { isFirewalld }) {
    const remedy = isFirewalld
      ? `run: firewall-cmd --permanent --zone=trusted --add-interface=${HOST_LINK} && firewall-cmd --reload`
      : `let ${culprits} accept what comes from ${HOST_LINK} and what goes there`;
    return `this host's firewall drops connections between workloads and the outside: ${remedy}`;
  },
};

/**
 * Our own table decides what may go to the gateway. From there, only the ways to other hosts are opened.
 *
 * @param aim `open`: the gateway's packets should pass; `close`: there is no gateway
 */
export function gatewayWish(waysOut: readonly string[], aim: "open" | "close"): FirewallWish {
  const known = [{ to: HOST_LINK }, ...waysOut.map((name) => ({ from: HOST_LINK, to: name }))];
  return { hook: "forward", place: "first", known, wanted: aim === "open" ? known : [] };
}

/**
 * The same for IPv6. A table of the family `inet` has most of its rules from {@linkcode gatewayWish}.
 *
 * @param links names of all the host's interfaces, of which one may have been a way out before
 * @param withIpv4 those of them that have an IPv4 address
 */
export function ipv6Wishes(
  { links, withIpv4, waysOut }: Readonly<
    Record<"links" | "withIpv4" | "waysOut", readonly string[]>
  >,
  aim: "open" | "close",
): readonly FirewallWish[] {
  const wish = { ...gatewayWish(waysOut, aim), known: gatewayWish(links, aim).known };
  const isOwn = ({ from, to = "" }: ForwardRule) => from !== undefined && !withIpv4.includes(to);
  return [
    { ...wish, families: ["ip6"] },
    {
      ...wish,
      families: ["inet"],
      known: wish.known.filter(isOwn),
      wanted: wish.wanted.filter(isOwn),
    },
  ];
}

/** How long dropped connections are remembered after the last one. */
const REMEMBERED_MS = 60_000;

/** The firewalls of other programs on a host. */
export class Firewalls {
  /** By the name of the link. */
  #firewalld = new Map<string, Firewalld>();
  /** The same for IPv6, once it is needed. */
  #ipv6: Firewalls | null = null;
  readonly #watched: WatchedConnections;
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #host: Pick<Host, "readHostNetFile" | "runFirewallCmd">;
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
    watched: WatchedConnections = OF_GATEWAY,
  ) {
    this.#clock = clock;
    this.#host = host;
    this.#watched = watched;
  }

  /** Watches the same connections in IPv6. firewalld serves both families. */
  forIpv6(): Firewalls {
    const table = { ...this.#watched.table, family: "ip6" } as const;
    this.#ipv6 = new Firewalls(this.#clock, this.#host, { ...this.#watched, table });
    this.#ipv6.#firewalld = this.#firewalld;
    return this.#ipv6;
  }

  /** firewalld, for questions about this link. */
  firewalldFor(link: string): Firewalld {
    const firewalld = this.#firewalld.get(link) ??
      new Firewalld(this.#host, this.#clock, link, () => {
        this.#isMended = true;
        if (this.#ipv6 !== null) this.#ipv6.#isMended = true;
      });
    this.#firewalld.set(link, firewalld);
    return firewalld;
  }

  /** Says whose rules have dropped connections within the last minute, and what to do; null: there were none. */
  get alarm(): string | null {
    const isBusy = this.#firewalld.values().some((one) => one.isBusy);
    return this.#areDropsRecent && !isBusy ? this.#alarm : null;
  }

  /** Reads the chains, and finds what to change in them. */
  look(connection: Connection, wishes: readonly FirewallWish[]): readonly ForeignChange[] {
    const chains = wishes.flatMap((wish) =>
      connection.dump(dumpForwardChains(wish.hook, wish.families))
        .filter(({ table }) => !table.name.startsWith(OWN_TABLES))
        .map((chain) => (
          { ...chain, wish, accepting: connection.dump(dumpForwardRules(chain, wish.known)) }
        ))
    );
    const changes = chains
      // While firewalld reloads, it has one more table.
      .filter(({ table: { name } }) =>
        !name.startsWith(FIREWALLD.name) && !this.#closedTables.has(name)
      )
      .map(planChain)
      .filter(({ requests }) => requests.length > 0);
    const isLegacy = /^filter$/m.test(
      this.#host.readHostNetFile(`${this.#watched.table.family}_tables_names`) ?? "",
    );
    this.#alarm = changes.length === 0
      ? describeDrops(this.#watched, chains, isLegacy ? wishes : [])
      : null;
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
    const { table, counters } = this.#watched;
    const read = (chain: string) =>
      connection.dump(dumpNftCounters(table, chain)).flat()
        .reduce((sum, { packets }) => sum + packets, 0n);
    const dropped = counters.reduce((sum, { before, after, isAllOrNothing }) => {
      // In this order, a packet that comes in between counts as passed.
      const [arrived, passed] = [read(before), read(after)];
      return isAllOrNothing && passed > 0n ? sum : sum + arrived - passed;
    }, 0n);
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

function planChain(chain: ForeignChain): ForeignChange {
  const wanted = chain.drops ? chain.wish.wanted : [];
  const isIn = (rules: readonly ForwardRule[], { from, to }: ForwardRule) =>
    rules.some((rule) => rule.from === from && rule.to === to);
  const requests = [
    ...chain.accepting.filter((rule) => !isIn(wanted, rule))
      .map((rule) => deleteForwardRule(chain, rule)),
    ...wanted.filter((rule) => !isIn(chain.accepting, rule))
      .map((rule) => insertForwardRule(chain, rule, chain.wish.place)),
  ];
  return { table: chain.table.name, requests };
}

/**
 * Says which chains may have dropped connections, and what to do. Those that begin with our rules have not.
 *
 * @param ofLegacy the wishes that iptables-legacy may stand against
 */
function describeDrops(
  watched: WatchedConnections,
  chains: readonly ForeignChain[],
  ofLegacy: readonly FirewallWish[],
): string {
  const others = chains.filter(({ accepting, wish }) =>
    accepting.length === 0 || wish.place === "last"
  );
  const names = [
    ...others.map(({ table, name }) => `chain ${name} of table ${table.family} ${table.name}`),
    ...ofLegacy.map(({ hook }) =>
      `chain ${hook.toUpperCase()} of ${watched.table.family}tables-legacy`
    ),
  ];
  const culprits = names.length > 0
    ? [...new Set(names)].join(" or ")
    : "the rules of a different program";
  const isFirewalld = others.some(({ table }) => table.name === FIREWALLD.name);
  return watched.describe(culprits, { isFirewalld });
}
