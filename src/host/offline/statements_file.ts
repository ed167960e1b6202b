import { type Id, isObject, type Logger, messageOf } from "../../base/mod.ts";
import { JsonFile, jsonLine } from "../files/mod.ts";
import type { RunFiles } from "../ports.ts";

/** Where one kind of statements is. */
export interface StatementsFileOptions<Said> {
  /** Absent: nothing is kept. */
  readonly files: RunFiles | undefined;
  readonly name: string;
  /** What the statements are, for the log. */
  readonly subject: string;
  /** The kernel's. */
  readonly bootId: string;
  readonly isStatement: (value: unknown) => value is Said;
  readonly logger: Logger;
}

/** What peers have said, in the run directory. A process without it would take from the kernel what the one before has put there. */
export class StatementsFile<Said> {
  readonly #options: StatementsFileOptions<Said>;
  readonly #file: JsonFile<unknown> | undefined;

  constructor(options: StatementsFileOptions<Said>) {
    this.#options = options;
    this.#file = options.files && new JsonFile(options.files, options.name, jsonLine);
  }

  /** By peer. None if the file is missing, damaged, or of a different boot or incarnation. */
  read(incarnation: Id): ReadonlyMap<Id, Said> {
    const { bootId, isStatement } = this.#options;
    return this.#file?.tryRead((file) => {
      const counts = isObject(file) && file.v === 1 && file.bootId === bootId &&
        file.incarnation === incarnation;
      if (!counts || !isObject(file.peers)) return null;
      return new Map<Id, Said>(
        Object.entries(file.peers).flatMap(([id, one]) => isStatement(one) ? [[id, one]] : []),
      );
    }) ?? new Map();
  }

  /** False, with a warning in the log, if it cannot be written. */
  write(incarnation: Id, statements: ReadonlyMap<Id, Said>): boolean {
    const { subject, bootId, logger } = this.#options;
    const file = { v: 1, bootId, incarnation, peers: Object.fromEntries(statements) };
    try {
      this.#file?.write(statements.size === 0 ? null : file);
      return true;
    } catch (error) {
      logger.warn(`Cannot save the ${subject} of peers, so new ones are rejected`, {
        reason: messageOf(error),
      });
      return false;
    }
  }
}
