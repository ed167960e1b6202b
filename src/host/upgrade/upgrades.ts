import {
  Backoff,
  compareVersions,
  type Id,
  type Logger,
  messageOf,
  oneLine,
  RepeatingTask,
  safeReason,
  truncate,
} from "../../base/mod.ts";
import {
  type KeyList,
  type ProgramStore,
  ReleaseError,
  type ReleaseKeys,
} from "../../lib/releases/mod.ts";
import { utcOffsetMinutes } from "../../lib/sys/mod.ts";
import type {
  KnownFault,
  ReleaseProgram,
  ReportedUpgrade,
  UpgradeOffer,
  UpgradeOrder,
  UpgradeProgress,
} from "../../model/mod.ts";
import { faultIf, Level } from "../../protocol/mod.ts";
import type { NodeFiles } from "../mod.ts";
import { download, type DownloadPorts } from "./download.ts";
import type { TrialProbe } from "./probes/probe.ts";
import type { FallbackPort } from "./fallback/fallback.ts";
import { rejectionOf } from "./rejected.ts";
import {
  candidateIn,
  INTERRUPTED,
  TrialLog,
  type trialOfProcess,
  type TrialTerms,
} from "./trial.ts";
import { Withdrawals } from "./withdrawals.ts";

/** How soon after its start the old program must hear the leader, for a silent trial to count against the new one. */
const PROMPT_MS = 20_000;
/** Minimum time between two checks of the installed program that nobody has asked for. */
const RECHECK_MS = 60_000;
/** Minimum and maximum length of a trial, whatever the leader says. */
const TRIAL_MS = { least: 10_000, most: 86_400_000 };
/** Maximum number of failed tries in a row with which a download still counts as one. */
const MAX_STALLS = 5;
/** Maximum number of programs that a manager keeps for a rollout. */
const MAX_MIRRORED = 4;
/** Maximum number of programs that it keeps for the other rollouts. */
const MAX_RETAINED = 16;
/** Maximum number of withdrawn versions in a report. */
const MAX_REPORTED_WITHDRAWALS = 16;

/** The processes and the installed program of a host. */
export interface UpgradeMachine {
  /** The trial that this process is on. */
  readonly trial: ReturnType<typeof trialOfProcess>;
  /** Why this host cannot replace its program, or null. */
  obstacle(): string | null;
  /** Lets a program unpack and load itself, while this agent goes on. Resolves with its failure, or null. */
  prepare(terms: TrialTerms): Promise<string | null>;
  /** Notes the trial, and ends this agent. */
  begin(terms: TrialTerms, log: TrialLog): void;
  /** Ends the trial that this process is on. */
  withdraw(): void;
}

/** What {@linkcode Upgrades} needs. */
export interface UpgradesOptions extends DownloadPorts {
  readonly version: string;
  readonly files: NodeFiles;
  readonly keys: ReleaseKeys;
  readonly store: DownloadPorts["store"] & Pick<ProgramStore, "prune">;
  readonly machine: UpgradeMachine;
  /** Finds out what works on this host before a trial. Absent: the trial has no probes. */
  readonly findProbes?: (terms: TrialTerms, log: TrialLog) => Promise<readonly TrialProbe[]>;
  readonly fallback: FallbackPort;
  readonly logger: Logger;
  /** The version of the file that the next start runs; null: unknown. */
  readonly installedVersion: () => string | null;
  readonly isManager: () => boolean;
  /** The leader should get a report. */
  readonly onChange: () => void;
}

/** Follows the leader's orders about upgrades, as far as the host's own keys allow. */
export class Upgrades {
  readonly #options: UpgradesOptions;
  readonly #log: TrialLog;
  readonly #withdrawals: Withdrawals;
  readonly #task: RepeatingTask;
  readonly #startedMs: number;
  /** A wrong file must not use up a metered line. */
  readonly #pauses = new Backoff({ firstMs: 3_000, longestMs: 3_600_000 });
  #retryAtMs = 0;
  /** Failed tries since a part has come. */
  #stalls = 0;
  #keys: KeyList | null = null;
  #obstacle: string | null = null;
  #installed: { readonly version: string | null; readonly readMs: number } = {
    version: null,
    readMs: 0,
  };
  /** Read together with `#installed`, so that a report reads no files. */
  #previousVersion: string | null = null;
  #order: UpgradeOrder = { rolloutId: null };
  #progress: UpgradeProgress | null = null;
  #mirrored: Id | null = null;
  /** The hash of the program that has loaded itself here. */
  #prepared = "";
  /** Why the last order was not carried out. */
  #refusal: string | null = null;

  /** Reads the keys and the trials. */
  constructor(options: UpgradesOptions) {
    this.#options = options;
    this.#log = new TrialLog(options.files);
    this.#task = new RepeatingTask(options.clock, () => this.#work());
    this.#startedMs = options.clock.monotonicMs();
    const { trial } = options.machine;
    this.#withdrawals = new Withdrawals({
      ...options,
      endTrial: trial && (() => options.machine.withdraw()),
    });
    if (trial !== null) this.#progress = { rolloutId: trial.rolloutId, phase: "trial", detail: "" };
    this.refresh();
  }

  /** On trial, a program keeps to the format level of the one that it may have to give way to. */
  get maxLevel(): number {
    return this.#options.machine.trial?.level ?? Infinity;
  }

  /** Root may have changed the keys or the installed program. */
  refresh(): void {
    this.#readInstalled();
    try {
      const keys = this.#options.keys.read();
      // The look for obstacles writes to the disk, so a good result is kept.
      if (this.#keys === null || this.#obstacle !== null) {
        this.#obstacle = keys && this.#options.machine.obstacle();
      }
      this.#keys = keys;
    } catch (error) {
      [this.#keys, this.#obstacle] = [null, shortened(messageOf(error))];
    }
  }

  /** The part of the next report, at this format level. */
  report(level: number): ReportedUpgrade | undefined {
    if ((this.#keys ?? this.#obstacle ?? this.#mirrored ?? this.#progress) === null) {
      return undefined;
    }
    return {
      architecture: Deno.build.arch,
      keys: [...this.#keys?.keys.keys() ?? []],
      keyNumber: this.#keys?.number ?? 0,
      obstacle: this.#obstacle,
      mirrored: this.#mirrored,
      progress: this.#progress,
      ...(level >= Level.unattended && this.#unattendedReport()),
      ...(level >= Level.tenants && this.#previousVersion !== null &&
        { previousVersion: this.#previousVersion }),
    };
  }

  /** The leader has answered such a report. */
  obey(order: UpgradeOrder = { rolloutId: null }): void {
    const { machine, clock } = this.#options;
    if (clock.monotonicMs() - this.#installed.readMs > RECHECK_MS) this.#readInstalled();
    // This waits for no download or backoff, and comes before a key statement that may retire its signer.
    this.#withdrawals.follow(order.withdrawals);
    if (machine.trial !== null) {
      if (order.rolloutId !== machine.trial.rolloutId) machine.withdraw();
    } else if (order.rolloutId !== this.#order.rolloutId) {
      [this.#retryAtMs, this.#refusal] = [0, null];
      this.#pauses.reset();
    }
    this.#order = order;
    void this.#task.want();
  }

  /** A failed trial is the leader's to tell. */
  faults(): readonly KnownFault[] {
    const faults = faultIf("upgrade-refused", this.#withdrawals.refusal ?? this.#refusal);
    const [installed, running] = [this.#installed.version, this.#options.version];
    if (installed !== null && compareVersions(installed, running) < 0) {
      faults.push({ code: "program-downgraded", subject: null, arguments: { installed, running } });
    }
    if (installed !== null && installed !== running) {
      const reason = rejectionOf(installed, this.#withdrawals.versions, this.#log);
      if (reason !== null) {
        faults.push({ code: "program-rejected", subject: null, arguments: { installed, reason } });
      }
    }
    return faults;
  }

  /** A download ends after its present part. */
  close(): void {
    this.#task.close();
    this.#withdrawals.close();
  }

  #readInstalled(): void {
    const { installedVersion, clock, fallback } = this.#options;
    const previous = fallback.previous();
    this.#previousVersion = "version" in previous ? previous.version : null;
    this.#installed = { version: installedVersion(), readMs: clock.monotonicMs() };
  }

  #unattendedReport(): Partial<ReportedUpgrade> {
    const { clock, fallback } = this.#options;
    const { number, versions, obstacle } = this.#withdrawals;
    const last = fallback.lastFallback();
    return {
      utcOffsetMinutes: utcOffsetMinutes(clock.nowMs()),
      withdrawalNumber: number,
      withdrawn: versions.slice(-MAX_REPORTED_WITHDRAWALS),
      ...(obstacle !== null && { returnObstacle: shortened(obstacle) }),
      ...(last !== null && { fallback: { version: last.version, reason: shortened(last.reason) } }),
    };
  }

  async #work(): Promise<void> {
    const { clock, keys, machine, isManager, logger } = this.#options;
    const { rolloutId, mirror, keys: statement, offer } = this.#order;
    if (clock.monotonicMs() < this.#retryAtMs || this.#withdrawals.isReturning) return;
    try {
      if (machine.trial === null) this.#settle();
      if (statement !== undefined) {
        keys.follow(statement);
        this.refresh();
        logger.info("A signed statement has replaced the release keys", {
          number: this.#keys?.number ?? 0,
        });
        this.#options.onChange();
      }
      if (
        rolloutId !== null && mirror !== undefined && isManager() && this.#mirrored !== rolloutId
      ) {
        await this.#mirror(rolloutId, mirror.slice(0, MAX_MIRRORED));
      } else if (rolloutId !== null && offer !== undefined && machine.trial === null) {
        await this.#follow(rolloutId, offer);
      } else if (isManager()) await this.#fetchRetained();
      this.#refusal = null;
    } catch (error) {
      const reason = shortened(messageOf(error));
      if (reason !== this.#refusal) {
        logger.warn("This host is not following the rollout", { reason });
      }
      this.#refusal = reason;
      // A line that is down costs no traffic, and a resumed download repeats none.
      if (!(error instanceof ReleaseError)) this.#pauses.reset();
      this.#retryAtMs = clock.monotonicMs() + this.#pauses.next();
      // A download that fails again and again gives its place to a different host.
      const phase = error instanceof ReleaseError || ++this.#stalls > MAX_STALLS
        ? "refused"
        : "downloading";
      if (rolloutId !== null && offer !== undefined) this.#tell(rolloutId, phase, reason);
    }
  }

  /** Counts the trial before this start. That waits for the first answer of a leader, which shows how the line is. */
  #settle(): void {
    const { clock, version, store, isManager } = this.#options;
    if (this.#log.forgetUpTo(version) && !isManager()) store.prune([]);
    const { open } = this.#log;
    if (open !== null) {
      const end = open.end ?? INTERRUPTED;
      const isLineUp = clock.monotonicMs() - this.#startedMs < PROMPT_MS;
      this.#log.count(
        open,
        end.kind === "unheard" && isLineUp ? { ...end, kind: "doubtful" } : end,
      );
    }
    const { last } = this.#log;
    if (last?.hasFailed && this.#progress === null) {
      this.#tell(last.rolloutId, "failed", last.reason);
    }
  }

  async #mirror(rolloutId: Id, programs: readonly ReleaseProgram[]): Promise<void> {
    const { store, onChange } = this.#options;
    // The newest others may be uploads for the next rollout.
    store.prune([...programs, ...this.#retained()].map(({ sha256 }) => sha256), programs.length);
    for (const program of programs) {
      if (!await download(this.#options, program, () => this.#isOrdered(rolloutId))) return;
    }
    this.#mirrored = rolloutId;
    onChange();
  }

  #retained(): readonly ReleaseProgram[] {
    return this.#order.retained?.slice(0, MAX_RETAINED) ?? [];
  }

  /** Gives way to this manager's own rollout. */
  async #fetchRetained(): Promise<void> {
    const { rolloutId } = this.#order;
    const isIdle = (): boolean => this.#isOrdered(rolloutId) && this.#order.offer === undefined;
    for (const program of this.#retained()) {
      if (!await download(this.#options, program, isIdle)) return;
    }
  }

  async #follow(
    rolloutId: Id,
    { release, sizeBytes, mayTry, trialMs: askedMs }: UpgradeOffer,
  ): Promise<void> {
    const { keys, version, store, machine, isManager } = this.#options;
    const { last } = this.#log;
    if (last?.rolloutId === rolloutId && last.hasFailed) {
      return this.#tell(rolloutId, "failed", last.reason);
    }
    const candidate = candidateIn(release, keys, version);
    const { sha256 } = candidate;
    if (this.#withdrawals.versions.includes(candidate.version)) {
      throw new ReleaseError(`Version ${candidate.version} was withdrawn`);
    }
    if (this.#obstacle !== null) throw new ReleaseError(this.#obstacle);
    this.#log.requireTries(sha256);
    const wasThere = store.sizeOf(sha256) !== null;
    if (!wasThere && !isManager()) store.prune([sha256]);
    const beganBytes = store.receivedOf(sha256);
    const isThere = await download(this.#options, { sha256, sizeBytes }, (share) => {
      if (store.receivedOf(sha256) > beganBytes) this.#stalls = 0;
      if (this.#stalls <= MAX_STALLS) {
        this.#tell(rolloutId, "downloading", `${Math.floor(100 * share)} %`);
      }
      return this.#isOrdered(rolloutId) && this.#order.offer !== undefined;
    });
    if (!isThere) return;
    this.#tell(
      rolloutId,
      "fetched",
      last?.rolloutId === rolloutId ? `The host will retry. ${last.reason}` : "",
    );
    if (!mayTry || !wasThere) return;
    const trialMs = Math.min(Math.max(askedMs, TRIAL_MS.least), TRIAL_MS.most);
    const terms = { ...candidate, rolloutId, release, trialMs };
    if (this.#prepared === sha256) {
      const probes = await this.#options.findProbes?.(terms, this.#log);
      // The leader may have changed its mind meanwhile.
      if (!this.#isOrdered(rolloutId) || !this.#order.offer?.mayTry) return;
      machine.begin({ ...terms, probes }, this.#log);
      return this.close();
    }
    const reason = await this.#log.asInterrupted(terms, () => machine.prepare(terms));
    if (reason === null) this.#prepared = sha256;
    else this.#log.count(terms, { kind: "failed", reason });
    // The permission is old by now, so the next answer decides.
    this.#order = { ...this.#order, offer: undefined };
    this.#options.onChange();
  }

  #isOrdered(rolloutId: Id | null): boolean {
    return this.#order.rolloutId === rolloutId && !this.#task.isClosed &&
      !this.#withdrawals.isReturning;
  }

  #tell(rolloutId: Id, phase: UpgradeProgress["phase"], detail: string): void {
    const isNews = this.#progress?.phase !== phase || this.#progress.rolloutId !== rolloutId;
    this.#progress = { rolloutId, phase, detail: shortened(detail) };
    if (isNews) this.#options.onChange();
  }
}

/** Makes a text fit for a report: viewers read it, and the leader refuses a longer one. */
function shortened(text: string): string {
  return truncate(safeReason(oneLine(text)), 500);
}
