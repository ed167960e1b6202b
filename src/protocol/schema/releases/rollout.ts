import * as z from "zod";
import { id, inQuery, labels, lineOfText, listOf, wholeNumber } from "../parts.ts";
import { modelShape, named, shape } from "../shape.ts";

const word = lineOfText(1, 64);
const file = z.string().min(1).max(16_384);
const trialMs = z.int({ error: "A trial lasts from 10 seconds to one day" }).min(10_000).max(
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
});

export const upgradeOrder = modelShape("UpgradeOrder", {
  rolloutId: id.nullable(),
  mirror: z.array(program).optional(),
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
      "The binaries from the list that were uploaded; all by default.",
    ],
    labels: labels.optional(),
    trialMs: trialMs.optional(),
    maxWave: maxWave.optional(),
    maxFailures: wholeNumber.optional(),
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
    state: z.enum(["running", "paused", "stopped", "cancelled"]),
    wave: wholeNumber,
    failures: wholeNumber,
    programs: z.array(program),
    copyingManagers: [
      z.array(z.string()),
      "The reachable managers that do not have all binaries yet.",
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
      })),
      "The members that match the rollout's labels.",
    ],
  }),
);
export type RolloutView = z.output<typeof rolloutView>;

/** All that the leader knows about upgrades. */
export const upgradeView = named(
  "Upgrade",
  shape({
    rollout: [rolloutView.nullable(), "The newest rollout; null: there was none."],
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
