import * as z from "zod";
import { MAX_REFUSED_SAS } from "../../lib/esp/mod.ts";
import type {
  CertifyReply,
  CertifyRequest,
  JoinReply,
  JoinRequest,
  NodeFacts,
  NodeReport,
  PeerFault,
  ReclaimRequest,
  ReportedEpochs,
  ReportedIpsec,
  ReportedRefusal,
  ReportReply,
  UnguardedNetworks,
} from "../../model/mod.ts";
import { GATEWAY_UNREPORTED } from "../mod.ts";
import {
  addressText,
  bytesText,
  id,
  labels,
  labelsPatch,
  lineOfText,
  listOf,
  named,
  role,
  timestamp,
  wholeNumber,
} from "./parts.ts";
import type { NodePatch, NodeView } from "./types.ts";

const shortText = lineOfText(0, 256);
/** A reason in the kernel's own words. */
const longText = lineOfText(0, 4096);
const controlAddress = lineOfText(0, 64);
const hostRoutes = listOf(addressText, 0, 256);
/** A certificate signing request; with a P-256 key it has about 250 bytes. */
const csr = bytesText(8192);
const certificate = bytesText(16384);
const roots = z.array(certificate).max(16);

export const nodePatch: z.ZodType<NodePatch> = named(
  "NodePatch",
  z.strictObject({ labels: labelsPatch.optional(), role: role.optional() }),
);

/** The fields that a patch can change, after the merge. */
export const patchedNode: z.ZodType<
  { readonly labels?: Record<string, string> | undefined; readonly role: "manager" | "worker" }
> = z.strictObject({ labels: z.record(z.string(), z.string()).optional(), role });

const factFields = {
  hostname: lineOfText(1, 253),
  controlAddress,
  vtepAddress: addressText,
  underlayMtuBytes: wholeNumber,
  hostRoutes,
  encryption: longText,
  gateway: longText,
  agentVersion: shortText,
  featureLevel: wholeNumber,
};

const facts: z.ZodType<NodeFacts> = z.strictObject({
  ...factFields,
  gateway: longText.default(GATEWAY_UNREPORTED),
  autolockRevision: wholeNumber.optional(),
});

/** Maximum number of endpoints or networks of one host. More do not fit into a report. */
const MAX_IDS = 36_000;
/** Maximum number of encrypted networks: the number of slots. */
const MAX_ENCRYPTED = 8192;
const packets = z.int().min(0).max(Number.MAX_SAFE_INTEGER);
const faults = { replays: packets, integrityFailures: packets };

/** Refused packets, with an explanation. */
export const reportedRefusal: z.ZodType<ReportedRefusal> = z.strictObject({
  name: shortText,
  networkName: shortText.nullable(),
  packets,
  isRecent: z.boolean().optional(),
  meaning: longText,
});

/** IPsec counters of a host's kernel. */
export const reportedIpsec: z.ZodType<ReportedIpsec> = named(
  "IpsecCounters",
  z.strictObject({
    networks: listOf(
      z.strictObject({
        networkId: id,
        networkName: shortText,
        sentPackets: packets,
        sentBytes: packets,
        receivedPackets: packets,
        receivedBytes: packets,
        ...faults,
        faulty: listOf(z.strictObject({ nodeId: id, ...faults }), 0, 16),
      }),
      0,
      256,
    ),
    refused: listOf(reportedRefusal, 0, 128),
    unreadable: longText.nullable(),
  }),
);

/** Networks that are on a host although its kernel cannot guard them. */
export const unguardedNetworks: z.ZodType<readonly UnguardedNetworks[]> = listOf(
  z.strictObject({ networkNames: listOf(shortText, 0, MAX_IDS), reason: longText }),
  0,
  8,
);

/** Why a probe did not come through. */
export const probeOutcome = z.enum(["ok", "route", "firewall", "mtu", "esp", "key", "not-checked"]);

/** Faults between a host and its peers. */
export const peerFaults: z.ZodType<readonly PeerFault[]> = z.array(
  z.strictObject({ outcome: probeOutcome, text: z.string() }),
);

export const nodeView: z.ZodType<NodeView> = named(
  "Node",
  z.strictObject({
    id,
    index: wholeNumber,
    role,
    labels,
    ...factFields,
    certificates: z.array(z.strictObject({ serial: z.string(), notAfter: timestamp })),
    joinedAt: timestamp,
    revision: wholeNumber,
    alive: z.boolean(),
    clockAheadMs: z.number().exactOptional(),
    lastSeenAt: timestamp.nullable(),
    lastError: longText.nullable(),
    faults: peerFaults,
    ipsec: reportedIpsec.nullable(),
    unguarded: unguardedNetworks,
  }),
);

export const joinRequest: z.ZodType<JoinRequest> = named(
  "JoinRequest",
  z.strictObject({
    v: z.literal(1),
    secret: lineOfText(0, 64),
    csr,
    facts,
    probe: bytesText(64),
    nowMs: wholeNumber,
  }),
);

/** Where the managers listen, and their keys. */
export const managerRecords = z.array(
  z.strictObject({ id, address: controlAddress, keys: z.array(z.string()) }),
);

export const joinReply: z.ZodType<JoinReply> = named(
  "JoinReply",
  z.strictObject({
    v: z.literal(1),
    nodeId: id,
    clusterId: id,
    certificate,
    roots,
    managers: managerRecords,
    incarnation: id,
    stateTimeMs: wholeNumber,
  }),
);

export const certifyRequest: z.ZodType<CertifyRequest> = named(
  "CertifyRequest",
  z.strictObject({ v: z.literal(1), csr }),
);

export const reclaimRequest: z.ZodType<ReclaimRequest> = named(
  "ReclaimRequest",
  z.strictObject({
    v: z.literal(1),
    nodeId: id,
    csr,
    keyLinks: listOf(lineOfText(0, 300), 0, 128),
  }),
);

export const certifyReply: z.ZodType<CertifyReply> = named(
  "CertifyReply",
  z.strictObject({
    v: z.literal(1),
    certificate,
    roots,
  }),
);

const ids = listOf(id, 0, MAX_IDS);
const digest = bytesText(43);

const epoch = z.int().min(1).max(Number.MAX_SAFE_INTEGER);

export const refusedSas = listOf(z.strictObject({ nodeId: id, epoch }), 0, MAX_REFUSED_SAS)
  .exactOptional();

const reportedEpochs: z.ZodType<ReportedEpochs> = z.strictObject({
  networkId: id,
  // There are seven tags, but a host that was away may have old epochs with some peers and new ones with others.
  installed: listOf(epoch, 0, 64),
  upTo: wholeNumber,
  except: refusedSas,
  oldestSending: epoch.nullable(),
  wantsAfter: epoch.nullable(),
});

export const nodeReport: z.ZodType<NodeReport> = named(
  "NodeReport",
  z.strictObject({
    v: z.literal(1),
    received: digest.nullable(),
    applied: digest.nullable(),
    attached: ids,
    gone: ids,
    lastError: longText.nullable(),
    number: wholeNumber,
    bootKey: z.strictObject({
      publicKey: bytesText(43),
      bootId: lineOfText(1, 64),
      incarnation: id,
    })
      .nullable(),
    epochs: listOf(reportedEpochs, 0, MAX_ENCRYPTED).nullable(),
    ipsec: reportedIpsec.nullable(),
    unguarded: unguardedNetworks.default([]),
    peerRates: listOf(
      z.strictObject({ networkId: id, nodeId: id, bytesPerSecond: wholeNumber }),
      0,
      16,
    ).optional(),
    credentials: z.strictObject({ serial: lineOfText(0, 64), rootsDigest: digest }).optional(),
    pathRevision: wholeNumber.default(0),
    nowMs: wholeNumber.exactOptional(),
    facts,
  }),
);

export const reportReply: z.ZodType<ReportReply> = z.strictObject({
  v: z.literal(1),
  stateTimeMs: wholeNumber,
  steadyMs: wholeNumber.exactOptional(),
  seenBefore: wholeNumber,
  credentials: z.strictObject({ roots, renew: z.boolean() }).optional(),
  faults: peerFaults,
  objection: z.string().optional(),
  keepsOldAddresses: z.boolean().optional(),
  wantsRates: z.boolean().optional(),
});
