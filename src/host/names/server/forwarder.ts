import { type Bytes, type Clock, equalBytes, type Id, type Random } from "../../../base/mod.ts";
import { FLAG_RESPONSE, HEADER_BYTES, SERVFAIL } from "./constants.ts";
import { type DnsQuery, type DnsTransport, writeFailure } from "./message.ts";

/** The name servers that this host uses itself. */
export interface HostResolver {
  /** How long one of them may take, if not the usual time. */
  readonly answerMs?: number;
  /** Maximum number of waiting queries of one workload, if not the usual share. */
  readonly waitingOfOne?: number;
  /** Their IP addresses, in the order of preference. */
  servers(): readonly string[];
  /**
   * Sends a query to port 53 of a server, and resolves with the first message from there that `isReply` accepts.
   * Rejects when the server cannot be reached or `signal` aborts.
   */
  ask(question: {
    readonly server: string;
    readonly transport: DnsTransport;
    readonly query: Bytes;
    readonly isReply: (message: Bytes) => boolean;
    readonly signal: AbortSignal;
  }): Promise<Bytes>;
}

/** Maximum number of servers that one query is sent to. */
const SERVERS = 3;
/** How long a server may take. Clients give up after 5 seconds. */
const ANSWER_MS = 1_500;
/** Maximum number of queries that wait for an answer. */
const WAITING = 256;
/** The same for one workload. */
const WAITING_OF_ONE = 32;

/** Passes queries on to the host's name servers, and their answers back as they are. */
export class Forwarder {
  readonly #resolver: HostResolver;
  readonly #clock: Clock;
  readonly #random: Random;
  #waiting = 0;
  readonly #waitingOf = new Map<Id, number>();

  constructor(resolver: HostResolver, clock: Clock, random: Random) {
    this.#resolver = resolver;
    this.#clock = clock;
    this.#random = random;
  }

  /** Resolves with the reply. Without one, it is `SERVFAIL`, after which clients ask again. */
  async forward(query: DnsQuery, transport: DnsTransport, client: Id): Promise<Bytes> {
    const before = this.#waitingOf.get(client) ?? 0;
    const { waitingOfOne = WAITING_OF_ONE } = this.#resolver;
    if (this.#waiting >= WAITING || before >= waitingOfOne) return writeFailure(query, SERVFAIL);
    this.#waiting++;
    this.#waitingOf.set(client, before + 1);
    try {
      for (const server of this.#resolver.servers().slice(0, SERVERS)) {
        const reply = await this.#ask(server, query, transport);
        if (reply !== null) return reply;
      }
      return writeFailure(query, SERVFAIL);
    } finally {
      this.#waiting--;
      const left = (this.#waitingOf.get(client) ?? 1) - 1;
      if (left === 0) this.#waitingOf.delete(client);
      else this.#waitingOf.set(client, left);
    }
  }

  /** Null when there is no answer in time. */
  async #ask(server: string, query: DnsQuery, transport: DnsTransport): Promise<Bytes | null> {
    const { message, questionEnd } = query;
    // A new id, because a workload that chooses it could forge the reply to its own query.
    const id = this.#random.bytes(2);
    const sent = message.slice();
    sent.set(id);
    const question = sent.subarray(HEADER_BYTES, questionEnd);
    const isReply = (reply: Bytes) =>
      reply.length >= questionEnd && equalBytes(reply.subarray(0, 2), id) &&
      ((reply[2] ?? 0) & (FLAG_RESPONSE >> 8)) !== 0 &&
      equalBytes(reply.subarray(HEADER_BYTES, questionEnd), question);
    const late = new AbortController();
    const cancel = this.#clock.schedule(this.#resolver.answerMs ?? ANSWER_MS, () => late.abort());
    try {
      const { signal } = late;
      const reply = await this.#resolver.ask({ server, transport, query: sent, isReply, signal });
      reply.set(message.subarray(0, 2));
      return reply;
    } catch {
      return null;
    } finally {
      cancel();
    }
  }
}
