import { encodeUtf8, type Id } from "../../base/mod.ts";
import type { LoggedNetwork } from "../../kernel/connections/mod.ts";
import type { LogGap, Timestamp } from "../../model/mod.ts";
import { readIfThere } from "../files/mod.ts";
import { timestampOf } from "./lines.ts";
import { ENDINGS, hourOf, type Segment, segmentAt } from "./segments.ts";

/** The size from which a segment gets no more lines. */
const SEGMENT_BYTES = 4 * 1024 * 1024;
/** How much a power cut can take back: the kernel writes files out within 30 seconds, and they are not synced. */
const UNSYNCED_MS = 90_000;
const STATE_FILE = "state.json";

/** What a directory says about itself. The file's modification time is the last minute that the host has logged. */
interface State {
  /** The newest segment; 0 before the first. */
  readonly sequence: number;
  readonly hour: string;
  readonly operatorId?: Id | undefined;
  /** The node that is logging. Absent: the network has left the host, or its log is off. */
  readonly nodeId?: Id | undefined;
  /** When its agent has stopped, with all lines written. */
  readonly stoppedAt?: Timestamp | undefined;
}

/** How far a log has been written. */
export interface LogPosition {
  readonly sequence: number;
  readonly bytes: number;
}

/** The directory of one network's log. Its name has the network's ID, so a later network of the same name gets a new one. */
export class LogDirectory {
  readonly path: string;
  readonly network: Pick<LoggedNetwork, "id" | "name">;
  #state: State;
  /** Whether the disk has the state. */
  #isSaved = true;

  /** It reads the state, and writes nothing. */
  constructor(root: string, network: Pick<LoggedNetwork, "id" | "name">) {
    this.path = `${root}/${network.name}.${network.id}`;
    this.network = network;
    this.#state = this.#readState();
  }

  /** The network of a directory with this name; null if it is none of ours. */
  static networkOf(directoryName: string): Pick<LoggedNetwork, "id" | "name"> | null {
    const [, name, id] = /^([a-z0-9_-]+)\.([a-z2-7]{26})$/.exec(directoryName) ?? [];
    return name === undefined || id === undefined ? null : { id, name };
  }

  get operatorId(): Id | undefined {
    return this.#state.operatorId;
  }

  /** The segment that was begun last, which may have been deleted since; null if there has been none. */
  get newest(): Segment | null {
    const { sequence, hour } = this.#state;
    return sequence === 0 ? null : segmentAt(this.path, sequence, hour);
  }

  get position(): LogPosition {
    const bytes = sizeOf(this.newest?.stem.concat(ENDINGS.plain));
    return { sequence: this.#state.sequence, bytes };
  }

  /**
   * The time that a log lacks because it ended with its boot or its node. Call it only for a log without a spool.
   *
   * @param until when the host could log again
   */
  interruption(nodeId: Id, until: Timestamp): LogGap | null {
    const { nodeId: writer, stoppedAt } = this.#state;
    if (writer === undefined) return null;
    const lastMs = statOf(`${this.path}/${STATE_FILE}`)?.mtime?.getTime() ?? UNSYNCED_MS;
    const from = stoppedAt ?? timestampOf(lastMs - UNSYNCED_MS);
    const reason = writer === nodeId ? "reboot" : "rejoin";
    return { reason, from: from < until ? from : until, to: until };
  }

  /** Changes the state. If the disk refuses that, the next call of {@linkcode touch} or {@linkcode append} tries again. */
  update(change: Partial<Pick<State, "operatorId" | "nodeId" | "stoppedAt">>): void {
    this.#state = { ...this.#state, ...change };
    this.#isSaved = false;
    this.touch();
  }

  /** Notes that the log is complete up to now. Never throws. */
  touch(): void {
    try {
      if (!this.#isSaved) this.#save();
      else Deno.utimeSync(`${this.path}/${STATE_FILE}`, new Date(), new Date());
    } catch {
      this.#isSaved = false;
    }
  }

  /**
   * Appends whole lines in one write.
   *
   * @returns whether it has begun a new segment
   * @throws when the disk refuses them; then the file is as it was
   */
  append(lines: string, now: Timestamp): boolean {
    const { bytes } = this.position;
    const path = `${this.newest?.stem}${ENDINGS.plain}`;
    const continues = this.#state.hour === hourOf(now) && bytes > 0 && bytes < SEGMENT_BYTES &&
      endsWithNewline(path);
    if (continues) {
      try {
        Deno.writeFileSync(path, encodeUtf8(lines), { append: true });
      } catch (error) {
        Deno.truncateSync(path, bytes);
        throw error;
      }
      return false;
    }
    const before = this.#state;
    const next = segmentAt(this.path, before.sequence + 1, hourOf(now));
    try {
      Deno.mkdirSync(this.path, { recursive: true, mode: 0o700 });
      Deno.writeFileSync(next.stem + ENDINGS.plain, encodeUtf8(lines), { mode: 0o600 });
    } catch (error) {
      if (statOf(next.stem + ENDINGS.plain) !== null) Deno.removeSync(next.stem + ENDINGS.plain);
      throw error;
    }
    this.#state = { ...before, sequence: next.sequence, hour: next.hour };
    this.update({});
    return true;
  }

  /** The files have the last word, because a crash can come between a new segment and the state. */
  #readState(): State {
    let state: State = { sequence: 0, hour: "" };
    try {
      state = { ...state, ...JSON.parse(readIfThere(`${this.path}/${STATE_FILE}`) ?? "{}") };
    } catch {
      // A power cut has damaged it. The segments say where to continue.
    }
    for (const name of namesIn(this.path)) {
      const [, sequence, hour = ""] = /^([0-9]+)-(.{13})Z\./.exec(name) ?? [];
      if (Number(sequence) > state.sequence) state = { ...state, sequence: Number(sequence), hour };
    }
    return state;
  }

  #save(): void {
    const path = `${this.path}/${STATE_FILE}`;
    Deno.mkdirSync(this.path, { recursive: true, mode: 0o700 });
    Deno.writeTextFileSync(`${path}.new`, `${JSON.stringify(this.#state)}\n`, { mode: 0o600 });
    Deno.renameSync(`${path}.new`, path);
    this.#isSaved = true;
  }
}

/** The names in a directory; none if it cannot be read. */
export function namesIn(directory: string): readonly string[] {
  try {
    return [...Deno.readDirSync(directory)].map(({ name }) => name);
  } catch {
    return [];
  }
}

function statOf(path: string): Deno.FileInfo | null {
  try {
    return Deno.statSync(path);
  } catch {
    return null;
  }
}

function sizeOf(path: string | undefined): number {
  return path === undefined ? 0 : statOf(path)?.size ?? 0;
}

/** A power cut can leave half a line, which would swallow the next one. */
function endsWithNewline(path: string): boolean {
  using file = Deno.openSync(path);
  const last = new Uint8Array(1);
  file.seekSync(-1, Deno.SeekMode.End);
  return file.readSync(last) === 1 && last[0] === 0x0a;
}
