import * as z from "zod";
import type { Incarnation, Settings } from "../../model/mod.ts";
import { site } from "./node.ts";
import {
  addressText,
  bytesText,
  common,
  duration,
  id,
  labels,
  reference,
  role,
  timestamp,
  wholeNumber,
} from "./parts.ts";
import { modelShape, named, shape } from "./shape.ts";

/** The state checks the other ranges, because some depend on each other. */
const settingFields = {
  certificateValidityMs: duration("certificateValidity"),
  keyRotationIntervalMs: duration("rotationInterval"),
  epochLimitMs: duration("epochLimit"),
  managerTiming: z.enum(["local", "wide-area"]),
  addressPool: addressText,
  subnetPrefixLength: wholeNumber,
  workerSubnetPercent: wholeNumber,
  minUnderlayMtuBytes: wholeNumber,
  siteMtuBytes: wholeNumber.optional(),
  workAlone: z.enum(["on", "off"]).optional(),
  podLinkLocal: z.array(addressText).optional(),
  spokeAddresses: wholeNumber.optional(),
  cipher: z.enum(["aes-gcm", "auto"]).optional(),
  copyDscp: z.enum(["on", "off"]).optional(),
  controlPort: wholeNumber,
  plainVxlanPort: wholeNumber,
  encryptedVxlanPortBase: wholeNumber,
};

const settings: z.ZodType<Settings> = modelShape("Settings", settingFields);

/** A JSON Merge Patch (RFC 7396). */
export const clusterPatch = named(
  "ClusterPatch",
  shape({
    settings: [
      modelShape("Settings", z.object(settingFields).partial().shape).optional(),
      "Only the settings to change.",
    ],
  }),
);
export type ClusterPatch = z.output<typeof clusterPatch>;

export const clusterView = named(
  "Cluster",
  shape({
    id: common.id,
    incarnation: [id, "Changes with each recovery and each restore."],
    level: [
      wholeNumber.optional(),
      "Format level: it rises when all managers are upgraded. A level 2 leader omits it.",
    ],
    settings: [settings, "Current settings."],
    revision: [wholeNumber, "Revision of the last change of settings."],
  }),
);
export type ClusterView = z.output<typeof clusterView>;

export const backupView = named(
  "Backup",
  shape({
    key: [
      z.string().regex(/^AGTBAK-1-/),
      "The only key that opens the backup. The cluster does not keep it.",
    ],
    clusterId: [id, "Its cluster."],
    revision: [wholeNumber, "Revision of the state in it."],
    writtenAt: [timestamp, "When the last entry in it was written."],
    file: [z.string().regex(/^[A-Za-z0-9_-]+$/), "The file, base64url."],
  }),
);
export type BackupView = z.output<typeof backupView>;

export const incarnation: z.ZodType<Incarnation> = modelShape("Incarnation", {
  generation: wholeNumber,
  id,
});

const root = bytesText(16384);

/** It contains no secrets. */
export const caReply = shape({
  v: [z.literal(1), "Version of the format."],
  clusterId: [id, "The cluster."],
  roots: [z.array(root).max(16), "DER of each trusted root CA, base64url."],
  keyLinks: [
    z.array(z.string()),
    "The keys of the manager that answers, each signed by the one before it.",
  ],
  replaced: [
    z.array(modelShape("ReplacedRoot", { root, crossCertificate: root })).optional(),
    "The root CAs that no longer sign, oldest first. Absent before the first rotation.",
  ],
  plainVxlanPort: [
    wholeNumber,
    "UDP port at which a joining host has to answer the probe of its address.",
  ],
  level: [
    wholeNumber.optional(),
    "The cluster's format level. A joining host sends nothing newer. Absent: 2.",
  ],
  incarnation: [
    incarnation.optional(),
    "The incarnation of this manager; returned only to members.",
  ],
});
export type CaReply = z.output<typeof caReply>;

export const autolockPatch = modelShape("Autolock", { lockKey: bytesText(43).nullable() });

const autolockView = modelShape("Autolock", {
  lockKey: z.string().nullable(),
  revision: wholeNumber,
  pending: [
    z.array(z.string()),
    "Sorted hostnames of the managers that have not yet applied the change to their disks.",
  ],
});
export type AutolockView = z.output<typeof autolockView>;

/** A manager, as the leader knows it. */
const managerView = shape({
  id: [id, "The node."],
  hostname: [z.string(), "Its name in the cluster."],
  controlAddress: [z.string(), "Address and port that it listens on."],
  publicAddresses: [
    z.array(z.string()).optional(),
    "Where hosts of other sites reach it. Absent: none.",
  ],
  standing: [
    z.enum(["leader", "voter", "learner", "joining"]),
    "`voter`: votes, like the leader; `learner`: receives the log but does not vote yet; " +
    "`joining`: the leader does not replicate to it yet.",
  ],
  heard: [z.boolean(), "Whether the leader still receives messages from it."],
  silentMs: [
    wholeNumber.nullable(),
    "Time since its last message; null when the leader has received none.",
  ],
  lag: [
    wholeNumber.nullable(),
    "How many log entries it is behind the leader; null while it is `joining`.",
  ],
});
export type ManagerView = z.output<typeof managerView>;

export const managersView = named(
  "Managers",
  shape({
    term: [wholeNumber, "The leader's term; each election begins a new one."],
    leaderId: [id, "The leader, which serves this response."],
    commitIndex: [wholeNumber, "Index up to which log entries are committed."],
    mayLose: [
      wholeNumber,
      "How many of the reachable managers may fail without losing the quorum.",
    ],
    autolock: [
      autolockView.optional(),
      "Whether managers lock their disks. Absent if it was never set.",
    ],
    items: [z.array(managerView), "All managers, ordered by id."],
  }),
);
export type ManagersView = z.output<typeof managersView>;

export const healthView = shape({
  status: [z.literal("ok"), "Always `ok`: otherwise the response is a problem document."],
});

const tokenGrants = {
  labels: [
    labels.optional(),
    "The token's nodes get these labels, which rules and `allowedNodes` trust. Absent: none.",
  ],
  site: [
    site.optional(),
    "The token's nodes join this site, and no other. Only root on a manager may set it.",
  ],
  isSpoke: [
    z.boolean().optional(),
    "True when that site is a spoke; a token for a spoke always has it. Without `site`, each node becomes a spoke of its own.",
  ],
  needsApproval: [
    z.boolean().optional(),
    "If true, each host waits for an operator's approval, and only an approval counts as " +
    "a use. Such a token is for spokes, may be public, and survives a manual CA rotation.",
  ],
} as const;

export const tokenRequest = named(
  "TokenRequest",
  shape({
    role: [role.optional(), "Role of the nodes that join with it; `worker` by default."],
    lifetimeMs: [
      duration("lifetime").optional(),
      "How long nodes can join with it; 24 hours by default, and 5 years with `needsApproval`.",
    ],
    uses: [
      z.int().min(1).max(100_000).optional(),
      "How many nodes may join with it; 1 by default.",
    ],
    ...tokenGrants,
    replacesNode: [
      reference.optional(),
      "Id or hostname of a worker to replace. The joining node inherits its name, site, " +
      "labels, routes and rules, and the worker is removed. The join is refused while the " +
      "worker is still reporting.",
    ],
  }),
);
export type TokenRequest = z.output<typeof tokenRequest>;

const tokenFields = {
  id: common.id,
  role: [role, "Role of the nodes that join with it."],
  usesLeft: [wholeNumber, "How many more nodes may join with it."],
  ...tokenGrants,
  replacesNode: [common.id[0].optional(), "Id of the worker that its node replaces. Absent: none."],
  dead: [
    z.literal(true).optional(),
    "True when its root CA was replaced: no node can join with it. Otherwise absent.",
  ],
  createdAt: common.createdAt,
  expiresAt: [timestamp, "When the token expires."],
  revision: common.revision,
} as const;

/** A join token, without its secret. */
export const tokenView = named("Token", shape(tokenFields));
export type TokenView = z.output<typeof tokenView>;

export const tokenCreated = named(
  "TokenCreated",
  shape({
    ...tokenFields,
    token: [z.string(), "`AGTKN-1-…`. Returned only in this response."],
  }),
);
export type TokenCreated = z.output<typeof tokenCreated>;
