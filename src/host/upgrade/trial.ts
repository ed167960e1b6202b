/** What the agent, the judge and the new program tell each other about a trial. */
import { compareVersions, type Id } from "../../base/mod.ts";
import { parseRelease, ReleaseError, type ReleaseKeys } from "../../lib/releases/mod.ts";
import type { ProcessIdentity } from "../../lib/sys/mod.ts";
import type { SignedText } from "../../model/mod.ts";
import { JsonFile, TRIALS_FILE } from "../files/mod.ts";
import type { NodeFiles } from "../mod.ts";
import type { TrialProbe } from "./probes/probe.ts";
import type { Baseline, TrialOutcome } from "./verdict.ts";

/** With this code, an agent asks for a start of the installed program: to judge a trial, or to end its own. */
export const RESTART_CODE = 75;
/** `LEVEL ROLLOUT`: the judge's format level, and the rollout. */
export const TRIAL_VARIABLE = "AGENT_TRIAL";

/** Maximum number of failed trials of one file, over all rollouts. */
const MAX_FAILURES = 3;
/** Maximum number of all its trials, so that a leader cannot restart this host for ever. */
const MAX_TRIALS = 30;
/** Number of trials with such an end after which the program is taken for the cause. */
const DOUBTS = {
  failed: 1,
  doubtful: 2,
  interrupted: 5,
  unheard: 12,
  withdrawn: Infinity,
} as const;
/** Maximum number of files in the log. */
const MAX_FILES = 32;

/** The end of a trial that has noted none. */
export const INTERRUPTED: TrialOutcome = {
  kind: "interrupted",
  reason: "The host or its agent went down during the trial",
};

/** A program that this host may run. */
export interface TrialProgram {
  readonly version: string;
  readonly sha256: string;
}

/** A program, and the rollout that has brought it. */
export interface TrialTarget extends TrialProgram {
  readonly rolloutId: Id;
}

/** A trial that is to begin. */
export interface TrialTerms extends TrialTarget {
  readonly release: SignedText;
  readonly trialMs: number;
  /** The probes that the old program has passed, and that the new one must pass. */
  readonly probes?: readonly TrialProbe[] | undefined;
}

/** A trial whose end no agent has counted yet. */
export interface OpenTrial extends TrialTerms {
  readonly baseline: Baseline;
  readonly bootId: string;
  readonly judge: ProcessIdentity;
  readonly child?: ProcessIdentity;
  readonly end?: TrialOutcome;
}

/** The trials of one file. */
export interface FileTrials extends TrialProgram {
  readonly trials: number;
  readonly failures: number;
  /** The rollout of the last trial. The fields below count only for that one. */
  readonly rolloutId: Id;
  readonly ends: readonly TrialOutcome["kind"][];
  readonly hasFailed: boolean;
  readonly reason: string;
  /** The file passed its trial, and the host fell back later. */
  readonly isFallback?: true;
}

/** The trial that this process is on; null: it is the installed program. */
export function trialOfProcess(): { readonly level: number; readonly rolloutId: Id } | null {
  const [level, rolloutId] = Deno.env.get(TRIAL_VARIABLE)?.split(" ") ?? [];
  return rolloutId === undefined ? null : { level: Number(level), rolloutId };
}

/** The one rule for what a host may run. @throws {ReleaseError} */
export function candidateIn(
  release: SignedText,
  keys: ReleaseKeys,
  ownVersion: string,
): TrialProgram {
  const { version, programs } = parseRelease(keys.verify(release));
  if (compareVersions(version, ownVersion) <= 0) {
    throw new ReleaseError(`The release ${version} is not newer than this host's ${ownVersion}`);
  }
  const { sha256 } = programs.get(Deno.build.arch) ?? {};
  if (sha256 !== undefined) return { version, sha256 };
  throw new ReleaseError(`The release has no program for ${Deno.build.arch}`);
}

interface Content {
  readonly v: 1;
  readonly open: OpenTrial | null;
  /** The newest comes last. */
  readonly files: readonly FileTrials[];
}

/** A host's trials. Like a boot counter, a trial is on the disk before the program runs. Only the installed program writes here. */
export class TrialLog {
  readonly #file: JsonFile<Content>;
  #content: Content;

  constructor(files: NodeFiles) {
    this.#file = new JsonFile(files, TRIALS_FILE);
    this.#content =
      this.#file.tryRead(({ v, open, files }) =>
        v === 1 ? { v, open: open ?? null, files: [...files] } : null
      ) ??
        { v: 1, open: null, files: [] };
  }

  get open(): OpenTrial | null {
    return this.#content.open;
  }

  /** The file that was tried last. */
  get last(): FileTrials | undefined {
    return this.#content.files.at(-1);
  }

  /** The file from which this host last fell back. */
  get lastFallback(): FileTrials | undefined {
    return this.#content.files.findLast(({ isFallback }) => isFallback);
  }

  /** The record of this version's last failure on this host, in a trial or after it. */
  failureOf(version: string): FileTrials | undefined {
    return this.#content.files.findLast((one) => one.version === version && one.failures > 0);
  }

  /** The text of this log after a fallback. Every release since 0.6.0 then reports the reason, and refuses the file. */
  textAfterFallback({ version, sha256, rolloutId }: TrialTarget, reason: string): string {
    const end = { ends: ["failed"], hasFailed: true, isFallback: true, reason } as const;
    const files = [
      ...this.#content.files.filter((one) => one.sha256 !== sha256),
      { version, sha256, rolloutId, trials: 1, failures: MAX_FAILURES, ...end },
    ];
    return JSON.stringify({ v: 1, open: null, files } satisfies Content);
  }

  /** @throws when the disk does not have it */
  setOpen(open: OpenTrial): void {
    this.#file.write({ ...this.#content, open });
    this.#content = { ...this.#content, open };
  }

  /** Runs `work` while the disk says that a trial was interrupted. That counts if the program takes the host down as it loads. */
  async asInterrupted<Result>(terms: TrialTerms, work: () => Promise<Result>): Promise<Result> {
    const { files } = this.#content;
    this.count(terms, INTERRUPTED);
    try {
      return await work();
    } finally {
      this.#keep(files);
    }
  }

  /** Counts the end of a trial. */
  count({ version, sha256, rolloutId }: TrialTerms, { kind, reason }: TrialOutcome): void {
    const before = this.#of(sha256);
    const ends = [...before?.rolloutId === rolloutId ? before.ends : [], kind];
    const hasFailed = ends.filter((one) => one === kind).length >= DOUBTS[kind];
    const counts = {
      trials: (before?.trials ?? 0) + 1,
      failures: (before?.failures ?? 0) + Number(hasFailed),
    };
    this.#keep([
      ...this.#content.files.filter((one) => one !== before),
      { version, sha256, rolloutId, ends, hasFailed, reason, ...counts },
    ]);
  }

  /** Forgets the trials of this version and of older ones. Returns whether the last trial was one of them. */
  forgetUpTo(ownVersion: string): boolean {
    const isNewer = ({ version }: TrialProgram): boolean =>
      compareVersions(version, ownVersion) > 0;
    const last = this.open ?? this.last;
    if (last === undefined || isNewer(last)) return false;
    this.#keep(this.#content.files.filter(isNewer));
    return true;
  }

  /** @throws {ReleaseError} when this host has given the file up */
  requireTries(sha256: string): void {
    const { failures = 0, trials = 0, reason, isFallback } = this.#of(sha256) ?? {};
    if (isFallback) throw new ReleaseError(`This host does not retry this file. ${reason}`);
    if (failures < MAX_FAILURES && trials < MAX_TRIALS) return;
    throw new ReleaseError(
      `This host has tried the file ${trials} times and will not try it again. ${reason}`,
    );
  }

  #of(sha256: string): FileTrials | undefined {
    return this.#content.files.find((one) => one.sha256 === sha256);
  }

  /** On a full disk, the next start counts the open trial again. */
  #keep(files: readonly FileTrials[]): void {
    this.#content = { v: 1, open: null, files: files.slice(-MAX_FILES) };
    this.#file.tryWrite(files.length === 0 ? null : this.#content);
  }
}
