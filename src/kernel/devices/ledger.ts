import { type Clock, type Id, messageOf } from "../../base/mod.ts";
import type { ProjectedDevice } from "../../model/mod.ts";

/** Maximum error of the time on disk. An expiry is written at once. */
const SAVE_EVERY_MS = 3_600_000;

/** The content of the ledger's file. */
export interface LedgerContent {
  readonly v: 1;
  /** The latest time that this host has seen. */
  readonly timeMs: number;
  /** For each blocked device, its `renewedAtMs` at the time of the block. */
  readonly blocks: Readonly<Record<Id, number>>;
}

/** A file that survives a reboot. Both methods may throw. */
export interface LedgerFile {
  /** Undefined if there is no file. */
  read(): LedgerContent | undefined;
  write(content: LedgerContent): void;
}

/**
 * Decides which devices have access, from what this host must remember without a leader: its blocks, and the time. Only a
 * leader can move that time back, so a host that boots with a wrong clock revives no expired device.
 */
export class DeviceLedger {
  readonly #file: LedgerFile;
  readonly #clock: Clock;
  /** Never pruned: a restore or a move can bring a device back. */
  #blocks = new Map<Id, number>();
  /** The time minus the monotonic clock. */
  #offsetMs = -Infinity;
  #savedMs = 0;
  #isDirty = false;
  #damage: string | null = null;

  constructor(file: LedgerFile, clock: Clock) {
    this.#file = file;
    this.#clock = clock;
    this.#read();
  }

  /** Why the file cannot be read, or null. The blocks are then unknown, so no device has access. */
  get damage(): string | null {
    return this.#damage;
  }

  /** The devices that were ever blocked here. Some may have been renewed or removed since. */
  get blockedIds(): readonly Id[] {
    return [...this.#blocks.keys()];
  }

  /** The time by which devices expire, in ms since 1970. */
  nowMs(): number {
    const monotonicMs = this.#clock.monotonicMs();
    this.#offsetMs = Math.max(this.#offsetMs, this.#clock.nowMs() - monotonicMs);
    return Math.round(monotonicMs + this.#offsetMs);
  }

  /** Adopts the leader's time, given as its distance from the monotonic clock. This undoes a jump into the future. */
  followLeader(offsetMs: number): void {
    this.#offsetMs = offsetMs;
  }

  /** Those of the devices that have access now. */
  admitted(devices: readonly ProjectedDevice[]): readonly ProjectedDevice[] {
    if (this.#damage !== null) return [];
    const nowMs = this.nowMs();
    this.#isDirty ||= devices.some(({ expiresAtMs }) =>
      this.#savedMs < expiresAtMs && expiresAtMs <= nowMs
    );
    return devices.filter((one) => one.expiresAtMs > nowMs && !this.isBlocked(one));
  }

  /** Only a later renewal ends a block. A restore may bring back an earlier one. */
  isBlocked({ id, renewedAtMs }: ProjectedDevice): boolean {
    return renewedAtMs <= (this.#blocks.get(id) ?? -Infinity);
  }

  /** Takes effect even if it cannot be saved. */
  block(device: ProjectedDevice): void {
    if (!this.isBlocked(device)) this.#blocks.set(device.id, device.renewedAtMs);
    this.#isDirty = true;
  }

  /** Retries a file that could not be read. */
  readAgain(): void {
    if (this.#damage !== null) this.#read();
  }

  /** Writes the file if it lacks a block or an expiry, or if its time is off by more than `lagMs`. @returns why that failed */
  save(lagMs: number = SAVE_EVERY_MS): string | null {
    if (this.#damage !== null) return this.#damage;
    const timeMs = this.nowMs();
    if (!this.#isDirty && Math.abs(timeMs - this.#savedMs) <= lagMs) return null;
    try {
      this.#file.write({ v: 1, timeMs, blocks: Object.fromEntries(this.#blocks) });
    } catch (error) {
      return messageOf(error);
    }
    this.#savedMs = timeMs;
    this.#isDirty = false;
    return null;
  }

  #read(): void {
    try {
      const content = this.#file.read();
      if (content !== undefined) this.#adopt(content);
      this.#damage = null;
    } catch (error) {
      this.#damage = messageOf(error);
    }
  }

  #adopt({ v, timeMs, blocks }: LedgerContent): void {
    if (v !== 1 || ![timeMs, ...Object.values(blocks)].every(Number.isSafeInteger)) {
      throw new Error("unknown format");
    }
    this.#blocks = new Map([...Object.entries(blocks), ...this.#blocks]);
    this.#savedMs = timeMs;
    this.#offsetMs = Math.max(this.#offsetMs, timeMs - this.#clock.monotonicMs());
  }
}
