/** A spare takes the place of a dead worker. It is a new node, so the old one loses its rights as by a removal. */
import { type Id, quote } from "../../../base/mod.ts";
import type { NetworkRoute, NewNode, Node, RouteTarget } from "../../../model/mod.ts";
import { siteOf } from "../../../protocol/mod.ts";
import { reject, rejectValue } from "../rejected.ts";
import { replaceInRules } from "../rules/rules.ts";
import type { Tables } from "../tables.ts";

/** The node that a token may replace. @throws {Rejected} when it is gone, or is a manager */
export function findReplaceable(tables: Tables, id: Id, field: string): Node {
  const node = tables.nodes.get(id);
  if (node === undefined) {
    reject("not-found", `The node ${id} is no longer a member, so no host can replace it`, {
      field,
    });
  }
  const { hostname } = node.facts;
  if (node.role === "manager") {
    rejectValue(
      field,
      `${hostname} is a manager, and a token can replace only a worker. ` +
        `First run: agent node demote ${hostname}`,
    );
  }
  return node;
}

/** The joining node with the name and the labels of the old one. Claims stay claims. @throws {Rejected} when it contradicts them */
export function asReplacement(joining: NewNode, old: Node): NewNode {
  const { labels, claimedLabels = [], facts: { hostname } } = old;
  if (siteOf(joining) !== siteOf(old)) {
    rejectValue(
      "/node/site",
      `The token replaces ${hostname}, which is in the site ${siteOf(old)}`,
    );
  }
  const other = Object.keys(joining.labels).sort().find((key) =>
    joining.labels[key] !== labels[key]
  );
  if (other !== undefined) {
    rejectValue(
      "/node/labels",
      `The token copies the labels of ${hostname}. Join without the label ${quote(other)}`,
    );
  }
  return { ...joining, labels, claimedLabels, facts: { ...joining.facts, hostname } };
}

/**
 * Lets rules and the lists of allowed nodes name the new node. Returns the nodes whose rules change.
 * `unguardedNodes` excuses the old host's kernel, so it is not passed on.
 */
export function passOnGrants(tables: Tables, from: Id, to: Id, revision: number): readonly Id[] {
  for (const network of tables.networks.values()) {
    const allowed = network.allowedNodes;
    if (allowed === "any" || !allowed.ids.includes(from)) continue;
    const ids = allowed.ids.map((id) => id === from ? to : id).sort();
    tables.putNetwork({ ...network, allowedNodes: { ...allowed, ids }, revision });
  }
  return replaceInRules(tables, from, to);
}

/** The routes that have a router on the old node, as they are with the new one. */
export function passedRoutes(tables: Tables, from: Id, to: Id): readonly NetworkRoute[] {
  const passed = <Target extends RouteTarget>(target: Target): Target =>
    target.nodeId === from ? { ...target, nodeId: to } : target;
  return tables.routes.ofNode(from).filter(({ isDevices }) => !isDevices).map((route) => ({
    ...passed(route),
    ...(route.standbys && { standbys: route.standbys.map(passed) }),
  }));
}
