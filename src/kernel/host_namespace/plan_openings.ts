/** The rules that the agent's links need in other programs' chains. Our own table has decided before them. Pure. */
import type { IpFamily } from "../../base/mod.ts";
import type { ForwardRule, NftFamily } from "../../lib/netlink/mod.ts";
import { GATEWAY_LINK, POD_BRIDGE } from "../access/mod.ts";
import type { HostShare } from "./share.ts";
import type { ObservedHost } from "./ways_out.ts";

/** What the chains at one hook should accept. */
export interface FirewallWish {
  readonly hook: "input" | "forward";
  /** Of the chains' tables. Absent: those that see IPv4. */
  readonly families?: readonly NftFamily[];
  /** Where in a chain new rules go. */
  readonly position: "first" | "last";
  /** All rules that may be there from the agent. */
  readonly known: readonly ForwardRule[];
  /** Those of them that a chain needs if it drops by default. */
  readonly wanted: readonly ForwardRule[];
  /**
   * The rules to insert before a rule that denies everything, in a chain whose policy accepts. Such a rule is more deliberate
   * than a policy, so they admit only egress. Replies are listed in both forms.
   */
  readonly beforeDenial?: readonly ForwardRule[];
}

/**
 * The wishes of one feature. The rules of a host's interface come last in a chain, so that the administrator's own rules and
 * those of network policies still count.
 *
 * @param known its links that may have rules now or from earlier
 */
export function planWishes(
  family: IpFamily,
  openings: HostShare["openings"],
  known: readonly string[],
  { links, waysOut, withIpv4 }: ObservedHost,
): readonly FirewallWish[] {
  const { input = [], forward = [] } = openings ?? {};
  // A feature without links opens nothing. It only needs to know which chains may drop packets for its ports.
  if (known.length === 0) {
    return [{
      hook: "input",
      families: [family === 4 ? "ip" : "ip6", "inet"],
      position: "last",
      known: [],
      wanted: [],
    }];
  }
  const isGateway = known.includes(GATEWAY_LINK);
  const position = isGateway ? "first" : "last";
  const formerWaysOut = family === 4 ? waysOut : [...links.values()].map(({ name }) => name);
  const replies: readonly ForwardRule[] = isGateway
    ? [{ to: GATEWAY_LINK, replies: "iptables" }, { to: GATEWAY_LINK, replies: "nft" }]
    : [];
  const egress = forward.includes(GATEWAY_LINK)
    ? [...waysOut.map((to) => ({ from: GATEWAY_LINK, to })), ...replies]
    : [];
  const passing = {
    hook: "forward",
    position,
    known: [...known.flatMap((name) => passingRules(name, formerWaysOut)), ...replies],
    wanted: forward.flatMap((name) => passingRules(name, waysOut)),
    beforeDenial: egress,
  } satisfies FirewallWish;
  if (family === 6) {
    // A table of the family `inet` has most of its rules from the wish of IPv4.
    const own = (rules: readonly ForwardRule[]) =>
      rules.filter(({ from, to = "" }) => from !== undefined && !withIpv4.includes(to));
    return [
      { ...passing, families: ["ip6"] },
      {
        ...passing,
        families: ["inet"],
        known: own(passing.known),
        wanted: own(passing.wanted),
        beforeDenial: own(egress),
      },
    ];
  }
  if (isGateway) return [passing];
  const incoming = (names: readonly string[]) => names.map((from) => ({ from }));
  return [{ hook: "input", position, known: incoming(known), wanted: incoming(input) }, passing];
}

/** Workloads and pods get only the ways to other hosts, and not those to the bridges of Docker, which these chains protect. */
function passingRules(name: string, waysOut: readonly string[]): readonly ForwardRule[] {
  return name === GATEWAY_LINK || name === POD_BRIDGE
    ? [{ to: name }, ...waysOut.map((to) => ({ from: name, to }))]
    : [{ to: name }, { from: name }];
}
