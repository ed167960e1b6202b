import { canonicalJson, type Id, present } from "../../../base/mod.ts";
import type { CertificateRecord, NewNode, Node, NodeFacts, Token } from "../../../model/mod.ts";
import { isMapped, knowEachOther, Level, siteOf, spokeOf } from "../../../protocol/mod.ts";
import { noteLockedDisk } from "../authority/autolock.ts";
import { noteDeparture } from "../authority/root_history.ts";
import { checkBody } from "../bodies.ts";
import type { Decide } from "../decision.ts";
import { gatewaysOn, passOnGateways } from "../devices/placement.ts";
import { exchangesKeys, remove, signsStatements } from "../keys/holders.ts";
import { withSharedKeys, withSharedNetworks } from "../keys/keys.ts";
import { dropLostStances } from "../keys/stances.ts";
import { changeTransitKeys, followAbility, makeRotationsDue } from "../keys/transit.ts";
import { requireManagerLevel } from "../levels.ts";
import { requireStillAllowed } from "../networks/allowed.ts";
import { dropEndpoints } from "../networks/endpoints.ts";
import { hasTunnel, nodesWithIngress } from "../networks/published_ports.ts";
import { isNotKept } from "../networks/kept_places.ts";
import { mergeNodeUpdate } from "../patches.ts";
import { reject, Rejected, rejectValue } from "../rejected.ts";
import { requireOutsideRoutes } from "../routes/claims.ts";
import { nodesTrustingLabels, removeFromRules } from "../rules/rules.ts";
import { servesPublishedPorts } from "../services/ingress.ts";
import { blockedEspAfter } from "../sites/blocked_esp.ts";
import { isSpokeSite, siteNamed } from "../sites/site_table.ts";
import { planConversion } from "../spokes/conversion.ts";
import { asJoined, requireFitForSpoke } from "../spokes/joining.ts";
import type { Tables } from "../tables.ts";
import { requireConditions } from "./conditions.ts";
import { noteRemoval } from "./departed_nodes.ts";
import { evict, findDisplaced, requireEvictable } from "./eviction.ts";
import { addressesInSubnets } from "./host_routes.ts";
import { claimHostname, requireFreeHostname } from "./hostnames.ts";
import { asReplacement, findReplaceable, passedRoutes, passOnGrants } from "./replacement.ts";
import { placeOf, requireOwnPublicAddresses, requireReachOn, requireUsableSite } from "./sites.ts";
import { refusalOfToken } from "./tokens.ts";
import { requireExchange, requireUsableVtep } from "./underlay.ts";

export const joinNode: Decide<"node.join"> = (tables, body) => {
  const { secretHash, node: joining, approval, blockedEsp } = body;
  const token = tables.tokenBySecret.get(secretHash);
  if (token === undefined) {
    reject(
      "token-unknown",
      "Unknown token: it was deleted, or belongs to a different cluster. " +
        "Create one on a manager: agent token create",
    );
  }
  // Before the checks of expiry and uses: a node that lost the reply must get it, even after the last use.
  const known = tables.nodeBySpki.get(joining.certificate.spkiHash);
  const recorded = known === undefined ? null : certificateOf(known, joining.certificate.spkiHash);
  if (known !== undefined && known.tokenId === token.id && recorded !== null) {
    return { value: { id: known.id, certificate: recorded.certificate } };
  }
  const refusal = refusalOfToken(token, tables.now, tables.requireCluster().rootHistory);
  if (refusal !== null) throw new Rejected(refusal);
  if (token.role !== joining.role) {
    rejectValue("/node/role", `The token is for a ${token.role}, not a ${joining.role}`);
  }
  const node = { ...asJoined(tables, token, body), ...(blockedEsp && { blockedEsp }) };
  if (token.replacesNode !== undefined) {
    return replaceMember(tables, token, node, findReplaceable(tables, token.replacesNode, ""));
  }
  const displaced = findDisplaced(tables, token, body.displaces);
  const addMember = newMember(tables, node, token.id, displaced);
  requireUsableSite(tables, node, "/node/site");
  requireOutsideRoutes(tables, node, "/node/facts");
  return {
    commit: (revision) => {
      tables.putToken({ ...token, usesLeft: token.usesLeft - 1, revision });
      const peers = displaced.flatMap((old) => [...evictMember(tables, old, revision).others]);
      addMember(revision);
      const { hostname: ownHostname } = joining.facts;
      const isRenamed = ownHostname !== node.facts.hostname;
      if (isRenamed || approval !== undefined) {
        tables.putNode({
          ...findNode(tables, node.id),
          ...(isRenamed && { ownHostname }),
          ...(approval && { machine: approval.machine }),
        });
      }
      return {
        value: { id: node.id, certificate: node.certificate.certificate },
        touched: {
          nodes: new Set([
            node.id,
            ...nodesWithIngress(tables),
            ...peers.filter((id) => tables.nodes.has(id)),
          ]),
          removedNodes: displaced.map(({ id }) => id),
          subnets: [node, ...displaced].some((one) => isInSubnet(tables, one)),
          ...(node.role === "manager" ? { managers: true } : {}),
        },
      };
    },
  };
};

/** Only the leader knows whether the old node is alive. It proposes the join only if it is not. */
function replaceMember(
  tables: Tables,
  token: Token,
  joining: NewNode,
  old: Node,
): ReturnType<Decide<"node.join">> {
  const node = asReplacement(joining, old);
  const addMember = newMember(tables, node, token.id, [old]);
  // It may stand where the old node may, such as in a LAN that it routes.
  requireUsableSite(tables, { ...node, id: old.id }, "/node/site");
  requireOutsideRoutes(tables, { ...node, id: old.id }, "/node/facts");
  return {
    commit: (revision) => {
      const routes = passedRoutes(tables, old.id, node.id);
      const gateways = gatewaysOn(tables, old.id);
      const subnets = isInSubnet(tables, old) || isInSubnet(tables, node) ||
        routes.length + gateways.length > 0;
      tables.putToken({ ...token, usesLeft: token.usesLeft - 1, revision });
      const enforcers = passOnGrants(tables, old.id, node.id, revision);
      const { others } = dropMember(tables, old, revision);
      addMember(revision);
      tables.putNode({ ...findNode(tables, node.id), ownHostname: joining.facts.hostname });
      for (const route of routes) tables.putRoute(route);
      // Only root on a manager may hand out a tunnel's key.
      if (token.operatorId === undefined) {
        passOnGateways(tables, gateways, findNode(tables, node.id), revision);
      }
      const nodes = new Set([node.id, ...others, ...enforcers]);
      nodes.delete(old.id);
      return {
        value: { id: node.id, certificate: node.certificate.certificate },
        touched: { nodes, removedNodes: [old.id], subnets },
      };
    },
  };
}

/**
 * Checks that the node can become a member. Returns the function that makes it one: call it after the
 * `leaving` nodes are removed.
 *
 * @throws {Rejected} when it cannot
 */
export function newMember(
  tables: Tables,
  node: NewNode & Pick<Node, "isSpoke" | "blockedEsp">,
  tokenId: Id | null,
  leaving: readonly Node[] = [],
): (revision: number) => void {
  if (tables.nodes.has(node.id)) rejectValue("/node/id", "A node with this ID already exists");
  requireUnusedKey(tables, node.certificate, "/node/certificate/spkiHash");
  if (node.role === "manager") requireManagerLevel(tables, node.facts);
  const freeName = claimHostname(tables, node.facts.hostname, leaving, spokeOf(node));
  requireUsableVtep(
    tables,
    { ...node.facts, site: siteOf(node) },
    "/node/facts/vtepAddress",
    leaving,
  );
  requireOwnPublicAddresses(tables, node, "/node/publicAddresses", leaving);
  if (tables.keys.indexes.peek() === null) {
    reject(
      "indexes-exhausted",
      "All 65535 node indexes are in use, or reserved until hosts confirm that their SAs are " +
        "deleted. Remove nodes that are permanently gone",
    );
  }
  return (revision) => {
    const index = present(tables.keys.indexes.peek(), "A free index");
    tables.keys.indexes.take(index);
    freeName(revision);
    const removeAfterMs = tables.tokens.get(tokenId ?? "")?.removeAfterMs;
    tables.putNode({
      id: node.id,
      index,
      role: node.role,
      labels: node.labels,
      ...claimsOf(node.claimedLabels),
      ...placeOf(node),
      facts: node.facts,
      certificates: [node.certificate],
      bootKey: null,
      underlayRevision: revision,
      tokenId,
      ...(removeAfterMs !== undefined && { removeAfterMs }),
      ...(node.blockedEsp && { blockedEsp: node.blockedEsp }),
      joinedAs: node.facts.hostname,
      joinedAtMs: tables.timeMs,
      revision,
    });
    followAbility(tables, node, revision);
  };
}

export const certifyNode: Decide<"node.certify"> = (tables, { id, certificate }) => {
  const node = findNode(tables, id);
  const recorded = certificateOf(node, certificate.spkiHash);
  if (recorded === null) requireUnusedKey(tables, certificate, "/certificate/spkiHash");
  else {
    const isExpired = tables.level >= Level.unattended && recorded.notAfterMs <= tables.timeMs;
    const hasOlderRoot = (recorded.rootNumber ?? 0) < (certificate.rootNumber ?? 0);
    if (!isExpired && !hasOlderRoot) return { value: { id, certificate: recorded.certificate } };
  }
  return {
    commit: (revision) => {
      const others = node.certificates.filter((other) => other !== recorded);
      const certificates = [{ ...recorded, ...certificate }, ...others.slice(0, 1)];
      tables.putNode({ ...node, certificates, revision });
      const touched = {
        ...(node.role === "manager" && { managers: true as const }),
        ...(exchangesKeys(node.facts) && { nodes: exchangingWith(tables, id) }),
      };
      return { value: { id, certificate: certificate.certificate }, touched };
    },
  };
};

export const describeNode: Decide<"node.describe"> = (tables, { id, facts, partners = [] }) => {
  const node = findNode(tables, id);
  if (facts.hostname.toLowerCase() !== node.facts.hostname.toLowerCase()) {
    requireFreeHostname(tables, facts.hostname, "/facts/hostname", spokeOf(node));
  }
  const changes = new Map([[node, facts]]);
  for (const { id, ...addresses } of partners) {
    const partner = findNode(tables, id);
    changes.set(partner, { ...partner.facts, ...addresses });
  }
  if (partners.length > 0) requireExchange(changes);
  else if (facts.vtepAddress !== node.facts.vtepAddress) {
    requireUsableVtep(tables, { ...facts, site: siteOf(node) }, "/facts/vtepAddress", [node]);
  }
  for (const [node, facts] of changes) requireOutsideRoutes(tables, { ...node, facts }, "/facts");
  if (sameFacts(facts, node.facts)) return { value: { id } };
  return {
    commit: (revision) => {
      const nodes = new Set<Id>();
      let managers = false;
      let subnets = false;
      for (const [node, facts] of changes) {
        const moved = facts.vtepAddress !== node.facts.vtepAddress;
        const underlayRevision = moved && !tables.sites.isAlone(node)
          ? revision
          : node.underlayRevision;
        tables.putNode({ ...node, facts, underlayRevision, revision });
        followAbility(tables, { id: node.id, facts }, revision);
        if (dropLostStances(tables, node.id, facts)) {
          for (const other of withSharedKeys(tables, node.id)) nodes.add(other);
        }
        noteLockedDisk(tables, node, facts);
        for (const other of projectedTogether(tables, node, facts)) nodes.add(other);
        subnets ||= isInSubnet(tables, node) || isInSubnet(tables, { facts });
        managers ||= node.role === "manager" && facts.controlAddress !== node.facts.controlAddress;
      }
      return { value: { id }, touched: { nodes, subnets, ...(managers && { managers }) } };
    },
  };
};

export const updateNode: Decide<"node.update"> = (tables, asked) => {
  const node = findNode(tables, asked.id);
  requireConditions(node, asked);
  const body = checkBody("node.update", mergeNodeUpdate(node, asked));
  const {
    claimedLabels: claimedBefore,
    site,
    publicAddresses,
    relay,
    isSpoke,
    blockedEsp,
    ...kept
  } = node;
  const finding = {
    ...blockedEspAfter(tables, node, body),
    ...(body.lacksEchoes && !node.lacksEchoes && { lacksEchoes: true }),
  };
  const chosen = placeOf({ site, publicAddresses, relay, ...body });
  const isMoved = chosen.site !== site;
  if (isMoved && isSpoke) requireOtherSpoke(tables, node, siteOf(chosen));
  const place = placeOf({
    ...chosen,
    isSpoke: isSpoke || (isMoved && isSpokeSite(tables, siteOf(chosen))),
  });
  requireOwnPublicAddresses(tables, body, "/publicAddresses", [node]);
  if (isMoved) requireMovable(tables, node, siteOf(place));
  requireOutsideRoutes(tables, { ...kept, ...place }, isMoved ? "/site" : "/publicAddresses");
  const { labels = node.labels, role = node.role, claimedLabels = claimedBefore } = body;
  const labelled = { labels, ...claimsOf(claimedLabels) };
  const lostSpares = requireStillAllowed(
    tables,
    { ...kept, ...placeOf(node), ...labelled },
    (networks) =>
      `Without these labels the node is not allowed on ${networks}, where it has endpoints. ` +
      "Delete them first",
  );
  if (role === "worker") requireOtherManager(tables, node);
  const isReroled = role !== node.role;
  if (place.isSpoke && (isReroled || place.relay)) {
    requireFitForSpoke(
      [{ ...kept, ...place, role }],
      siteOf(place),
      isReroled ? "/role" : "/relay",
    );
  }
  // A box that changes its spoke is meant to lose the rules of the old one.
  const convert = spokeOf(place) === spokeOf(node)
    ? null
    : planConversion(tables, [{ ...kept, ...labelled, ...place, role }], isSpoke === true);
  if (isReroled && role === "manager") requireManagerLevel(tables, node.facts);
  if (role === "manager") delete kept.removeAfterMs;
  const before = {
    labels: node.labels,
    ...claimsOf(claimedBefore),
    ...placeOf(node),
    ...(blockedEsp && { blockedEsp }),
  };
  if (
    !isReroled && canonicalJson({ ...labelled, ...place, ...finding }) === canonicalJson(before)
  ) {
    return { value: node };
  }
  return {
    commit: (revision) => {
      const underlayRevision = isMoved ? revision : node.underlayRevision;
      const updated: Node = {
        ...kept,
        ...labelled,
        ...place,
        ...finding,
        role,
        underlayRevision,
        revision,
      };
      convert?.(revision);
      tables.putNode(updated);
      if (isMoved) makeRotationsDue(tables, node.id);
      if (isReroled) noteDeparture(tables, node, body);
      const managers = isReroled ||
        (role === "manager" && (isMoved || body.publicAddresses !== undefined));
      const touched = {
        ...(isReroled && { reroledNodes: [node.id] }),
        nodes: [
          // A network's hosts answer echoes only while one of them is ephemeral.
          ...(isMoved || updated.removeAfterMs !== node.removeAfterMs
            ? withSharedNetworks(tables, node.id)
            : []),
          ...nodesTrustingLabels(tables, node.id),
          // Its labels decide which listings it reads.
          ...(tables.listings.networkIds.size > 0 ? [node.id] : []),
          ...dropEndpoints(tables, lostSpares.flatMap(({ id }) => tables.endpoints.get(id) ?? [])),
        ],
        ...(isMoved && (convert !== null || tables.routes.ofNode(node.id).some(isMapped)) &&
          { subnets: true }),
        ...(managers && { managers }),
      };
      return { value: updated, touched };
    },
  };
};

export const removeNode: Decide<"node.remove"> = (tables, body) => {
  const node = findNode(tables, body.id);
  requireConditions(node, body);
  if (body.isEviction) requireEvictable(tables, node);
  requireOtherManager(tables, node);
  return {
    commit: (revision) => {
      noteDeparture(tables, node, body);
      const subnets = isInSubnet(tables, node) || tables.routes.ofNode(node.id).length > 0;
      const drop = body.isEviction ? evictMember : dropMember;
      const { others, endpoints } = drop(tables, node, revision);
      return {
        value: { id: node.id, endpoints },
        touched: {
          nodes: others,
          removedNodes: [node.id],
          subnets,
          ...(node.role === "manager" ? { managers: true } : {}),
        },
      };
    },
  };
};

/** Removes a member whose host must stay out. Returns what {@linkcode deleteMember} does. */
export function dropMember(
  tables: Tables,
  node: Node,
  revision: number,
): ReturnType<typeof deleteMember> {
  noteRemoval(tables, node.id);
  return deleteMember(tables, node, revision);
}

/** Deletes a member. Returns the nodes whose projection shows that, and the number of deleted endpoints. */
function deleteMember(
  tables: Tables,
  node: Node,
  revision: number,
): { readonly others: ReadonlySet<Id>; readonly endpoints: number } {
  const index = tables.nodeIndex(node.id);
  const others = withSharedNetworks(tables, node.id);
  // Nodes may also have SAs of a deleted network with this member, until all have confirmed the deletion.
  for (const { kind, nodes } of tables.keys.waitingFor(node.id)) {
    if (kind === "slot") { for (const other of nodes) others.add(other); }
  }
  others.delete(node.id);
  const waitedFor = [...others].filter((id) =>
    knowEachOther(spokeOf(node), tables.spokeOfNode(id))
  );
  for (const networkId of index.networks.keys()) {
    for (const other of tables.networkIndex(networkId).nodes.keys()) others.add(other);
  }
  const endpoints = index.endpoints.ordered();
  for (const other of nodesWithIngress(tables)) others.add(other);
  for (const other of removeFromRules(tables, node.id)) others.add(other);
  others.delete(node.id);
  for (const endpoint of endpoints) tables.deleteEndpoint(endpoint);
  for (const networkId of [...tables.keys.heldBy(node.id)]) {
    removeHolder(tables, networkId, node.id);
  }
  changeTransitKeys(tables, (keys) => remove(keys, node.id));
  tables.deleteNode(node);
  tables.keys.stopWaitingFor(node.id);
  tables.keys.release({ kind: "index", number: node.index }, revision, waitedFor);
  removeFromLists(tables, node.id, revision);
  return { others, endpoints: endpoints.filter(isNotKept).length };
}

function evictMember(tables: Tables, node: Node, revision: number): ReturnType<typeof dropMember> {
  return evict(tables, node, () => deleteMember(tables, node, revision));
}

/** The node of that id. */
export function findNode(tables: Tables, id: Id): Node {
  const node = tables.nodes.get(id);
  if (node === undefined) reject("not-found", `There is no node ${id}`, { field: "/id" });
  return node;
}

function requireOtherManager(tables: Tables, node: Node): void {
  if (node.role !== "manager" || tables.managers.size > 1) return;
  reject("last-manager", `${node.facts.hostname} is the only manager, and a cluster needs one`);
}

function certificateOf(node: Node, spkiHash: string): CertificateRecord | null {
  return node.certificates.find((certificate) => certificate.spkiHash === spkiHash) ?? null;
}

function requireUnusedKey(tables: Tables, certificate: CertificateRecord, field: string): void {
  const holder = tables.nodeBySpki.get(certificate.spkiHash);
  if (holder === undefined) return;
  reject(
    "node-exists",
    `The key already belongs to the member ${holder.facts.hostname}. Make a new key`,
    { field, details: { node: holder.id } },
  );
}

/** A node without claims lacks the field, which snapshots below level 3 must not have. */
function claimsOf(claimedLabels: readonly string[] = []): Pick<Node, "claimedLabels"> {
  return claimedLabels.length === 0 ? {} : { claimedLabels };
}

/** The nodes whose projection says how the node signs its datagrams, and where it listens. */
function exchangingWith(tables: Tables, nodeId: Id): Set<Id> {
  const peers = tables.nodeIndex(nodeId).networks.keys().flatMap((id) =>
    tables.networkIndex(id).nodes.keys()
  );
  return withSharedKeys(tables, nodeId).union(new Set(peers));
}

/** A host of a spoke moves only to a different spoke, which may be new. Its routes are those of the place that it leaves. */
function requireOtherSpoke(tables: Tables, node: Node, site: string): void {
  const { hostname } = node.facts;
  if (tables.level < Level.fleets || siteNamed(tables, site)?.isSpoke === false) {
    rejectValue(
      "/site",
      `${hostname} is in the spoke ${siteOf(node)}, and cannot leave ` +
        `it${tables.level < Level.fleets ? "" : " for a hub"}. ` +
        "Remove the node, then rejoin it with a token for the other site",
    );
  }
  const prefixes = tables.routes.ofNode(node.id).map(({ prefix }) => prefix).sort();
  if (prefixes.length === 0) return;
  reject(
    "in-use",
    `${hostname} routes ${prefixes.slice(0, 10).join(", ")} for the spoke ${siteOf(node)}. ` +
      "Remove those routes first with `agent route rm`",
    { field: "/site" },
  );
}

function requireMovable(tables: Tables, node: Node, site: string): void {
  const moved = { ...node, site };
  requireUsableVtep(tables, { ...node.facts, site }, "/site", [node]);
  requireUsableSite(tables, moved, "/site");
  for (const networkId of [...tables.nodeIndex(node.id).networks.keys()].sort()) {
    const network = present(tables.networks.get(networkId), "The network of an endpoint");
    requireReachOn(tables, network, [moved], "/site");
  }
}

function removeHolder(tables: Tables, networkId: Id, nodeId: Id): void {
  const network = present(tables.networks.get(networkId), "The network of a holder");
  const keys = present(network.keys, "The keys of a network that has holders");
  tables.putNetwork({ ...network, keys: remove(keys, nodeId) });
}

/** Removes the id from all lists of nodes: with the id of a removed node, an update of a list is rejected. */
function removeFromLists(tables: Tables, nodeId: Id, revision: number): void {
  for (const network of tables.networks.values()) {
    const { allowedNodes: allowed, unguardedNodes } = network;
    const isListed = unguardedNodes.includes(nodeId) ||
      (allowed !== "any" && allowed.ids.includes(nodeId));
    if (!isListed) continue;
    const others = (ids: readonly Id[]) => ids.filter((id) => id !== nodeId);
    tables.putNetwork({
      ...network,
      allowedNodes: allowed === "any" ? allowed : { ...allowed, ids: others(allowed.ids) },
      unguardedNodes: others(unguardedNodes),
      revision,
    });
  }
}

/** Nodes whose projection a change of these facts may change. */
function projectedTogether(tables: Tables, node: Node, facts: NodeFacts): Set<Id> {
  // Its level decides which networks a node gets, and its encryption which ports of every host.
  const isAsAble = facts.featureLevel === node.facts.featureLevel &&
    facts.encryption === node.facts.encryption;
  const nodes = new Set<Id>(isAsAble ? [] : [node.id]);
  const servesAlike = servesPublishedPorts(facts) === servesPublishedPorts(node.facts);
  if (!servesAlike && tables.services.published().length > 0) {
    for (const other of tables.sites.hubHosts) nodes.add(other);
  }
  const exchangesAlike = exchangesKeys(facts) === exchangesKeys(node.facts) &&
    signsStatements(facts) === signsStatements(node.facts) &&
    facts.hostname === node.facts.hostname &&
    (!exchangesKeys(facts) || facts.controlAddress === node.facts.controlAddress);
  if (!exchangesAlike) { for (const other of exchangingWith(tables, node.id)) nodes.add(other); }
  if (facts.hostname !== node.facts.hostname && tables.listings.networkIds.size > 0) {
    for (const other of [node.id, ...withSharedNetworks(tables, node.id)]) nodes.add(other);
  }
  const moved = facts.vtepAddress !== node.facts.vtepAddress;
  const isAsListed = facts.underlayMtuBytes === node.facts.underlayMtuBytes &&
    hasTunnel({ facts }) === hasTunnel(node);
  if (!moved && isAsListed) return nodes;
  nodes.add(node.id);
  // Nodes that have left a network also have its peers' addresses.
  if (moved) {
    for (const other of withSharedNetworks(tables, node.id)) nodes.add(other);
  }
  for (const other of nodesWithIngress(tables)) nodes.add(other);
  for (const networkId of tables.nodeIndex(node.id).networks.keys()) {
    for (const other of tables.networkIndex(networkId).nodes.keys()) nodes.add(other);
  }
  return nodes;
}

function isInSubnet(tables: Tables, node: Pick<Node, "facts">): boolean {
  return addressesInSubnets(node, tables.subnets).length > 0;
}

function sameFacts(left: NodeFacts, right: NodeFacts): boolean {
  return canonicalJson({ ...left }) === canonicalJson({ ...right });
}
