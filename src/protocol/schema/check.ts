import * as z from "zod";
import type { CheckedPeer, CheckReport, DirectionVerdict, ProbeVerdict } from "../../model/mod.ts";
import { probeOutcome, reportedRefusal } from "./node.ts";
import { id, lineOfText, listOf, timestamp, wholeNumber } from "./parts.ts";
import { checkedPath } from "./path.ts";
import { modelShape, named, shape } from "./shape.ts";

const share = z.enum(["all", "some", "none"]);
const shares = shape({
  small: [share, "How many of the 64-byte frames arrived."],
  full: [share, "How many of the MTU-sized frames arrived."],
});
const epochs = listOf(z.int().min(1).max(Number.MAX_SAFE_INTEGER), 0, 8);
const loss = modelShape("FrameLoss", { sent: wholeNumber, lost: wholeNumber }).exactOptional();

const checkedPeer: z.ZodType<CheckedPeer> = modelShape("CheckedPeer", {
  nodeId: id,
  heard: shares,
  answered: shares,
  hasSent: z.boolean(),
  refusesSource: z.boolean(),
  routeMtuBytes: wholeNumber.nullable(),
  mtuLearned: z.boolean(),
  esp: modelShape("CheckedEsp", {
    outPackets: wholeNumber,
    inPackets: wholeNumber,
    integrityFailures: wholeNumber,
    replays: wholeNumber,
    outEpochs: epochs,
    inEpochs: epochs,
  }).nullable(),
  far: modelShape("CheckedFar", { path: checkedPath, fittingMtuBytes: wholeNumber.nullable() })
    .exactOptional(),
  loss,
  missesBurst: z.literal(true).exactOptional(),
  strayInterface: lineOfText(1, 16).exactOptional(),
});

export const checkReport: z.ZodType<CheckReport> = named(
  "CheckReport",
  modelShape("CheckReport", {
    v: z.literal(1),
    networkId: id,
    checkId: id,
    problem: lineOfText(0, 4096).nullable(),
    neededMtuBytes: wholeNumber,
    refused: listOf(reportedRefusal, 0, 128),
    // Maximum number of nodes; the limit of the body is reached before.
    peers: listOf(checkedPeer, 0, 65_535),
    farExtraMs: wholeNumber.exactOptional(),
  }),
);

const verdict: z.ZodType<ProbeVerdict> = modelShape("ProbeVerdict", {
  outcome: probeOutcome,
  reason: z.string().nullable(),
  command: z.string().exactOptional(),
});

const direction: z.ZodType<DirectionVerdict> = modelShape("DirectionVerdict", {
  from: id,
  to: id,
  small: verdict,
  full: verdict,
  path: checkedPath.exactOptional(),
  loss,
});

const summary = {
  networkId: [id, "The network being checked."],
  finishedAt: [timestamp.nullable(), "When the check ended; null while it is running."],
  directions: [
    wholeNumber,
    "Number of checked directions, two for each pair; 0 when the network has fewer than two hosts.",
  ],
  passed: [wholeNumber, "Number of directions in which both small and MTU-sized frames arrived."],
} as const;

/** A check of a network: its hosts send each other small frames, and frames as large as its MTU allows. */
export const networkCheck = named(
  "NetworkCheck",
  shape({
    id: [id, "Identifies this check."],
    ...summary,
    cause: [
      z.enum(["asked", "new-pair", "changed", "fault", "turn"]),
      "What triggered the check. Automatic checks cover only the affected host pairs.",
    ],
    startedAt: [timestamp, "When the check started, according to the leader's clock."],
    verdicts: [
      z.array(direction),
      "Results for up to 1,000 directions, with failures first.",
    ],
    faults: [
      z.array(direction),
      "Up to 1,000 directions that failed their most recent check, which may predate this one.",
    ],
  }),
);
export type NetworkCheckView = z.output<typeof networkCheck>;

/** What checks have found on one network, in short. */
export const checkDigest = named(
  "CheckDigest",
  shape({
    ...summary,
    faultCount: [
      wholeNumber,
      "Number of directions that failed their most recent check, capped at 1,000.",
    ],
    faults: [z.array(direction), "The first four failed directions."],
  }),
);
export type CheckDigestView = z.output<typeof checkDigest>;
