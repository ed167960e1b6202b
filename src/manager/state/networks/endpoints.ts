import { type Id, present } from "../../../base/mod.ts";
import type { CommandBodies, Endpoint, Network, Node, SilentNodes } from "../../../model/mod.ts";
import { MAX_KEPT_PLACES, spokeOf, workloadIdentityOf } from "../../../protocol/mod.ts";
import type { Decide } from "../decision.ts";
import { isGatewayEndpoint, requireNoGateway, requireUnreserved } from "../devices/guards.ts";
import { attach, holderOf, leave } from "../keys/holders.ts";
import { withFirstStances } from "../keys/stances.ts";
import { readersCheckIdentity } from "../listings/listings.ts";
import { knowsSites, requireReachOn } from "../nodes/sites.ts";
import { requireWithinQuota } from "../nodes/worker_quota.ts";
import { reject, rejectValue, requireRevision } from "../rejected.ts";
import { HostDraft } from "../routes/host_endpoints.ts";
import { requireSpokesKnown } from "../spokes/joining.ts";
import { MAX_REVOKED_OF_SPOKE_HOST, requireWithinSpokeQuota } from "../spokes/quota.ts";
import { ipv4Number, type Tables } from "../tables.ts";
import { requireAllowed } from "./allowed.ts";
import { chooseAddresses, type Draft, macOf, type Planned } from "./choose_address.ts";
import { changesIngress, NameDraft } from "./endpoint_names.ts";
import { formatIpv4 } from "./ipam.ts";
import { asKept, isNotKept, keepsPlaces, requireResumable } from "./kept_places.ts";
import { isAmongFirstHosts, keepsRights, touchedByEnd, touchedPatiently } from "./patience.ts";
import { nodesWithPortsOf, requireFreePorts } from "./published_ports.ts";
import { requireRoomForSpares } from "./spares.ts";

export const createEndpoints: Decide<"endpoints.create"> = (tables, body) => {
  body.endpoints.forEach((one, at) => requireUnreserved(tables, one, `/endpoints/${at}`));
  return decideEndpoints(tables, body);
};

/** Like {@linkcode createEndpoints}, but allows reserved names. */
export const decideEndpoints: Decide<"endpoints.create"> = (tables, body) => {
  const hosts = new HostDraft(tables);
  const planned = plan(tables, body, hosts);
  requireReach(tables, planned);
  requireFreePorts(tables, body.endpoints);
  requireRoomForSpares(tables, body.endpoints);
  chooseAddresses(tables, planned);
  if (body.byWorker === true) requireWithinQuota(tables, body.endpoints);
  const made = planned.map((one) => ({ ...one, mac: macOf(one) }));
  const yielding = new Set(
    made.flatMap(({ draft: { index }, resumed, ip, mac }) =>
      resumed !== null || ip === null
        ? []
        : [index.byIp.get(ip) ?? [], index.byMac.get(mac) ?? []].flat()
    ),
  );
  if (body.byWorker === true) requireWithinSpokeQuota(tables, planned, yielding);
  return {
    commit: (revision) => {
      const replaced = made.flatMap(({ resumed }) => resumed ?? []);
      const nodes = new Set<Id>(nodesWithPortsOf(tables, replaced));
      for (const draft of new Set(made.map(({ draft }) => draft))) {
        draft.index.lowestFree = draft.lowestFree;
        draft.names.commit(revision);
      }
      // A workload that resumes a place may be a new container, with different labels. Its ID shows that.
      const listed = made.flatMap(({ asked }) => {
        const container = tables.listings.get(asked.id);
        if (container === undefined) return [];
        const isChecked = asked.workloadId !== undefined &&
          readersCheckIdentity(tables, asked.networkId);
        return asked.keepsMetadata === true || isChecked ? [container] : [];
      });
      for (const { id } of [...replaced, ...yielding]) {
        tables.deleteEndpoint(present(tables.endpoints.get(id), "The endpoint"));
      }
      const endpoints = made.map(({ asked, node, ip, mac }): Endpoint => {
        const spoke = spokeOf(node);
        const endpoint: Endpoint = {
          id: asked.id,
          networkId: asked.networkId,
          nodeId: asked.nodeId,
          ...(spoke !== undefined && { spoke }),
          name: asked.name ?? null,
          aliases: asked.aliases ?? [],
          ports: asked.ports ?? [],
          ip: formatIpv4(present(ip, "The address of an endpoint")),
          mac,
          ...workloadIdentityOf(asked),
          ...(asked.isHost === true && { isHost: true }),
          ...(asked.hasPods === true && { hasPods: true }),
          ...(asked.isSpare === true && { isSpare: true }),
          createdAtMs: tables.timeMs,
          revision,
        };
        tables.addEndpoint(endpoint);
        return endpoint;
      });
      for (const container of listed) tables.listings.put(container);
      for (const place of yielding) {
        revoke(tables, place);
        leaveNodes(tables, place.networkId);
        nodes.add(place.nodeId);
      }
      hosts.commit();
      // Peers must learn of a lost right at once. Rights are lost when an address or a name changes its owner,
      // and when an endpoint that peers believe is running resumes with fewer names or ports.
      let mayWait = yielding.size === 0 && !made.some(({ draft }) => draft.names.hasLosers) &&
        made.every(({ resumed, asked }) => resumed === null || keepsRights(resumed, asked));
      for (const nodeId of nodesWithPortsOf(tables, endpoints)) nodes.add(nodeId);
      for (const [{ index, network }, own] of Map.groupBy(made, ({ draft }) => draft)) {
        for (const nodeId of index.nodes.keys()) nodes.add(nodeId);
        const hostIds = own.map(({ node }) => node.id);
        for (const nodeId of attachNodes(tables, network, hostIds, revision)) nodes.add(nodeId);
        // A short job could end before the hosts that log its connections have its name.
        mayWait &&= !network.logConnections;
        // A new holder needs keys.
        mayWait &&= tables.networks.get(network.id)?.keys === network.keys;
        mayWait &&= !hostIds.some((nodeId) => isAmongFirstHosts(tables, network.id, nodeId));
      }
      const touched = mayWait ? touchedPatiently(nodes, endpoints) : { nodes };
      return { value: { endpoints }, touched };
    },
  };
};

export const renameEndpoint: Decide<"endpoint.rename"> = (tables, body) => {
  const { id } = body;
  const before = tables.endpoints.get(id);
  if (before === undefined || before.kept !== undefined) {
    reject("not-found", `There is no endpoint ${id}`, { field: "/id" });
  }
  requireRevision(before.revision, body.ifRevision);
  const { name = before.name, aliases = before.aliases, claim } = body;
  requireNoGateway(tables, before);
  requireUnreserved(tables, { ...before, name, aliases }, "");
  // A host repeats its claim until a projection shows it.
  if (claim !== undefined && before.isSpare !== true) return { value: before };
  if (claim === undefined && before.isSpare === true) {
    reject("in-use", "The endpoint is a spare, which its host may give to any workload", {
      field: "/id",
    });
  }
  if (changesIngress(before, aliases)) {
    rejectValue(
      "/aliases",
      "The first alias cannot change: it selects the endpoints that share this ingress port",
    );
  }
  const draft = openDraft(tables, body, before.networkId, "");
  draft.names.take({ ...before, name, aliases }, "");
  const { hasPods: hadPods = false, isSpare: _, hostname: hadHostname, ...kept } = before;
  const { workloadId = before.workloadId, hostname = hadHostname } = body;
  const identity = workloadIdentityOf({ workloadId, hostname: hostname ?? undefined });
  const { ports } = claim ?? before;
  if (claim !== undefined) {
    // A port of every host would escape the quota of a worker.
    const at = ports.findIndex(({ mode }) => mode === "ingress");
    if (at >= 0) rejectValue(`/claim/ports/${at}/mode`, "A spare has only ports of its own host");
    const asked = { ...kept, name: name ?? id, aliases, ports };
    requireFreePorts(tables, [asked], () => "/claim/ports");
  }
  const { hasPods = hadPods } = body;
  const hosts = new HostDraft(tables);
  if (hasPods && !hadPods) {
    const node = requireAllowed(tables, draft.network, before.nodeId, "");
    hosts.take({ ...before, hasPods }, draft.network, node, "");
  }
  return {
    commit: (revision) => {
      const endpoint = {
        ...kept,
        name,
        aliases,
        ports,
        ...identity,
        ...(hasPods && { hasPods }),
        revision,
      };
      const { drained, verdicts } = tables.services;
      const [wasDrained, verdict] = [drained.has(id), verdicts.get(id)];
      hosts.commit();
      draft.names.commit(revision);
      tables.replaceEndpoint(before, endpoint);
      // An upgraded host identifies its running workloads by itself. That must not send clients to a drained or failing one.
      if (body.workloadId !== undefined && wasDrained) drained.add(id);
      if (body.workloadId !== undefined && verdict !== undefined) verdicts.set(id, verdict);
      return { value: endpoint, touched: { nodes: new Set(draft.index.nodes.keys()) } };
    },
  };
};

export const deleteEndpoints: Decide<"endpoints.delete"> = (tables, body) => {
  const found: Endpoint[] = [];
  for (const id of new Set(body.ids)) {
    const endpoint = tables.endpoints.get(id);
    if (endpoint === undefined) continue;
    requireRevision(endpoint.revision, body.ifRevision);
    requireNoGateway(tables, endpoint);
    found.push(endpoint);
  }
  const ids = found.map((endpoint) => endpoint.id);
  if (ids.length === 0) return { value: { ids } };
  const unaware = found.filter(({ nodeId }) => body.silentNodes?.includes(nodeId));
  return {
    commit: () => {
      const nodes = dropEndpoints(tables, found, unaware);
      // A host that does not know of the end may go on sending.
      const mayWait = unaware.length === 0;
      return { value: { ids }, touched: mayWait ? touchedByEnd(tables, nodes, found) : { nodes } };
    },
  };
};

export const reportPlaces: Decide<"places.report"> = (tables, body) => {
  const { nodeId } = body;
  const stopped = [...new Set(body.stopped)].flatMap((id) => tables.endpoints.get(id) ?? [])
    .filter((one) => one.nodeId === nodeId && isNotKept(one) && !one.isHost && !one.isSpare).filter(
      (one) => !isGatewayEndpoint(tables, one),
    );
  const released = tables.revoked.ofNode(nodeId).filter(({ id }) => body.released.includes(id));
  const ids = [...stopped, ...released].map(({ id }) => id);
  if (ids.length === 0) return { value: { ids } };
  const { length } = tables.nodeIndex(nodeId).endpoints.ordered().filter(({ kept }) => kept);
  const room = keepsPlaces(tables, nodeId) ? Math.max(0, MAX_KEPT_PLACES - length) : 0;
  return {
    commit: (revision) => {
      const nodes = nodesSeeing(tables, stopped).add(nodeId);
      for (const endpoint of stopped.slice(0, room)) {
        tables.replaceEndpoint(endpoint, asKept(endpoint, revision));
      }
      dropEndpoints(tables, stopped.slice(room));
      tables.revoked.forget(released);
      return { value: { ids }, touched: touchedByEnd(tables, nodes, stopped) };
    },
  };
};

/**
 * Deletes endpoints that exist. Returns the nodes whose projection shows that.
 *
 * @param unaware those of them that their hosts may go on using offline
 */
export function dropEndpoints(
  tables: Tables,
  endpoints: readonly Endpoint[],
  unaware: readonly Endpoint[] = endpoints.filter(({ kept }) => kept),
): Set<Id> {
  const nodes = nodesSeeing(tables, endpoints);
  for (const endpoint of endpoints) tables.deleteEndpoint(endpoint);
  for (const endpoint of unaware) revoke(tables, endpoint);
  for (const id of new Set(endpoints.map(({ networkId }) => networkId))) leaveNodes(tables, id);
  return nodes;
}

/** The nodes whose projection shows one of these endpoints. */
function nodesSeeing(tables: Tables, endpoints: readonly Endpoint[]): Set<Id> {
  const nodes = new Set<Id>(nodesWithPortsOf(tables, endpoints));
  for (const networkId of new Set(endpoints.map(({ networkId }) => networkId))) {
    for (const nodeId of tables.networkIndex(networkId).nodes.keys()) nodes.add(nodeId);
  }
  return nodes;
}

/** An older host would never confirm it. */
function revoke(tables: Tables, endpoint: Endpoint): void {
  const { id, networkId, nodeId, ip, spoke } = endpoint;
  const isDevices = isGatewayEndpoint(tables, endpoint);
  // A disconnected host keeps its device tunnel open, even with `work-alone=off`.
  const mayBeInUse = keepsPlaces(tables, nodeId) || isDevices;
  const hasRoom = spoke === undefined ||
    tables.revoked.ofNode(nodeId).length < MAX_REVOKED_OF_SPOKE_HOST;
  if (mayBeInUse && hasRoom) {
    tables.revoked.add({
      id,
      networkId,
      nodeId,
      ip: ipv4Number(ip),
      ...(isDevices && { isDevices }),
    });
  }
}

/** Resolves networks and nodes, and checks all that does not depend on addresses. */
function plan(
  tables: Tables,
  body: CommandBodies["endpoints.create"],
  hosts: HostDraft,
): Planned[] {
  const ids = new Set<Id>();
  const drafts = new Map<Id, Draft>();
  return body.endpoints.map((one, position) => {
    const field = `/endpoints/${position}`;
    if (ids.has(one.id) || (one.resumes !== true && tables.endpoints.has(one.id))) {
      rejectValue(`${field}/id`, "An endpoint already has this ID");
    }
    ids.add(one.id);
    const draft = drafts.get(one.networkId) ?? openDraft(tables, body, one.networkId, field);
    drafts.set(one.networkId, draft);
    const node = requireAllowed(tables, draft.network, one.nodeId, `${field}/nodeId`);
    if (node.isSpoke) requireSpokesKnown(tables, draft.network, [node]);
    requireEncryption(draft.network, node, `${field}/nodeId`);
    hosts.take(one, draft.network, node, field);
    draft.names.take({ ...one, name: one.name ?? null, aliases: one.aliases ?? [] }, field);
    if (one.resumes !== true) return { asked: one, node, draft, field, resumed: null, ip: null };
    const resumed = requireResumable(tables, one, field);
    const ip = ipv4Number(resumed.ip);
    draft.ips.add(ip);
    draft.macs.add(resumed.mac);
    return { asked: one, node, draft, field, resumed, ip };
  });
}

function requireReach(tables: Tables, planned: readonly Planned[]): void {
  for (const [{ network, index }, own] of Map.groupBy(planned, ({ draft }) => draft)) {
    const nodeIds = new Set(own.map(({ asked }) => asked.nodeId));
    // A host of the network that has lost its far peers still has its near ones, unless its program is too old.
    const come = [...nodeIds].flatMap((id) => tables.nodes.get(id) ?? [])
      .filter((node) => !index.nodes.has(node.id) || !knowsSites(node));
    if (come.length > 0) requireReachOn(tables, network, come, `${own[0]?.field}/nodeId`);
  }
}

function openDraft(
  tables: Tables,
  { silentNodes = [] }: SilentNodes,
  networkId: Id,
  field: string,
): Draft {
  const network = tables.networks.get(networkId);
  if (network === undefined) {
    reject("not-found", `There is no network ${networkId}`, { field: `${field}/networkId` });
  }
  return {
    network,
    index: tables.networkIndex(networkId),
    ips: new Set(),
    macs: new Set(),
    names: new NameDraft(tables, network, silentNodes),
    revoked: new Set(tables.revoked.ofNetwork(networkId).map(({ ip }) => ip)),
    lowestFree: tables.networkIndex(networkId).lowestFree,
  };
}

function requireEncryption(network: Network, { id, facts }: Node, field: string): void {
  if (network.keys === null || facts.encryption === "ok") return;
  reject(
    "encryption-unavailable",
    `The node ${facts.hostname} cannot have endpoints on ${network.name}, which is encrypted: ` +
      facts.encryption,
    { field, details: { node: id, network: network.id } },
  );
}

/** Makes holders of those nodes that have their first endpoint on the network. Returns the nodes that have left it, and see that. */
function attachNodes(
  tables: Tables,
  { id }: Network,
  nodeIds: readonly Id[],
  revision: number,
): Id[] {
  const network = present(tables.networks.get(id), "The network of an endpoint");
  const { keys } = network;
  if (keys === null) return [];
  const come = nodeIds.filter((nodeId) => holderOf(keys, nodeId)?.leftAtEpoch !== null);
  if (come.length === 0) return [];
  const newHolders = new Set(come.filter((nodeId) => holderOf(keys, nodeId) === null));
  const next = withFirstStances(tables, attach(keys, new Set(come), revision), newHolders);
  tables.putNetwork({ ...network, keys: next });
  return next.holders.filter(({ leftAtEpoch }) => leftAtEpoch !== null).map(({ nodeId }) => nodeId);
}

/** Marks holders that no longer have an endpoint on the network as left. */
function leaveNodes(tables: Tables, networkId: Id): void {
  const network = present(tables.networks.get(networkId), "The network of an endpoint");
  const { keys } = network;
  if (keys === null) return;
  const { nodes } = tables.networkIndex(networkId);
  const gone = keys.holders.filter(({ nodeId, leftAtEpoch }) =>
    leftAtEpoch === null && !nodes.has(nodeId)
  );
  if (gone.length === 0) return;
  const left = new Set(gone.map(({ nodeId }) => nodeId));
  tables.putNetwork({ ...network, keys: leave(keys, left) });
}
