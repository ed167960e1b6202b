import * as z from "zod";
import { messageOf } from "../../base/mod.ts";
import { MAX_REFUSED_SAS, MAX_WANTING_PEERS } from "../../lib/esp/mod.ts";
import type {
  CertifyReply,
  CertifyRequest,
  DialReport,
  EchoReport,
  JoinReply,
  JoinRequest,
  LivenessReport,
  MoveTest,
  NodeFacts,
  NodeReport,
  PeerFault,
  ProbeReport,
  ReclaimRequest,
  ReportedEpochs,
  ReportedIpsec,
  ReportedRefusal,
  ReportReply,
  TransportReport,
  UnchangedReport,
  UnguardedNetworks,
} from "../../model/mod.ts";
import {
  GATEWAY_UNREPORTED,
  MAX_PROBED_HOSTS,
  MAX_PUBLIC_ADDRESSES,
  MAX_REPORTED_PATHS,
  parsePublicAddress,
  parseSiteName,
  WORKLOAD_TROUBLES,
} from "../mod.ts";
import { faultsInReport, hostFaults } from "./fault.ts";
import {
  addressText,
  bytesText,
  common,
  id,
  joinLabels,
  labels,
  labelsPatch,
  lineOfText,
  listOf,
  role,
  timestamp,
  wholeNumber,
} from "./parts.ts";
import { line, peerPath } from "./path.ts";
import { reportedUpgrade, upgradeOrder } from "./releases/rollout.ts";
import { workloadVerdict } from "./service.ts";
import { modelShape, named, shape } from "./shape.ts";

const shortText = lineOfText(0, 256);
/** A reason in the kernel's own words. */
const longText = lineOfText(0, 4096);
const controlAddress = lineOfText(0, 64);
const hostRoutes = listOf(addressText, 0, 256);
/** A certificate signing request; with a P-256 key it has about 250 bytes. */
const csr = bytesText(8192);
const certificate = bytesText(16384);
const roots = z.array(certificate).max(16);

export const site = readBy(parseSiteName);
const publicAddresses = listOf(
  readBy((text) => parsePublicAddress(text, 1)),
  0,
  MAX_PUBLIC_ADDRESSES,
);

/** Text that this function accepts. */
function readBy(parse: (text: string) => unknown): z.ZodType<string> {
  return z.string().max(300).superRefine((text, context) => {
    try {
      parse(text);
    } catch (error) {
      context.addIssue({ code: "custom", message: messageOf(error) });
    }
  });
}

/** What a host says of its machine. */
export const machineFields = {
  machineId: lineOfText(1, 128).optional(),
  serialNumber: lineOfText(1, 128).optional(),
};

const LABELS = "User-defined labels, which a network's `allowedNodes` can match.";
const ROLE = "The node's role. Managers vote and store the full cluster state.";
const SITE = "The node's site. " +
  "Hosts in a site reach each other directly, and all traffic between sites is encrypted.";
const PUBLIC = "Public addresses or DNS names, with ports, that other sites use to reach the node.";
const RELAY = "Whether the node relays traffic between hosts that have no direct path.";

/** A JSON Merge Patch (RFC 7396). */
export const nodePatch = named(
  "NodePatch",
  shape({
    labels: [
      labelsPatch.optional(),
      "Set a label to null to remove it, or the whole field to null to remove all labels.",
    ],
    role: [role.optional(), ROLE],
    site: [site.optional(), `${SITE} The site must exist unless \`newSite\` is true.`],
    newSite: [z.boolean().optional(), "Whether `site` is a new site, with no other nodes."],
    publicAddresses: [
      publicAddresses.nullable().optional(),
      `${PUBLIC} The port defaults to the node's own. Set to null to remove all addresses.`,
    ],
    relay: [
      z.boolean().nullable().optional(),
      `${RELAY} If null, it relays only while it is a manager.`,
    ],
  }),
);
export type NodePatch = z.output<typeof nodePatch>;

export const moveRequest = shape({
  site: [site, "The existing site into which the node would move."],
});

export const moveTest: z.ZodType<MoveTest> = modelShape("MoveTest", {
  isEspBlocked: z.boolean(),
  warnings: z.array(z.string()),
});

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

const facts: z.ZodType<NodeFacts> = modelShape("NodeFacts", {
  ...factFields,
  gateway: longText.default(GATEWAY_UNREPORTED),
  autolockRevision: wholeNumber.optional(),
  chacha: z.enum(["wanted", "able", "none"]).optional(),
});

/** Maximum number of endpoints or networks of one host. More do not fit into a report. */
const MAX_IDS = 36_000;
/** Maximum number of encrypted networks: the number of slots. */
const MAX_ENCRYPTED = 8192;
const packets = z.int().min(0).max(Number.MAX_SAFE_INTEGER);
const faults = { replays: packets, integrityFailures: packets };

/** Refused packets, with an explanation. */
export const reportedRefusal: z.ZodType<ReportedRefusal> = modelShape("ReportedRefusal", {
  name: shortText,
  networkName: shortText.nullable(),
  packets,
  isRecent: z.boolean().optional(),
  meaning: longText,
});

const ipsecFields = {
  networks: listOf(
    modelShape("ReportedTraffic", {
      networkId: id,
      networkName: shortText,
      sentPackets: packets,
      sentBytes: packets,
      receivedPackets: packets,
      receivedBytes: packets,
      ...faults,
      faulty: listOf(modelShape("ReportedFault", { nodeId: id, ...faults }), 0, 16),
    }),
    0,
    256,
  ),
  refused: listOf(reportedRefusal, 0, 128),
  unreadable: longText.nullable(),
};

/** IPsec counters of a host's kernel, as the host reports them. */
const reportedIpsec: z.ZodType<ReportedIpsec> = modelShape("ReportedIpsec", ipsecFields);

/** The same in an answer. */
export const ipsecView = named(
  "IpsecCounters",
  modelShape("ReportedIpsec", {
    ...ipsecFields,
    guardLack: [
      longText.nullable(),
      "Why the host has unguarded networks (the first reason in `unguarded`), or null if it has none.",
    ],
  }),
);

/** Adds `guardLack`, which programs written for release c7976cd read. No report has it: leaders would refuse it. */
export function ipsecViewOf(
  { ipsec, unguarded }: Pick<NodeReport, "ipsec" | "unguarded">,
): z.output<typeof ipsecView> | null {
  return ipsec && { ...ipsec, guardLack: unguarded[0]?.reason ?? null };
}

/** Networks that are on a host although its kernel cannot guard them. */
export const unguardedNetworks: z.ZodType<readonly UnguardedNetworks[]> = listOf(
  modelShape("UnguardedNetworks", {
    networkNames: listOf(shortText, 0, MAX_IDS),
    reason: longText,
  }),
  0,
  8,
);

/** Why a probe did not come through. */
export const probeOutcome = z.enum(["ok", "route", "firewall", "mtu", "esp", "key", "not-checked"]);

/** Faults between a host and its peers. */
export const peerFaults: z.ZodType<readonly PeerFault[]> = z.array(
  modelShape("PeerFault", {
    outcome: probeOutcome,
    text: z.string(),
    command: z.string().exactOptional(),
  }),
);

const certificateView = shape({
  serial: [z.string(), "The certificate's serial number, in hexadecimal."],
  notAfter: [timestamp, "When it expires."],
});

export const nodeView = named(
  "Node",
  modelShape("NodeFacts", {
    id: common.id,
    index: [
      wholeNumber,
      "The node's index, from 1 to 65535. It forms part of the SPI in the node's packets.",
    ],
    role: [role, ROLE],
    labels: [labels, LABELS],
    claimedLabels: [
      z.array(z.string()).optional(),
      "Keys of any labels that a worker set on itself when it joined. " +
      "They grant no network access until they are set with a `PATCH`.",
    ],
    ...factFields,
    site: [z.string().optional(), `${SITE} Older leaders omit this field and the next two.`],
    publicAddresses: [z.array(z.string()).optional(), PUBLIC],
    relay: [z.boolean().optional(), RELAY],
    isSpoke: [z.boolean().optional(), "True if the node's site is a spoke. Omitted otherwise."],
    espBlocked: [
      z.boolean().optional(),
      "True if ESP was blocked between the node and its site when last tested. Omitted otherwise.",
    ],
    removeAfterMs: [
      wholeNumber.optional(),
      "How long this ephemeral node may be unreachable before it is removed. Omitted for permanent nodes.",
    ],
    removalBlockedBy: [
      z.string().optional(),
      "Why this ephemeral node is not removed automatically: `routes` if it has routes or devices, " +
      "`answering` if it still answers its peers, `group` if all hosts of its token are " +
      "unreachable and no peer can probe it, or `outage` while the managers may be cut off.",
    ],
    unservedPorts: [
      z.array(shape({
        ports: [z.array(z.string()), "For instance `8443/tcp`."],
        reason: [z.string(), "Which host cannot encrypt, and why."],
      })).exactOptional(),
      "Ingress ports that the node does not serve, because the traffic would be unencrypted or " +
      "an agent on an IPv6 underlay is too old. Omitted if empty.",
    ],
    deviceNetworks: [
      z.array(z.string()).exactOptional(),
      "Names of the networks whose device host it is. Omitted if empty.",
    ],
    fixedSources: [
      z.array(z.string()).optional(),
      "The node's addresses that routes use as their fixed source. Omitted if empty.",
    ],
    ruleCount: [
      wholeNumber.exactOptional(),
      "Number of rules that refer to the node as a source, destination or trusted host. Omitted if zero.",
    ],
    contestedAddresses: [
      z.array(z.string()).optional(),
      "Addresses that were reassigned from this node to other hosts without its confirmation. " +
      "Omitted if empty.",
    ],
    withheldNetworks: [
      z.array(z.string()).exactOptional(),
      "Names of networks that the node has endpoints on, but cannot use because its agent is " +
      "too old. Omitted if empty.",
    ],
    certificates: [z.array(certificateView), "The node's certificates, newest first."],
    joinedAt: [timestamp, "When the node joined, according to the leader's clock."],
    tokenId: [
      id.optional(),
      "The token that the node joined with. Omitted if the node created or restored the cluster.",
    ],
    machine: [
      modelShape("MachineClaims", machineFields).optional(),
      "The host's self-reported details at the time of approval. Omitted if no approval was required.",
    ],
    revision: common.revision,
    alive: [z.boolean(), "Whether the node is currently reporting to the leader."],
    clockAheadMs: [
      z.number().exactOptional(),
      "How far the node's clock is ahead of the leader's. " +
      "Omitted if the skew is within 30 s or the node is unreachable.",
    ],
    reportIntervalMs: [
      z.number().exactOptional(),
      "Maximum interval between the node's reports in a large cluster or on a metered link (3 " +
      "s if omitted).",
    ],
    line: [
      line.optional(),
      "The node's line to other sites. " +
      "Omitted if the node is not alive, or cannot reach a relay in another site.",
    ],
    lastSeenAt: [
      timestamp.nullable(),
      "Time of the node's last report. Null if it has never reported, or has not yet reported " +
      "to a leader elected in the last two minutes.",
    ],
    hostFaults: [
      hostFaults.optional(),
      "Faults from the node's last report, plus any that the leader detected. Omitted by older leaders.",
    ],
    lastError: [
      longText.nullable(),
      "The cause of the most serious fault that keeps the node from reaching its desired state.",
    ],
    faults: [
      peerFaults,
      "Faults that network checks found between this node and others, one line each.",
    ],
    uncheckedNetworks: [
      z.array(z.string()).readonly().optional(),
      "Up to three networks on which the node has no recent check result. Omitted if there are none, and by older leaders.",
    ],
    ipsec: [
      ipsecView.nullable(),
      "Counts of packets that IPsec carried and rejected. " +
      "Null if the node is not on an encrypted network or has not reported.",
    ],
    unguarded: [
      unguardedNetworks,
      "Networks that an operator has allowed on the node even though its kernel cannot protect them.",
    ],
    warnings: [
      z.array(z.string()).optional(),
      "Warnings to show to the user. Only in the response to a change of site.",
    ],
  }),
);
export type NodeView = z.output<typeof nodeView>;

const dialResults = listOf(
  modelShape("DialResult", {
    id,
    outcome: z.enum(["reached", "elsewhere", "silent"]),
    reason: lineOfText(0, 1_000),
  }),
  0,
  256,
);

export const dialReport: z.ZodType<DialReport> = modelShape("DialReport", {
  v: z.literal(1),
  orderId: id,
  listenFault: lineOfText(0, 1_000).nullable(),
  results: dialResults,
});

/** The fields of a join that the leader can check without a probe. */
export const joinTerms = {
  v: z.literal(1),
  secret: lineOfText(0, 64),
  facts,
  labels: joinLabels.optional(),
  site: site.optional(),
  newSite: z.boolean().optional(),
  publicAddresses: publicAddresses.optional(),
  nowMs: wholeNumber,
};

export const joinRequest: z.ZodType<JoinRequest> = named(
  "JoinRequest",
  modelShape("JoinRequest", {
    ...joinTerms,
    csr,
    probe: bytesText(64),
    dials: dialResults.optional(),
    esp: z.enum(["untested", "blocked"]).optional(),
    machine: modelShape("MachineClaims", machineFields).optional(),
  }),
);

/** Where the managers listen, and their keys. */
export const managerRecords = z.array(
  modelShape("ManagerRecord", {
    id,
    address: controlAddress,
    keys: z.array(z.string()),
    publicAddresses: z.array(z.string()).optional(),
  }),
);

export const joinReply: z.ZodType<JoinReply> = named(
  "JoinReply",
  modelShape("JoinReply", {
    v: z.literal(1),
    nodeId: id,
    clusterId: id,
    certificate,
    roots,
    site: z.string().optional(),
    isUnconfirmedHub: z.boolean().optional(),
    subnets: z.array(z.string()).optional(),
    siteWarnings: z.array(z.string()).optional(),
    managers: managerRecords,
    incarnation: id,
    stateTimeMs: wholeNumber,
  }),
);

export const probeReport: z.ZodType<ProbeReport> = modelShape("ProbeReport", {
  v: z.literal(1),
  probeId: id,
  result: z.enum(["answered", "silent", "translated"]),
});

export const echoReport: z.ZodType<EchoReport> = modelShape("EchoReport", {
  v: z.literal(1),
  probeId: id,
  fault: lineOfText(0, 1_000).nullable(),
});

export const transportReport: z.ZodType<TransportReport> = modelShape("TransportReport", {
  v: z.literal(1),
  orderId: id,
  result: z.enum(["passed", "blocked", "unknown"]),
});

export const livenessReport: z.ZodType<LivenessReport> = modelShape("LivenessReport", {
  v: z.literal(1),
  orderId: id,
  answered: z.array(id).max(MAX_PROBED_HOSTS),
  unanswered: z.array(id).max(MAX_PROBED_HOSTS),
});

export const certifyRequest: z.ZodType<CertifyRequest> = named(
  "CertifyRequest",
  modelShape("CertifyRequest", { v: z.literal(1), csr }),
);

export const reclaimRequest: z.ZodType<ReclaimRequest> = named(
  "ReclaimRequest",
  modelShape("ReclaimRequest", {
    v: z.literal(1),
    nodeId: id,
    csr,
    keyLinks: listOf(lineOfText(0, 300), 0, 128),
  }),
);

export const certifyReply: z.ZodType<CertifyReply> = named(
  "CertifyReply",
  modelShape("CertifyReply", {
    v: z.literal(1),
    certificate,
    roots,
  }),
);

const ids = listOf(id, 0, MAX_IDS);
const digest = bytesText(43);

const epoch = z.int().min(1).max(Number.MAX_SAFE_INTEGER);

export const refusedSas = listOf(modelShape("RefusedSa", { nodeId: id, epoch }), 0, MAX_REFUSED_SAS)
  .exactOptional();

const reportedEpochs: z.ZodType<ReportedEpochs> = modelShape("ReportedEpochs", {
  networkId: id,
  // There are seven tags, but a host that was away may have old epochs with some peers and new ones with others.
  installed: listOf(epoch, 0, 64),
  upTo: wholeNumber,
  except: refusedSas,
  oldestSending: epoch.nullable(),
  wantsAfter: epoch.nullable(),
  wantsFor: listOf(id, 1, MAX_WANTING_PEERS).exactOptional(),
});

export const nodeReport: z.ZodType<NodeReport> = named(
  "NodeReport",
  modelShape("NodeReport", {
    v: z.literal(1),
    received: digest.nullable(),
    applied: digest.nullable(),
    attached: ids,
    unready: listOf(
      shape({
        id: [id, "ID of an endpoint on the node."],
        reason: [z.enum(WORKLOAD_TROUBLES), "The problem that the endpoint's host detected."],
      }),
      0,
      MAX_IDS,
    ).optional(),
    verdicts: listOf(workloadVerdict, 0, MAX_IDS).optional(),
    gone: ids,
    stopped: ids.optional(),
    lastError: longText.nullable(),
    hostFaults: faultsInReport.optional(),
    number: wholeNumber,
    bootKey: modelShape("BootKey", {
      publicKey: bytesText(43),
      bootId: lineOfText(1, 64),
      incarnation: id,
    })
      .nullable(),
    epochs: listOf(reportedEpochs, 0, MAX_ENCRYPTED).nullable(),
    ipsec: reportedIpsec.nullable(),
    unguarded: unguardedNetworks.default([]),
    peerRates: listOf(
      modelShape("PeerRate", { networkId: id, nodeId: id, bytesPerSecond: wholeNumber }),
      0,
      16,
    ).optional(),
    slackMs: wholeNumber.optional(),
    roundTripMs: wholeNumber.optional(),
    plainRates: listOf(
      modelShape("HostRate", {
        networkId: id,
        sentBytesPerSecond: wholeNumber,
        receivedBytesPerSecond: wholeNumber,
      }),
      0,
      16,
    ).optional(),
    paths: listOf(peerPath, 0, MAX_REPORTED_PATHS).optional(),
    line: line.optional(),
    upgrade: reportedUpgrade.optional(),
    credentials: modelShape("ReportedCredentials", {
      serial: lineOfText(0, 64),
      rootsDigest: digest,
    }).optional(),
    pathRevision: wholeNumber.default(0),
    nowMs: wholeNumber.exactOptional(),
    facts,
  }),
);

export const reportReply: z.ZodType<ReportReply> = modelShape("ReportReply", {
  v: z.literal(1),
  stateTimeMs: wholeNumber,
  steadyMs: wholeNumber.exactOptional(),
  seenBefore: wholeNumber,
  upgrade: upgradeOrder.optional(),
  credentials: modelShape("CredentialsOrder", { roots, renew: z.boolean() }).optional(),
  faults: peerFaults,
  uncheckedNetworks: z.array(z.string()).optional(),
  objection: z.string().optional(),
  keepsOldAddresses: z.boolean().optional(),
  awaitsProof: z.boolean().optional(),
  wantsRates: z.boolean().optional(),
  level: wholeNumber.optional(),
  nextReportMs: wholeNumber.optional(),
  networksDigest: digest.optional(),
  spreadMs: wholeNumber.optional(),
  watchElections: z.boolean().optional(),
});

export const unchangedReport: z.ZodType<UnchangedReport> = modelShape("UnchangedReport", {
  v: z.literal(1),
  since: wholeNumber,
  number: wholeNumber,
  nowMs: wholeNumber,
});
