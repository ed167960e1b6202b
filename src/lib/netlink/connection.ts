import { present } from "../../base/mod.ts";
import { ERRNO, NLM_F_DUMP_INTR, NLMSG_DONE, NLMSG_ERROR } from "./constants.ts";
import { NetlinkError } from "./errors.ts";
import {
  type Exchange,
  type Exchanges,
  OpenExchanges,
  refusal,
  type Requests,
  unanswered,
} from "./exchange.ts";
import {
  decodeDone,
  decodeError,
  decodeMessages,
  DONE,
  encodeRequests,
  type Message,
  nextSequence,
  readDone,
  readOrigin,
  requestBytes,
} from "./message.ts";
import { BATCH_BEGIN, BATCH_END } from "./nft/batch.ts";
import type { ComparableDump, Dump, Query, Request } from "./request.ts";
import { type TableDigest, TableReading } from "./table_digest.ts";
import { OverrunError, type Transport } from "./transport.ts";

/** How a {@linkcode Connection} sends. */
export interface ConnectionOptions {
  /**
   * Maximum number of requests in one datagram, by default 200. Their acks wait in the receive buffer:
   * the default buffer holds 256 acks, a buffer of 8 MiB 16,000.
   */
  readonly requestsPerSend?: number;
}

/** Result of one request of a batch: null when the kernel has done it. */
export type BatchResult = NetlinkError | null;

/** Maximum size of a datagram: it must fit the socket's send buffer, 208 KiB by default. */
const MAX_DATAGRAM_BYTES = 128 * 1024;

/** Maximum number of dumps of a table that changes during each of them. */
const MAX_DUMPS = 10;

/**
 * Requests and answers on one socket.
 *
 * Answers are matched by sequence number, so calls off the thread may overlap with others. The kernel
 * allows one dump at a time on a socket: while `dumpInParts` runs, it refuses a second one with `EBUSY`.
 */
export class Connection {
  readonly #transport: Transport;
  readonly #requestsPerSend: number;
  readonly #exchanges = new OpenExchanges();
  #sequence = 1;

  /** Takes over the transport: no other code may receive from it. */
  constructor(transport: Transport, options: ConnectionOptions = {}) {
    this.#transport = transport;
    this.#requestsPerSend = options.requestsPerSend ?? 200;
  }

  /**
   * Sends one request. The kernel has done it when this returns.
   *
   * @throws {NetlinkError} when the kernel refused it, or its ack was lost (`ENOBUFS`)
   */
  request(request: Request): void {
    throwIfRefused(this.batch([request]));
  }

  /**
   * Like {@linkcode request}, but off the thread, for requests that take the kernel long: deleting a link
   * takes 16 ms, deleting a bridge 40 ms.
   *
   * @throws {NetlinkError} as {@linkcode request}
   */
  async requestOffThread(request: Request): Promise<void> {
    throwIfRefused(await this.batchOffThread([request]));
  }

  /**
   * Sends many requests in as few datagrams as the receive buffer allows. The kernel handles them in
   * order. A refused request does not stop the others.
   *
   * @returns one result per request, in their order
   */
  batch(requests: readonly Request[]): BatchResult[] {
    const results: BatchResult[] = [];
    for (const part of this.#parts(requests)) {
      const exchanges = this.#open(part);
      try {
        this.#transport.send(this.#encode(exchanges));
        results.push(...this.#results(exchanges));
      } finally {
        this.#close(exchanges);
      }
    }
    return results;
  }

  /** Like {@linkcode batch}, but off the thread; the calling thread only reads the acks. */
  async batchOffThread(requests: readonly Request[]): Promise<BatchResult[]> {
    const results: BatchResult[] = [];
    for (const part of this.#parts(requests)) {
      const exchanges = this.#open(part);
      try {
        await this.#transport.sendOffThread(this.#encode(exchanges));
        results.push(...this.#results(exchanges));
      } finally {
        this.#close(exchanges);
      }
    }
    return results;
  }

  /**
   * Makes nf_tables do all of these requests at one moment, or none of them.
   *
   * @throws {NetlinkError} the first refusal, and then nothing was changed; `ENOBUFS` when an answer was lost, and
   *   then all of it may have been done
   */
  transact(requests: readonly Request[]): void {
    const exchanges = this.#open([BATCH_BEGIN, ...requests, BATCH_END]);
    try {
      this.#transport.send(this.#encode(exchanges));
      this.#assertCommitted(exchanges);
    } finally {
      this.#close(exchanges);
    }
  }

  /** Like {@linkcode transact}, but off the thread: the kernel may have to load modules. @throws {NetlinkError} */
  transactOffThread(requests: readonly Request[]): Promise<void> {
    return this.#doOffThread([BATCH_BEGIN, ...requests, BATCH_END]);
  }

  /**
   * Makes nf_tables check whether it can do all of these requests, and changes nothing. The batch has no end message,
   * so the kernel undoes it; `nft --check` works the same way.
   *
   * @throws {NetlinkError} the first refusal
   */
  rehearseOffThread(requests: readonly Request[]): Promise<void> {
    return this.#doOffThread([BATCH_BEGIN, ...requests]);
  }

  async #doOffThread(batch: Requests): Promise<void> {
    const exchanges = this.#open(batch);
    try {
      await this.#transport.sendOffThread(this.#encode(exchanges));
      this.#assertCommitted(exchanges);
    } finally {
      this.#close(exchanges);
    }
  }

  /**
   * Asks for one object.
   *
   * @throws {NetlinkError} when there is none (`ENODEV`, `ENOENT`, …) or the kernel refused
   * @throws {DecodeError} when the answer cannot be understood
   */
  get<T>(query: Query<T>): T {
    const exchanges = this.#open([query]);
    try {
      this.#transport.send(this.#encode(exchanges));
      const found = this.#answer(query, exchanges[0]);
      if (found instanceof NetlinkError) throw found;
      return found;
    } finally {
      this.#close(exchanges);
    }
  }

  /**
   * Asks for many objects, in as few datagrams as {@linkcode batch}.
   *
   * @returns each object, or the error for it, in the order of the queries
   * @throws {DecodeError} when an answer cannot be understood
   */
  getEach<T>(queries: readonly Query<T>[]): (T | NetlinkError)[] {
    const found: (T | NetlinkError)[] = [];
    for (const part of this.#parts(queries)) {
      const exchanges = this.#open(part);
      try {
        this.#transport.send(this.#encode(exchanges));
        for (const [place, query] of part.entries()) {
          found.push(this.#answer(query, present(exchanges[place], "the exchange")));
        }
      } finally {
        this.#close(exchanges);
      }
    }
    return found;
  }

  /**
   * Reads a whole table. Reads it again when it changed during the dump (`NLM_F_DUMP_INTR`).
   *
   * @throws {NetlinkError} when the kernel refused, or the table changed during 10 dumps (`EINTR`)
   * @throws {DecodeError} when an object cannot be understood
   */
  dump<T>(dump: Dump<T>): T[] {
    const objects = new Objects(dump);
    const steps = this.#read(dump, objects, null);
    while (steps.next().done !== true);
    return objects.all;
  }

  /**
   * Like {@linkcode dump}, for long tables. It awaits `pause` after the first datagram and after every fourth from
   * there, so that the thread can do other work. A datagram has up to 32 KB (some hundred objects).
   *
   * @throws {NetlinkError} as {@linkcode dump}
   * @throws {DecodeError} as {@linkcode dump}
   */
  async dumpInParts<T>(dump: Dump<T>, pause: () => Promise<void>): Promise<T[]> {
    const objects = new Objects(dump);
    await inParts(this.#read(dump, objects, null), pause);
    return objects.all;
  }

  /**
   * Like {@linkcode dumpInParts}, and notes the digest of the table in `digest`.
   *
   * @throws {NetlinkError} as {@linkcode dump}
   * @throws {DecodeError} as {@linkcode dump}
   */
  async dumpNoting<T>(
    dump: ComparableDump<T>,
    digest: TableDigest,
    pause: () => Promise<void>,
  ): Promise<T[]> {
    const objects = new Objects(dump);
    const reading = new TableReading(dump);
    digest.forget();
    await inParts(this.#read(dump, objects, reading), pause);
    digest.note(reading.finish());
    return objects.all;
  }

  /**
   * Whether a table is still as noted in `digest`. If it is not, or nothing is noted, the caller has to dump it
   * again. This reads the table in parts, like {@linkcode dumpInParts}.
   *
   * @throws {NetlinkError} as {@linkcode dump}
   * @throws {DecodeError} as {@linkcode dump}
   */
  async isAsNoted(
    dump: ComparableDump<unknown>,
    digest: TableDigest,
    pause: () => Promise<void>,
  ): Promise<boolean> {
    if (!digest.isKnown) return false;
    const reading = new TableReading(dump);
    await inParts(this.#read(dump, null, reading), pause);
    return digest.matches(reading.finish());
  }

  /** Frees the socket. */
  close(): void {
    this.#transport.close();
  }

  /** Yields after each datagram. */
  *#read(
    dump: Dump<unknown>,
    objects: Objects<unknown> | null,
    reading: TableReading | null,
  ): Steps {
    for (let attempt = 0; attempt < MAX_DUMPS; attempt++) {
      objects?.begin();
      reading?.begin();
      if (yield* this.#readOnce(dump, objects, reading)) return;
    }
    throw new NetlinkError(dump.describe(), ERRNO.EINTR, null, {
      detail: `the table changed during each of ${MAX_DUMPS} dumps; try again when it is less busy`,
    });
  }

  /** False when the table changed. Each datagram is decoded at once, so that a pause splits that work too. */
  *#readOnce(
    dump: Dump<unknown>,
    objects: Objects<unknown> | null,
    reading: TableReading | null,
  ): Generator<void, boolean> {
    const exchanges = this.#open([dump], { reading, isDecoded: objects !== null });
    const [exchange] = exchanges;
    try {
      this.#transport.send(this.#encode(exchanges));
      // During a pause, other calls may have received parts of this dump, even its end.
      const receive = objects === null ? () => this.#visitQueued() : () => this.#receiveOne();
      while (exchange.ack === null || exchange.replies.length > 0) {
        if (exchange.replies.length === 0 && !receive()) {
          if (exchange.interrupted) return false;
          throw unanswered(dump);
        }
        for (const reply of exchange.replies.splice(0)) objects?.take(reply);
        if (exchange.ack === null) yield;
      }
      const refused = refusal(exchange);
      if (refused !== null) throw refused;
      return !exchange.interrupted;
    } finally {
      // The kernel goes on with a dump, and refuses the next one, until its end has been read. So read to the
      // end, also when the caller gave up or an object could not be decoded.
      exchange.reading = null;
      while (exchange.ack === null && this.#receiveOne());
      this.#close(exchanges);
    }
  }

  /** Splits a batch before the buffer of the acks, or of the requests, would be full. */
  *#parts<R extends Request>(requests: readonly R[]): Generator<readonly [R, ...R[]]> {
    let part: [R, ...R[]] | null = null;
    let bytes = 0;
    for (const request of requests) {
      const size = requestBytes(request);
      if (part === null) {
        part = [request];
      } else if (part.length < this.#requestsPerSend && bytes + size <= MAX_DATAGRAM_BYTES) {
        part.push(request);
        bytes += size;
        continue;
      } else {
        yield part;
        part = [request];
      }
      bytes = size;
    }
    if (part !== null) yield part;
  }

  #open(
    requests: Requests,
    how: Pick<Exchange, "reading" | "isDecoded"> = { reading: null, isDecoded: true },
  ): Exchanges {
    const open = (request: Request): Exchange => {
      const exchange: Exchange = {
        request,
        sequence: this.#sequence,
        replies: [],
        ack: null,
        interrupted: false,
        ...how,
      };
      this.#sequence = nextSequence(this.#sequence);
      return exchange;
    };
    const [first, ...others] = requests;
    const exchanges: Exchanges = [open(first), ...others.map(open)];
    this.#exchanges.add(exchanges);
    return exchanges;
  }

  #encode(exchanges: Exchanges): Uint8Array {
    const requests = exchanges.map(({ request }) => request);
    return encodeRequests(requests, exchanges[0].sequence, this.#transport.portId);
  }

  #close(exchanges: Exchanges): void {
    this.#exchanges.remove(exchanges);
  }

  /** Reads until the answer is there, or nothing is queued. */
  #answer<T>(query: Query<T>, exchange: Exchange): T | NetlinkError {
    while (exchange.ack === null && exchange.replies.length === 0) {
      if (!this.#receiveOne()) return unanswered(query);
    }
    const [reply] = exchange.replies;
    if (reply !== undefined) return query.decode(reply);
    return refusal(exchange) ?? unanswered(query);
  }

  /** Reads until each request has its ack, or nothing is queued. */
  #results(exchanges: Exchanges): BatchResult[] {
    return exchanges.map((exchange) => {
      while (exchange.ack === null) {
        if (!this.#receiveOne()) return unanswered(exchange.request);
      }
      return refusal(exchange);
    });
  }

  /** Reads the acks of a batch of nf_tables. */
  #assertCommitted([begin, ...others]: Exchanges): void {
    const asked = others.filter(({ request }) => request !== BATCH_END);
    // When the kernel refuses the whole batch, it answers only the first message.
    while (begin.ack === null && asked.some(({ ack }) => ack === null) && this.#receiveOne());
    throwIfRefused([begin, ...asked].map(refusal));
    const lost = asked.find(({ ack }) => ack === null);
    if (lost !== undefined) throw unanswered(lost.request);
  }

  /** Reads one datagram and hands its messages out; false when none was queued. */
  #receiveOne(): boolean {
    return this.#orInterrupted(() => {
      const datagram = this.#transport.receive();
      if (datagram !== null) this.#take(datagram, "own");
      return datagram !== null;
    });
  }

  /** Like `#receiveOne`, for some datagrams at once. Most are only compared, so they are not copied. */
  #visitQueued(): boolean {
    return this.#orInterrupted(() =>
      this.#transport.visit((datagram) => this.#take(datagram, "lent"))
    );
  }

  #orInterrupted(receive: () => boolean): boolean {
    try {
      return receive();
    } catch (cause) {
      if (!(cause instanceof OverrunError)) throw cause;
      // The error does not say which messages were lost: those whose acks are missing once the queue is empty.
      this.#exchanges.forEach((exchange) => void (exchange.interrupted = true));
      return true;
    }
  }

  #take(datagram: Uint8Array, whose: "own" | "lent"): void {
    const done = readDone(datagram, this.#transport.portId);
    if (done !== null) {
      const exchange = this.#exchanges.find(done);
      if (exchange !== undefined) exchange.ack = DONE;
      return;
    }
    const rest = this.#compare(datagram);
    if (rest.length === 0) return;
    for (const message of decodeMessages(whose === "own" ? rest : rest.slice())) {
      this.#handOut(message);
    }
  }

  /** Adds the objects of a table that is noted or compared to its digest. @returns what is left to decode */
  #compare(datagram: Uint8Array): Uint8Array {
    const { sequence, portId } = readOrigin(datagram);
    const exchange = this.#exchanges.find(sequence);
    if (exchange === undefined || exchange.reading === null) return datagram;
    if (portId !== this.#transport.portId) return datagram;
    // `take` zeroes counters in the datagram: copy it first if the objects are still needed.
    const { reading, isDecoded } = exchange;
    const { end, interrupted } = reading.take(isDecoded ? datagram.slice() : datagram);
    if (interrupted) exchange.interrupted = true;
    return isDecoded ? datagram : datagram.subarray(end);
  }

  #handOut(message: Message): void {
    const exchange = this.#exchanges.find(message.sequence);
    // A notification, or the rest of an exchange that was given up.
    if (exchange === undefined || message.portId !== this.#transport.portId) return;
    if ((message.flags & NLM_F_DUMP_INTR) !== 0) exchange.interrupted = true;
    switch (message.type) {
      case NLMSG_ERROR:
        exchange.ack = decodeError(message, exchange.request);
        break;
      case NLMSG_DONE:
        exchange.ack = decodeDone(message, exchange.request);
        break;
      default:
        exchange.replies.push(message);
    }
  }
}

/** A dump, with one step for each datagram. */
type Steps = Generator<void, void>;

/** How many datagrams are read between pauses: each pause reads a clock, which is too slow for every datagram. */
const STEPS_PER_PAUSE = 4;

async function inParts(steps: Steps, pause: () => Promise<void>): Promise<void> {
  try {
    for (let step = 0; steps.next().done !== true; step++) {
      if (step % STEPS_PER_PAUSE === 0) await pause();
    }
  } finally {
    steps.return();
  }
}

/** Decodes and collects the objects of a dump. */
class Objects<T> {
  readonly #dump: Dump<T>;
  all: T[] = [];

  constructor(dump: Dump<T>) {
    this.#dump = dump;
  }

  /** Starts again from nothing: the table changed during the dump, and is read again. */
  begin(): void {
    this.all = [];
  }

  /** @throws {DecodeError} */
  take(message: Message): void {
    const object = this.#dump.decode(message);
    if (object !== null) this.all.push(object);
  }
}

/** Does nothing when all requests of a batch were done. @throws {NetlinkError} the first refusal */
export function throwIfRefused(results: readonly BatchResult[]): void {
  for (const result of results) if (result !== null) throw result;
}
