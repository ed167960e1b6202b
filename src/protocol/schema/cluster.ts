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
  openMetadata: z.array(addressText).optional(),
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
      "The settings to change. Omitted settings keep their values.",
    ],
  }),
);
export type ClusterPatch = z.output<typeof clusterPatch>;

export const clusterView = named(
  "Cluster",
  shape({
    id: common.id,
    incarnation: [id, "Changes whenever the cluster is recovered or restored."],
    level: [
      wholeNumber.optional(),
      "The cluster's format level, which increases once all managers are upgraded. " +
      "Omitted by leaders at level 2.",
    ],
    settings: [settings, "Current settings."],
    revision: [wholeNumber, "Revision at which the settings last changed."],
  }),
);
export type ClusterView = z.output<typeof clusterView>;

export const backupView = named(
  "Backup",
  shape({
    key: [
      z.string().regex(/^AGTBAK-1-/),
      "The only key that can decrypt the backup. The cluster does not store it.",
    ],
    clusterId: [id, "Cluster ID."],
    revision: [wholeNumber, "Revision of the cluster state in the backup."],
    writtenAt: [timestamp, "When the last entry in the backup was written."],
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
  roots: [z.array(root).max(16), "The trusted root CA certificates, as base64url-encoded DER."],
  keyLinks: [
    z.array(z.string()),
    "The responding manager's keys, each signed by the previous one.",
  ],
  replaced: [
    z.array(modelShape("ReplacedRoot", { root, crossCertificate: root })).optional(),
    "Retired root CAs, oldest first. Omitted before the first rotation.",
  ],
  plainVxlanPort: [
    wholeNumber,
    "UDP port on which a joining host must answer the reachability probe.",
  ],
  level: [
    wholeNumber.optional(),
    "The cluster's format level (2 if omitted). A joining host does not use newer formats.",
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
  hostname: [z.string(), "The manager's name in the cluster."],
  controlAddress: [z.string(), "Address and port that the manager listens on."],
  publicAddresses: [
    z.array(z.string()).optional(),
    "Public addresses that other sites use to reach the manager, if any.",
  ],
  standing: [
    z.enum(["leader", "voter", "learner", "joining"]),
    "A `voter` votes, as the leader does. A `learner` receives the log but does not vote " +
    "yet. A `joining` manager does not receive the log yet.",
  ],
  heard: [z.boolean(), "Whether the leader is receiving messages from the manager."],
  silentMs: [
    wholeNumber.nullable(),
    "Time since the manager's last message, or null if the leader has not received any.",
  ],
  lag: [
    wholeNumber.nullable(),
    "Number of log entries by which the manager lags the leader, or null while it is `joining`.",
  ],
});
export type ManagerView = z.output<typeof managerView>;

export const managersView = named(
  "Managers",
  shape({
    term: [wholeNumber, "The leader's term; each election begins a new one."],
    leaderId: [id, "The leader, which serves this response."],
    commitIndex: [wholeNumber, "Index of the last committed log entry."],
    mayLose: [
      wholeNumber,
      "Number of reachable managers that can fail without loss of quorum.",
    ],
    autolock: [
      autolockView.optional(),
      "Whether autolock is enabled. Omitted if it has never been set.",
    ],
    items: [z.array(managerView), "All managers, ordered by ID."],
  }),
);
export type ManagersView = z.output<typeof managersView>;

export const healthView = shape({
  status: [z.literal("ok"), "Always `ok`. Failures return a problem document instead."],
});

const tokenGrants = {
  labels: [
    labels.optional(),
    "Optional labels for nodes that join with this token. Rules and `allowedNodes` trust these labels.",
  ],
  site: [
    site.optional(),
    "Restricts the token to this site. Only root on a manager can set this field.",
  ],
  isSpoke: [
    z.boolean().optional(),
    "True if the site is a spoke, and always set on spoke tokens. " +
    "Without `site`, each node becomes a separate spoke.",
  ],
  needsApproval: [
    z.boolean().optional(),
    "If true, each host waits for an operator's approval, and only an approval counts as " +
    "a use. Such a token is for spokes, may be public, and survives a manual CA rotation.",
  ],
  isEphemeral: [
    z.boolean().optional(),
    "If true, the cluster removes this token's nodes when they stay unreachable, and new ones can reuse their names and addresses.",
  ],
  removeAfterMs: [
    duration("removeAfter").optional(),
    "How long an ephemeral node may be unreachable before it is removed (default: 10 minutes). Requires `isEphemeral`.",
  ],
} as const;

export const tokenRequest = named(
  "TokenRequest",
  shape({
    role: [role.optional(), "Role of the nodes that join with this token (default: `worker`)."],
    lifetimeMs: [
      duration("lifetime").optional(),
      "How long the token is valid (default: 24 hours, or 5 years with `needsApproval`).",
    ],
    uses: [
      z.int().min(1).max(100_000).optional(),
      "Maximum number of nodes that can join with this token (default: 1).",
    ],
    ...tokenGrants,
    replacesNode: [
      reference.optional(),
      "ID or hostname of a worker to replace. The joining node inherits its name, site, " +
      "labels, routes and rules, and the worker is removed. " +
      "The join is refused while the worker is still reporting.",
    ],
  }),
);
export type TokenRequest = z.output<typeof tokenRequest>;

export const tokenExtension = named(
  "TokenExtension",
  shape({
    lifetimeMs: [
      duration("lifetime").optional(),
      "Minimum time from now until the token expires (default: its last lifetime, or unchanged " +
      "if `uses` is set). An operator's token expires with that operator's access at the latest.",
    ],
    uses: [
      z.int().min(1).max(100_000).optional(),
      "Minimum number of nodes that can still join with this token.",
    ],
  }),
);
export type TokenExtension = z.output<typeof tokenExtension>;

const tokenFields = {
  id: common.id,
  role: [role, "Role of the nodes that join with this token."],
  usesLeft: [wholeNumber, "Number of nodes that can still join with this token."],
  usesGranted: [
    wholeNumber.optional(),
    "The value of `usesLeft` when it was last set. Omitted for short-lived and older tokens.",
  ],
  ...tokenGrants,
  replacesNode: [
    common.id[0].optional(),
    "ID of the worker that the joining node replaces, if any.",
  ],
  dead: [
    z.literal(true).optional(),
    "True if the token can no longer be used because its root CA was replaced. Omitted otherwise.",
  ],
  createdAt: common.createdAt,
  extendedAt: [
    timestamp.optional(),
    "When the lifetime was last extended. Omitted if it never was.",
  ],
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
    token: [z.string(), "The join token (`AGTKN-1-…`). Returned only in this response."],
  }),
);
export type TokenCreated = z.output<typeof tokenCreated>;
