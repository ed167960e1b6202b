import { decodeUtf8, encodeUtf8, type Id, isObject } from "../../base/mod.ts";
import { STATEMENTS_FILE } from "../files/mod.ts";
import type { RunFiles } from "../ports.ts";
import { isBootKey, isEpochsByNetwork } from "./message.ts";
import type { Statement, Statements } from "./statements.ts";

/** What peers have said of their keys, in the run directory. A process without it would close the pairs of the one before. */
export class StatementsFile {
  readonly #files: RunFiles;
  readonly #bootId: string;

  /** @param bootId the kernel's */
  constructor(files: RunFiles, bootId: string) {
    this.#files = files;
    this.#bootId = bootId;
  }

  /** None if the file is missing, damaged, or of a different boot or incarnation. */
  read(incarnation: Id): Statements {
    try {
      const file: unknown = JSON.parse(
        decodeUtf8(this.#files.read(STATEMENTS_FILE) ?? new Uint8Array()),
      );
      const counts = isObject(file) && file.v === 1 && file.bootId === this.#bootId &&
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
  write(incarnation: Id, statements: Statements): void {
    if (statements.size === 0) return this.#files.remove(STATEMENTS_FILE);
    const file = { v: 1, bootId: this.#bootId, incarnation, peers: Object.fromEntries(statements) };
    this.#files.replace(STATEMENTS_FILE, encodeUtf8(`${JSON.stringify(file)}\n`));
  }
}

function isStatement(value: unknown): value is Statement {
  return isObject(value) && isBootKey(value.bootKey) && isBootKey(value.ownKey) &&
    (value.projectedKey === null || typeof value.projectedKey === "string") &&
    isEpochsByNetwork(value.receives);
}
