import { decodeUtf8, encodeUtf8, type Id, isSameJson, messageOf } from "../../base/mod.ts";
import type { Holder, LoggedNetwork, NetworkSink } from "../../kernel/connections/mod.ts";
import type { ConnectionSum, GapReason, LogGap, Timestamp } from "../../model/mod.ts";
import { JsonFile, type RunDirectory } from "../files/mod.ts";
import { formatEntry, formatGap, type Origin, type TimedSum } from "./lines.ts";
import type { LogDirectory, LogPosition } from "./log_directory.ts";
import { condensed, merged } from "./sums.ts";

/** Maximum number of lines and of bytes that one network writes in a minute. */
export const MAX_PER_MINUTE = { lines: 1_000, bytes: 1024 * 1024 } as const;
/** Maximum number of sums that wait for the end of the minute. */
const MAX_PENDING = 3 * MAX_PER_MINUTE.lines;

/** The spool's file. */
interface Saved {
  readonly v: 1;
  readonly network: LoggedNetwork;
  readonly cursor: unknown;
  readonly start: Timestamp;
  readonly sums: readonly ConnectionSum[];
  /** The gaps of this minute. */
  readonly reasons: readonly GapReason[];
  /** Gaps before it. */
  readonly gaps: readonly LogGap[];
  /** If the log is longer than this, it has all of the above. */
  readonly position: LogPosition;
}

/** What one network has counted since its last lines were written. It is kept in the run directory, which a reboot empties. */
export class Spool implements NetworkSink {
  readonly directory: LogDirectory;
  /** Whether the network has left the host. Its last lines still wait for the end of the minute. */
  hasEnded = false;
  /** Why the last lines could not be written. */
  failure: string | null = null;
  readonly #file: JsonFile<Saved>;
  readonly #holders: HolderJournal;
  #saved: Saved;

  /** Continues the spool of an earlier agent, if there is one. */
  constructor(files: RunDirectory, directory: LogDirectory, now: Timestamp) {
    const { network, position, operatorId } = directory;
    this.directory = directory;
    this.#file = new JsonFile(files, `${network.id}.json`);
    this.#holders = new HolderJournal(files, `${network.id}.names`);
    const found = this.#file.tryRead((saved) => saved.v === 1 ? saved : null);
    const empty = { start: now, sums: [], reasons: [], gaps: [], position };
    const isWritten = found !== null && position.bytes > 0 && !isSameJson(found.position, position);
    this.#saved = found === null
      ? { v: 1, network: { ...network, operatorId }, cursor: undefined, ...empty }
      : isWritten
      ? { ...found, ...empty, start: found.start }
      : found;
  }

  /** The network of a spool's file; null if that is none, or is damaged. */
  static networkOf(files: RunDirectory, name: string): LoggedNetwork | null {
    if (!name.endsWith(".json")) return null;
    return new JsonFile<Saved>(files, name).tryRead(({ v, network }) => v === 1 ? network : null);
  }

  get cursor(): unknown {
    return this.#saved.cursor;
  }

  get holders(): ReadonlyMap<string, Holder> {
    return this.#holders.all;
  }

  add(added: readonly ConnectionSum[], gaps: readonly GapReason[], cursor: unknown): void {
    const all = added.length === 0 ? this.#saved.sums : merged([...this.#saved.sums, ...added]);
    const sums = condensed(all, MAX_PENDING);
    const reasons = new Set([...this.#saved.reasons, ...gaps]);
    if (sums !== all) reasons.add("summarized");
    this.#save({ sums, reasons: [...reasons], cursor });
  }

  /** Notes a gap that lies before this minute. */
  addEarlierGap(gap: LogGap): void {
    this.#save({ gaps: [...this.#saved.gaps, gap] });
  }

  setHolders(changes: ReadonlyMap<string, Holder | null>): void {
    this.#holders.change(changes);
  }

  setOperator(operatorId: Id | undefined): void {
    if (operatorId !== this.directory.operatorId) this.directory.update({ operatorId });
  }

  end(): void {
    this.hasEnded = true;
    this.#save({ cursor: undefined });
    this.#holders.clear();
  }

  /** What the files do not have yet. */
  pending(
    now: Timestamp,
  ): { readonly entries: readonly TimedSum[]; readonly gaps: readonly LogGap[] } {
    return this.#linesOf(this.#saved.sums, this.#saved.reasons, now);
  }

  /**
   * Writes the lines of this minute, and begins the next. If the disk refuses them, the minute goes on.
   *
   * @param refusal why nothing may be written now
   */
  flush(
    now: Timestamp,
    origin: Origin,
    refusal: string | null,
  ): { readonly bytes: number; readonly isNewSegment: boolean } {
    const text = this.#format(now, origin);
    try {
      if (text !== "" && refusal !== null) throw new Error(refusal);
      const isNewSegment = text !== "" && this.directory.append(text, now);
      this.failure = null;
      const { position } = this.directory;
      this.#save({ start: now, sums: [], reasons: [], gaps: [], position });
      this.directory.touch();
      return { bytes: text.length, isNewSegment };
    } catch (error) {
      this.failure = messageOf(error);
      return { bytes: 0, isNewSegment: false };
    }
  }

  /** Removes its files from the run directory. */
  remove(): void {
    this.#file.tryWrite(null);
    this.#holders.clear();
  }

  /** Long names make long lines, so there may be room for fewer. */
  #format(now: Timestamp, origin: Origin): string {
    const { sums: all, reasons } = this.#saved;
    for (let max: number = MAX_PER_MINUTE.lines;; max /= 2) {
      const sums = condensed(all, max);
      const { entries, gaps } = this.#linesOf(
        sums,
        sums === all ? reasons : [...reasons, "summarized"],
        now,
      );
      const text = gaps.map((gap) => formatGap(gap, origin))
        .concat(entries.map((entry) => formatEntry(entry, origin))).join("");
      if (text.length <= MAX_PER_MINUTE.bytes || max < 1) return text;
    }
  }

  #linesOf(sums: readonly ConnectionSum[], reasons: readonly GapReason[], end: Timestamp) {
    // The clock may have been set back.
    const start = this.#saved.start < end ? this.#saved.start : end;
    const own = [...new Set(reasons)].map((reason) => ({ reason, from: start, to: end }));
    return {
      entries: sums.map((sum): TimedSum => ({ ...sum, start, end })),
      gaps: [...this.#saved.gaps, ...own],
    };
  }

  /** A full run directory has a fault of its own, and costs counts only if the agent is killed, too. */
  #save(change: Partial<Saved>): void {
    this.#saved = { ...this.#saved, ...change };
    this.#file.tryWrite(this.#saved);
  }
}

/** The holders of a network's addresses, as a file with one line for each change. It is rewritten when it has doubled. */
class HolderJournal {
  readonly all = new Map<string, Holder>();
  readonly #files: RunDirectory;
  readonly #name: string;
  #lines = 0;
  /** Null: the file has to be rewritten. */
  #bytes: number | null = null;

  constructor(files: RunDirectory, name: string) {
    this.#files = files;
    this.#name = name;
    try {
      const lines = decodeUtf8(files.read(name) ?? new Uint8Array()).split("\n").slice(0, -1);
      this.#take(lines.map((line) => JSON.parse(line)));
    } catch {
      // Without it, addresses get their present names.
      this.all.clear();
    }
  }

  change(changes: ReadonlyMap<string, Holder | null>): void {
    const encode = (items: Iterable<unknown>): Uint8Array =>
      encodeUtf8(Array.from(items, (item) => `${JSON.stringify(item)}\n`).join(""));
    this.#take(changes);
    const before = this.#lines > 2 * this.all.size + 100 ? null : this.#bytes;
    this.#bytes = null;
    try {
      const added = encode(changes);
      if (before !== null && this.#files.append(this.#name, added, before) === "appended") {
        this.#bytes = before + added.length;
        return;
      }
      const whole = encode(this.all);
      this.#files.replace(this.#name, whole);
      [this.#bytes, this.#lines] = [whole.length, this.all.size];
    } catch {
      // The run directory is full. The next change tries again.
    }
  }

  clear(): void {
    this.all.clear();
    this.#bytes = null;
    new JsonFile(this.#files, this.#name).tryWrite(null);
  }

  #take(changes: Iterable<readonly [string, Holder | null]>): void {
    for (const [ip, holder] of changes) {
      if (holder === null) this.all.delete(ip);
      else this.all.set(ip, holder);
      this.#lines++;
    }
  }
}
