/** Notices about routes and pod ranges, with their words. */
import { Cidr, present } from "../base/mod.ts";
import { DEVICES, Level, podPrefixesOf } from "../protocol/mod.ts";
import type { NetworkView, NodeView, RouteView } from "../protocol/schema/mod.ts";
import type { Notice, Observation } from "./notice.ts";
import { listed } from "./wording.ts";

/** Minimum share of a pod network's room for nodes that is in use when it needs a look. */
const NEARLY_FULL = 0.9;

/** One notice for each host that is too old for routes, each endpoint whose routes lead nowhere, and each full pod network. */
export function* routeNotices(
  { routes = [], networks = [], nodes = [] }: Observation,
): Iterable<Notice> {
  yield* nodes.flatMap(withheldNotices);
  const nodeOf = new Map(nodes.map((node) => [node.id, node]));
  const routesOf = Map.groupBy(routes, ({ networkId }) => networkId);
  for (const network of networks) {
    // The route of the device range has its own notices.
    const all = routesOf.get(network.id)?.filter(({ via }) => via !== DEVICES.endpointName) ?? [];
    // The prefix of a node without pods is only kept for it, and a silent node has a notice of its own.
    const chosen = all.filter((route) => route.kind !== "pods" && !hasFailover(route));
    for (const route of all.filter(hasFailover)) yield* routerNotices(route, network, nodeOf);
    for (const some of Map.groupBy(chosen, ({ nodeId, via }) => `${nodeId} ${via}`).values()) {
      const node = nodeOf.get(present(some[0], "A member of a group").nodeId);
      if (node !== undefined) yield* endpointNotices(some, network, node);
    }
    yield* podRangeNotices(network, all.filter(({ kind }) => kind === "pods"));
  }
}

function hasFailover(route: RouteView): boolean {
  return route.standbys !== undefined &&
    [route, ...route.standbys].some(({ state }) => state === "open");
}

function routerNotices(
  route: RouteView,
  { name }: NetworkView,
  nodeOf: ReadonlyMap<string, NodeView>,
): Notice[] {
  return [route, ...route.standbys ?? []].flatMap(({ nodeId, via, state }): Notice[] => {
    const node = nodeOf.get(nodeId);
    if (node === undefined || (node.alive && state === "open")) return [];
    const remedy = via === null
      ? `Run \`agent host attach ${name}\` there.`
      : `Start the workload ${via} there.`;
    return [{
      subject: "workloads",
      tone: "warn",
      title: `The router for ${route.prefix} on ${node.hostname} is ${
        node.alive ? "missing" : "unreachable"
      }`,
      text: `${
        node.alive ? remedy : "If the host is still running, it keeps forwarding."
      } Hosts use one of the routers that respond.`,
      command: `agent route ls ${name}`,
    }];
  });
}

function withheldNotices({ hostname, withheldNetworks }: NodeView): Notice[] {
  return withheldNetworks === undefined ? [] : [{
    subject: "versions",
    tone: "bad",
    title: `${hostname} is excluded from ${listed(withheldNetworks)}`,
    text:
      "The host's workloads are disconnected from these networks, because its agent is too old " +
      "to enforce their routes, IPv6, multicast or rules. " +
      `Upgrade ${hostname}, and restart the workloads.`,
  }];
}

function* endpointNotices(
  routes: readonly RouteView[],
  { name }: NetworkView,
  { hostname, alive, featureLevel }: NodeView,
): Iterable<Notice> {
  const { via, state } = present(routes[0], "A member of a group");
  const prefixes = listed(routes.map(({ prefix }) => prefix));
  if (!alive && state !== "closed") {
    return yield {
      subject: "workloads",
      tone: "warn",
      title: `${name} reaches ${prefixes} through ${hostname}, which is unreachable`,
      text:
        "The route works only while the host is running and has valid keys. For automatic failover, " +
        "add a standby router with `agent route add --standby`.",
      command: `agent route ls ${name}`,
    };
  }
  // An older host has a notice for the whole network.
  if (state === "open" || featureLevel < Level.routes) return;
  const title = `${name} cannot reach ${prefixes}`;
  const rest =
    "Packets for these addresses are dropped until then. If the route is no longer needed, remove it with `agent route rm`.";
  yield via === null
    ? {
      subject: "workloads",
      tone: "bad",
      title,
      text:
        `The route goes to ${hostname}, which has no interface on the network. Attach the host. ${rest}`,
      command: `ssh ${hostname} agent host attach ${name}`,
    }
    : {
      subject: "workloads",
      tone: "bad",
      title,
      text:
        `The route goes to the workload ${via} on ${hostname}. Start it there with that name. ${rest}`,
      command: `agent route ls ${name}`,
    };
}

/** Each node needs a prefix, and an address of the subnet. */
function* podRangeNotices(
  { name, subnet, kubernetes }: NetworkView,
  routes: readonly RouteView[],
): Iterable<Notice> {
  if (kubernetes === undefined) return;
  const { count } = podPrefixesOf(kubernetes.podRange);
  // Three addresses of a subnet are never given out.
  const addresses = Number(Cidr.parse(subnet).size) - 3;
  const idle = routes.filter(({ state }) => state === "closed").length;
  const isRangeFull = routes.length >= count * NEARLY_FULL;
  if (!isRangeFull && routes.length - idle < addresses * NEARLY_FULL) return;
  yield {
    subject: "limits",
    tone: "warn",
    title: isRangeFull
      ? `${routes.length} of ${count} prefixes in the pod range of ${name} are in use`
      : `Nodes use ${routes.length - idle} of ${addresses} addresses on ${name}`,
    text: "When these run out, new nodes cannot run pods. " +
      "Remove nodes that no longer exist, or move to a larger network." +
      (idle === 0 ? "" : ` \`agent route rm\` frees the prefixes whose routes are down (${idle}).`),
    command: `agent route ls ${name}`,
  };
}
