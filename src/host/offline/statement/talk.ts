/** What a process remembers of its talk with one peer, and when it speaks next. Pure. */
import { type Clock, type Id, isSameJson, newId, Pace, type Random } from "../../../base/mod.ts";
import type { DatagramSource } from "../../ports.ts";
import type { StatementMessage } from "./message.ts";
import type { StatedPlaces } from "./statement.ts";

/** How long a host waits for the first answer. The pause doubles. */
const FIRST_PAUSE_MS = 250;
/**
 * Maximum rate of questions to one peer. In a busy cluster, each answer finds a new challenge and new places, and would ask again.
 * The signatures would leave a host that has no leader no time to find one.
 */
const QUESTIONS = { costMs: 2_000, burst: 12 } as const;

/** A new address that the peer claims, while it is probed. */
export interface ClaimedMove {
  readonly address: string;
  /** Sent only there. */
  readonly challenge: Id;
  readonly source: DatagramSource;
  /** How often both addresses have been asked. */
  probes: number;
}

/** One side of a talk. */
export class PeerTalk {
  readonly #random: Random;
  readonly #clock: Pick<Clock, "monotonicMs">;
  #questions: Pace | null = null;
  challenge: Id;
  /** The leader's word about the peer when the challenge was drawn. */
  basis: string;
  /** What the peer should have. */
  own: { readonly places: StatedPlaces; readonly version: Id };
  /** Those places as they were last sealed. A repeat has the same bytes, so the peer can use the parts that it has. */
  sealed: { readonly version: Id; readonly session: string; readonly text: string } | null = null;
  /** What this host has of the peer. */
  heard: { readonly places: StatedPlaces; readonly version: Id } | null = null;
  /** The peer's last fresh message. */
  last: StatementMessage | null = null;
  /** Where that came from. */
  source: DatagramSource | null = null;
  /** When that came, or the talk began. */
  heardAtMs: number;
  /** When the first question since then was sent. */
  silentSinceMs: number | null = null;
  /** Since when both hosts have a leader. */
  ledSinceMs: number | null = null;
  move: ClaimedMove | null = null;
  /** Number of questions since the last one that has settled everything. */
  tries = 0;
  /** Until when the peer is asked because a person wants to know whether it answers. */
  probedUntilMs = -Infinity;
  dueAtMs: number;

  constructor(
    { random, clock }: { readonly random: Random; readonly clock: Pick<Clock, "monotonicMs"> },
    basis: string,
    places: StatedPlaces,
  ) {
    this.#random = random;
    this.#clock = clock;
    this.challenge = newId(random);
    this.basis = basis;
    this.own = { places, version: newId(random) };
    this.heardAtMs = this.dueAtMs = clock.monotonicMs();
  }

  /** Whether the peer's kernel has this host's present places. */
  get isConfirmed(): boolean {
    return this.last?.taken === this.own.version;
  }

  /** How long the next question has to wait. The probes of a move have their own pace. */
  get waitMs(): number {
    return this.move === null ? this.#questions?.waitMs("") ?? 0 : 0;
  }

  /** Counts a message that asks for an answer. False: it must not ask. */
  takeQuestion(): boolean {
    if (this.waitMs > 0) return false;
    this.#questions ??= new Pace(this.#clock, QUESTIONS.burst * QUESTIONS.costMs);
    if (this.move === null) this.#questions.charge("", QUESTIONS.costMs);
    return true;
  }

  /** Allows a whole burst of questions again. */
  forgetQuestions(): void {
    this.#questions = null;
  }

  /** Takes the leader's present word about the peer, and this host's present places. */
  follow(basis: string, places: StatedPlaces, nowMs: number): void {
    const hasNewPlaces = !isSameJson(places, this.own.places);
    if (hasNewPlaces || basis !== this.basis) this.hurry(nowMs);
    if (hasNewPlaces) this.own = { places, version: newId(this.#random) };
    if (basis !== this.basis) this.challenge = newId(this.#random);
    this.basis = basis;
  }

  /** Whether a message was signed after all that this host knows of the peer. */
  isFresh({ echo, session, counter }: StatementMessage): boolean {
    return echo === this.challenge &&
      (session !== this.last?.session || counter > this.last.counter);
  }

  /** Notes a fresh message. It ends the probe of a move: one of the two addresses has answered. */
  answered(message: StatementMessage, source: DatagramSource, nowMs: number): void {
    if (message.session !== this.last?.session) this.challenge = newId(this.#random);
    this.last = message;
    this.source = source;
    this.heardAtMs = nowMs;
    this.silentSinceMs = this.move = null;
    this.probedUntilMs = -Infinity;
  }

  /** Notes a question. */
  asked(nowMs: number, longestMs: number): void {
    this.silentSinceMs ??= nowMs;
    this.dueAtMs = nowMs + Math.min(FIRST_PAUSE_MS * 2 ** this.tries++, longestMs);
  }

  /** Makes the next question due. The probes of a move keep their pace. */
  hurry(nowMs: number): void {
    this.tries = 0;
    if (this.move === null) this.dueAtMs = Math.min(this.dueAtMs, nowMs);
  }
}
