import { encodeUtf8 } from "../../base/mod.ts";
import { writeFileDurably } from "../../lib/sys/mod.ts";
import { readIfThere, STORE_LEVEL_FILE } from "./paths.ts";

/** The format level of a manager's store, in a plain file. `agent install` reads it, even if the store is sealed or in use. */
export class StoreLevel {
  readonly #path: string;
  #recorded = 0;

  /** @param directory that of the store */
  constructor(directory: string) {
    this.#path = `${directory}/${STORE_LEVEL_FILE}`;
  }

  /** 0: there is no store, or it is from before 0.7.0. */
  read(): number {
    return Number(readIfThere(this.#path)) || 0;
  }

  /** Records the level now, and at each call of the result. */
  follow(level: () => number): () => void {
    this.#record(level());
    return () => this.#record(level());
  }

  /** Only raises the level: a start replays the log from a lower one. */
  #record(level: number): void {
    if (level <= this.#recorded) return;
    try {
      if (level > this.read()) writeFileDurably(this.#path, encodeUtf8(`${level}\n`), 0o600);
      this.#recorded = level;
    } catch {
      // A full disk has a fault of its own, and the next entry tries again.
    }
  }
}
