import * as z from "zod";
import { id, inQuery, labels, lineOfText, listOf, wholeNumber } from "../parts.ts";
import { modelShape, named, shape } from "../shape.ts";

const word = lineOfText(1, 64);
const file = z.string().min(1).max(16_384);
const trialMs = z.int({ error: "A trial must last between 10 seconds and one day" }).min(10_000)
  .max(
    86_400_000,
  );
const maxWave = z.int().min(1).max(1000);

export const signedText = named(
  "SignedText",
  modelShape("SignedText", { text: file, signature: file }),
);

const program = modelShape("ReleaseProgram", {
  architecture: word,
  sha256: word,
  sizeBytes: wholeNumber,
});

export const reportedUpgrade = modelShape("ReportedUpgrade", {
  architecture: word,
  keys: listOf(word, 0, 8),
  keyNumber: wholeNumber,
  obstacle: lineOfText(0, 1024).nullable(),
  mirrored: id.nullable(),
  progress: modelShape("UpgradeProgress", {
    rolloutId: id,
    phase: z.enum(["downloading", "fetched", "trial", "failed", "refused"]),
    detail: lineOfText(0, 1024),
  }).nullable(),
  utcOffsetMinutes: z.int().min(-1500).max(1500).optional(),
  withdrawalNumber: wholeNumber.optional(),
  withdrawn: listOf(word, 0, 16).optional(),
  returnObstacle: lineOfText(0, 1024).optional(),
  fallback: modelShape("ReportedFallback", { version: word, reason: lineOfText(0, 1024) })
    .optional(),
  previousVersion: word.optional(),
});

export const upgradeOrder = modelShape("UpgradeOrder", {
  rolloutId: id.nullable(),
  mirror: z.array(program).optional(),
  retained: z.array(program).optional(),
  withdrawals: z.array(signedText).optional(),
  keys: signedText.optional(),
  offer: modelShape("UpgradeOffer", {
    release: signedText,
    trialMs,
    sizeBytes: wholeNumber,
    mayTry: z.boolean(),
  }).optional(),
});

/** The start of a rollout. */
export const rolloutRequest = named(
  "RolloutRequest",
  modelShape("NewRollout", {
    release: signedText,
    architectures: [
      listOf(word, 1, 4).optional(),
      "The programs from the list that were uploaded; all by default.",
    ],
    labels: labels.optional(),
    trialMs: trialMs.optional(),
    maxWave: maxWave.optional(),
    maxFailures: wholeNumber.optional(),
    window: word.optional(),
    dryRun: [z.boolean().optional(), "Only show what each host would do. It needs no upload."],
  }),
);
export type RolloutRequest = z.output<typeof rolloutRequest>;

export const rolloutPatch = named(
  "RolloutPatch",
  shape({
    state: [
      z.enum(["running", "paused", "cancelled"]),
      "`running` also resumes a rollout that has stopped.",
    ],
    version: [
      word.optional(),
      "Change only the rollouts of this version. By default, all are paused or cancelled, and the newest resumes with those that were paused with it.",
    ],
  }),
);
export type RolloutPatch = z.output<typeof rolloutPatch>;

/** A rollout with its hosts. */
const rolloutView = named(
  "Rollout",
  modelShape("Rollout", {
    id,
    version: word,
    signer: word,
    labels,
    trialMs,
    maxWave,
    maxFailures: wholeNumber,
    window: word.optional(),
    state: z.enum(["running", "paused", "stopped", "cancelled"]),
    wave: wholeNumber,
    failures: wholeNumber,
    programs: z.array(program),
    copyingManagers: [
      z.array(z.string()),
      "The reachable managers that do not have all programs yet.",
    ],
    hosts: [
      z.array(modelShape("RolloutHost", {
        nodeId: id,
        hostname: z.string(),
        agentVersion: z.string(),
        state: z.enum([
          "upgraded",
          "waiting",
          "downloading",
          "trial",
          "failed",
          "held",
          "unable",
          "unreachable",
        ]),
        wave: wholeNumber.nullable(),
        detail: z.string(),
        isSilent: z.boolean().optional(),
      })),
      "The members that match the rollout's labels.",
    ],
  }),
);
export type RolloutView = z.output<typeof rolloutView>;

/** A withdrawn release. */
const withdrawalView = modelShape("Withdrawal", {
  version: word,
  number: wholeNumber,
  hosts: [
    z.array(modelShape("WithdrawalHost", {
      nodeId: id,
      hostname: z.string(),
      state: z.enum(["returning", "unable", "unreachable"]),
      detail: z.string(),
    })),
    "The hosts that still run it.",
  ],
});
export type WithdrawalView = z.output<typeof withdrawalView>;

/** All that the leader knows about upgrades. */
export const upgradeView = named(
  "Upgrade",
  shape({
    rollout: [rolloutView.nullable(), "The newest rollout; null: there was none."],
    earlier: [
      z.array(rolloutView).optional(),
      "The earlier rollouts that still serve late hosts, newest first. Absent before 0.7.0.",
    ],
    withdrawals: [
      z.array(withdrawalView).optional(),
      "The withdrawn releases. Absent before 0.7.0.",
    ],
    keys: [
      z.array(shape({
        fingerprint: [z.string(), "As `ssh-keygen -l` prints it."],
        hostnames: [z.array(z.string()), "The hosts that have it."],
      })),
      "The release keys of the hosts that have reported to this leader.",
    ],
    hostsWithoutKey: [
      z.array(z.string()).optional(),
      "Hosts that have never been given a release key. Absent if no host has one.",
    ],
  }),
);
export type UpgradeView = z.output<typeof upgradeView>;

/** One request of an upload. */
export const programPart = named(
  "ProgramPart",
  shape({
    sizeBytes: [wholeNumber, "The size of the whole file."],
    offset: [wholeNumber, "Where this part begins. A part beyond `receivedBytes` is ignored."],
    data: [
      z.base64(),
      "At most 512 KiB, in base64. Without data, the request only returns the upload's progress.",
    ],
  }),
);
export type ProgramPart = z.output<typeof programPart>;

export const uploadView = shape({
  receivedBytes: [wholeNumber, "Where the next part begins. A new leader may have fewer bytes."],
  isComplete: [z.boolean(), "Whether the leader has the whole file, with the right hash."],
});
export type UploadView = z.output<typeof uploadView>;

export const programQuery = shape({
  offset: [inQuery(wholeNumber).optional(), "Where the part begins; 0 by default."],
  length: [inQuery(wholeNumber).optional(), "Its maximum size. No part has more than 512 KiB."],
});
