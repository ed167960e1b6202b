import type {
  KeyStatement,
  Rollout,
  RolloutCommands,
  RolloutTurn,
  Withdrawal,
} from "../../../model/mod.ts";
import { array, type Check, flag, integer, object, oneOf, pattern, text } from "../check.ts";
import { id, labels, revision as count, time } from "../validate.ts";

const signed = { text: text(1, 16_384), signature: text(1, 16_384) };
const word = text(1, 64);
const reason = text(0, 1024);
const program = object(
  { architecture: word, sha256: pattern(/^[0-9a-f]{64}$/, "a hash"), sizeBytes: count },
  {},
);
const window = text(11, 11);
const begun = {
  id,
  release: object(signed, {}),
  version: word,
  signer: word,
  programs: array(program, 1, 4),
  labels,
  trialMs: time,
  maxWave: integer(1, 65_535),
  maxFailures: count,
};

export const keyStatement: Check<KeyStatement> = object(
  { ...signed, number: count, signer: word },
  {},
);

export const withdrawal: Check<Withdrawal> = object(
  { ...signed, number: count, signer: word, version: word },
  {},
);

export const savedRollout: Check<Rollout> = object({
  ...begun,
  state: oneOf("running", "paused", "stopped", "cancelled"),
  wave: count,
  failures: count,
}, { window, pausedWith: id });

export const savedTurn: Check<RolloutTurn> = object(
  { id, wave: count, sinceMs: time, result: oneOf("open", "passed", "failed") },
  { reason, isExcused: flag },
);

export const savedRun: Check<{ rollout: Rollout; turns: readonly RolloutTurn[] }> = object(
  { rollout: savedRollout, turns: array(savedTurn, 0, Infinity) },
  {},
);

export const rolloutBodies: {
  readonly [Kind in keyof RolloutCommands]: Check<RolloutCommands[Kind]>;
} = {
  "rollout.start": object(begun, { window, keeps: array(id, 1, 16) }),
  "rollout.update": object({ state: oneOf("running", "paused", "cancelled") }, { version: word }),
  "rollout.admit": object({ rolloutId: id, nodeId: id, wave: count }, {}),
  "rollout.settle": object({
    rolloutId: id,
    nodeId: id,
    result: oneOf("passed", "failed", "dropped"),
  }, { reason }),
  "release-keys.add": keyStatement,
  "release.withdraw": withdrawal,
};
