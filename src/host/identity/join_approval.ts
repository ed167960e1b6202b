/** A host whose token needs an approval asks until it has one. It keeps its key meanwhile, also across a reboot. */
import {
  type Bytes,
  type Clock,
  decodeBase64url,
  decodeUtf8,
  encodeBase64url,
  encodeUtf8,
  isObject,
  jsonDigest,
  pause,
} from "../../base/mod.ts";
import { checkCsr, createKeyAndCsr } from "../../lib/ca/mod.ts";
import type { DialResponse } from "../../lib/tls/mod.ts";
import { fingerprintOf } from "../../protocol/mod.ts";
import { JoinError } from "../../protocol/trust/mod.ts";
import { WAITING_FILE } from "../files/mod.ts";
import type { NodeFiles } from "../ports.ts";

/** Minimum and maximum pause, whatever the leader says. */
const PAUSE_MS = { least: 1_000, most: 60_000 };

/** What the caller of a join does while the host waits. */
export interface ApprovalHooks {
  /** Called each time that the leader lets the host wait. */
  readonly onWaiting?: () => void;
  /** Whether the facts of the request are out of date. The join then ends with `no-answer`. */
  readonly hasMoved?: () => Promise<boolean>;
}

interface ApprovalPorts extends ApprovalHooks {
  readonly csr: Bytes;
  readonly clock: Clock;
  readonly onStep: (step: string) => void;
}

/** Repeats a request while its answer is that the host must wait. @throws {JoinError} */
export async function untilApproved(
  ask: () => Promise<DialResponse>,
  { csr, clock, onStep, onWaiting, hasMoved }: ApprovalPorts,
): Promise<DialResponse> {
  for (let answer = await ask();; answer = await ask().catch(beginAgain)) {
    const problem = answer.json();
    if (!isObject(problem) || problem.code !== "approval-needed") return answer;
    onWaiting?.();
    onStep(`The fingerprint of this host's key is ${fingerprintOf(checkCsr(csr).spkiHash)}`);
    onStep(`${problem.detail}`);
    const askedMs = Number(isObject(problem.details) && problem.details.askAgainMs) || 0;
    await pause(clock, Math.min(Math.max(askedMs, PAUSE_MS.least), PAUSE_MS.most));
    if (await hasMoved?.()) throw new JoinError("no-answer", "This host has a new address");
  }
}

/** The root may have been replaced during the wait. A new attempt checks the managers against the token again. */
function beginAgain(cause: unknown): never {
  if (!(cause instanceof JoinError) || cause.code !== "not-verified") throw cause;
  throw new JoinError("no-answer", cause.message, { cause });
}

/** What tells a machine from another one with a copy of its disk. */
export interface HardwareMarks {
  /** Empty if unknown. */
  readonly machineId: string;
  /** Whether the id lasts only for this boot, as on a read-only image: see machine-id(5). */
  readonly isIdTransient: boolean;
  /** Empty if unknown. */
  readonly serialNumber: string;
  /** The factory MAC addresses of its network cards. */
  readonly cards: readonly string[];
  /** The MAC addresses that were set by software, as for the interface of a container. */
  readonly assignedAddresses: readonly string[];
  /** Sorted, and including virtual devices. Release 0.6.0 identifies a machine by these. */
  readonly allAddresses: readonly string[];
}

/**
 * A card may appear late in a boot, or be unplugged, so one list need only contain the other. A mere overlap is not enough:
 * all USB modems of some models have the same address.
 */
function hasSameCards(before: readonly string[], { cards, serialNumber }: HardwareMarks): boolean {
  const [fewer, more] = before.length < cards.length ? [before, cards] : [cards, before];
  if (fewer.length === 0) return more.length === 0 || serialNumber !== "";
  return fewer.every((card) => more.includes(card));
}

/**
 * What identifies a machine whose id changes at each boot; null if nothing does. Without a serial number or a card, only
 * assigned addresses can tell it from a clone.
 */
function lastingMarksOf(marks: HardwareMarks): readonly string[] | null {
  const { isIdTransient, serialNumber, cards, assignedAddresses } = marks;
  if (!isIdTransient) return null;
  if (serialNumber !== "" || cards.length > 0) return [serialNumber];
  return assignedAddresses.length > 0 ? [serialNumber, ...assignedAddresses.toSorted()] : null;
}

/**
 * The key with which a host joins. It is on disk from before the first request until the end of the join: if the answer is
 * lost, only the same key gets it again without another use of the token.
 */
export class JoinKey {
  readonly key: ReturnType<typeof createKeyAndCsr>;
  readonly #files: NodeFiles;
  readonly #marks: HardwareMarks;
  /** Digest of the token and all marks, as 0.6.0 writes and reads it. */
  readonly #owner: string;
  /** The machine's identity without its network devices. */
  readonly #machine: string;
  /** The identity from the hardware alone. Undefined unless the machine id is transient. */
  readonly #hardware: string | undefined;
  /** The previous file. A join with a wrong token must not destroy a key that awaits approval. */
  #replaced: Uint8Array | null = null;
  /** `sent`: only the current attempt has used the key. `unanswered`: an earlier attempt may have been admitted. */
  #stage: "unused" | "sent" | "unanswered" | "waiting";

  /** A different token, or a copy of the disk in a different machine, gets a key of its own. */
  constructor(files: NodeFiles, token: string, marks: HardwareMarks) {
    this.#files = files;
    this.#marks = marks;
    const machine = [token, marks.machineId, marks.serialNumber];
    this.#machine = jsonDigest(machine);
    const lasting = lastingMarksOf(marks);
    this.#hardware = lasting === null ? undefined : jsonDigest([token, ...lasting]);
    this.#owner = jsonDigest([...machine, ...marks.allAddresses]);
    const kept = this.#read();
    this.#stage = kept?.stage ?? "unused";
    this.key = kept?.key ?? createKeyAndCsr();
  }

  /** Whether the host has waited with this key. */
  get hasWaited(): boolean {
    return this.#stage === "waiting";
  }

  /** Durable when it returns. */
  keep(): void {
    if (this.#stage !== "unused") return;
    this.#replaced = this.#files.read(WAITING_FILE);
    this.#write("sent");
  }

  /** Records that the leader has told the host to wait for an approval. */
  noteWaiting(): void {
    if (!this.hasWaited) this.#write("waiting");
  }

  /** Rethrows the error of an attempt. Deletes the key only if no request with it can have been admitted. */
  failWith(error: unknown): never {
    if (this.#stage !== "sent") throw error;
    const isRefusal = error instanceof JoinError && error.code !== "no-answer";
    if (isRefusal && this.#replaced !== null) this.#files.write(WAITING_FILE, this.#replaced);
    else if (isRefusal) this.remove();
    this.#stage = isRefusal ? "unused" : "unanswered";
    throw error;
  }

  #write(stage: "sent" | "waiting"): void {
    const { privateKey, csr } = this.key;
    const file = {
      v: 1,
      owner: this.#owner,
      machine: this.#machine,
      hardware: this.#hardware,
      cards: this.#marks.cards,
      hasWaited: stage === "waiting",
      privateKey,
      csr: encodeBase64url(csr),
    };
    this.#files.write(WAITING_FILE, encodeUtf8(JSON.stringify(file)));
    this.#stage = stage;
  }

  remove(): void {
    this.#files.remove(WAITING_FILE);
  }

  /** A damaged file costs only the fingerprint. */
  #read(): { readonly key: JoinKey["key"]; readonly stage: "unanswered" | "waiting" } | null {
    try {
      const file = JSON.parse(decodeUtf8(this.#files.read(WAITING_FILE) ?? new Uint8Array()));
      const csr = decodeBase64url(file.csr);
      checkCsr(csr);
      const isSameMachine = file.machine === this.#machine ||
        (this.#hardware !== undefined && file.hardware === this.#hardware);
      const isOwn = file.owner === this.#owner ||
        (isSameMachine && hasSameCards(file.cards, this.#marks));
      // 0.6.0 lacks the field, and stores a key only when it waits.
      const stage = file.hasWaited === false ? "unanswered" : "waiting";
      return isOwn && typeof file.privateKey === "string"
        ? { key: { privateKey: file.privateKey, csr }, stage }
        : null;
    } catch {
      return null;
    }
  }
}
