import { decodeUtf8, encodeUtf8, type Id, isObject } from "../../base/mod.ts";
import type { RunFiles } from "../ports.ts";

/** Where one kind of statements is. */
export interface StatementsFileOptions<Said> {
  readonly files: RunFiles;
  readonly name: string;
  /** The kernel's. */
  readonly bootId: string;
  readonly isStatement: (value: unknown) => value is Said;
}

/** What peers have said, in the run directory. A process without it would take from the kernel what the one before has put there. */
export class StatementsFile<Said> {
  readonly #options: StatementsFileOptions<Said>;

  constructor(options: StatementsFileOptions<Said>) {
    this.#options = options;
  }

  /** By peer. None if the file is missing, damaged, or of a different boot or incarnation. */
  read(incarnation: Id): ReadonlyMap<Id, Said> {
    const { files, name, bootId, isStatement } = this.#options;
    try {
      const file: unknown = JSON.parse(decodeUtf8(files.read(name) ?? new Uint8Array()));
      const counts = isObject(file) && file.v === 1 && file.bootId === bootId &&
        file.incarnation === incarnation;
      if (!counts || !isObject(file.peers)) return new Map();
      return new Map(
        Object.entries(file.peers).flatMap(([id, one]) => isStatement(one) ? [[id, one]] : []),
      );
    } catch {
      return new Map();
    }
  }

  /** @throws if it cannot be written */
  write(incarnation: Id, statements: ReadonlyMap<Id, Said>): void {
    const { files, name, bootId } = this.#options;
    if (statements.size === 0) return files.remove(name);
    const file = { v: 1, bootId, incarnation, peers: Object.fromEntries(statements) };
    files.replace(name, encodeUtf8(`${JSON.stringify(file)}\n`));
  }
}
