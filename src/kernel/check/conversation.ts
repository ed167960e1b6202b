import {
  type Bytes,
  encodeHex,
  equalBytes,
  type Id,
  present,
  type Random,
} from "../../base/mod.ts";
import type { FrameLoss, ProbeSize, Share } from "../../model/mod.ts";
import { encodeBurst, withoutBurst } from "./burst.ts";
import {
  decodeProbe,
  encodeProbe,
  NONCE_BYTES,
  pairTag,
  type Probe,
  SMALL_BYTES,
} from "./frame.ts";
import type { Way, WaysToPeer } from "./ways.ts";

/** One end of a check, and its peers. */
export interface CheckEnds {
  /** Known to the hosts that take part. */
  readonly checkId: Id;
  /** This end. */
  readonly nodeId: Id;
  /** The network's. */
  readonly mtuBytes: number;
  readonly peers: readonly WaysToPeer[];
  /** The sizes that {@linkcode Conversation.lesser} tries. */
  readonly lesserBytes?: readonly number[];
  /** Number of frames that each end sends once, when its peer has first answered. */
  readonly countFrames?: number | undefined;
  /** Whether each end also sends a burst from then on, until that is answered. */
  readonly sendsBurst?: true | undefined;
}

/** What is known of the frames to and from a peer. */
export interface Exchanged {
  readonly heard: Readonly<Record<ProbeSize, Share>>;
  readonly answered: Readonly<Record<ProbeSize, Share>>;
  /** Present if only a part of the peer's counted frames has come. */
  readonly loss?: FrameLoss;
  /** Present if the peer's burst has not come. */
  readonly missesBurst?: true;
}

/** A frame to send now. */
export interface DueFrame {
  readonly frame: Bytes;
  /** The processor to send it from; null for any. */
  readonly processor: number | null;
  /** Present if it is a burst, with its virtio header. */
  readonly isBurst?: true;
}

/** Maximum number of times that a frame from a peer makes this end repeat its unanswered frames. */
const REMINDERS = 3;

interface Question extends Pick<Probe, "way" | "ways" | "nonce"> {
  readonly kind: ProbeSize;
  isAnswered: boolean;
}

/** A small question with padding. The peer takes it for a repetition of the first small one. */
interface PaddedQuestion extends Question {
  readonly paddedBytes: number;
}

interface Talk {
  readonly nodeId: Id;
  readonly ways: readonly Way[];
  /** The tag in frames to the peer. */
  readonly outPair: Bytes;
  readonly questions: readonly Question[];
  /** Empty until they are needed. */
  padded: readonly PaddedQuestion[];
  /** Ways by which frames have come. */
  readonly heard: Readonly<Record<ProbeSize, Set<number>>>;
  /** Number of ways that the peer tries; 0 while it is not known. */
  readonly heardOf: Record<ProbeSize, number>;
  /** The numbers of the counted frames that have come. */
  readonly counted: Set<number>;
  /** The nonce of the own burst; null: it was answered, or the check has none. */
  openBurst: Bytes | null;
  missesBurst: boolean;
  reminders: number;
  /** Whether the full frame waits for a sign that the peer listens. */
  holdsFull: boolean;
}

/** Decides which frames to send in a check, and evaluates those that come. It does no I/O. */
export class Conversation {
  readonly #mtuBytes: number;
  readonly #lesserBytes: readonly number[];
  readonly #countFrames: number;
  readonly #random: Random;
  readonly #talks = new Map<Id, Talk>();
  /** By the tag in frames from the peer. */
  readonly #byPair = new Map<string, Talk>();
  /** Peers to or from which not all frames have come through. */
  readonly #waiting: Set<Id>;

  /** Each frame has its own random number: only its receiver can return that. */
  constructor(
    { checkId, nodeId: own, mtuBytes, peers, lesserBytes = [], countFrames = 0, sendsBurst }:
      CheckEnds,
    random: Random,
  ) {
    this.#lesserBytes = lesserBytes;
    this.#countFrames = countFrames;
    this.#random = random;
    this.#mtuBytes = mtuBytes;
    this.#waiting = new Set(peers.map(({ nodeId }) => nodeId));
    for (const { nodeId, ways } of peers) {
      const question = (kind: ProbeSize, way: number, of: number): Question => {
        return { kind, way, ways: of, nonce: random.bytes(NONCE_BYTES), isAnswered: false };
      };
      const talk: Talk = {
        nodeId,
        ways,
        outPair: pairTag(checkId, own, nodeId),
        questions: [
          ...ways.map((_, way) => question("small", way, ways.length)),
          question("full", 0, 1),
        ],
        padded: [],
        heard: { small: new Set(), full: new Set() },
        heardOf: { small: 0, full: 0 },
        counted: new Set(),
        openBurst: sendsBurst ? random.bytes(NONCE_BYTES) : null,
        missesBurst: sendsBurst === true,
        reminders: 0,
        holdsFull: false,
      };
      this.#talks.set(nodeId, talk);
      this.#byPair.set(encodeHex(pairTag(checkId, nodeId, own)), talk);
    }
  }

  /** Whether all frames have come through, to and from every peer. */
  get isComplete(): boolean {
    return this.#waiting.size === 0;
  }

  /** Which frames have passed to and from a peer. */
  exchanged(nodeId: Id): Exchanged {
    const { questions, heard, heardOf, counted, missesBurst } = present(
      this.#talks.get(nodeId),
      "a peer of the check",
    );
    const answered = (size: ProbeSize) => {
      const asked = questions.filter(({ kind }) => kind === size);
      return shareOf(asked.filter(({ isAnswered }) => isAnswered).length, asked.length);
    };
    const loss = { sent: this.#countFrames, lost: this.#countFrames - counted.size };
    return {
      ...(counted.size > 0 && loss.lost > 0 && { loss }),
      ...(missesBurst && { missesBurst }),
      heard: {
        small: shareOf(heard.small.size, heardOf.small),
        full: shareOf(heard.full.size, heardOf.full),
      },
      answered: { small: answered("small"), full: answered("full") },
    };
  }

  /**
   * The first frames for a peer. One end usually begins before the other listens, so the full frame waits for the
   * peer's first frame, or for {@linkcode Conversation.due}.
   */
  begin(nodeId: Id): readonly DueFrame[] {
    const talk = present(this.#talks.get(nodeId), "a peer of the check");
    // The peer was quicker, and has got all frames as a reminder.
    if (talk.reminders > 0) return [];
    talk.holdsFull = true;
    return this.#due(talk, "small");
  }

  /** Frames for a peer that it has not answered yet. */
  due(nodeId: Id): readonly DueFrame[] {
    const talk = present(this.#talks.get(nodeId), "a peer of the check");
    return [...this.#due(talk), ...this.#burst(talk)];
  }

  /** Frames that find out how much passes to a peer that answers small frames, and not the full one. */
  lesser(nodeId: Id): readonly DueFrame[] {
    const { answered } = this.exchanged(nodeId);
    if (answered.small === "none" || answered.full === "all") return [];
    const talk = present(this.#talks.get(nodeId), "a peer of the check");
    if (talk.padded.length === 0) {
      talk.padded = this.#lesserBytes.map((paddedBytes) => {
        const [ways, nonce] = [talk.ways.length, this.#random.bytes(NONCE_BYTES)];
        return { kind: "small", way: 0, ways, nonce, paddedBytes, isAnswered: false };
      });
    }
    const passedBytes = this.largestLesser(nodeId) ?? 0;
    return talk.padded.filter(({ paddedBytes }) => paddedBytes > passedBytes)
      .map((one) => ({ frame: this.#frame(talk, one, one.paddedBytes), processor: null }));
  }

  /** The largest size of {@linkcode Conversation.lesser} that a peer has answered, or null. */
  largestLesser(nodeId: Id): number | null {
    const { padded } = present(this.#talks.get(nodeId), "a peer of the check");
    const sizes = padded.filter(({ isAnswered }) => isAnswered).map((one) => one.paddedBytes);
    return sizes.length === 0 ? null : Math.max(...sizes);
  }

  /**
   * Takes a frame that came, and returns the frames to send for it. These are an answer, and all own frames if
   * the peer has answered none: it may have begun to listen just now.
   */
  hear(frame: Uint8Array): readonly DueFrame[] {
    const probe = decodeProbe(withoutBurst(frame, SMALL_BYTES), this.#mtuBytes);
    if (probe === null) return [];
    // The frame is of a different check, for a different host, or from a host that is not part of the check.
    const talk = this.#byPair.get(encodeHex(probe.pair));
    if (talk === undefined) return [];
    const { kind, way, ways, nonce } = probe;
    if (kind === "counted") {
      if (way < this.#countFrames) talk.counted.add(way);
      this.#noteProgress(talk);
      return [];
    }
    if (kind === "burst") {
      talk.missesBurst = false;
      this.#noteProgress(talk);
      return [this.#answer(talk, nonce)];
    }
    if (kind === "answer" && talk.openBurst !== null && equalBytes(talk.openBurst, nonce)) {
      talk.openBurst = null;
      this.#noteProgress(talk);
      return [];
    }
    if (kind === "answer") {
      const question = [...talk.questions, ...talk.padded].find((one) =>
        equalBytes(one.nonce, nonce)
      );
      if (question === undefined) return [];
      const isFirst = !hasAnswered(talk);
      question.isAnswered = true;
      this.#noteProgress(talk);
      return [
        ...talk.holdsFull ? this.#due(talk, "full") : [],
        ...isFirst ? [...this.#countedFrames(talk, question), ...this.#burst(talk)] : [],
      ];
    }
    talk.heard[kind].add(way);
    talk.heardOf[kind] = ways;
    this.#noteProgress(talk);
    // The peer's full frame comes right after its small ones, before any answer to a reminder can.
    const isFirstOfBurst = way === 0 && (kind === "small" || !talk.heard.small.has(0));
    const reminds = isFirstOfBurst && !hasAnswered(talk) && talk.reminders++ < REMINDERS;
    return [this.#answer(talk, nonce), ...reminds ? this.#due(talk) : []];
  }

  #answer(talk: Talk, nonce: Bytes): DueFrame {
    return {
      frame: this.#frame(talk, { kind: "answer", way: 0, ways: 1, nonce }),
      processor: null,
    };
  }

  #burst(talk: Talk): readonly DueFrame[] {
    if (talk.openBurst === null || !hasAnswered(talk)) return [];
    const probe = this.#frame(talk, { kind: "burst", way: 0, ways: 1, nonce: talk.openBurst });
    return [{ frame: encodeBurst(probe), processor: null, isBurst: true }];
  }

  /** An answer shows that the peer listens, and that the way of its question works. */
  #countedFrames(
    { ways, outPair: pair }: Talk,
    { way: working, nonce }: Question,
  ): readonly DueFrame[] {
    const { mac, processor } = present(ways[working], "a way");
    return Array.from({ length: this.#countFrames }, (_, way) => {
      const probe = { kind: "counted", way, ways: this.#countFrames, pair, nonce } as const;
      return { frame: encodeProbe(probe, mac, this.#mtuBytes), processor };
    });
  }

  #noteProgress({ nodeId, counted, openBurst, missesBurst }: Talk): void {
    if (counted.size < this.#countFrames || openBurst !== null || missesBurst) return;
    const { heard, answered } = this.exchanged(nodeId);
    const shares = [heard.small, heard.full, answered.small, answered.full];
    if (shares.every((share) => share === "all")) this.#waiting.delete(nodeId);
  }

  #due(talk: Talk, only?: ProbeSize): readonly DueFrame[] {
    if (only !== "small") talk.holdsFull = false;
    const open = talk.questions.filter(({ kind, isAnswered }) =>
      !isAnswered && kind === (only ?? kind)
    );
    return open.map((question) => ({
      frame: this.#frame(talk, question),
      processor: talk.ways[question.way]?.processor ?? null,
    }));
  }

  #frame({ ways, outPair: pair }: Talk, probe: Omit<Probe, "pair">, paddedBytes?: number): Bytes {
    const { mac } = present(ways[probe.way], "a way");
    return encodeProbe({ ...probe, pair }, mac, this.#mtuBytes, paddedBytes);
  }
}

function hasAnswered({ questions }: Talk): boolean {
  return questions.some(({ isAnswered }) => isAnswered);
}

function shareOf(some: number, all: number): Share {
  if (some === 0) return "none";
  return some < all ? "some" : "all";
}
