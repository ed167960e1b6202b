import { SLOTS } from "../../lib/esp/mod.ts";
import type { CommandBodies, CommandKind, NewEndpoint, NewNode } from "../../model/mod.ts";
import { DURATIONS_MS, Level, OWN_LEVEL, SWITCHOVER_STEPS } from "../../protocol/mod.ts";
import { array, type Check, flag, integer, nullable, object, oneOf, text } from "./check.ts";
import { deviceBodies } from "./devices/checks.ts";
import { publication } from "./listings/checks.ts";
import { optionChangeChecks, optionChecks } from "./networks/options.ts";
import { avoid, subnet } from "./networks/subnet.ts";
import { lastContact } from "./nodes/contacts.ts";
import { MAX_EXCLUDED } from "./nodes/departed_nodes.ts";
import { networkPatterns, operatorLimitChanges, operatorLimits } from "./operator_limits/checks.ts";
import { namedRecord, newRecord } from "./records/checks.ts";
import { rolloutBodies } from "./rollout/checks.ts";
import { kubernetesRanges, newRoute, routePrefix } from "./routes/checks.ts";
import { ruleChange } from "./rules/checks.ts";
import { namedService, newService, verdict } from "./services/checks.ts";
import { partialSettings, rotationIntervalMs, settings } from "./settings.ts";
import { networkPut } from "./spec/checks.ts";
import { withTag } from "./spec/tags.ts";
import {
  address,
  alias,
  aliases,
  allowedNodes,
  authority,
  certificateRecord,
  der,
  endpointName,
  id,
  key32,
  labelKeys,
  labels,
  labelsPatch,
  mac,
  machineClaims,
  mtuBytes,
  name,
  nodeFacts,
  nodeIds,
  nodeMove,
  operatorRole,
  overlayAddress,
  ports,
  publicAddresses,
  revision,
  role,
  sha256Text,
  site,
  workloadId,
} from "./validate.ts";

/** Maximum lengths of the lists in one command, which limit its work. */
const MAX_CREATED = 64;
const MAX_DELETED = 1024;
const MAX_FREED = 1024;
const MAX_PARTNERS = 1024;
const MAX_RETIRED = 6;

const level = integer(Level.faults, OWN_LEVEL);
const epoch = integer(1, Number.MAX_SAFE_INTEGER);

const nodeFields = { id, role, labels, facts: nodeFacts, certificate: certificateRecord };
const place = { site, publicAddresses };
const newNode: Check<NewNode> = object(nodeFields, place);
const joiningNode: Check<NewNode> = object(nodeFields, { ...place, claimedLabels: labelKeys });

const newEndpoint: Check<NewEndpoint> = object(
  { id, networkId: id, nodeId: id },
  {
    name: endpointName,
    aliases,
    ports,
    ip: overlayAddress,
    mac,
    isHost: flag,
    hasPods: flag,
    isSpare: flag,
    resumes: flag,
    keepsMetadata: flag,
    workloadId,
    hostname: alias,
  },
);

const nodeConditions = { ifRevision: revision, ifRole: role, ifVtepAddress: address };
const identified = object({ id }, { ifRevision: revision });
const rotation = object({ id, epoch, secret: key32 }, {});
const retirement = object({ id, epochs: array(epoch, 1, MAX_RETIRED) }, {});

/** Checks the body of each command, field by field and without the state. */
export const bodies: { readonly [Kind in CommandKind]: Check<CommandBodies[Kind]> } = {
  "cluster.create": object(
    { clusterId: id, incarnation: id, authority, settings, node: newNode },
    { level },
  ),
  "cluster.raise": object({ level }, {}),
  "cluster.update": object({ settings: partialSettings }, { ifRevision: revision }),
  "token.create": object({
    id,
    secretHash: sha256Text,
    role,
    lifetimeMs: integer(...DURATIONS_MS.lifetime),
    uses: integer(1, 100_000),
  }, {
    operatorId: id,
    rootNumber: revision,
    labels,
    site,
    isSpoke: flag,
    needsApproval: flag,
    replacesNode: id,
    removeAfterMs: integer(...DURATIONS_MS.removeAfter),
  }),
  "token.extend": object({ id }, {
    lifetimeMs: integer(...DURATIONS_MS.lifetime),
    uses: integer(1, 100_000),
  }),
  "token.delete": identified,
  "node.join": object({ secretHash: sha256Text, node: joiningNode }, {
    displaces: array(id, 1, MAX_DELETED),
    blockedEsp: object({ isSiteNamed: flag }, {}),
    approval: object({ newSite: flag, machine: machineClaims }, { hostname: name }),
  }),
  "node.certify": object({ id, certificate: certificateRecord }, {}),
  "node.describe": object({ id, facts: nodeFacts }, { partners: array(nodeMove, 0, MAX_PARTNERS) }),
  "node.update": object({ id }, {
    labels,
    labelsPatch,
    claimedLabels: labelKeys,
    role,
    ...place,
    relay: nullable(flag),
    lacksEchoes: flag,
    esp: oneOf("passed", "blocked"),
    blockedEsp: object({ isSiteNamed: flag }, {}),
    keepRoot: flag,
    ...nodeConditions,
  }),
  "node.remove": object({ id }, { keepRoot: flag, isEviction: flag, ...nodeConditions }),
  "node.exclude": object({ ids: array(id, 1, MAX_EXCLUDED), name: text(1, 253) }, {}),
  "site.create": object({ site, isSpoke: flag }, {}),
  "site.update": object({ site, isSpoke: flag }, { force: flag }),
  "site.rename": object({ site, name: site }, { ifRevision: revision }),
  "site.delete": object({ site }, { force: flag, ifRevision: revision }),
  ...rolloutBodies,
  ...deviceBodies,
  "contacts.set": object({
    silent: array(lastContact, 0, MAX_DELETED),
    back: array(id, 0, MAX_DELETED),
  }, {}),
  "node.retire-key": object({ id, serial: text(1, 64) }, {}),
  "ca.rotate": object({ rootNumber: revision, root: der, rootKey: der, crossCertificate: der }, {}),
  "ca.finish": object({ rootNumber: revision }, {}),
  "ca.give-up": object({ id }, {}),
  "ca.renew": object({}, { id }),
  "network.create": object(
    { id, name: endpointName, labels, allowedNodes },
    {
      subnet: subnet(8, 29),
      avoid,
      mtuBytes,
      unguardedNodes: nodeIds,
      internal: flag,
      kubernetes: kubernetesRanges,
      ipv6: flag,
      ...optionChecks,
      operatorNetworks: networkPatterns,
      encryption: object({ secret: key32 }, { rotationIntervalMs }),
    },
  ),
  "network.update": object(
    { id },
    {
      labels,
      labelsPatch,
      mtuBytes: nullable(mtuBytes),
      allowedNodes,
      allowedNodesPatch: object({}, { ids: nodeIds, labels: labelsPatch }),
      keepsMulticast: flag,
      grow: flag,
      avoid,
      secret: key32,
      giveUp: nodeIds,
      cancelEncryption: flag,
      unguardedNodes: nodeIds,
      rotationIntervalMs: nullable(rotationIntervalMs),
      ipv6: flag,
      ...optionChangeChecks,
      operatorNetworks: networkPatterns,
      ifRevision: revision,
    },
  ),
  "network.confirm-mtu": object({ id, revision }, {}),
  "network.step": object({ id, confirmed: oneOf(...SWITCHOVER_STEPS), back: nodeIds }, {}),
  "network.put": withTag(networkPut),
  "network.rotate": rotation,
  "network.retire": retirement,
  "loans.seed": object({ id, secret: key32 }, {}),
  "loans.chain": object({ id, secret: key32, staticId: id }, {}),
  "loans.retire": object({ confirmed: revision }, {}),
  "transit.open": object({ id, secret: key32 }, {}),
  "transit.close": object({ id }, {}),
  "transit.rotate": rotation,
  "transit.retire": retirement,
  "node.publish-key": object({
    id,
    incarnation: id,
    bootKey: object({ publicKey: key32, bootId: text(1, 64), reportNumber: revision }, {}),
  }, {}),
  "time.tick": object({}, {}),
  "numbers.free": object({
    slots: array(integer(0, SLOTS - 1), 0, MAX_FREED),
    indexes: array(integer(1, 65535), 0, MAX_FREED),
    upTo: revision,
  }, {}),
  "cluster.recover": object(
    { incarnation: id, secrets: array(key32, 0, SLOTS) },
    { keep: id, node: newNode },
  ),
  "autolock.set": object({ lockKey: nullable(key32) }, { ifRevision: revision }),
  "operator.create": object({
    id,
    name,
    role: operatorRole,
    secretHash: sha256Text,
    lifetimeMs: integer(...DURATIONS_MS.lifetime),
  }, { limits: operatorLimits }),
  "operator.login": object({ id, spkiHash: sha256Text }, {}),
  "operator.extend": object({ id }, { lifetimeMs: integer(...DURATIONS_MS.lifetime) }),
  "operator.update": object({ id, limits: operatorLimitChanges }, { ifRevision: revision }),
  "operator.delete": identified,
  "network.delete": object({ id }, { ifRevision: revision, force: flag }),
  "route.add": withTag(newRoute),
  "route.delete": withTag(object({ networkId: id, prefix: routePrefix }, { nodeId: id })),
  "rules.change": withTag(ruleChange),
  "service.set": withTag(newService),
  "service.delete": withTag(namedService),
  "record.set": withTag(newRecord),
  "record.delete": withTag(namedRecord),
  "endpoint.drain": object({ id, isDrained: flag }, { ifRevision: revision }),
  "endpoints.create": object({ endpoints: array(newEndpoint, 1, MAX_CREATED) }, {
    byWorker: flag,
    silentNodes: nodeIds,
  }),
  "endpoint.rename": object({ id }, {
    name: nullable(endpointName),
    aliases,
    workloadId,
    hostname: nullable(alias),
    hasPods: flag,
    claim: object({ ports }, {}),
    ifRevision: revision,
    silentNodes: nodeIds,
  }),
  "endpoints.delete": object({ ids: array(id, 1, MAX_DELETED) }, {
    ifRevision: revision,
    silentNodes: nodeIds,
  }),
  "verdicts.set": object({ verdicts: array(verdict, 1, MAX_DELETED) }, {}),
  "containers.publish": publication,
  "places.report": object({
    nodeId: id,
    stopped: array(id, 0, MAX_DELETED),
    released: array(id, 0, MAX_DELETED),
  }, {}),
};

/** Whether this program knows a command of that name. */
export function isCommandKind(kind: string): kind is CommandKind {
  return Object.hasOwn(bodies, kind);
}

/**
 * Reads a command's body.
 *
 * @throws {Rejected} `invalid-value`, naming the field
 */
export function checkBody<Kind extends CommandKind>(
  kind: Kind,
  body: unknown,
): CommandBodies[Kind] {
  const check: Check<CommandBodies[Kind]> = bodies[kind];
  return check(body, "");
}
