import {
  assert,
  encodeBase64url,
  type Id,
  type Logger,
  messageOf,
  type Random,
  SecretBytes,
  sha256,
  shortageOf,
} from "../../base/mod.ts";
import {
  type BootKeyPair,
  bootKeyPair,
  type BootKeyReason,
  decideBootKey,
  type Installation,
  Journal,
  type LiveEpochs,
  mayInstall,
  PUBLIC_KEY_BYTES,
  type PublishedBootKey,
} from "../../lib/esp/mod.ts";
import type { NodeReport, Projection, ReportReply } from "../../model/mod.ts";
import type { RunFiles } from "../ports.ts";
import type { BootId } from "./boot_id.ts";
import { BOOT_KEY_FILE, isOfNewerProgram, readBootKey, writeBootKey } from "./boot_key_file.ts";
import { JOURNAL_FILE, JournalFile } from "./journal_file.ts";

/** Ports of {@linkcode BootKeys}. */
export interface BootKeysOptions {
  /** Files that a reboot removes. */
  readonly files: RunFiles;
  /** Identifies this boot of this machine. */
  readonly boot: Pick<BootId, "text" | "renew">;
  /**
   * Report number to begin with when the last one is not on record: the wall clock's ms. It should be higher
   * than all numbers that this host has used; a lower one costs one more key, but does no harm.
   */
  readonly firstReportNumber: number;
  /** Draws the private keys. */
  readonly random: Random;
  /** Logs each new key, with the reason. */
  readonly logger: Logger;
}

interface CurrentKey {
  readonly pair: BootKeyPair;
  readonly published: PublishedBootKey;
  readonly journal: JournalFile;
  /** Reports up to this number had an earlier key, so the answers to them say nothing about this one. */
  readonly afterNumber: number;
}

/** The parts of a report that come from {@linkcode BootKeys}. */
export type ReportedKey = Pick<NodeReport, "number" | "bootKey">;

const NOTHING_INSTALLED = new Journal();

/**
 * This host's boot key and the journal of the SAs that were installed with it, in memory and in the run
 * directory. It also numbers this host's reports, by which the managers detect a copy of this machine.
 *
 * Contract:
 * - {@linkcode BootKeys.pair} gives out a key only when the managers have committed it in the present
 *   incarnation. They must also have answered a report of this process with this key, and have seen no higher
 *   number. So no copy of this machine uses the key. Without a leader, a peer's answer stands in for theirs.
 * - A key with an incomplete journal is never given out. The journal's first line names its key, and the
 *   journal is written before the key. If the process is killed in between, the next process finds the
 *   journal of a different key, and makes a new key.
 * - Files that are lost while the process runs are written again from memory.
 */
export class BootKeys {
  readonly #options: BootKeysOptions;
  #current: CurrentKey | null;
  #reportNumber: number;
  /** The last one that this process or an earlier one has heard of. */
  #incarnation: Id | null;
  /** The key that the managers have committed, according to the newest projection. */
  #committed: { readonly publicKey: string | null; readonly incarnation: Id } | null = null;
  /** Whether a report that was made with the current key has been answered. */
  #isAnswered = false;
  /** The public half of a key for which a peer has answered, while there is no leader. */
  #vouched: string | null = null;
  /** Set when the stored key is of a different version of agent. It is replaced, and never used. */
  #foreign: BootKeyReason | null = null;
  #removed = false;
  #fault: string | null = null;

  /** Takes over the key of an earlier process if it is still good. */
  constructor(options: BootKeysOptions) {
    this.#options = options;
    const stored = readBootKey(options.files);
    this.#reportNumber = stored?.reportNumber ?? options.firstReportNumber;
    this.#incarnation = stored?.incarnation ?? null;
    this.#current = null;
    if (isOfNewerProgram(options.files)) this.#foreign = "newer-format";
    if (stored === null) return;
    // c7976cd named a boot by the kernel's id alone.
    if (options.boot.text.startsWith(`${stored.bootId}.`)) this.#foreign ??= "older-format";
    const pair = bootKeyPair(stored.privateKey);
    const { bootId, incarnation } = stored;
    const published = { key: digestOf(pair), bootId, incarnation };
    const journal = JournalFile.read(options.files, published.key);
    const state = typeof journal === "string" ? journal : "intact";
    // The present incarnation, and the report numbers that the managers have seen, are not known yet.
    const decision = this.#decide({ published, journal: state, incarnation, seenBefore: null });
    if (decision === null && typeof journal !== "string") {
      this.#current = { pair, published, journal, afterNumber: this.#reportNumber };
    } else this.#make(decision ?? "journal-damaged");
  }

  /** The key; null while no SA may be installed with it. A new key is a new object. */
  get pair(): BootKeyPair | null {
    const current = this.#current;
    if (current !== null && this.#vouched !== null && this.has(this.#vouched)) return current.pair;
    if (current === null || !this.#isAnswered || this.#committed === null) return null;
    const { publicKey, incarnation } = this.#committed;
    if (publicKey !== encodeBase64url(current.pair.publicKey)) return null;
    // Only this kernel has had this key, so it was committed with this kernel's boot id.
    const { key, bootId } = current.published;
    return mayInstall(current.published, { key, bootId, incarnation }) ? current.pair : null;
  }

  /** The public half of the present key, in base64url, usable or not; null: there is none. */
  get publicKey(): string | null {
    return this.#current && encodeBase64url(this.#current.pair.publicKey);
  }

  /** The present key if it has this public half, whether SAs may be installed with it or not. */
  pairOf(publicKey: string | null): BootKeyPair | null {
    return publicKey !== null && this.has(publicKey) ? this.#current?.pair ?? null : null;
  }

  /** Makes a key if there is none, because a host without a leader needs one in this incarnation. */
  needIn(incarnation: Id): void {
    this.#incarnation ??= incarnation;
    if (this.#current === null) this.#make("no-key");
  }

  /** Makes a new key, because the SAs of the present one have this host's old address. */
  moved(): void {
    this.#make("new-address");
  }

  /** Makes a new key, because an SA of the present one has ended, and no new epoch will come. */
  saEnded(): void {
    this.#make("sa-ended");
  }

  /** Names the key that may be used without the managers' word; null: none. */
  setVouched(publicKey: string | null): void {
    this.#vouched = publicKey;
  }

  /** Whether the present key has this public half, in base64url. Then the journal has all SAs of that key. */
  has(publicKey: string): boolean {
    return this.publicKey === publicKey;
  }

  /** Why the last try to make a key has failed, with what helps; null if it has not. Each report tries again. */
  get fault(): string | null {
    return this.#fault;
  }

  /** The SAs that were installed with the key. */
  get journal(): Journal {
    return this.#current?.journal.journal ?? NOTHING_INSTALLED;
  }

  /**
   * Appends to the journal; the file is written when this returns. Call it before the `NEWSA`.
   *
   * @throws if the write fails: then nothing may be installed
   */
  record(installations: readonly Installation[]): void {
    assert(
      this.pair !== null && this.#current !== null,
      "SAs are installed with a usable boot key",
    );
    this.#current.journal.record(installations);
  }

  /** Drops the records of retired epochs. */
  compact(live: LiveEpochs): void {
    try {
      this.#current?.journal.compact(live);
    } catch (error) {
      // The old journal is still there, and has more records than needed.
      this.#options.logger.warn("Cannot compact the key journal", {
        reason: String(error),
      });
    }
  }

  /** Drops the records of networks that a projection of the leader lacks. The kernel must have that projection. */
  dropNetworksBut({ networks, retained, transit }: Projection): void {
    const ids = new Set([...networks, ...retained, transit].map((one) => one?.id));
    const gone = [...this.journal.newestEpochs].filter(([id]) => !ids.has(id));
    // Their epochs count as retired. So no key is installed again, even if such a network comes back.
    if (gone.length > 0) this.compact(new Map(gone.map(([id, epoch]) => [id, [epoch + 1]])));
  }

  /** Number and key for the next try of a report. The number is then on disk, unless the write failed. */
  nextReport(): ReportedKey {
    if (this.#current === null && this.#incarnation !== null) this.#make("no-key");
    this.#reportNumber++;
    this.#store();
    const current = this.#current;
    if (current === null) return { number: this.#reportNumber, bootKey: null };
    const { bootId, incarnation } = current.published;
    const publicKey = encodeBase64url(current.pair.publicKey);
    return { number: this.#reportNumber, bootKey: { publicKey, bootId, incarnation } };
  }

  /** Takes the leader's answer to the report with this number. After `new-key`, send a report again. */
  answered(
    number: number,
    { seenBefore }: Pick<ReportReply, "seenBefore">,
  ): "same-key" | "new-key" {
    this.#reportNumber = Math.max(this.#reportNumber, seenBefore);
    const current = this.#current;
    if (current === null || number <= current.afterNumber) return "same-key";
    const reason = this.#decide({ ...this.#asStored(current), seenBefore, reportNumber: number });
    if (reason === null) {
      this.#isAnswered = true;
      return "same-key";
    }
    this.#make(reason);
    return "new-key";
  }

  /** Takes the incarnation and the committed key from a new projection. */
  projected({ incarnation, node }: Pick<Projection, "incarnation" | "node">): void {
    this.#incarnation = incarnation;
    this.#committed = { publicKey: node.bootKey, incarnation };
    const reason = this.#current === null
      ? "no-key"
      : this.#decide({ ...this.#asStored(this.#current), incarnation, seenBefore: null });
    if (reason !== null) this.#make(reason);
  }

  /** Deletes the key and its files for good, because this host is no longer a member. */
  remove(): void {
    this.#removed = true;
    this.#current = null;
    // The key goes first: a journal without a key is harmless.
    this.#options.files.remove(BOOT_KEY_FILE);
    this.#options.files.remove(JOURNAL_FILE);
  }

  #asStored({ published }: CurrentKey) {
    return { published, journal: "intact", incarnation: published.incarnation } as const;
  }

  /** Why a new key is needed; null: keep this one. */
  #decide(facts: {
    readonly published: PublishedBootKey;
    readonly journal: "intact" | "missing" | "damaged";
    readonly incarnation: Id;
    readonly seenBefore: number | null;
    readonly reportNumber?: number;
  }): BootKeyReason | null {
    const { published, reportNumber = this.#reportNumber, ...rest } = facts;
    const { boot: { text: bootId } } = this.#options;
    const decision = decideBootKey({ stored: published, bootId, reportNumber, ...rest });
    return decision.kind === "keep" ? null : decision.reason;
  }

  #make(reason: BootKeyReason | "new-address" | "sa-ended"): void {
    // Drop the old key first. If a later step fails there is no key, and without one no packet leaves.
    this.#current = null;
    this.#isAnswered = false;
    const { files, boot, random, logger } = this.#options;
    // With a new boot id, the managers can distinguish the two machines.
    if (reason === "copied-or-restored") boot.renew();
    const bootId = boot.text;
    const incarnation = this.#incarnation;
    if (incarnation === null || this.#removed) return;
    const pair = bootKeyPair(new SecretBytes(random.bytes(PUBLIC_KEY_BYTES)));
    const published = { key: digestOf(pair), bootId, incarnation };
    const { privateKey } = pair;
    const reportNumber = this.#reportNumber;
    try {
      const journal = JournalFile.make(files, published.key);
      writeBootKey(files, { privateKey, bootId, incarnation, reportNumber });
      this.#current = { pair, published, journal, afterNumber: reportNumber };
      this.#fault = null;
      logger.info("This host has a new boot key", { reason: this.#foreign ?? reason });
      this.#foreign = null;
    } catch (error) {
      const fault = "This host cannot write its boot key, so its encrypted networks are down: " +
        (shortageOf(error) ?? messageOf(error));
      // Each report tries again.
      if (fault !== this.#fault) logger.error(fault);
      this.#fault = fault;
    }
  }

  /** Writes the report number, and the journal if it was lost. */
  #store(): void {
    if (this.#current === null) return;
    const { pair, published, journal } = this.#current;
    const { privateKey } = pair;
    const { bootId, incarnation } = published;
    const reportNumber = this.#reportNumber;
    try {
      journal.restore();
      writeBootKey(this.#options.files, { privateKey, bootId, incarnation, reportNumber });
    } catch (error) {
      // The next process may use the number again, which leads to a new key: that is safe.
      this.#options.logger.warn("Cannot save the report sequence number", {
        reason: String(error),
      });
    }
  }
}

function digestOf({ publicKey }: BootKeyPair): string {
  return encodeBase64url(sha256(publicKey));
}
