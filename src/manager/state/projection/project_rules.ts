import { cutList, namePieces, type Piece } from "../../../base/mod.ts";
import type { Network, Node, Rule, TrustedHosts } from "../../../model/mod.ts";
import { directionOf, hasBorder, type SentRule } from "../../../protocol/mod.ts";
import { isAllowed } from "../networks/allowed.ts";
import { shortDigest } from "../rules/rules.ts";

interface CutRules {
  readonly pieces: readonly Piece[];
  /** By the name that the rules give them. */
  readonly trusts: ReadonlyMap<string, TrustedHosts>;
}

/** A list of rules never changes. So an endpoint that comes or goes does not make its pieces again. */
const cut = {
  inside: new WeakMap<readonly Rule[], CutRules>(),
  border: new WeakMap<readonly Rule[], CutRules>(),
};

/** The rules of each part of a network. */
type Lists = readonly (readonly Rule[])[];

/** The rules of a network as its members, the `hosts`, see them; null: it is open. */
export function projectRules(network: Network, lists: Lists, hosts: readonly Node[]) {
  const { defaultAction = "allow" } = network;
  if (defaultAction === "allow") return null;
  const { value, pieces } = projectSide("inside", lists, hosts);
  return { value: { defaultAction, ...value }, pieces };
}

/** Those with an outside end; null: it allows all egress and ingress. Hosts that know no borders never get such an end. */
export function projectBorder(network: Network, lists: Lists, hosts: readonly Node[]) {
  return hasBorder(network) ? projectSide("border", lists, hosts) : null;
}

function projectSide(side: keyof typeof cut, lists: Lists, hosts: readonly Node[]) {
  const parts = lists.map((rules): CutRules => {
    const made = cut[side].get(rules) ??
      cutRules(rules.filter((rule) => (directionOf(rule) === null) === (side === "inside")));
    cut[side].set(rules, made);
    return made;
  });
  const pieces = parts.flatMap((part) => part.pieces);
  const trusted = parts.flatMap((part) => [...part.trusts]).map(([name, trust]) => [
    name,
    hosts.filter((node) => isAllowed(trust, node)).map(({ id }) => id).sort(),
  ]);
  const value = {
    rules: namePieces(pieces),
    ...(trusted.length > 0 && { trusts: Object.fromEntries(trusted) }),
  };
  return { value, pieces };
}

function cutRules(rules: readonly Rule[]): CutRules {
  const trusts = new Map<string, TrustedHosts>();
  const sent = rules.map(({ trusted, ...rule }): SentRule => {
    if (trusted === undefined) return rule;
    const trust = shortDigest(trusted);
    trusts.set(trust, trusted);
    return { ...rule, trust };
  });
  // Cuts go by a place that only longer ids have.
  return { pieces: cutList(sent, ({ id }) => id + id), trusts };
}
