import { type Id, isId } from "../../base/mod.ts";

/** Whether the SA sends or receives. */
export type SaDirection = "out" | "in";

/** One installation of an SA, recorded before the kernel is asked for it. */
export interface Installation {
  /** Whether it sends or receives. */
  readonly direction: SaDirection;
  /** The other host. */
  readonly peer: Id;
  /** Underlay address of the receiver, or its far address. An address may pass from one peer to a different one. */
  readonly destination: string;
  /** The network. */
  readonly network: Id;
  /** The counter itself, not its tag. */
  readonly epoch: number;
  /** With the destination, it identifies the SA's place in the kernel. It contains the slot. */
  readonly spi: number;
  /** Digest of the key's context, both boot keys included, by `contextDigest`. */
  readonly context: string;
  /** Only the peer has named this epoch. So its number says nothing about the network. */
  readonly isBorrowed?: true;
}

/** By network, its live epochs, newest first. Every other epoch below the newest has retired. */
export type LiveEpochs = ReadonlyMap<Id, readonly number[]>;

/** The result of reading a journal. */
export type JournalReading =
  | { readonly kind: "intact"; readonly journal: Journal; readonly validLength: number }
  /** It cannot say which keys were installed, so none may be used: make a new boot key. */
  | { readonly kind: "damaged"; readonly line: number };

const VERSION = "agent-journal 1";
const DIGEST = /^[A-Za-z0-9_-]{43}$/;

/**
 * All SAs that this host has installed under one boot key.
 *
 * A record is written completely before its `NEWSA` is sent. So a key without a record was never installed,
 * and a key with one may have been.
 *
 * The journal is a text file in `/run` and lives as long as the boot key: a crash of the machine ends both. A
 * crash of the process can leave the last line unfinished; its `NEWSA` was never sent.
 *
 * {@linkcode Journal.compact} removes the records of retired epochs. It keeps the numbers of the live ones, so that
 * no retired epoch is ever installed again. One number would not do: an old epoch lives on for a host that is away,
 * while thousands of later ones may begin and retire.
 */
export class Journal {
  readonly #contexts = new Set<string>();
  readonly #latest = new Map<string, Installation>();
  readonly #records: Installation[] = [];
  readonly #live = new Map<Id, readonly number[]>();
  readonly #newest = new Map<Id, number>();

  /** By network, the highest epoch that has a record, is not borrowed and has not retired. */
  get newestEpochs(): ReadonlyMap<Id, number> {
    return new Map(
      [...this.#newest].filter(([id, epoch]) => !isRetired(epoch, this.#live.get(id) ?? [])),
    );
  }

  /** Whether a key of this context was, or may have been, installed. */
  has(installation: Installation): boolean {
    return this.#contexts.has(installation.context) || this.#isRetired(installation);
  }

  /** The last installation at this place: our SA, if the kernel has one there. Null when there was none. */
  latest(place: Pick<Installation, "destination" | "spi">): Installation | null {
    return this.#latest.get(placeOf(place)) ?? null;
  }

  /** Adds a record that has been written. */
  add(installation: Installation): void {
    const { network, epoch, isBorrowed } = installation;
    if (!isBorrowed) this.#newest.set(network, Math.max(epoch, this.#newest.get(network) ?? 0));
    this.#records.push(installation);
    this.#contexts.add(installation.context);
    this.#latest.set(placeOf(installation), installation);
  }

  /**
   * Notes which epochs have retired. This kernel must have no SA of them left. An epoch stays retired, whatever a
   * later call says.
   */
  retireAllBut(live: LiveEpochs): void {
    for (const [network, now] of live) {
      const before = this.#live.get(network) ?? [];
      const left = [...new Set([...before, ...now])]
        .filter((epoch) => !isRetired(epoch, before) && !isRetired(epoch, now));
      if (left.length > 0) this.#live.set(network, left.sort((a, b) => b - a));
    }
  }

  /** Number of records. */
  get size(): number {
    return this.#records.length;
  }

  /** The text of a journal that says the same without the records of retired epochs, to replace the file. */
  compact(bootKey: string): string {
    return encodeJournalHeader(bootKey) +
      [...this.#live].map(([network, live]) => `live ${network} ${live.join(" ")}\n`).join("") +
      this.#records.filter((record) => !this.#isRetired(record)).map(encodeJournalRecord).join("");
  }

  #isRetired({ network, epoch }: Installation): boolean {
    return isRetired(epoch, this.#live.get(network) ?? []);
  }
}

function isRetired(epoch: number, live: readonly number[]): boolean {
  return !live.includes(epoch) && live.some((later) => later > epoch);
}

function placeOf(
  { destination, spi }: Pick<Installation, "destination" | "spi">,
): string {
  return `${destination} ${spi}`;
}

/**
 * The first line.
 *
 * @param bootKey digest of this host's public boot key: a journal of a different key is of no use
 */
export function encodeJournalHeader(bootKey: string): string {
  return `${VERSION} ${bootKey}\n`;
}

/** `install out <peer> <network> 12 0xa0050001 192.0.2.2 <digest>`, with the line's end. A borrowed epoch has `borrow`. */
export function encodeJournalRecord(installation: Installation): string {
  const { direction, peer, network, epoch, spi, context, destination } = installation;
  const hex = spi.toString(16).padStart(8, "0");
  const verb = installation.isBorrowed ? "borrow" : "install";
  return `${verb} ${direction} ${peer} ${network} ${epoch} 0x${hex} ${destination} ${context}\n`;
}

/**
 * Reads a journal. An unfinished last line is left out: cut the file to `validLength` before the next record
 * is appended.
 *
 * @param bootKey digest of this host's public boot key
 */
export function decodeJournal(text: string, bootKey: string): JournalReading {
  const validLength = text.lastIndexOf("\n") + 1;
  const lines = text.slice(0, validLength).split("\n").slice(0, -1);
  if (`${lines[0]}\n` !== encodeJournalHeader(bootKey)) return { kind: "damaged", line: 1 };
  const journal = new Journal();
  for (const [place, line] of lines.entries()) {
    if (place > 0 && !readLine(journal, line)) return { kind: "damaged", line: place + 1 };
  }
  return { kind: "intact", journal, validLength };
}

function readLine(journal: Journal, line: string): boolean {
  const [verb = "", ...fields] = line.split(" ");
  if (verb === "live") {
    const [network = "", ...epochs] = fields;
    if (!isId(network) || epochs.length === 0 || !epochs.every(isEpoch)) return false;
    journal.retireAllBut(new Map([[network, epochs.map(Number)]]));
    return true;
  }
  const [
    direction = "",
    peer = "",
    network = "",
    epoch = "",
    spi = "",
    destination = "",
    context = "",
  ] = fields;
  if (
    (verb !== "install" && verb !== "borrow") || fields.length !== 7 ||
    (direction !== "out" && direction !== "in") ||
    !isId(peer) || !isId(network) || !isEpoch(epoch) || !/^0x[0-9a-f]{8}$/.test(spi) ||
    !DIGEST.test(context) || destination === ""
  ) return false;
  journal.add({
    direction,
    peer,
    network,
    epoch: Number(epoch),
    spi: Number(spi),
    context,
    destination,
    ...(verb === "borrow" && { isBorrowed: true }),
  });
  return true;
}

function isEpoch(text: string): boolean {
  return /^[1-9][0-9]{0,15}$/.test(text) && Number.isSafeInteger(Number(text));
}
