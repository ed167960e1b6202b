/** Chains of other programs that deny by an unconditional rule instead of their policy, as in Oracle's cloud images. */
import { type Connection, dumpOutlines, type ForwardChain } from "../../lib/netlink/mod.ts";

/** The first rule of a chain that drops or rejects everything. */
export interface Denial {
  readonly handle: bigint;
  /** The tool that manages the chain. */
  readonly tool: "iptables" | "nft";
  /** The handles of the rules after it, which no packet reaches. */
  readonly shadowed: readonly bigint[];
}

/** Packets that an administrator can admit, as a match of each tool. */
export type Admission = Readonly<Record<Denial["tool"], string>> & {
  readonly hook: "input" | "forward";
};

/** Null if the chain has no such rule. */
export function readDenial(connection: Connection, { table, name }: ForwardChain): Denial | null {
  const rules = connection.dump(dumpOutlines(table, name));
  const at = rules.findIndex(({ deniesAll }) => deniesAll);
  const denial = rules[at];
  if (denial === undefined) return null;
  const isOfIptables = table.family !== "inet" && /^(INPUT|FORWARD)$/.test(name) &&
    /^(filter|mangle|security)$/.test(table.name) && !rules.some(({ isNative }) => isNative);
  return {
    handle: denial.handle,
    tool: isOfIptables ? "iptables" : "nft",
    shadowed: rules.slice(at + 1).map(({ handle }) => handle),
  };
}

/** The command that admits these packets at the top of a chain. */
export function admitCommand(
  { table, name }: ForwardChain,
  { tool }: Denial,
  admission: Admission,
): string {
  if (tool === "nft") {
    return `nft insert rule ${table.family} ${table.name} ${name} ${admission.nft} accept`;
  }
  const program = table.family === "ip6" ? "ip6tables" : "iptables";
  const option = table.name === "filter" ? "" : ` -t ${table.name}`;
  return `${program}${option} -I ${name} ${admission.iptables} -j ACCEPT`;
}

/** All packets from or to a link. The comment tells the rule from the agent's own, which it deletes when they are not needed. */
export function admitLink(hook: Admission["hook"], side: "i" | "o", link: string): Admission {
  return {
    hook,
    iptables: `-${side} ${link} -m comment --comment overlay`,
    nft: `${side}ifname ${link}`,
  };
}
