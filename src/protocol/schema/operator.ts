import * as z from "zod";
import type { LoginReply, LoginRequest } from "../../model/mod.ts";
import { managerRecords } from "./node.ts";
import type { OperatorCreated, OperatorRequest, OperatorView } from "./operator_types.ts";
import { bytesText, id, name, named, timestamp, wholeNumber } from "./parts.ts";

const role = z.enum(["viewer", "operator"]);

export const operatorRequest: z.ZodType<OperatorRequest> = named(
  "OperatorRequest",
  z.strictObject({ name, role: role.optional(), lifetimeMs: wholeNumber.optional() }),
);

const fields = {
  id,
  name,
  role,
  state: z.enum(["invited", "active", "expired"]),
  createdAt: timestamp,
  expiresAt: timestamp,
  revision: wholeNumber,
};

export const operatorView: z.ZodType<OperatorView> = named("Operator", z.strictObject(fields));

export const operatorCreated: z.ZodType<OperatorCreated> = z.strictObject({
  ...fields,
  token: z.string(),
});

export const loginRequest: z.ZodType<LoginRequest> = z.strictObject({
  secret: z.string().regex(/^[\w-]{21}[AQgw]$/, { error: "A secret is 16 bytes in base64url" })
    .optional(),
  csr: bytesText(8192),
});

export const loginReply: z.ZodType<LoginReply> = z.strictObject({
  name,
  role,
  certificate: bytesText(16384),
  roots: z.array(bytesText(16384)),
  managers: managerRecords,
});
