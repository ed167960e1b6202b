/**
 * Lets a worker return to its previous program after a trial has passed.
 *
 * 1. Before a trial, the outgoing program makes a restore point for the candidate, and installs `guard.sh`.
 * 2. systemd runs that script around every run of the agent. During the new program's probation, repeated failures
 *    make it restore the program and the unit.
 * 3. The previous program finds a failed trial in its log. So even 0.6.0 reports the reason, and refuses the file.
 *
 * No state is rolled back. The key journal, the cached projection and the release keys stay as they are, so the previous
 * program installs no key twice and regains no right. {@linkcode Fallback} discards a program that could not honour them.
 */
import { compareVersions, messageOf } from "../../../base/mod.ts";
import type { KnownFault } from "../../../model/mod.ts";
import { faultIf, Level, OWN_LEVEL } from "../../../protocol/mod.ts";
import { FAILURES_FILE, RunDirectory, StateFiles } from "../../files/mod.ts";
import {
  type FileTrials,
  RESTART_CODE,
  TrialLog,
  type TrialProgram,
  type TrialTerms,
} from "../trial.ts";
import { Exclusions } from "./exclusions.ts";
import { type FallbackGap, findGap } from "./gaps.ts";
import { restoreNow } from "./guard.ts";
import { type FallbackHost, hasStore, keepPrevious } from "./keep.ts";
import { RestorePoint } from "./restore_point.ts";

/**
 * Minimum format level of a program that can take over this release's files on a worker. Raise it when a worker stores something
 * that earlier releases would misread, or a restriction that they would ignore.
 */
const OLDEST_READER = Level.fleets;

/** What rollouts need to know about the previous program. */
export interface FallbackPort {
  /** The program to which a withdrawal would return this host, or why there is none. */
  previous(): TrialProgram | { readonly obstacle: string };
  /** Restores that program and its unit, and restarts the agent. Not for a program on trial. @throws with the cause */
  returnToPrevious(reason: string): Promise<void>;
  /** The release from which this host last fell back, until it runs that version or a later one. */
  lastFallback(): Pick<FileTrials, "version" | "sha256" | "rolloutId" | "reason"> | null;
  /** Deletes the kept programs of these versions, so that no crash brings them back. @throws if one cannot be deleted */
  discardWithdrawn(versions: readonly string[]): void;
}

/** What {@linkcode Fallback} needs. */
export interface FallbackOptions extends FallbackHost {
  /** This program's version. */
  readonly version: string;
  /** Ends the agent with an exit code. */
  readonly stop: (code: number) => void;
}

/** The running agent's side of a fallback. It discards a previous program as soon as that could not safely take over. */
export class Fallback implements FallbackPort {
  readonly #options: FallbackOptions;
  readonly #points: readonly RestorePoint[];
  readonly #last: FileTrials | undefined;
  readonly #gap: FallbackGap | null;
  readonly #exclusions: Exclusions;
  #tunnels: readonly string[] = [];

  constructor(options: FallbackOptions) {
    const { stateDir, version } = this.#options = options;
    this.#points = RestorePoint.allOf(stateDir, version);
    this.#last = new TrialLog(new StateFiles(stateDir)).lastFallback;
    this.#gap = findGap(options, version, RestorePoint.find(stateDir, version));
    this.#exclusions = new Exclusions(options);
    if (Deno.lstatSync(stateDir).isSymlink) {
      const cause = "does not start if the state directory is a symbolic link";
      this.#exclusions.add(cause, ({ level }) => level < Level.unattended);
    }
    try {
      this.requireLevel(OLDEST_READER, "cannot read this host's state");
    } catch (error) {
      // A member must start on a read-only disk, too. The veto holds, and the fault is reported.
      options.logger.error(messageOf(error));
    }
  }

  /** Why a crash would not be handled as it should. */
  faults(): readonly KnownFault[] {
    return [...faultIf("fallback-not-deleted", this.#exclusions.failure), ...this.#gap?.() ?? []];
  }

  previous(): ReturnType<FallbackPort["previous"]> {
    if (hasStore(this.#options)) return { obstacle: "A manager cannot fall back" };
    const point = this.#points.findLast(({ obstacle }) => obstacle === null) ?? this.#points.at(-1);
    if (point === undefined) return { obstacle: "This host has no previous program" };
    const { obstacle, record: { previous: { version, sha256 } } } = point;
    return obstacle === null ? { version, sha256 } : { obstacle };
  }

  async returnToPrevious(reason: string): Promise<void> {
    const previous = this.previous();
    if ("obstacle" in previous) throw new Error(previous.obstacle);
    await restoreNow(this.#options.stateDir, reason);
    this.#options.stop(RESTART_CODE);
  }

  lastFallback(): ReturnType<FallbackPort["lastFallback"]> {
    const last = this.#last;
    return last && compareVersions(last.version, this.#options.version) > 0 ? last : null;
  }

  discardWithdrawn(versions: readonly string[]): void {
    this.#exclusions.add("was withdrawn", ({ version }) => versions.includes(version));
    this.#exclusions.enforce();
  }

  /**
   * Rules out every kept program below a format level. Call this before doing what such a program would make unsafe.
   *
   * @param cause completes "The previous version …"
   * @throws if one may remain. The caller must not go ahead then
   */
  requireLevel(minimum: number, cause: string): void {
    this.#exclusions.add(cause, ({ level }) => level < minimum);
    this.#exclusions.enforce();
  }

  /** Only the encryption pins keep a projection from causing cleartext. @throws if that projection must not be stored */
  requirePins(): void {
    this.requireLevel(Level.unattended, "would send cleartext on a network that was encrypted");
  }

  /** Has the guard delete these namespaces before it starts a program that could not revoke devices. Call this before they exist. */
  noteTunnels(paths: readonly string[]): void {
    if (paths.every((path) => this.#tunnels.includes(path))) return;
    this.#tunnels = [...new Set([...this.#tunnels, ...paths])];
    this.#listTunnels();
  }

  /** As {@linkcode keepPrevious}. Failures are counted afresh, so trials that kill the judge never add up to a fallback. */
  async prepareFor(candidate: TrialTerms, path: string): Promise<void> {
    const { version } = this.#options;
    this.#exclusions.enforce();
    await keepPrevious(this.#options, { path, version, level: OWN_LEVEL }, candidate);
    // The program may have been ruled out while it was being copied.
    this.#exclusions.enforce();
    new RunDirectory(this.#options.runDir).remove(FAILURES_FILE);
    if (this.#tunnels.length > 0) this.#listTunnels();
  }

  #listTunnels(): void {
    try {
      for (const point of RestorePoint.sweep(this.#options.stateDir)) {
        if (point.record.previous.level < Level.unattended) point.listTunnels(this.#tunnels);
      }
    } catch (error) {
      // The previous program still deletes them in its first round, as leftover sandboxes.
      this.#options.logger.warn("Cannot list the tunnels for a fallback", {
        reason: messageOf(error),
      });
    }
  }
}
