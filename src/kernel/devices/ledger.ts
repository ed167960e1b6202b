import { type Clock, type Id, messageOf } from "../../base/mod.ts";
import type { ProjectedDevice } from "../../model/mod.ts";
import { deviceExpiryOf } from "../../protocol/mod.ts";
import { type LastUse, readLastUses } from "./last_use.ts";

/** Maximum error of the time on disk. An expiry is written at once. */
const SAVE_EVERY_MS = 3_600_000;

/** The content of the ledger's file. */
export interface LedgerContent {
  readonly v: 1;
  /** The latest time that this host has seen. */
  readonly timeMs: number;
  /** For each blocked device, the leader's time of the block. Only a later renewal lifts it. */
  readonly blocks: Readonly<Record<Id, number>>;
  /** Devices that were blocked while the leader's time was unknown. Their times in `blocks` are only lower bounds. */
  readonly undated?: readonly Id[];
  /** For each device that was cut off here, the last reading of its peer. */
  readonly lastUses?: Readonly<Record<Id, LastUse>>;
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
  /** Blocks that await the leader's time, each with a monotonic time at which it already existed. */
  readonly #undated = new Map<Id, number>();
  #lastUses = new Map<Id, LastUse>();
  #leaderOffsetMs: number | null = null;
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
    this.#offsetMs = this.#leaderOffsetMs = offsetMs;
    this.#dateBlocks();
  }

  /** The devices that have access now. */
  admitted(devices: readonly ProjectedDevice[]): readonly ProjectedDevice[] {
    if (this.#damage !== null) return [];
    const nowMs = this.nowMs();
    this.#isDirty ||= devices.map(deviceExpiryOf).some((expiresAtMs) =>
      this.#savedMs < expiresAtMs && expiresAtMs <= nowMs
    );
    return devices.filter((one) => deviceExpiryOf(one) > nowMs && !this.isBlocked(one));
  }

  /** Only a renewal made after a block lifts it. An earlier one may arrive late, or return with a restore. */
  isBlocked({ id, renewedAtMs }: ProjectedDevice): boolean {
    return this.#undated.has(id) || renewedAtMs <= (this.#blocks.get(id) ?? -Infinity);
  }

  /** Takes effect even if it cannot be saved. */
  block(device: ProjectedDevice): void {
    this.#blockUpTo(device.id, device.renewedAtMs);
    this.#undated.set(device.id, this.#clock.monotonicMs());
    this.#dateBlocks();
  }

  /** What the kernel knew when it last cut this device off, unless the device has a new key. */
  lastUseOf({ id, publicKey }: ProjectedDevice): LastUse | undefined {
    const use = this.#lastUses.get(id);
    return use?.publicKey === publicKey ? use : undefined;
  }

  /** Call it before a device's peer is deleted. */
  keepLastUse(id: Id, use: LastUse): void {
    this.#lastUses.set(id, use);
    this.#isDirty = true;
  }

  /** Forgets the last use of removed devices. */
  pruneLastUses(exists: (id: Id) => boolean): void {
    for (const id of this.#lastUses.keys()) if (!exists(id)) this.#lastUses.delete(id);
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
      const blocks = Object.fromEntries(this.#blocks);
      const lastUses = Object.fromEntries(this.#lastUses);
      this.#file.write({ v: 1, timeMs, blocks, undated: [...this.#undated.keys()], lastUses });
    } catch (error) {
      return messageOf(error);
    }
    this.#savedMs = timeMs;
    this.#isDirty = false;
    return null;
  }

  /** Renewals carry the leader's time, so this host's clock cannot tell whether one came before a block. */
  #dateBlocks(): void {
    if (this.#leaderOffsetMs === null) return;
    for (const [id, monotonicMs] of this.#undated) {
      this.#blockUpTo(id, Math.ceil(monotonicMs + this.#leaderOffsetMs));
    }
    this.#undated.clear();
  }

  #blockUpTo(id: Id, timeMs: number): void {
    this.#blocks.set(id, Math.max(timeMs, this.#blocks.get(id) ?? -Infinity));
    this.#isDirty = true;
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

  #adopt({ v, timeMs, blocks, undated = [], lastUses }: LedgerContent): void {
    if (
      v !== 1 || !Array.isArray(undated) ||
      ![timeMs, ...Object.values(blocks)].every(Number.isSafeInteger)
    ) {
      throw new Error("unknown format");
    }
    this.#blocks = new Map([...Object.entries(blocks), ...this.#blocks]);
    this.#lastUses = new Map([...readLastUses(lastUses), ...this.#lastUses]);
    for (const id of undated) this.#undated.set(id, this.#clock.monotonicMs());
    this.#dateBlocks();
    this.#savedMs = timeMs;
    this.#offsetMs = Math.max(this.#offsetMs, timeMs - this.#clock.monotonicMs());
  }
}
