import {
  Backoff,
  type Cancel,
  type Clock,
  type Id,
  isId,
  pause,
  type Random,
} from "../../../base/mod.ts";
import type { PeerIdentity } from "../../../lib/ca/mod.ts";
import { type Dialer, TlsDialError } from "../../../lib/tls/mod.ts";
import { LEADER_POLL, type ManagerKeys } from "../../../protocol/trust/mod.ts";
import { READINESS } from "../leader_check.ts";

const RETRY = { firstMs: 1_000, longestMs: 60_000 } as const;
/** How long the connection may be idle before a TCP keepalive. That refreshes NAT mappings, and detects a rebooted manager. */
const KEEPALIVE_MS = 25_000;
/** How much later than the others a follower may report an election before its connection counts as lost. */
const STRAGGLER_MS = 1_000;

/** Ports of {@linkcode FollowerPoll}. */
export interface PollPorts {
  readonly dialer: Pick<Dialer, "request" | "retire">;
  readonly keys: Pick<ManagerKeys, "has" | "majority">;
  readonly clock: Clock;
  readonly random: Pick<Random, "below">;
  /** Extra time for each answer, on a slow line or in a large cluster. */
  readonly slackMs: () => number;
  /** The time over which the hosts of a large cluster spread their new connections. */
  readonly spreadMs: () => number;
}

/** Keeps one {@linkcode LEADER_POLL} open at one follower, and reconnects with a backoff. */
export class FollowerPoll {
  readonly address: string;
  readonly #ports: PollPorts;
  readonly #leaderId: Id;
  readonly #onNews: () => void;
  readonly #retries = new Backoff(RETRY);
  #run = new AbortController();
  #cancelRestart: Cancel | null = null;
  #peer: PeerIdentity | null = null;
  #winnerId: Id | null = null;
  #isConnected = false;
  #isFinished = false;

  /** `onNews` is called when the follower names a new leader other than `leaderId`. */
  constructor(ports: PollPorts, address: string, leaderId: Id, onNews: () => void) {
    this.address = address;
    this.#ports = ports;
    this.#leaderId = leaderId;
    this.#onNews = onNews;
    void this.#keepPolling(this.#jitterMs(), this.#run.signal);
  }

  /** Whether the follower has answered, and its connection has not failed since. */
  get isConnected(): boolean {
    return this.#isConnected;
  }

  /** The new leader that the follower has named. It counts only while the follower's key is on record. */
  get news(): { readonly by: Id; readonly winnerId: Id } | null {
    const [peer, winnerId] = [this.#peer, this.#winnerId];
    if (peer === null || winnerId === null || !this.#ports.keys.has(peer)) return null;
    return { by: peer.id, winnerId };
  }

  /** Another follower has reported an election. Reconnects unless this one reports it too: a NAT may have dropped the connection. */
  expectNews(): void {
    if (this.#winnerId !== null) return;
    const { clock, slackMs } = this.#ports;
    const delayMs = (this.#isConnected ? STRAGGLER_MS + slackMs() : 0) + this.#jitterMs();
    this.#cancelRestart ??= clock.schedule(delayMs, () => {
      this.#cancelRestart = null;
      if (this.#winnerId !== null || this.#isFinished) return;
      this.#run.abort();
      this.#run = new AbortController();
      void this.#keepPolling(0, this.#run.signal);
    });
  }

  /** Sends no further request. The pending one may complete, which leaves its connection in the dialer's pool. */
  finish(): void {
    this.#isFinished = true;
  }

  /** Aborts the pending request. */
  close(): void {
    this.#cancelRestart?.();
    this.#run.abort();
    this.#retireIfFormer();
  }

  async #keepPolling(firstDelayMs: number, signal: AbortSignal): Promise<void> {
    const { clock, random } = this.#ports;
    this.#isConnected = false;
    if (firstDelayMs > 0) await pause(clock, firstDelayMs, signal);
    while (!signal.aborted && !this.#isFinished) {
      try {
        await this.#poll(signal);
      } catch (error) {
        if (signal.aborted) return;
        if (!(error instanceof TlsDialError)) throw error;
        this.#winnerId = null;
      }
      this.#isConnected = this.#winnerId !== null;
      await pause(clock, this.#retries.nextJittered(random) + this.#jitterMs(), signal);
    }
  }

  /** Returns when the follower has news, or does not hold the request. */
  async #poll(signal: AbortSignal): Promise<void> {
    const { clock } = this.#ports;
    // A held request looks like one that never arrived, so the first asks for an immediate answer.
    await this.#ask(LEADER_POLL.none, signal);
    while (this.#isConnected && this.#winnerId === null && !this.#isFinished) {
      const askedAtMs = clock.monotonicMs();
      await this.#ask(this.#leaderId, signal);
      if (clock.monotonicMs() - askedAtMs < LEADER_POLL.holdMs / 2) return;
      this.#retries.reset();
    }
  }

  async #ask(followed: string, signal: AbortSignal): Promise<void> {
    const { dialer, slackMs } = this.#ports;
    // A lost answer needs time for its retransmissions.
    const holdMs = followed === LEADER_POLL.none ? 0 : LEADER_POLL.holdMs + KEEPALIVE_MS;
    const { peer, headers } = await dialer.request({
      address: this.address,
      method: "GET",
      path: LEADER_POLL.path,
      headers: { [LEADER_POLL.header]: followed },
      timeoutMs: holdMs + READINESS.timeoutMs + slackMs(),
      probeAfterMs: KEEPALIVE_MS,
      signal,
    });
    signal.throwIfAborted();
    this.#peer = peer;
    const named = this.#retireIfFormer() ? null : headers.get(LEADER_POLL.header);
    const before = this.#winnerId;
    this.#isConnected = named !== null;
    this.#winnerId = named !== null && isId(named) && named !== this.#leaderId ? named : null;
    if (this.#winnerId !== null && this.#winnerId !== before && !this.#isFinished) this.#onNews();
  }

  /** The dialer screens a key only at the handshake, so a connection must leave its pool when the key leaves the record. */
  #retireIfFormer(): boolean {
    const { keys, dialer } = this.#ports;
    if (this.#peer === null || keys.has(this.#peer)) return false;
    dialer.retire(this.#peer);
    return true;
  }

  #jitterMs(): number {
    const spreadMs = this.#ports.spreadMs();
    return spreadMs > 0 ? this.#ports.random.below(spreadMs) : 0;
  }
}
