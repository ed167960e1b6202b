import { type Bytes, type Clock, encodeHex } from "../../../base/mod.ts";
import { FORMERR, SERVFAIL } from "./constants.ts";
import { type DnsQuery, type DnsTransport, writeFailure } from "./message.ts";
import type { Upstream } from "./upstream.ts";

/** Maximum number of queries under way. Each has a socket for each server that it was sent to. */
const UNDER_WAY = 1024;
/** The same for one workload, so that one whose questions are never answered leaves room for the others. */
const UNDER_WAY_OF_ONE = 512;
/** Number of queries that each workload may have under way even if others have reached the host's limit. */
const GUARANTEED = 8;
/** Maximum number of queries that wait for their turn. */
const QUEUED = 8192;
/** The same for one workload. */
const QUEUED_OF_ONE = 4096;
/** How long a query may wait for its turn. After that, its client has asked again. */
const QUEUED_MS = 5_000;
/** How long an equal query shares the reply of the first. musl sends one to each `nameserver` line at once. */
const COPY_MS = 500;
/** How many may share it. Further ones count as queries of their own, so that the limits above hold for them. */
const COPIES = 8;
/** Maximum length of a query that has to wait, which limits the memory of those. */
export const QUERY_BYTES = 1232;

/** A query that others can share. */
interface Begun {
  readonly atMs: number;
  readonly reply: Promise<Bytes>;
  copies: number;
}

/** The queries of one workload. */
interface Share {
  underWay: number;
  /** Each is called when its turn has come. */
  readonly queue: (() => void)[];
}

/** Passes queries on, and their answers back as they are. It queues a burst, because a C library gives up at a failure. */
export class Forwarder {
  readonly #clock: Clock;
  /** By workload, in the order of their turns. */
  readonly #shares = new Map<string, Share>();
  readonly #begun = new Map<string, Begun>();
  #underWay = 0;
  #queued = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves with the reply. Without one, it is `SERVFAIL`. */
  forward(
    upstream: Upstream,
    query: DnsQuery,
    transport: DnsTransport,
    client: string,
  ): Promise<Bytes> {
    if (query.message.length > QUERY_BYTES) return Promise.resolve(writeFailure(query, FORMERR));
    const key = `${client} ${transport} ${encodeHex(query.message)}`;
    const atMs = this.#clock.monotonicMs();
    const first = this.#begun.get(key);
    if (first !== undefined && atMs - first.atMs < COPY_MS && ++first.copies < COPIES) {
      return first.reply;
    }
    const reply = this.#inTurn(client, () => upstream.ask(query, transport)).then((found) => {
      if (this.#begun.get(key)?.reply === reply) this.#begun.delete(key);
      return found ?? writeFailure(query, SERVFAIL);
    });
    this.#begun.set(key, { atMs, reply, copies: 0 });
    return reply;
  }

  async #inTurn(client: string, ask: () => Promise<Bytes | null>): Promise<Bytes | null> {
    const share = this.#shares.get(client) ?? { underWay: 0, queue: [] };
    const sinceMs = this.#clock.monotonicMs();
    const hasRoom = this.#hasRoom(share);
    if (!hasRoom && (this.#queued >= QUEUED || share.queue.length >= QUEUED_OF_ONE)) return null;
    this.#shares.set(client, share);
    if (hasRoom) this.#admit(share);
    else {
      this.#queued++;
      await new Promise<void>((resolve) => share.queue.push(resolve));
    }
    try {
      return this.#clock.monotonicMs() - sinceMs < QUEUED_MS ? await ask() : null;
    } finally {
      this.#underWay--;
      if (--share.underWay === 0 && share.queue.length === 0) this.#shares.delete(client);
      this.#admitNext();
    }
  }

  #hasRoom({ underWay }: Share): boolean {
    return underWay < (this.#underWay < UNDER_WAY ? UNDER_WAY_OF_ONE : GUARANTEED);
  }

  #admit(share: Share): void {
    this.#underWay++;
    share.underWay++;
  }

  /** One finished query can make room for two: one within the host's limit, and one within its workload's guarantee. */
  #admitNext(): void {
    for (const [client, share] of this.#shares) {
      const begin = this.#hasRoom(share) ? share.queue.shift() : undefined;
      if (begin === undefined) continue;
      this.#queued--;
      this.#admit(share);
      // The workloads take turns.
      this.#shares.delete(client);
      this.#shares.set(client, share);
      begin();
    }
  }
}
