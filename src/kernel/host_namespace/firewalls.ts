/**
 * Chains of other programs that drop what the host forwards: those of Docker, ufw or an administrator. A packet that our
 * own table accepts still has to pass them. So a chain that drops by default gets rules that accept the packets of the agent's links.
 * One that denies by its last rule gets only those for egress.
 */
import type { Clock, IpFamily } from "../../base/mod.ts";
import {
  type Connection,
  deleteForwardRule,
  dumpForwardChains,
  dumpForwardRules,
  dumpJumps,
  dumpNftCounters,
  type ForwardChain,
  type ForwardRule,
  insertForwardRule,
  type InstalledForwardRule,
  NetlinkError,
  type Request,
} from "../../lib/netlink/mod.ts";
import { HOST, type Host, type Step } from "../access/mod.ts";
import { admitCommand, admitLink, type Denial, readDenial } from "./denials.ts";
import { boundDrops, DropCount } from "./drop_count.ts";
import { FIREWALLD, Firewalld } from "./firewalld.ts";
import { type FirewallWish, planWishes } from "./plan_openings.ts";
import { HOST_TABLES } from "./plan_table.ts";
import { countersOf, type HostFeature, type HostShare, type WatchedConnections } from "./share.ts";
import type { ObservedHost } from "./ways_out.ts";

/** Begins the names of all tables that the agent has in the host's namespace. */
export const OWN_TABLES = "agent_";

/** The chain in which Docker expects the host's own rules, such as the bans of fail2ban. */
const USER_CHAIN = "DOCKER-USER";

/** How long dropped connections are remembered after the last one. */
const REMEMBERED_MS = 60_000;

/** What one feature needs of other firewalls, in one family. */
export interface Opener {
  readonly family: IpFamily;
  readonly feature: HostFeature;
  /** Null: it needs nothing any more. */
  readonly share: HostShare | null;
  /** Its links that may have rules now or from earlier. */
  readonly links: readonly string[];
}

/** A chain of a different program. */
interface ForeignChain extends ForwardChain {
  readonly wish: FirewallWish;
  /** Those of its rules that accept the agent's packets. */
  readonly accepting: readonly InstalledForwardRule[];
  /** The handles of its rules up to the jump to {@linkcode USER_CHAIN}, which the agent's rules follow. Empty: it has no such jump. */
  readonly leading: readonly bigint[];
  /** Null also if the agent's rules go first in this chain, and so precede any such rule. */
  readonly denial: Denial | null;
}

/** The losses of one {@linkcode Opener}. */
interface Drops {
  readonly count: DropCount;
  /** By counter: the number of arrivals when none had been dropped. An equal number needs no further reading. */
  readonly settled: Map<string, bigint>;
  /** By counter: what had arrived and passed in each direction at this agent's first reading. */
  readonly first: Map<string, Readonly<Record<"arrivals" | "passes", readonly bigint[]>>>;
  /** The counters with a direction in which connections have arrived since then, and none has passed. */
  readonly shut: Set<string>;
  lastAtMs: number;
  /** Whether the drops since the last reading have a cause that is gone. */
  isMended: boolean;
  /** What to say while drops are recent. */
  alarm: string | null;
}

/** The firewalls of other programs on a host. */
export class Firewalls {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #host: Pick<Host, "readHostNetFile" | "runFirewallCmd">;
  /** By the name of the link. */
  readonly #firewalld = new Map<string, Firewalld>();
  /** Tables that only their owner may change. */
  readonly #closedTables = new Set<string>();
  /** By feature and family. */
  readonly #drops = new Map<string, Drops>();

  constructor(
    clock: Pick<Clock, "monotonicMs">,
    host: Pick<Host, "readHostNetFile" | "runFirewallCmd">,
  ) {
    this.#clock = clock;
    this.#host = host;
  }

  /** Whether firewalld is being asked about this link. */
  isBusy(link: string): boolean {
    return this.#firewalld.get(link)?.isBusy ?? false;
  }

  /** Says whose rules have dropped connections within the last minute, and what to do; null: there were none. */
  alarmOf(opener: Opener): string | null {
    const { isMended, lastAtMs, alarm } = this.#dropsOf(opener);
    const isRecent = !isMended && this.#clock.monotonicMs() - lastAtMs < REMEMBERED_MS;
    return isRecent && !opener.links.some((link) => this.isBusy(link)) ? alarm : null;
  }

  /** Reads the chains, and finds what to change in them. */
  plan(connection: Connection, opener: Opener, host: ObservedHost): readonly Step[] {
    const { family, share, links } = opener;
    const wishes = planWishes(family, share?.openings, links, host);
    const chains = wishes.flatMap((wish) =>
      connection.dump(dumpForwardChains(wish.hook, wish.families))
        .filter(({ table }) => !table.name.startsWith(OWN_TABLES))
        .map((chain) => (
          {
            ...chain,
            wish,
            accepting: connection.dump(dumpForwardRules(chain, wish.known)),
            leading: wish.position === "first" && chain.drops
              ? leadingRulesOf(connection, chain)
              : [],
            denial: wish.position === "first" && chain.drops ? null : readDenial(connection, chain),
          }
        ))
    );
    const changes = chains.flatMap((chain): Step[] => {
      const { name } = chain.table;
      // While firewalld reloads, it has one more table.
      const isClosed = name.startsWith(FIREWALLD.name) || this.#closedTables.has(name);
      const requests = isClosed ? [] : planChain(chain);
      const run = () => this.#change(connection, opener, name, requests);
      const lines = requests.map((request) => request.describe());
      return requests.length === 0 ? [] : [{ where: HOST, lines, run }];
    });
    const legacy = this.#host.readHostNetFile(`${HOST_TABLES[family].family}_tables_names`);
    this.#dropsOf(opener).alarm = changes.length === 0 && share?.watched
      ? describeDrops(
        opener,
        share.watched,
        chains,
        /^filter$/m.test(legacy ?? "") ? wishes : [],
        this.#dropsOf(opener),
      )
      : null;
    // firewalld serves both families.
    const trusted = linksOf(share);
    const asked = (family === 6 ? [] : links).flatMap((link) =>
      this.#firewalldFor(link).plan(connection, trusted.includes(link) ? "open" : "close")
    );
    return [...changes, ...asked];
  }

  /** Reads the counters of our table. @returns whether connections were dropped since then @throws {NetlinkError} */
  count(connection: Connection, opener: Opener): boolean {
    const read = (chain: string) =>
      connection.dump(dumpNftCounters(HOST_TABLES[opener.family], chain)).flat().map((
        { packets },
      ) => packets);
    const total = (counts: readonly bigint[]): bigint => counts.reduce((sum, one) => sum + one, 0n);
    const drops = this.#dropsOf(opener);
    const sum = { atLeast: 0n, atMost: 0n };
    for (const { name, isAllOrNothing } of opener.share?.watched?.counted ?? []) {
      const [before, after] = countersOf(name);
      const arrivals = read(before);
      const arrived = total(arrivals);
      if (arrived === drops.settled.get(name)) continue;
      const passes = read(after);
      const passed = total(passes);
      const first = drops.first.getOrInsert(name, { arrivals, passes });
      const isShut = passes.some((count, at) =>
        count === first.passes[at] && arrivals[at] !== first.arrivals[at]
      );
      if (isShut) drops.shut.add(name);
      else drops.shut.delete(name);
      if (passed === arrived) drops.settled.set(name, arrived);
      else drops.settled.delete(name);
      if (isAllOrNothing && passed > 0n) continue;
      const { atLeast, atMost } = boundDrops(arrived, passed, total(read(before)));
      sum.atLeast += atLeast;
      sum.atMost += atMost;
    }
    if (drops.isMended) drops.count.dismiss(sum);
    const isNew = drops.count.note(sum);
    if (drops.isMended) drops.lastAtMs = -Infinity;
    else if (isNew) drops.lastAtMs = this.#clock.monotonicMs();
    drops.isMended = false;
    return isNew;
  }

  async #change(
    connection: Connection,
    opener: Opener,
    table: string,
    requests: readonly Request[],
  ): Promise<void> {
    try {
      await connection.transactOffThread(requests);
    } catch (error) {
      if (!(error instanceof NetlinkError) || error.code !== "EPERM") throw error;
      // If the table drops connections, the alarm says so.
      this.#closedTables.add(table);
    }
    this.#dropsOf(opener).isMended = true;
    this.count(connection, opener);
  }

  #dropsOf({ feature, family }: Opener): Drops {
    const key = `${feature} ${family}`;
    const drops = this.#drops.get(key) ??
      {
        count: new DropCount(),
        settled: new Map(),
        first: new Map(),
        shut: new Set<string>(),
        lastAtMs: -Infinity,
        isMended: false,
        alarm: null,
      };
    this.#drops.set(key, drops);
    return drops;
  }

  #firewalldFor(link: string): Firewalld {
    const firewalld = this.#firewalld.get(link) ??
      new Firewalld(this.#host, this.#clock, link, () => {
        for (const drops of this.#drops.values()) drops.isMended = true;
      });
    this.#firewalld.set(link, firewalld);
    return firewalld;
  }
}

/** The links for which a share wants openings. */
export function linksOf(share: HostShare | null | undefined): readonly string[] {
  return [...new Set([...share?.openings?.input ?? [], ...share?.openings?.forward ?? []])];
}

function leadingRulesOf(connection: Connection, chain: ForwardChain): readonly bigint[] {
  const rules = connection.dump(dumpJumps(chain, USER_CHAIN));
  return rules.slice(0, rules.findIndex(({ isJump }) => isJump) + 1).map(({ handle }) => handle);
}

function planChain(chain: ForeignChain): readonly Request[] {
  const denial = chain.drops ? null : chain.denial;
  const wanted = chain.drops ? chain.wish.wanted : (chain.wish.beforeDenial ?? [])
    .filter(({ replies }) => denial !== null && (replies ?? denial.tool) === denial.tool);
  const isIn = (rules: readonly ForwardRule[], { from, to, replies }: ForwardRule) =>
    rules.some((rule) => rule.from === from && rule.to === to && rule.replies === replies);
  const kept = chain.accepting.filter((rule) =>
    isIn(wanted, rule) && !chain.leading.includes(rule.handle)
  );
  const after = chain.leading.at(-1);
  // Rules that a later denial has shadowed stay where they are: someone has closed the chain on purpose.
  const place = denial !== null
    ? { before: denial.handle }
    : after === undefined
    ? chain.wish.position
    : { after };
  return [
    ...chain.accepting.filter((rule) => !kept.includes(rule))
      .map((rule) => deleteForwardRule(chain, rule)),
    ...wanted.filter((rule) => !isIn(kept, rule))
      .map((rule) => insertForwardRule(chain, rule, place)),
  ];
}

/**
 * Says which chains may have dropped connections, and what to do. Those that begin with our rules have not.
 *
 * @param ofLegacy the wishes that iptables-legacy may stand against
 */
function describeDrops(
  { family, share }: Opener,
  { where, firewalldRemedy, admissions }: WatchedConnections,
  chains: readonly ForeignChain[],
  ofLegacy: readonly FirewallWish[],
  { shut }: Pick<Drops, "shut">,
): string | null {
  const others = chains.filter(({ accepting, wish, denial }) =>
    accepting.length === 0 || wish.position === "last" || denial !== null
  );
  const legacy = `${HOST_TABLES[family].family}tables-legacy`;
  const names = new Set([
    ...others.map(({ table, name }) => `chain ${name} of table ${table.family} ${table.name}`),
    ...ofLegacy.map(({ hook }) => `chain ${hook.toUpperCase()} of ${legacy}`),
  ]);
  if (names.size === 0 && chains.some(({ leading }) => leading.length === 1)) {
    // Only the user's own chain can have dropped them. A ban of some clients is no fault.
    if (shut.size === 0) return null;
    names.add(`chain ${USER_CHAIN}`);
  }
  const culprits = names.size > 0 ? [...names].join(" or ") : "another program's rules";
  const links = linksOf(share);
  const traffic = links.length === 0 ? "them" : `traffic to and from ${links.join(" and ")}`;
  const commands = others.flatMap((chain) => {
    const { denial, accepting, wish } = chain;
    if (denial === null) return [];
    // The gateway's command adds only its published ports to the agent's own rules.
    const admitsEgress = accepting.some(({ handle }) => !denial.shadowed.includes(handle));
    const needed = wish.position === "first" && !admitsEgress
      ? links.flatMap((link) => [admitLink("forward", "i", link), admitLink("forward", "o", link)])
      : admissions.filter(({ hook }) => hook === wish.hook);
    return needed.map((one) => `\`${admitCommand(chain, denial, one)}\``);
  });
  const how = commands.length === 0
    ? ""
    : `. A rule there denies everything, so run ${commands.join(" and ")}`;
  const remedy = others.some(({ table }) => table.name === FIREWALLD.name)
    ? `run: ${firewalldRemedy}`
    : `configure ${culprits} to accept ${traffic}${how}`;
  return `this host's firewall drops connections ${where}: ${remedy}`;
}
