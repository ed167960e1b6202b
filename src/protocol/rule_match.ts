/** Whether a rule fits a connection. The kernel decides that by itself: this is for telling people. */
import { Cidr, type Id, type IpAddress } from "../base/mod.ts";
import type { RuleEnd, RuleTerms } from "../model/mod.ts";
import { notPublic, notPublicPorts } from "./address_scope.ts";
import { coversName, PUBLIC, UNKNOWN_ADDRESS } from "./border/ends.ts";

/** One end of a connection, as rules see it. */
export interface RuleParty {
  /** Its address. */
  readonly address: IpAddress;
  /** The names by which rules know it. */
  readonly names: readonly string[];
  /** It lies beyond the border. Its names are then those of DNS. */
  readonly isOutside?: boolean;
  /** It is outside, and on a link of the workload's host. */
  readonly isOnLan?: boolean;
  /** Absent: the address has no endpoint. */
  readonly endpoint?: { readonly nodeId: Id; readonly isHost?: boolean } | undefined;
}

/** Tells whether a connection fits. Its protocol is undefined if no rule can name it, and its port null if it has none. */
export type RuleMatcher = (
  service: { readonly protocol: RuleTerms["protocol"] | undefined; readonly port: number | null },
  from: RuleParty,
  to: RuleParty,
) => boolean;

/** Whether a rule fits a connection, on whichever hosts. */
export function matcherOf(rule: Omit<RuleTerms, "trusted">): RuleMatcher {
  const [isFrom, isTo] = [endMatcherOf(rule.from), endMatcherOf(rule.to)];
  const hasPort = (port: number | null) =>
    rule.ports.length === 0 ||
    (port !== null && rule.ports.some(({ first, last }) => first <= port && port <= last));
  const excluded = rule.to.kind === "outside" && rule.to.name === PUBLIC ? notPublicPorts() : [];
  return ({ protocol, port }, from, to) =>
    isFrom(from) && isTo(to) && hasPort(port) &&
    !excluded.some(({ address, tcpPorts = [] }) =>
      protocol === "tcp" && address === `${to.address}` && tcpPorts.some((one) => one === port)
    ) &&
    (rule.protocol === "any" || rule.protocol === protocol);
}

/** Whether the ends that a rule calls by name are on hosts that it trusts. */
export function trustsEnds(
  rule: Pick<RuleTerms, "from" | "to">,
  [from, to]: readonly [RuleParty, RuleParty],
  isTrusted: (nodeId: Id | undefined) => boolean,
): boolean {
  return (rule.from.kind !== "name" || isTrusted(from.endpoint?.nodeId)) &&
    (rule.to.kind !== "name" || isTrusted(to.endpoint?.nodeId));
}

/** Whether one end of a rule stands for a party. No end stands for both sides of the border. */
export function endMatcherOf(end: RuleEnd): (party: RuleParty) => boolean {
  const fits = sideMatcherOf(end);
  return (party) => (party.isOutside ?? false) === (end.kind === "outside") && fits(party);
}

function sideMatcherOf(end: RuleEnd): (party: RuleParty) => boolean {
  switch (end.kind) {
    case "outside": {
      const { name, prefix } = end;
      if (name === PUBLIC) {
        const others = notPublic().map(Cidr.parse);
        return ({ address, isOnLan }) =>
          `${address}` === UNKNOWN_ADDRESS ||
          !(isOnLan || others.some((one) => one.contains(address)));
      }
      if (prefix === undefined) {
        return ({ names }) => !name || names.some((one) => coversName(name, one));
      }
      const contains = sideMatcherOf({ kind: "subnet", prefix });
      return (party) => contains(party) && `${party.address}` !== UNKNOWN_ADDRESS;
    }
    case "any":
      return () => true;
    case "name":
      return ({ names }) => names.includes(end.name);
    case "host":
      return ({ endpoint }) => endpoint?.isHost === true && endpoint.nodeId === end.nodeId;
    case "subnet": {
      const prefix = Cidr.parse(end.prefix);
      return ({ address }) => prefix.contains(address);
    }
  }
}
