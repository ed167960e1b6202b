import * as z from "zod";
import type { LoginReply, LoginRequest } from "../../model/mod.ts";
import { managerRecords } from "./node.ts";
import { bytesText, common, duration, id, name, timestamp } from "./parts.ts";
import { modelShape, named, shape } from "./shape.ts";

const role = z.enum(["viewer", "operator"]);

export const operatorRequest = named(
  "OperatorRequest",
  shape({
    name: [name, "Unique among operators."],
    role: [role.optional(), "The operator's access level (default: `viewer`)."],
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

const fields = {
  id,
  name,
  role,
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
