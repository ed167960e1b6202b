/** The traffic that a switchover cannot protect. The API and the CLI show the same warnings. */
import type { Id } from "../../../base/mod.ts";
import type { AllowedNodes, Network, Node } from "../../../model/mod.ts";
import { ApiProblem } from "../../../protocol/http/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import { hostnamesOf } from "../../state/mod.ts";
import type { View } from "../control.ts";
import { switchoverEspWarnings } from "../spec/placement_warnings.ts";

/** What encrypting this network may interrupt. Empty unless it is plain. @param grant the hosts of a limited caller */
export function switchoverWarnings(
  view: View,
  network: Network,
  grant: AllowedNodes | undefined,
): readonly string[] {
  if (network.keys !== null) return [];
  const [{ state }, { id, name }] = [view, network];
  const { all, near, hasIngress } = state.switchoverHostsOf(id);
  const down = nodesOf(view, all).filter((node) => !view.liveness(node.id).alive);
  const blocking = down.filter((node) => near.has(node.id));
  const skipped = all.size > 1 ? down.filter((node) => !near.has(node.id)) : [];
  return [
    ...switchoverEspWarnings(state, grant),
    ...mtuWarnings(view, network),
    hasIngress &&
    `The ingress ports of ${name} will need ESP on every host, but only hosts on ${name} are tested. ` +
      "Open connections to these ports may hang if the client blocks ICMP.",
    blocking.length > 0 &&
    `Not responding: ${hostnamesOf(blocking)}. The switchover waits for these hosts.`,
    skipped.length > 0 &&
    `Not responding: ${
      hostnamesOf(skipped)
    }. These hosts will be cut off from ${name} until they contact the leader.`,
  ].filter((warning) => warning !== false);
}

/** Senders that the agent does not configure learn of a lower MTU only by ICMP. */
function mtuWarnings(view: View, network: Network): readonly string[] {
  const [{ state }, { id, name }] = [view, network];
  const [before, after] = [state.mtuBytesOf(network), state.mtuBytesOf({ ...network, keys: {} })];
  if (before === after) return [];
  const hosts = nodesOf(view, state.nodesOfNetwork(id));
  const older = hosts.filter(({ facts }) => facts.featureLevel < Level.unattended);
  const routes = state.routes(id);
  const withPods = nodesOf(view, routes.filter(({ isPods }) => isPods).map(({ nodeId }) => nodeId));
  const shrinks = `The MTU of ${name} shrinks from ${before} to ${after}.`;
  return [
    hosts.length > 1 && older.length > 0 &&
    `${shrinks} Hosts older than 0.7.0 immediately drop larger packets, so open connections ` +
      "may stall until all hosts have caught up. " +
      `To avoid that, upgrade ${hostnamesOf(older)} first.`,
    routes.some(({ isPods }) => !isPods) &&
    `${shrinks} Open connections from its routed subnets may hang if the sender blocks ICMP.`,
    withPods.length > 0 &&
    `Pods on ${
      hostnamesOf(withPods)
    } keep their MTU until they restart. Until then, their large packets rely on path MTU discovery.`,
  ].filter((warning) => warning !== false);
}

/**
 * A skipped host that is running still switches to ESP. If it fails the path test, that ends traffic which works now.
 *
 * @throws {ApiProblem} 409 for such a host
 */
export function requireHarmlessSkip(
  view: View,
  { id, name, switchover }: Network,
  nodeIds: readonly Id[],
): void {
  if (switchover?.step !== "test") return;
  const isTested = (nodeId: Id): boolean =>
    view.liveness(nodeId).alive && !switchover.givenUp.includes(nodeId);
  const failing = view.faults(id).filter(({ from, to, path }) =>
    path === undefined && isTested(from) && isTested(to)
  )
    .flatMap(({ from, to }) => [from, to]);
  const harmed = nodesOf(view, nodeIds.filter((nodeId) => failing.includes(nodeId)));
  if (harmed.length === 0) return;
  throw new ApiProblem(
    "in-use",
    `This would cut off running hosts that fail the path test: ${
      hostnamesOf(harmed)
    }. Fix what \`agent network check ${name}\` reports, ` +
      `or run \`agent network update ${name} --cancel-encryption\`. To continue anyway, add --force`,
    { field: "/giveUp" },
  );
}

function nodesOf({ state }: View, ids: Iterable<Id>): readonly Node[] {
  return [...ids].flatMap((id) => state.nodes.get(id) ?? []);
}
