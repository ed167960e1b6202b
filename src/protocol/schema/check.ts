import * as z from "zod";
import type { CheckedPeer, CheckReport, DirectionVerdict, ProbeVerdict } from "../../model/mod.ts";
import { probeOutcome, reportedRefusal } from "./node.ts";
import { id, lineOfText, listOf, named, timestamp, wholeNumber } from "./parts.ts";
import type { CheckDigestView, NetworkCheckView } from "./types.ts";

const share = z.enum(["all", "some", "none"]);
const shares = z.strictObject({ small: share, full: share });
const epochs = listOf(z.int().min(1).max(Number.MAX_SAFE_INTEGER), 0, 8);

const checkedPeer: z.ZodType<CheckedPeer> = z.strictObject({
  nodeId: id,
  heard: shares,
  answered: shares,
  hasSent: z.boolean(),
  refusesSource: z.boolean(),
  routeMtuBytes: wholeNumber.nullable(),
  mtuLearned: z.boolean(),
  esp: z.strictObject({
    outPackets: wholeNumber,
    inPackets: wholeNumber,
    integrityFailures: wholeNumber,
    replays: wholeNumber,
    outEpochs: epochs,
    inEpochs: epochs,
  }).nullable(),
});

export const checkReport: z.ZodType<CheckReport> = named(
  "CheckReport",
  z.strictObject({
    v: z.literal(1),
    networkId: id,
    checkId: id,
    problem: lineOfText(0, 4096).nullable(),
    neededMtuBytes: wholeNumber,
    refused: listOf(reportedRefusal, 0, 128),
    // Maximum number of nodes; the limit of the body is reached before.
    peers: listOf(checkedPeer, 0, 65_535),
  }),
);

const verdict: z.ZodType<ProbeVerdict> = z.strictObject({
  outcome: probeOutcome,
  reason: z.string().nullable(),
});

const direction: z.ZodType<DirectionVerdict> = z.strictObject({
  from: id,
  to: id,
  small: verdict,
  full: verdict,
});

export const networkCheck: z.ZodType<NetworkCheckView> = named(
  "NetworkCheck",
  z.strictObject({
    id,
    networkId: id,
    cause: z.enum(["asked", "new-pair", "changed", "fault", "turn"]),
    startedAt: timestamp,
    finishedAt: timestamp.nullable(),
    directions: wholeNumber,
    passed: wholeNumber,
    verdicts: z.array(direction),
    faults: z.array(direction),
  }),
);

export const checkDigest: z.ZodType<CheckDigestView> = named(
  "CheckDigest",
  z.strictObject({
    networkId: id,
    finishedAt: timestamp.nullable(),
    directions: wholeNumber,
    passed: wholeNumber,
    faultCount: wholeNumber,
    faults: z.array(direction),
  }),
);
