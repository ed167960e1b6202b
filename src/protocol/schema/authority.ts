import * as z from "zod";
import { id, timestamp, wholeNumber } from "./parts.ts";
import { modelShape, named, shape } from "./shape.ts";

/** A member that has yet to replace its certificate. */
const pendingRenewal = shape({
  id: [id, "The node."],
  hostname: [z.string(), "Node name."],
  alive: [z.boolean(), "Whether the node is reporting to the leader."],
  reason: [
    z.enum(["rotation", "given-up", "asked"]),
    "`rotation`: the rotation is waiting for this node. `given-up`: the rotation skips " +
    "it. `asked`: a user requested the renewal.",
  ],
});
export type PendingRenewal = z.output<typeof pendingRenewal>;

const root = shape({
  pin: [z.string(), "Base32 SHA-256 hash of the root CA's public key, as used in join tokens."],
  notAfter: [timestamp, "When it expires."],
});

export const authorityView = named(
  "Authority",
  shape({
    rootNumber: [
      wholeNumber,
      "Number of the active root CA. Starts at 0 and increases with each rotation.",
    ],
    since: [timestamp, "When the current root CA became active."],
    roots: [z.array(root), "The trusted root CAs; the first is the active one."],
    rotation: [
      z.enum(["none", "due", "under-way"]),
      "The value `due` means that a manager has left or has locked its data, and the new " +
      "root CA has not been created yet.",
    ],
    knownTo: [
      z.array(z.string()),
      "Hostnames of former managers that had access to the active root CA's key.",
    ],
    nodes: [wholeNumber, "Number of members."],
    pending: [
      z.array(pendingRenewal),
      "Members that still need a new certificate, ordered by hostname.",
    ],
  }),
);
export type AuthorityView = z.output<typeof authorityView>;

const pem = z.string().min(1).max(16384);

export const rootRotationRequest = named(
  "RootRotationRequest",
  shape({
    external: [
      modelShape("ExternalRoot", { certificate: pem, key: pem }).optional(),
      "An external root CA and its key. If omitted, the leader generates one.",
    ],
  }),
);
export type RootRotationRequest = z.output<typeof rootRotationRequest>;

export const rootRotationBegun = shape({ rootNumber: [wholeNumber, "Number of the new root CA."] });

const node = z.string().min(1).max(253);

export const renewalRequest = shape({
  node: [node.optional(), "Node ID or hostname (default: all members)."],
});

export const renewalAsked = shape({
  nodes: [wholeNumber, "Number of members asked to renew their certificate."],
});

export const giveUpRequest = shape({
  node: [node, "ID or hostname of the member that the rotation should skip."],
});

export const departureQuery = shape({
  rotate: [
    z.enum(["true", "false"]).optional(),
    "If false, do not rotate the root CA when a manager leaves.",
  ],
});
