/** The envelope and the commands of c7976cd's log. */
import {
  array,
  controlAddress,
  hostname,
  id,
  integer,
  labels,
  mac,
  name,
  nullable,
  object,
  type OldCheck,
  overlayAddress,
  pattern,
  route,
  sortedSet,
  subnet,
  text,
  time,
  vtepAddress,
} from "./values.ts";

/** Number of slots of encrypted networks. */
export const SLOTS = 8192;
export const DAY_MS = 24 * 60 * 60 * 1000;

const revision = integer(0);
const epoch = integer(1);
const port = integer(1, 65535);
const mtuBytes = integer(576, 65535);
const rotationIntervalMs = integer(5_000, 30 * DAY_MS);
const role = pattern(/^(manager|worker)$/);
const sha256 = pattern(/^[\w-]{43}$/);
const key32 = pattern(/^[\w-]{42}[AEIMQUYcgkosw048]$/);
const der = pattern(/^[\w-]{1,16384}$/);
const managerTiming = pattern(/^(local|wide-area)$/);
const identified = object({ id }, { ifRevision: revision });

const settings = {
  certificateValidityMs: integer(30_000, 3650 * DAY_MS),
  keyRotationIntervalMs: rotationIntervalMs,
  epochLimitMs: integer(10_000, 30 * DAY_MS),
  addressPool: subnet(24),
  subnetPrefixLength: integer(8, 29),
  controlPort: port,
  plainVxlanPort: port,
  encryptedVxlanPortBase: integer(1024, 65536 - SLOTS),
};

const facts = object({
  hostname,
  controlAddress,
  vtepAddress,
  underlayMtuBytes: integer(576, 65536),
  hostRoutes: sortedSet(route, 256),
  encryption: text(1, 1024),
  agentVersion: text(1, 64),
  featureLevel: integer(1, 1_000_000),
}, {});

const certificate = object(
  { serial: pattern(/^[0-9a-f]{1,64}$/), spkiHash: sha256, notAfterMs: time, certificate: der },
  {},
);

const node = object({ id, role, labels, facts, certificate }, {});
const listedNodes = object({ ids: sortedSet(id, 1024), labels }, {});
const allowedNodes: OldCheck<"any" | ReturnType<typeof listedNodes>> = (value) =>
  value === "any" ? value : listedNodes(value);

/** `cluster.recover` was never in a log: a recovered store began with a snapshot. */
export const BODIES = {
  "cluster.create": object({
    clusterId: id,
    incarnation: id,
    authority: object({ roots: array(der, 1, 16), rootKey: der }, {}),
    settings: object(settings, { managerTiming }),
    node,
  }, {}),
  "cluster.update": object(
    { settings: object({}, { ...settings, managerTiming }) },
    { ifRevision: revision },
  ),
  "token.create": object({
    id,
    secretHash: sha256,
    role,
    lifetimeMs: integer(1000, 3650 * DAY_MS),
    uses: integer(1, 100_000),
  }, {}),
  "token.delete": identified,
  "node.join": object({ secretHash: sha256, node }, {}),
  "node.certify": object({ id, certificate }, {}),
  "node.describe": object({ id, facts }, {}),
  "node.update": object({ id }, { labels, role, ifRevision: revision }),
  "node.remove": identified,
  "node.publish-key": object({
    id,
    incarnation: id,
    bootKey: object({ publicKey: key32, bootId: text(1, 64), reportNumber: revision }, {}),
  }, {}),
  "network.create": object({ id, name, labels, allowedNodes }, {
    subnet: subnet(29),
    mtuBytes,
    encryption: object({ secret: key32 }, { rotationIntervalMs }),
  }),
  "network.update": object({ id }, {
    labels,
    mtuBytes: nullable(mtuBytes),
    allowedNodes,
    rotationIntervalMs: nullable(rotationIntervalMs),
    ifRevision: revision,
  }),
  "network.delete": identified,
  "network.rotate": object({ id, epoch, secret: key32 }, {}),
  "network.retire": object({ id, epochs: array(epoch, 1, 6) }, {}),
  "numbers.free": object({
    slots: array(integer(0, SLOTS - 1), 0, 1024),
    indexes: array(integer(1, 65535), 0, 1024),
    upTo: revision,
  }, {}),
  "endpoints.create": object({
    endpoints: array(
      object({ id, networkId: id, nodeId: id }, { name, ip: overlayAddress, mac }),
      1,
      64,
    ),
  }, {}),
  "endpoints.delete": object({ ids: array(id, 1, 1024) }, { ifRevision: revision }),
};

export type Kind = keyof typeof BODIES;
export type Body<Of extends Kind> = ReturnType<typeof BODIES[Of]>;

/** Later releases add `steadyMs`, so their entries do not pass. */
export const envelope = object({
  v: integer(1, 1),
  kind: text(1, 64),
  requestId: text(1, 128),
  principal: text(1, 128),
  bodyHash: text(1, 128),
  from: nullable(time),
  at: time,
  body: (value: unknown): unknown => value,
}, {});

export type OldEnvelope = ReturnType<typeof envelope>;
