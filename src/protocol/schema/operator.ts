import * as z from "zod";
import type { LoginReply, LoginRequest } from "../../model/mod.ts";
import {
  DEFAULT_OPERATOR_QUOTAS,
  MAX_NETWORK_PATTERNS,
  MAX_OPERATOR_QUOTA,
  NETWORK_PATTERN,
  NETWORK_PATTERN_RULE,
} from "../mod.ts";
import { managerRecords } from "./node.ts";
import { bytesText, common, duration, id, labels, listOf, name, timestamp } from "./parts.ts";
import { modelShape, named, shape } from "./shape.ts";

const role = z.enum(["viewer", "operator"]);

const networks = listOf(
  z.string().regex(NETWORK_PATTERN, { error: NETWORK_PATTERN_RULE }),
  1,
  MAX_NETWORK_PATTERNS,
);
const quota = z.int().min(0).max(MAX_OPERATOR_QUOTA);
const { maxNetworks, maxRules, maxEndpoints } = DEFAULT_OPERATOR_QUOTAS;

const limitsRequest = shape({
  networks: [networks, "Network names, or prefixes followed by `*`, such as `pr-*`."],
  nodeLabels: [
    labels.default({}),
    "Labels that a node must have for the operator to use it (default: all nodes outside spokes).",
  ],
  maxNetworks: [
    quota.default(maxNetworks),
    `Maximum number of its networks (default: ${maxNetworks}).`,
  ],
  maxRules: [
    quota.default(maxRules),
    `Maximum number of rules on all of its networks (default: ${maxRules}).`,
  ],
  maxEndpoints: [
    quota.default(maxEndpoints),
    `Maximum number of endpoints and services on all of its networks (default: ${maxEndpoints}).`,
  ],
});

const limits = named(
  "OperatorLimits",
  modelShape("OperatorLimits", {
    networks,
    nodeLabels: labels,
    maxNetworks: quota,
    maxRules: quota,
    maxEndpoints: quota,
  }),
);

export const operatorRequest = named(
  "OperatorRequest",
  shape({
    name: [name, "Unique among operators."],
    role: [role.optional(), "The operator's access level (default: `viewer`)."],
    limits: [
      limitsRequest.optional(),
      "Confines the operator to some networks (default: the role applies to the whole cluster).",
    ],
    lifetimeMs: [
      duration("lifetime").optional(),
      "Time until access expires, from 1 second to 10 years (default: 90 days).",
    ],
  }),
);
export type OperatorRequest = z.output<typeof operatorRequest>;

export const operatorExtension = named(
  "OperatorExtension",
  shape({
    lifetimeMs: [
      duration("lifetime").optional(),
      "Minimum time from now until access expires (default: the operator's last lifetime).",
    ],
  }),
);
export type OperatorExtension = z.output<typeof operatorExtension>;

export const operatorPatch = named(
  "OperatorPatch",
  shape({
    limits: [
      shape({
        networks: [networks.optional(), "Network names, or prefixes followed by `*`."],
        nodeLabels: [labels.optional(), "Labels that a node must have for the operator to use it."],
        maxNetworks: [quota.optional(), "Maximum number of its networks."],
        maxRules: [quota.optional(), "Maximum number of rules on all of its networks."],
        maxEndpoints: [
          quota.optional(),
          "Maximum number of endpoints and services on all of its networks.",
        ],
      }),
      "Each given field replaces its current value as a whole.",
    ],
  }),
);
export type OperatorPatch = z.output<typeof operatorPatch>;

export const accessView = named(
  "Access",
  shape({
    role: [z.enum(["viewer", "operator", "manager"]), "The caller's access level."],
    limits: [limits.optional(), "Omitted if the role applies to the whole cluster."],
  }),
);
export type AccessView = z.output<typeof accessView>;

const fields = {
  id,
  name,
  role,
  limits: limits.optional(),
  state: [
    z.enum(["invited", "active", "expired"]),
    "`invited` means that the operator has not logged in yet. " +
    "`expired` means that their access or unused token has expired.",
  ],
  createdAt: common.createdAt,
  expiresAt: [timestamp, "When the operator's access expires."],
  revision: common.revision,
} as const;

export const operatorView = named(
  "Operator",
  modelShape("Operator", {
    ...fields,
    extendedAt: [
      timestamp.optional(),
      "When the access was last extended. Omitted if it never was.",
    ],
    neverLoggedIn: [
      z.literal(true).optional(),
      "True if the login token expired unused, so the access cannot be extended. Omitted otherwise.",
    ],
    devices: [
      z.array(
        shape({
          network: [z.string(), "Name of its network."],
          name: [name, "Name of the device."],
        }),
      ).optional(),
      "The devices whose keys the operator supplied. They outlast the operator. Omitted if empty.",
    ],
  }),
);
export type OperatorView = z.output<typeof operatorView>;

export const operatorCreated = modelShape("Operator", {
  ...fields,
  token: [
    z.string(),
    "The login token (`AGTOP-1-…`), valid on one machine for 24 hours. Returned only in this response.",
  ],
});
export type OperatorCreated = z.output<typeof operatorCreated>;

export const loginRequest: z.ZodType<LoginRequest> = modelShape("LoginRequest", {
  secret: z.string().regex(/^[\w-]{21}[AQgw]$/, { error: "A secret must be 16 bytes in base64url" })
    .optional(),
  csr: bytesText(8192),
});

export const loginReply: z.ZodType<LoginReply> = modelShape("LoginReply", {
  name,
  role,
  certificate: bytesText(16384),
  roots: z.array(bytesText(16384)),
  managers: managerRecords,
});

export const nodeName = named(
  "NodeName",
  shape({ id: common.id, hostname: [z.string(), "The node's hostname."] }),
);
export type NodeName = z.output<typeof nodeName>;
