import { dirname } from "node:path";
import { messageOf, present } from "../../base/mod.ts";
import { Mounts } from "../../lib/layout/mod.ts";
import { type ProgramStore, touchOwnRuntime } from "../../lib/releases/mod.ts";
import { becomeProgram, bootId, identifyProcess } from "../../lib/sys/mod.ts";
import { CandidateProcess, notStarted } from "./candidate_process.ts";
import type { Fallback } from "./fallback/fallback.ts";
import { obstacleAt } from "./replaceable.ts";
import { RESTART_CODE, type TrialLog, trialOfProcess, type TrialTerms } from "./trial.ts";
import type { UpgradeMachine } from "./upgrades.ts";
import { type AgentSight, baselineOf, patienceMsOf } from "./verdict.ts";

/** The room that a program takes when it is unpacked, as a multiple of its size. The brief copy that installs it fits in the reserve. */
const ROOM_FACTOR = 3;
/** How long a program may take to unpack, beside the patience of its trial. */
const UNPACK_MS = 120_000;

/** What {@linkcode ThisMachine} needs. */
export interface ThisMachineOptions {
  readonly stateDir: string;
  readonly store: ProgramStore;
  readonly fallback: Fallback;
  /** Whether a service manager has started this process, and starts it again. */
  readonly isService: boolean;
  readonly look: () => AgentSight;
  /** Ends the agent with an exit code. */
  readonly stop: (code: number) => void;
}

/** The real processes and files behind {@linkcode UpgradeMachine}. */
export class ThisMachine implements UpgradeMachine {
  /** The trial that this process is on. */
  readonly trial: UpgradeMachine["trial"] = trialOfProcess();
  readonly #options: ThisMachineOptions;

  /** Changes nothing. */
  constructor(options: ThisMachineOptions) {
    this.#options = options;
  }

  /** Why this host cannot replace its program, or null. */
  obstacle(): string | null {
    if (this.trial !== null) return null;
    if (!this.#options.isService) {
      return "The agent is not a systemd service, so nothing would restart it after a failure. " +
        "Upgrade it manually";
    }
    try {
      const obstacle = obstacleAt(installedProgram(), this.#options.stateDir, Mounts.read());
      if (obstacle !== null) return obstacle;
      // This also removes what a power cut has left there.
      Deno.writeTextFileSync(stagedProgram(), "");
      Deno.removeSync(stagedProgram());
      return null;
    } catch (error) {
      return `The agent cannot replace its program: ${messageOf(error)}`;
    }
  }

  /** Resolves with the program's failure, or null. @throws when the host cannot try it now */
  async prepare(terms: TrialTerms): Promise<string | null> {
    const failure = await this.#load(terms).finally(touchOwnRuntime);
    if (failure === null) await this.#options.fallback.prepareFor(terms, installedProgram());
    return failure;
  }

  async #load({ sha256, rolloutId, trialMs }: TrialTerms): Promise<string | null> {
    const { store } = this.#options;
    const sizeBytes = store.sizeOf(sha256) ?? 0;
    store.requireRoom(ROOM_FACTOR * sizeBytes);
    store.requireRoom(sizeBytes, dirname(installedProgram()));
    await store.verify(sha256);
    try {
      const child = new CandidateProcess(store.pathOf(sha256), rolloutId);
      let isLate = false;
      const timer = setTimeout(() => {
        isLate = true;
        void child.stop();
      }, UNPACK_MS + patienceMsOf(trialMs));
      child.begin("never");
      const { code, reason } = await child.ended;
      clearTimeout(timer);
      return isLate ? "The new program did not load in time" : code === 0 ? null : reason;
    } catch (error) {
      return notStarted(error);
    }
  }

  /** Notes the trial, and ends this agent. The process keeps its identity, and is then the judge. */
  begin(terms: TrialTerms, log: TrialLog): void {
    const judge = present(identifyProcess(Deno.pid) ?? undefined, "This process");
    log.setOpen({ ...terms, baseline: baselineOf(this.#options.look()), bootId: bootId(), judge });
    this.#options.stop(RESTART_CODE);
  }

  /** Ends the trial that this process is on. */
  withdraw(): void {
    this.#options.stop(RESTART_CODE);
  }
}

/** The file that systemd starts. */
export function installedProgram(): string {
  return Deno.realPathSync(calledProgram());
}

/** Where its successor is until the rename. */
export function stagedProgram(): string {
  return `${installedProgram()}.upgrade`;
}

/**
 * Starts the installed program in this process, with the same arguments. systemd sees no restart, so units that require the agent
 * keep running.
 */
export function becomeInstalled(notifySocket: string | undefined): never {
  return becomeProgram([calledProgram(), ...Deno.args], {
    ...Deno.env.toObject(),
    ...(notifySocket !== undefined && { NOTIFY_SOCKET: notifySocket }),
  });
}

function calledProgram(): string {
  return present(Deno.env.get("AGENT_EXECUTABLE"), "The built program");
}
