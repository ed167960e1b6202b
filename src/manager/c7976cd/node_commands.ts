/** What c7976cd did with the commands about the cluster, its tokens and its nodes. */
import { canonicalJson, Cidr, type Id } from "../../base/mod.ts";
import { DAY_MS, SLOTS } from "./bodies.ts";
import { holdersOf, isAllowed } from "./network_commands.ts";
import { find, needRevision, type OldTables, type Run } from "./tables.ts";
import type { OldNewNode, OldNode, OldSettings } from "./types.ts";
import { need } from "./values.ts";

export const createCluster: Run<"cluster.create"> = (tables, { node, ...cluster }) => {
  need(tables.cluster === null, "cluster-exists");
  const settings = { managerTiming: "local", ...cluster.settings };
  needConsistent(settings);
  need(node.role === "manager");
  tables.cluster = { ...cluster, settings, settingsRevision: tables.change() };
  addNode(tables, node, null);
  return { id: node.id };
};

export const updateCluster: Run<"cluster.update"> = (tables, body) => {
  const cluster = tables.requireCluster();
  const { settings: before, settingsRevision } = cluster;
  needRevision(settingsRevision, body.ifRevision);
  const settings = { ...before, ...body.settings };
  needConsistent(settings);
  if (canonicalJson(settings) === canonicalJson(before)) return { settings, settingsRevision };
  const keepsPorts = settings.encryptedVxlanPortBase === before.encryptedVxlanPortBase;
  need(keepsPorts || tables.secrets.size === 0, "in-use");
  const changed = { settings, settingsRevision: tables.change() };
  tables.cluster = { ...cluster, ...changed };
  return changed;
};

export const createToken: Run<"token.create"> = (tables, { lifetimeMs, uses, ...given }) => {
  const { tokens, timeMs } = tables;
  need(!tokens.has(given.id));
  need(!tokens.values().some(({ secretHash }) => secretHash === given.secretHash));
  const times = { createdAtMs: timeMs, expiresAtMs: timeMs + lifetimeMs };
  const token = { ...given, ...times, usesLeft: uses, revision: tables.change() };
  for (const old of tokens.values()) {
    if (old.expiresAtMs + 7 * DAY_MS < timeMs) tokens.delete(old.id);
  }
  tokens.set(token.id, token);
  return token;
};

export const deleteToken: Run<"token.delete"> = (tables, body) => {
  const { id } = find(tables.tokens, body);
  tables.change();
  tables.tokens.delete(id);
  return { id };
};

export const joinNode: Run<"node.join"> = (tables, { secretHash, node }) => {
  const token = tables.tokens.values().find((one) => one.secretHash === secretHash);
  need(token !== undefined, "token-unknown");
  const known = tables.nodes.values().find((one) => certificateOf(one, node) !== undefined);
  if (known?.tokenId === token.id) return { id: known.id, certificate: certificateOf(known, node) };
  need(token.expiresAtMs > tables.timeMs, "token-expired");
  need(token.usesLeft > 0, "token-used-up");
  need(token.role === node.role);
  need(!tables.nodes.has(node.id));
  needUnusedKey(tables, node);
  needFreeHostname(tables, node);
  need(!tables.numbers.index.isExhausted, "indexes-exhausted");
  const revision = tables.change();
  tables.tokens.set(token.id, { ...token, usesLeft: token.usesLeft - 1, revision });
  addNode(tables, node, token.id);
  return { id: node.id, certificate: node.certificate.certificate };
};

export const certifyNode: Run<"node.certify"> = (tables, body) => {
  const node = find(tables.nodes, body);
  const recorded = certificateOf(node, body);
  if (recorded !== undefined) return { id: node.id, certificate: recorded };
  needUnusedKey(tables, body);
  const certificates = [body.certificate, ...node.certificates.slice(0, 1)];
  tables.nodes.set(node.id, { ...node, certificates, revision: tables.change() });
  return { id: node.id, certificate: body.certificate.certificate };
};

export const describeNode: Run<"node.describe"> = (tables, { id, facts }) => {
  const node = find(tables.nodes, { id });
  needFreeHostname(tables, { id, facts });
  if (canonicalJson(facts) === canonicalJson(node.facts)) return { id };
  const revision = tables.change();
  const hasMoved = facts.vtepAddress !== node.facts.vtepAddress;
  const underlayRevision = hasMoved ? revision : node.underlayRevision;
  tables.nodes.set(id, { ...node, facts, underlayRevision, revision });
  return { id };
};

export const updateNode: Run<"node.update"> = (tables, body) => {
  const node = find(tables.nodes, body);
  const { labels = node.labels, role = node.role } = body;
  for (const { id, allowedNodes } of tables.networks.values()) {
    const isAttached = tables.use(id).nodes.has(node.id);
    need(!isAttached || isAllowed(allowedNodes, { id: node.id, labels }), "in-use");
  }
  if (role === "worker") needOtherManager(tables, node);
  if (role === node.role && canonicalJson(labels) === canonicalJson(node.labels)) return node;
  const updated = { ...node, labels, role, revision: tables.change() };
  tables.nodes.set(node.id, updated);
  return updated;
};

export const removeNode: Run<"node.remove"> = (tables, body) => {
  const node = find(tables.nodes, body);
  needOtherManager(tables, node);
  tables.change();
  return { id: node.id, endpoints: dropNode(tables, node) };
};

export const publishKey: Run<"node.publish-key"> = (tables, { id, incarnation, bootKey }) => {
  const node = find(tables.nodes, { id });
  need(incarnation === tables.requireCluster().incarnation, "stale-key");
  const before = node.bootKey;
  if (before?.publicKey === bootKey.publicKey) {
    need(before.bootId === bootKey.bootId && before.incarnation === incarnation, "stale-key");
    return { id };
  }
  need(before === null || bootKey.reportNumber > before.reportNumber, "stale-key");
  const revision = tables.change();
  tables.nodes.set(id, { ...node, bootKey: { ...bootKey, incarnation, revision }, revision });
  return { id };
};

function addNode(
  tables: OldTables,
  { certificate, ...node }: OldNewNode,
  tokenId: Id | null,
): void {
  const { revision, timeMs } = tables;
  tables.nodes.set(node.id, {
    ...node,
    index: tables.numbers.index.take(),
    certificates: [certificate],
    bootKey: null,
    underlayRevision: revision,
    tokenId,
    joinedAtMs: timeMs,
    revision,
  });
}

/** Returns the number of endpoints that were deleted with the node. */
function dropNode(tables: OldTables, { id, index }: OldNode): number {
  const isOther = (other: Id): boolean => other !== id;
  const waits = tables.waiting.filter(({ nodes }) => nodes.includes(id));
  const peers = waits.flatMap(({ kind, nodes }) => kind === "slot" ? nodes : []);
  const endpoints = [...tables.endpoints.values().filter(({ nodeId }) => nodeId === id)];
  for (const endpoint of endpoints) tables.deleteEndpoint(endpoint);
  for (let network of tables.networks.values()) {
    const { keys, allowedNodes } = network;
    if (keys !== null && holdersOf(keys).includes(id)) {
      peers.push(...holdersOf(keys));
      const holders = keys.holders.filter(({ nodeId }) => isOther(nodeId));
      const rotation = holders.length < keys.holders.length ? "due" : keys.rotation;
      const formerHolders = keys.formerHolders.filter(isOther);
      network = { ...network, keys: { ...keys, holders, formerHolders, rotation } };
    }
    if (allowedNodes !== "any" && allowedNodes.ids.includes(id)) {
      const ids = allowedNodes.ids.filter(isOther);
      network = { ...network, allowedNodes: { ...allowedNodes, ids }, revision: tables.revision };
    }
    tables.networks.set(network.id, network);
  }
  tables.nodes.delete(id);
  for (const waiting of waits) {
    const nodes = waiting.nodes.filter(isOther);
    if (nodes.length === 0) tables.endWait(waiting);
    else tables.waiting = tables.waiting.map((one) => one === waiting ? { ...one, nodes } : one);
  }
  tables.release("index", index, peers.filter(isOther));
  return endpoints.length;
}

/** The node's certificate for the key of this one. */
function certificateOf(
  node: OldNode,
  { certificate }: Pick<OldNewNode, "certificate">,
): string | undefined {
  return node.certificates.find(({ spkiHash }) => spkiHash === certificate.spkiHash)?.certificate;
}

function needUnusedKey(tables: OldTables, given: Pick<OldNewNode, "certificate">): void {
  const isUsed = tables.nodes.values().some((node) => certificateOf(node, given) !== undefined);
  need(!isUsed, "node-exists");
}

function needFreeHostname(tables: OldTables, { id, facts }: Pick<OldNode, "id" | "facts">): void {
  const holder = tables.nodes.values()
    .find((node) => node.facts.hostname.toLowerCase() === facts.hostname.toLowerCase());
  need(holder === undefined || holder.id === id, "node-exists");
}

function needOtherManager(tables: OldTables, { id, role }: OldNode): void {
  const hasOther = tables.nodes.values().some((node) => node.role === "manager" && node.id !== id);
  need(role !== "manager" || hasOther, "last-manager");
}

function needConsistent(settings: OldSettings): void {
  const { controlPort, plainVxlanPort, encryptedVxlanPortBase: base } = settings;
  need(settings.subnetPrefixLength >= Cidr.parse(settings.addressPool).prefixLength);
  need(controlPort !== plainVxlanPort && controlPort !== base);
  need(plainVxlanPort < base || plainVxlanPort >= base + SLOTS);
}
