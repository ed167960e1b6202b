import { Backoff, type Clock, type Logger, messageOf, RepeatingTask } from "../../base/mod.ts";
import { parseWithdrawal, ReleaseError, type ReleaseKeys } from "../../lib/releases/mod.ts";
import type { SignedText } from "../../model/mod.ts";
import { JsonFile, WITHDRAWALS_FILE } from "../files/mod.ts";
import type { NodeFiles } from "../mod.ts";
import type { FallbackPort } from "./fallback/fallback.ts";

/** Maximum number of statements that are verified for one order. The others come with the next one. */
const MAX_STATEMENTS = 64;

/** What {@linkcode Withdrawals} needs. */
export interface WithdrawalsOptions {
  /** This program's version. */
  readonly version: string;
  readonly files: NodeFiles;
  readonly keys: ReleaseKeys;
  readonly fallback: FallbackPort;
  /** Ends the trial that this process is on; null: it is the installed program. */
  readonly endTrial: (() => void) | null;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The leader should get a report. */
  readonly onChange: () => void;
}

interface Content {
  readonly v: 1;
  readonly number: number;
  readonly versions: readonly string[];
}

/** The releases that this host must never run again. Only a statement signed with a release key adds one, and nothing removes one. */
export class Withdrawals {
  readonly #options: WithdrawalsOptions;
  readonly #file: JsonFile<Content>;
  readonly #task: RepeatingTask;
  readonly #pauses = new Backoff({ firstMs: 10_000, longestMs: 600_000 });
  #content: Content;
  /** Why a statement of the last order was refused, or null. */
  refusal: string | null = null;
  /** Why this host still runs a withdrawn version, or null. */
  obstacle: string | null = null;

  /** Resumes an interrupted return, even without a leader. */
  constructor(options: WithdrawalsOptions) {
    this.#options = options;
    this.#file = new JsonFile(options.files, WITHDRAWALS_FILE);
    this.#content = readContent(options.files);
    this.#task = new RepeatingTask(options.clock, () => this.#enforce());
    if (this.versions.length > 0) this.#task.later(0);
  }

  /** The number of the last accepted statement, or 0 if there is none. */
  get number(): number {
    return this.#content.number;
  }

  /** Oldest first. */
  get versions(): readonly string[] {
    return this.#content.versions;
  }

  /** Whether this agent is about to give way to the previous program. */
  get isReturning(): boolean {
    return this.versions.includes(this.#options.version) && this.obstacle === null;
  }

  /** Records all valid statements before it acts, because a later one may name the previous program. */
  follow(statements: readonly SignedText[] = []): void {
    const { number, refusal } = this;
    this.refusal = null;
    try {
      for (const statement of statements.slice(0, MAX_STATEMENTS)) this.#record(statement);
    } catch (error) {
      this.refusal = `Withdrawal refused: ${messageOf(error)}`;
      if (this.refusal !== refusal) {
        this.#options.logger.warn("Refused a withdrawal", { reason: messageOf(error) });
      }
    }
    if (this.number === number) return;
    void this.#task.want();
    this.#options.onChange();
  }

  /** A return that is under way continues. */
  close(): void {
    this.#task.close();
  }

  #record(statement: SignedText): void {
    const { number, version } = parseWithdrawal(this.#options.keys.verify(statement));
    if (number <= this.number) {
      if (this.versions.includes(version)) return;
      throw new ReleaseError(`Its number, ${number}, is not above this host's ${this.number}`);
    }
    const versions = [...this.versions.filter((one) => one !== version), version];
    this.#file.write({ v: 1, number, versions });
    this.#content = { v: 1, number, versions };
    this.#options.logger.info("A release was withdrawn", { version, number });
  }

  async #enforce(): Promise<void> {
    const { version, fallback, endTrial, logger, onChange } = this.#options;
    try {
      fallback.discardWithdrawn(this.versions);
      if (!this.versions.includes(version)) {
        this.obstacle = null;
        return;
      }
      if (endTrial !== null) return endTrial();
      await fallback.returnToPrevious(`Version ${version} was withdrawn`);
      this.obstacle = null;
      this.close();
    } catch (error) {
      this.#task.later(this.#pauses.next());
      if (this.obstacle === messageOf(error)) return;
      this.obstacle = messageOf(error);
      logger.warn("Cannot leave a withdrawn release", { reason: this.obstacle });
      onChange();
    }
  }
}

/** The versions that this host knows to be withdrawn. */
export function withdrawnVersions(files: NodeFiles): readonly string[] {
  return readContent(files).versions;
}

/** If the file is damaged, number 0 makes the leader send all statements again. */
function readContent(files: NodeFiles): Content {
  return new JsonFile<Content>(files, WITHDRAWALS_FILE).tryRead((
    { number, versions },
  ): Content | null =>
    Number.isSafeInteger(number) ? { v: 1, number, versions: versions.map(String) } : null
  ) ?? { v: 1, number: 0, versions: [] };
}
