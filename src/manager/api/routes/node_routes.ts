import type { CommandBodies, Node, NodeConditions, Quorum } from "../../../model/mod.ts";
import {
  type Answer,
  ApiProblem,
  assertNoOperator,
  assertOwn,
  type Route,
} from "../../../protocol/http/mod.ts";
import {
  isRelay,
  lastErrorOf,
  Level,
  QUICK_PACE,
  routersOf,
  siteOf,
} from "../../../protocol/mod.ts";
import { departureQuery } from "../../../protocol/schema/authority.ts";
import { managersView } from "../../../protocol/schema/cluster.ts";
import { logRequest, nodeLog } from "../../../protocol/schema/logs/node_log.ts";
import type { ManagerView, NodeView } from "../../../protocol/schema/mod.ts";
import {
  ipsecViewOf,
  moveRequest,
  moveTest,
  nodePatch,
  nodeView,
} from "../../../protocol/schema/node.ts";
import {
  formatTime,
  noQuery,
  nothing,
  pageOf as pageSchema,
  pageQuery,
} from "../../../protocol/schema/parts.ts";
import { takingBack } from "../../../protocol/schema/write_back.ts";
import { mergeNodeUpdate, valueOf } from "../../state/mod.ts";
import {
  type ClusterContext,
  clusterRoute,
  Found,
  idFromPath,
  patching,
  submit,
} from "../cluster_context.ts";
import type { View } from "../control.ts";
import { pageOf } from "../page.ts";
import { exclusionOf } from "../removals/exclusion.ts";
import { askedBy } from "../written_back.ts";
import { autolockView } from "./autolock_routes.ts";
import { placeChangeOf } from "./node_place.ts";

const IN_PATH = { in: "path", field: "node" } as const;

const listNodes = clusterRoute({
  method: "GET",
  path: "/v1/nodes",
  operationId: "listNodes",
  summary: "List nodes and whether they are alive, ordered by ID",
  access: "operator",
  scope: "cluster",
  status: 200,
  problems: [],
  body: nothing,
  query: pageQuery,
  reply: pageSchema(nodeView),
  handle: async ({ context, query }) => {
    const view = await context.control.leader().read();
    return { body: pageOf(view.state.nodes.values(), query, (node) => viewOf(node, view)) };
  },
});

const getNode = clusterRoute({
  method: "GET",
  path: "/v1/nodes/{node}",
  operationId: "getNode",
  summary: "Get a node by ID or hostname",
  access: "operator",
  scope: "cluster",
  status: 200,
  problems: ["not-found"],
  body: nothing,
  query: noQuery,
  reply: nodeView,
  handle: async (call) => {
    const view = await call.context.control.leader().read();
    const found = new Found(view, call);
    return answerOf(found.must(found.node(call.param, IN_PATH).object), view);
  },
});

const fetchNodeLog = clusterRoute({
  // Unlike a GET, this is audited, and closed to viewers.
  method: "POST",
  path: "/v1/nodes/{node}/logs",
  operationId: "fetchNodeLog",
  repeats: "by-content",
  summary: "Fetch the recent log of a node's agent",
  access: "operator",
  scope: "cluster",
  status: 200,
  problems: ["not-found", "log-unavailable"],
  body: logRequest,
  query: noQuery,
  reply: nodeLog,
  handle: async (call) => {
    const leader = call.context.control.leader();
    const found = new Found(await leader.read(), call);
    const node = found.must(found.node(call.param, IN_PATH).object);
    const log = await leader.fetchLog(node, call.body.tail);
    if (!("problem" in log)) return { body: log };
    const detail = `Cannot fetch the log of ${node.facts.hostname}: ${log.problem}`;
    throw new ApiProblem("log-unavailable", detail);
  },
});

const testNodeMove = clusterRoute({
  // Unlike a GET, this makes hosts send probes.
  method: "POST",
  path: "/v1/nodes/{node}/test-move",
  operationId: "testNodeMove",
  repeats: "by-content",
  summary: "Test whether a node's encrypted traffic would survive its move into a site",
  access: "manager",
  scope: "cluster",
  status: 200,
  problems: ["not-found", "address-unreachable"],
  body: moveRequest,
  query: noQuery,
  reply: moveTest,
  handle: async (call) => {
    const leader = call.context.control.leader();
    const found = new Found(await leader.read(), call);
    const node = found.must(found.node(call.param, IN_PATH).object);
    const { site = siteOf(node) } = placeChangeOf(call.body, node, found.view.state);
    return { body: await leader.testMove(node, site) };
  },
});

const updateNode = clusterRoute({
  method: "PATCH",
  path: "/v1/nodes/{node}",
  operationId: "updateNode",
  summary: "Change a node's labels, role, site or addresses",
  access: "operator",
  scope: "cluster",
  status: 200,
  conditional: "if-match",
  problems: [
    "not-found",
    "revision-mismatch",
    "in-use",
    "last-manager",
    "quorum-at-risk",
    "node-exists",
    "address-taken",
    "address-unreachable",
    "managers-apart",
    "port-taken",
    "encryption-unavailable",
    "upgrade-needed",
  ],
  body: takingBack(nodePatch, nodeView),
  query: departureQuery,
  reply: nodeView,
  handle: (call) =>
    patching(call, async (found) => {
      const { view } = found;
      const { principal } = call.context;
      const { id, object } = found.node(call.param, IN_PATH);
      const patch = askedBy(call.body, () => object && viewOf(object, view), [
        "id",
        "hostname",
        "controlAddress",
        "vtepAddress",
      ]);
      const { labels, role } = patch;
      const place = object === undefined ? {} : placeChangeOf(patch, object, view.state);
      // A site decides what is sent in the clear, and public addresses where hosts look for managers.
      if (Object.keys(place).length > 0) {
        assertNoOperator(principal, "change the site or addresses of a node");
      }
      if (role !== undefined && role !== (object?.role ?? "worker")) {
        assertNoOperator(principal, "change the role of a node");
      }
      const test = object !== undefined && place.site !== undefined
        ? await call.context.control.leader().testMove(object, place.site)
        : undefined;
      const update = {
        id,
        ...(labels !== undefined && { labelsPatch: labels }),
        // An operator has named the present role. Its command must not undo a change of it.
        ...(role !== undefined && principal.kind !== "operator" && { role }),
        ...place,
        ...(test?.isEspBlocked && view.state.level >= Level.applications &&
          { blockedEsp: { isSiteNamed: true } }),
        ...keepRootOf(call.query),
      };
      const body = found.mergesInState
        ? { ...update, ...conditionsOf(update, object), ...found.revisionAsked() }
        : mergedByLeader(update, object, found);
      // A new role ends the node's stream until it has its new certificate, which is no sign of a dead host.
      const { alive } = view.liveness(id);
      const value = await submit(call, { kind: "node.update", body }, {
        found,
        fieldOf: idFromPath,
      });
      const answer = answerOf(valueOf("node.update", value), view);
      const warnings = test?.warnings.length ? { warnings: [...test.warnings] } : {};
      return {
        ...answer,
        body: { ...answer.body, alive: alive || answer.body.alive, ...warnings },
      };
    }),
});

const removeNode = clusterRoute({
  method: "DELETE",
  path: "/v1/nodes/{node}",
  operationId: "removeNode",
  summary: "Remove a node and its endpoints, or keep an evicted or unlisted host out; " +
    "workers can remove only themselves",
  access: "operatorOrOwn",
  scope: "cluster",
  status: 204,
  conditional: "if-match",
  problems: ["not-found", "revision-mismatch", "last-manager", "quorum-at-risk"],
  body: nothing,
  query: departureQuery,
  reply: nothing,
  handle: async (call) => {
    const found = new Found(await call.context.control.leader().read(), call);
    const exclusion = exclusionOf(found.view, call.context.principal, call.param);
    // A host that is not a member has no revision that could match.
    if (exclusion !== null && call.ifRevision === null) {
      await submit(call, exclusion);
      return { body: undefined };
    }
    const { id, object } = found.node(call.param, IN_PATH);
    if (object !== undefined) assertOwn(call.context.principal, id, "remove the membership");
    if (object?.role === "manager") assertNoOperator(call.context.principal, "remove a manager");
    // The worker may be promoted before this is written.
    const condition = call.context.principal.kind !== "operator"
      ? found.revisionAsked()
      : found.mergesInState
      ? { ifRole: "worker" as const, ...found.revisionAsked() }
      : found.revisionFor(object);
    await submit(call, {
      kind: "node.remove",
      body: { id, ...keepRootOf(call.query), ...condition },
    }, { found, fieldOf: idFromPath });
    return { body: undefined };
  },
});

const listManagers = clusterRoute({
  method: "GET",
  path: "/v1/managers",
  operationId: "listManagers",
  summary:
    "List the managers as the leader sees them, and how many failures the cluster can tolerate",
  access: "operator",
  scope: "cluster",
  status: 200,
  problems: [],
  body: nothing,
  query: noQuery,
  reply: managersView,
  handle: async ({ context }) => {
    const view = await context.control.leader().read();
    const { members, ...quorum } = view.quorum();
    const items = [...view.state.nodes.values()]
      .filter(({ role }) => role === "manager")
      .map((node) => managerOf(node, quorum.leaderId, members))
      .sort((left, right) => left.id < right.id ? -1 : 1);
    return { body: { ...quorum, autolock: autolockView(view.state), items } };
  },
});

/** `/v1/nodes` and `/v1/managers`. */
export const nodeRoutes: readonly Route<ClusterContext>[] = [
  listManagers,
  listNodes,
  getNode,
  fetchNodeLog,
  testNodeMove,
  updateNode,
  removeNode,
];

type NodeUpdate = CommandBodies["node.update"];

/** The leader has a new site probed at the node's address, and tries new public addresses only for a manager. */
function conditionsOf(
  { site, publicAddresses, role }: NodeUpdate,
  node: Node | undefined,
): NodeConditions {
  if (node === undefined) return {};
  return {
    ...(site !== undefined && { ifVtepAddress: node.facts.vtepAddress }),
    ...(publicAddresses !== undefined && role === undefined && { ifRole: node.role }),
  };
}

/** The update for a cluster whose state merges nothing. */
function mergedByLeader(update: NodeUpdate, node: Node | undefined, found: Found): NodeUpdate {
  const before = node ?? { labels: {}, role: "worker" } as const;
  const { role = before.role, labelsPatch } = update;
  // A new role alone is merged with nothing. So it holds even if the node renews meanwhile, as in a root rotation.
  if (role !== before.role && labelsPatch === undefined) {
    return { ...update, ...found.revisionAsked() };
  }
  return {
    ...mergeNodeUpdate(before, { labelsPatch: {}, ...update, role }),
    ...found.revisionFor(node),
  };
}

function keepRootOf(
  { rotate }: { readonly rotate?: string | undefined },
): { readonly keepRoot?: true } {
  return rotate === "false" ? { keepRoot: true } : {};
}

function managerOf(
  { id, facts, publicAddresses = [] }: Node,
  leaderId: string,
  members: Quorum["members"],
): ManagerView {
  const { hostname, controlAddress } = facts;
  const known = {
    id,
    hostname,
    controlAddress,
    ...(publicAddresses.length > 0 && { publicAddresses: [...publicAddresses] }),
  };
  if (id === leaderId) return { ...known, standing: "leader", heard: true, silentMs: 0, lag: 0 };
  const member = members.find((one) => one.id === id);
  if (member === undefined) {
    return { ...known, standing: "joining", heard: false, silentMs: null, lag: null };
  }
  const { voter, isHeard, silentMs, lag } = member;
  return { ...known, standing: voter ? "voter" : "learner", heard: isHeard, silentMs, lag };
}

function answerOf(node: Node, view: View): Answer<NodeView> {
  return { body: viewOf(node, view), revision: node.revision };
}

function viewOf(node: Node, view: View): NodeView {
  const { id, index, role, labels, facts, certificates, joinedAtMs, revision } = node;
  const { alive, line, lastSeenAtMs, hostFaults, ipsec, unguarded, clockAheadMs } = view.liveness(
    id,
  );
  const { reportMs } = view.pace(id);
  const unservedPorts = view.state.unservedPortsOf(node);
  const ruleCount = view.state.ruleCountOfNode(node.id);
  const fixedSources = view.state.routesOfNode(id).flatMap(routersOf).flatMap((
    { nodeId, source },
  ) => nodeId === id && source ? source : []);
  const deviceNetworks = view.state.routesOfNode(id).filter(({ isDevices }) => isDevices).flatMap((
    { networkId },
  ) => view.state.networks.get(networkId)?.name ?? []);
  const contestedAddresses = view.state.contestedAddressesOf(id);
  const withheldNetworks = view.state.withheldNetworksOf(node).map(({ name }) => name).sort();
  return {
    id,
    index,
    role,
    labels,
    claimedLabels: node.claimedLabels,
    ...(node.blockedEsp && { espBlocked: true }),
    ...(node.removeAfterMs !== undefined &&
      { removeAfterMs: node.removeAfterMs, removalBlockedBy: view.liveness(id).removalBlockedBy }),
    hostname: facts.hostname,
    controlAddress: facts.controlAddress,
    vtepAddress: facts.vtepAddress,
    site: siteOf(node),
    publicAddresses: node.publicAddresses ?? [],
    relay: isRelay(node),
    ...(node.isSpoke && { isSpoke: true }),
    underlayMtuBytes: facts.underlayMtuBytes,
    // Programs expect only IPv4 here.
    hostRoutes: facts.hostRoutes.filter((route) => !route.includes(":")),
    encryption: facts.encryption,
    gateway: facts.gateway,
    ...(unservedPorts.length > 0 && { unservedPorts }),
    ...(deviceNetworks.length > 0 && { deviceNetworks }),
    ...(ruleCount > 0 && { ruleCount }),
    ...(fixedSources.length > 0 && { fixedSources: [...new Set(fixedSources)] }),
    ...(contestedAddresses.length > 0 && { contestedAddresses }),
    ...(withheldNetworks.length > 0 && { withheldNetworks }),
    agentVersion: facts.agentVersion,
    featureLevel: facts.featureLevel,
    certificates: certificates.map(({ serial, notAfterMs }) => ({
      serial,
      notAfter: formatTime(notAfterMs),
    })),
    joinedAt: formatTime(joinedAtMs),
    ...(node.tokenId !== null && { tokenId: node.tokenId }),
    ...(node.machine && { machine: node.machine }),
    revision,
    alive,
    ...(clockAheadMs !== undefined && { clockAheadMs }),
    ...(reportMs > QUICK_PACE.reportMs && { reportIntervalMs: reportMs }),
    ...(line && { line }),
    lastSeenAt: lastSeenAtMs === null ? null : formatTime(lastSeenAtMs),
    lastError: lastErrorOf(hostFaults),
    hostFaults,
    faults: view.faultsOfNode(id),
    uncheckedNetworks: view.uncheckedOf(id),
    ipsec: ipsecViewOf({ ipsec, unguarded }),
    unguarded,
  };
}
