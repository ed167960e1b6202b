import { ERRNO } from "./constants.ts";
import { NetlinkError } from "./errors.ts";
import type { Ack, Message } from "./message.ts";
import type { Request } from "./request.ts";
import type { TableReading } from "./table_digest.ts";

/** One request that has been sent, with its answers so far. */
export interface Exchange {
  readonly request: Request;
  readonly sequence: number;
  readonly replies: Message[];
  ack: Ack | null;
  /** The table changed while it was dumped, or parts of the dump were lost. */
  interrupted: boolean;
  /** The digest of a dump that is noted or compared; null for others, and once that is given up. */
  reading: TableReading | null;
  /** Whether the caller wants the objects too, not only their digest. */
  readonly isDecoded: boolean;
}

/** One request or more. */
export type Requests = readonly [Request, ...Request[]];

/** One exchange for each of the {@linkcode Requests}, in their order. */
export type Exchanges = readonly [Exchange, ...Exchange[]];

/** The kernel's refusal; null when it did what was asked, or has not answered yet. */
export function refusal({ request, ack }: Exchange): NetlinkError | null {
  if (ack === null || ack.errno === 0) return null;
  return new NetlinkError(request.describe(), ack.errno, ack.extendedAck);
}

/** The kernel answers before `send` returns, so a missing answer was dropped because the buffer was full. */
export function unanswered(request: Request): NetlinkError {
  return new NetlinkError(request.describe(), ERRNO.ENOBUFS, null, {
    detail: "the kernel's reply was lost, so the request may have been applied; read the state " +
      "again, and use a larger receive buffer or smaller batches",
  });
}

/**
 * Exchanges that are under way. Those of one batch have consecutive sequence numbers, so an exchange is found by
 * its distance from the first. A map would take as long as all other work for an ack.
 */
export class OpenExchanges {
  readonly #batches: Exchanges[] = [];

  /** Adds a batch. */
  add(exchanges: Exchanges): void {
    this.#batches.push(exchanges);
  }

  /** Removes a batch that is over: later answers to it are ignored. */
  remove(exchanges: Exchanges): void {
    this.#batches.splice(this.#batches.indexOf(exchanges), 1);
  }

  /** The exchange with this sequence number. */
  find(sequence: number): Exchange | undefined {
    for (const batch of this.#batches) {
      const found = batch[distance(batch[0].sequence, sequence)];
      if (found?.sequence === sequence) return found;
    }
    return undefined;
  }

  /** Calls `each` for all of them. */
  forEach(each: (exchange: Exchange) => void): void {
    for (const batch of this.#batches) batch.forEach(each);
  }
}

/** How many numbers `sequence` is after `first`; 2³² − 1 is followed by 1. */
function distance(first: number, sequence: number): number {
  return sequence >= first ? sequence - first : sequence + 0xffffffff - first;
}
