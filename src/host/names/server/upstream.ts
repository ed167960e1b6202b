/**
 * Asks the host's name servers for one answer. The result is the one that the host's C library would get, but a dead
 * server costs less time:
 *
 * 1. The first server is asked. The next one is asked after a failure, or after a second of silence.
 * 2. Earlier servers are still listened to. An answer with records ends the question at once.
 * 3. "No such name" waits for earlier servers, because a company's server knows names that a public one denies.
 * 4. A server that has been silent for seconds is still asked, but not waited for, until it replies again.
 */
import { type Bytes, type Cancel, type Clock, equalBytes, type Random } from "../../../base/mod.ts";
import { FLAG_RESPONSE, HEADER_BYTES, NOERROR, NXDOMAIN } from "./constants.ts";
import { type DnsQuery, type DnsTransport, hasRecords, responseCodeOf } from "./message.ts";

/** Name servers to which questions are passed on. */
export interface Resolver {
  /** How long a question may take, if not the usual time. */
  readonly answerMs?: number;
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

/** Maximum number of servers that one query is sent to, as in resolv.conf(5). */
const SERVERS = 3;
/** How long a server is asked alone. */
const ALONE_MS = 1_000;
/** How long a server is waited for while a later one denies the name. Clients ask again after 5 seconds. */
const PATIENCE_MS = 4_000;
/** How long a question may take: the C library's two attempts of 5 seconds. */
const ANSWER_MS = 10_000;

/** A query to one server. */
interface Attempt {
  readonly server: string;
  /** Undefined: it still waits. Null: the server cannot be reached. */
  reply?: Bytes | null;
  /** Says that its question no longer needs it. */
  release(): void;
}

/** The servers of one resolver, and which of them are silent. */
export class Upstream {
  readonly #resolver: Resolver;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #silent = new Set<string>();
  /** By server: ends the one attempt that outlasts its question, and so tells a slow server from a dead one. */
  readonly #probes = new Map<string, Cancel>();

  constructor(resolver: Resolver, clock: Clock, random: Random) {
    this.#resolver = resolver;
    this.#clock = clock;
    this.#random = random;
  }

  /** Resolves with the best reply, which has the id of the query; null when none has come. */
  ask(query: DnsQuery, transport: DnsTransport): Promise<Bytes | null> {
    const { promise, resolve } = Promise.withResolvers<Bytes | null>();
    const unasked = this.#resolver.servers().slice(0, SERVERS);
    const attempts: Attempt[] = [];
    const timers: Cancel[] = [];
    let isPatient = true;
    let isOver = false;
    const finish = () => {
      isOver = true;
      for (const cancel of timers) cancel();
      for (const { release } of attempts) release();
      resolve(bestReply(attempts));
    };
    const isAwaited = ({ server }: Attempt) => isPatient && !this.#silent.has(server);
    const proceed = () => {
      if (isOver) return;
      if (isSettled(attempts, isAwaited)) return finish();
      const last = attempts.at(-1);
      if (last !== undefined && (isAnswer(last.reply) || isWaiting(last) && isAwaited(last))) {
        return;
      }
      if (unasked.length > 0) askNext();
      else if (!attempts.some(isWaiting)) finish();
    };
    const askNext = () => {
      const server = unasked.shift();
      if (server === undefined) return;
      const attempt = this.#attempt(server, query, transport, proceed);
      attempts.push(attempt);
      if (unasked.length === 0) return;
      timers.push(this.#clock.schedule(ALONE_MS, () => {
        if (attempt === attempts.at(-1) && isWaiting(attempt)) askNext();
      }));
      proceed();
    };
    timers.push(this.#clock.schedule(this.#resolver.answerMs ?? ANSWER_MS, finish));
    const hasChoice = unasked.length > 1;
    if (hasChoice) {
      timers.push(this.#clock.schedule(PATIENCE_MS, () => {
        isPatient = false;
        proceed();
      }));
    }
    proceed();
    return promise;
  }

  #attempt(server: string, query: DnsQuery, transport: DnsTransport, onEnd: () => void): Attempt {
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
    const unneeded = new AbortController();
    let users = 1;
    const release = () => {
      if (--users === 0 && isWaiting(attempt)) unneeded.abort();
    };
    const attempt: Attempt = { server, release };
    if (!this.#probes.has(server)) {
      users++;
      this.#probe(server, release);
    }
    const listen = async () => {
      try {
        const { signal } = unneeded;
        const reply = await this.#resolver.ask({ server, transport, query: sent, isReply, signal });
        reply.set(message.subarray(0, 2));
        attempt.reply = reply;
        this.#silent.delete(server);
      } catch {
        attempt.reply = null;
      }
      if (!unneeded.signal.aborted) this.#probes.get(server)?.();
    };
    void listen().then(onEnd);
    return attempt;
  }

  #probe(server: string, release: () => void): void {
    const end = () => {
      cancel();
      this.#probes.delete(server);
      release();
    };
    const cancel = this.#clock.schedule(PATIENCE_MS, () => {
      this.#silent.add(server);
      end();
    });
    this.#probes.set(server, end);
  }
}

function isWaiting({ reply }: Attempt): boolean {
  return reply === undefined;
}

/** After other codes, such as `SERVFAIL` and `REFUSED`, the next server may know better. */
function isAnswer(reply: Attempt["reply"]): boolean {
  return reply instanceof Uint8Array && [NOERROR, NXDOMAIN].includes(responseCodeOf(reply));
}

function isPositive(reply: Attempt["reply"]): boolean {
  return reply instanceof Uint8Array && isAnswer(reply) && hasRecords(reply);
}

/** Whether no further reply is worth waiting for. */
function isSettled(attempts: readonly Attempt[], isAwaited: (one: Attempt) => boolean): boolean {
  if (attempts.some(({ reply }) => isPositive(reply))) return true;
  return isAnswer(
    attempts.find((one) => isWaiting(one) ? isAwaited(one) : isAnswer(one.reply))?.reply,
  );
}

function bestReply(attempts: readonly Attempt[]): Bytes | null {
  const replies = attempts.flatMap(({ reply }) => reply ? [reply] : []);
  return replies.find(isPositive) ?? replies.find(isAnswer) ?? replies.at(-1) ?? null;
}
