import { AttributeWriter } from "../attribute_writer.ts";
import { NLM_F_ACK, NLM_F_APPEND, NLM_F_CREATE, NLM_F_REQUEST } from "../constants.ts";
import type { Request } from "../request.ts";
import * as c from "./constants.ts";
import { addNftElements } from "./element.ts";
import { describeTable, encodeNfgenmsg, type NftTableId } from "./nfgenmsg.ts";
import { type NftRule, type NftVerdict, VERDICTS, writeRule } from "./rule.ts";
import { createSet, type NftSet } from "./set.ts";
import { createTimeoutPolicy, type NftTimeoutPolicy } from "../conntrack/timeout_policy.ts";

/**
 * Where in the packet's path a chain is evaluated. A bridge has hooks of the same names. `ingress`, for tables of the
 * family `netdev`, is where an interface has received a packet, before anything else is done with it.
 */
export type NftHook = "ingress" | "prerouting" | "input" | "forward" | "output" | "postrouting";

/** `enum nf_inet_hooks`, `enum nf_br_hooks`, `enum nf_dev_hooks`. */
const HOOKS: Readonly<Record<NftHook, number>> = {
  ingress: 0,
  prerouting: 0,
  input: 1,
  forward: 2,
  output: 3,
  postrouting: 4,
};

/** `NF_ARP_IN`, `NF_ARP_OUT`. */
const ARP_HOOKS: Readonly<Partial<Record<NftHook, number>>> = { input: 0, output: 1 };

/** A list of rules. */
export type NftChain = NftBaseChain | NftRegularChain;

/** Rules that are evaluated at a hook. */
export interface NftBaseChain {
  /** Its name in the table. */
  readonly name: string;
  /** Where in the packet's path it is evaluated. */
  readonly hook: NftHook;
  /** The interface whose packets it sees, for `ingress` only. Before Linux 6.16 the interface has to exist. */
  readonly device?: string;
  /** Order of the chains at a hook, the lowest first. A verdict `accept` ends only the chain that gives it. */
  readonly priority: number;
  /**
   * By default `filter`: evaluated for every packet. `nat`: for the first packet of each connection. `route`: a packet
   * whose address has changed is routed again.
   */
  readonly type?: "filter" | "nat" | "route";
  /** What becomes of a packet that no rule accepts or drops; by default it is accepted. */
  readonly policy?: NftVerdict;
  /** In their order. */
  readonly rules: readonly NftRule[];
}

/** Rules that are evaluated when a rule jumps to them. */
export interface NftRegularChain {
  /** Its name in the table. */
  readonly name: string;
  /** Tells it from a {@linkcode NftBaseChain}. */
  readonly hook?: undefined;
  /** In their order. */
  readonly rules: readonly NftRule[];
}

/** A table with all its content. */
export interface NftTable extends NftTableId {
  /** The kernel deletes it with the socket that has made it, and lets no other socket change it. Since Linux 5.13. */
  readonly owned?: true;
  /** An owned table outlasts its socket. Then every socket can change it, or become its owner. Since Linux 6.9. */
  readonly persists?: true;
  /** Those that its rules name. They are made with the table, and never compared. */
  readonly timeoutPolicies?: readonly NftTimeoutPolicy[];
  /** Sets that its rules look up. */
  readonly sets: readonly NftSet[];
  /** In the order in which they are made. */
  readonly chains: readonly NftChain[];
}

/**
 * Installs a table, and replaces an existing one of that name. For {@linkcode Connection.transact}: then every
 * packet meets either the old table or the new one, whole. Counters begin at 0.
 *
 * @throws {RangeError}
 * @throws {TypeError}
 */
export function replaceNftTable(table: NftTable): Request[] {
  return [
    // Deleting a table that does not exist would fail the batch, so make it first.
    createTable(table),
    deleteNftTable(table),
    ...createNftTable(table),
  ];
}

/** Deletes a table with all that is in it; `ENOENT` when there is none. */
export function deleteNftTable(table: NftTableId): Request {
  return {
    describe: () => `delete ${describeTable(table)}`,
    type: c.NFT_MSG_DELTABLE,
    flags: NLM_F_REQUEST | NLM_F_ACK,
    payload: begin(table).string(c.NFTA_TABLE_NAME, table.name).finish(),
  };
}

/** The requests that make a table, in the order in which `nft` sends them. */
export function createNftTable(table: NftTable): Request[] {
  return [
    createTable(table),
    ...table.chains.map((chain) => createChain(table, chain)),
    ...(table.timeoutPolicies ?? []).map((policy) => createTimeoutPolicy(table, policy)),
    ...table.sets.flatMap((set) => [
      createSet(table, set),
      ...addNftElements(table, set, set.elements),
    ]),
    ...table.chains.flatMap((chain) => chain.rules.map((rule) => appendRule(table, chain, rule))),
  ];
}

/** Deletes the rules of all chains of a table. */
export function deleteNftRules(table: NftTableId): Request {
  return {
    describe: () => `delete the rules of ${describeTable(table)}`,
    type: c.NFT_MSG_DELRULE,
    flags: NLM_F_REQUEST | NLM_F_ACK,
    payload: begin(table).string(c.NFTA_RULE_TABLE, table.name).finish(),
  };
}

/** Deletes a set that no rule looks up, with its elements. */
export function deleteNftSet(table: NftTableId, set: string): Request {
  return {
    describe: () => `delete set ${set} of ${describeTable(table)}`,
    type: c.NFT_MSG_DELSET,
    flags: NLM_F_REQUEST | NLM_F_ACK,
    payload: begin(table).string(c.NFTA_SET_TABLE, table.name).string(c.NFTA_SET_NAME, set)
      .finish(),
  };
}

function createTable(table: NftTable): Request {
  return {
    describe: () => `create ${describeTable(table)}`,
    type: c.NFT_MSG_NEWTABLE,
    flags: NLM_F_REQUEST | NLM_F_ACK,
    payload: begin(table).string(c.NFTA_TABLE_NAME, table.name).u32be(
      c.NFTA_TABLE_FLAGS,
      (table.owned ? c.NFT_TABLE_F_OWNER : 0) | (table.persists ? c.NFT_TABLE_F_PERSIST : 0),
    )
      .finish(),
  };
}

function createChain(table: NftTableId, chain: NftChain): Request {
  const writer = begin(table).string(c.NFTA_CHAIN_TABLE, table.name)
    .string(c.NFTA_CHAIN_NAME, chain.name);
  if (chain.hook !== undefined) {
    const { hook, device, priority, type = "filter", policy = "accept" } = chain;
    writer.string(c.NFTA_CHAIN_TYPE, type).u32be(c.NFTA_CHAIN_POLICY, VERDICTS[policy]);
    writer.flaggedNest(c.NFTA_CHAIN_HOOK, () => {
      writer.u32be(c.NFTA_HOOK_HOOKNUM, hookNumber(table, hook)).u32be(
        c.NFTA_HOOK_PRIORITY,
        priority,
      );
      if (device !== undefined) writer.string(c.NFTA_HOOK_DEV, device);
    });
  }
  return {
    describe: () => `create chain ${chain.name} in ${describeTable(table)}`,
    type: c.NFT_MSG_NEWCHAIN,
    flags: NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE,
    payload: writer.finish(),
  };
}

function hookNumber({ family }: NftTableId, hook: NftHook): number {
  const number = (family === "arp" ? ARP_HOOKS : HOOKS)[hook];
  if (number === undefined) {
    throw new RangeError(`Cannot encode chain: ${family} has no hook ${hook}`);
  }
  return number;
}

function appendRule(table: NftTableId, { name }: NftChain, rule: NftRule): Request {
  const writer = begin(table).string(c.NFTA_RULE_TABLE, table.name).string(c.NFTA_RULE_CHAIN, name);
  writer.flaggedNest(c.NFTA_RULE_EXPRESSIONS, () => writeRule(writer, table.family, rule));
  return {
    describe: () => `add rule to chain ${name} of ${describeTable(table)}`,
    type: c.NFT_MSG_NEWRULE,
    flags: NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE | NLM_F_APPEND,
    payload: writer.finish(),
  };
}

function begin({ family }: NftTableId): AttributeWriter {
  return new AttributeWriter(encodeNfgenmsg(family));
}
