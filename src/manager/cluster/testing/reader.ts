import assert from "node:assert/strict";
import {
  concatBytes,
  encodeFrame,
  encodeNews,
  type Frame,
  FrameDecoder,
  type Id,
  PieceReader,
} from "../../../base/mod.ts";
import type { Projection } from "../../../model/mod.ts";
import { OWN_LEVEL, readProjection, StreamFrame } from "../../../protocol/mod.ts";
import type { PiecedProjection } from "../../state/mod.ts";
import type { TestPlane } from "./plane.ts";

/** The whole projection, put together from its pieces. */
export function wholeOf(projection: PiecedProjection): Projection {
  const news = encodeNews(projection, null);
  const whole = readProjection(new PieceReader(), news, projection.digest);
  assert(whole !== null, "it is of this version");
  return whole;
}

/** Reads a stream as a node does, when the test wants it. */
export class TestReader {
  readonly frames: Frame[] = [];
  /** The size of each projection that was read, with its frames. */
  readonly sizes: number[] = [];
  readonly #reader: ReadableStreamDefaultReader<Uint8Array>;
  readonly #decoder = new FrameDecoder();
  readonly #client: AbortController;
  readonly #pieces: PieceReader;
  #pending: Promise<ReadableStreamReadResult<Uint8Array>> | null = null;

  private constructor(
    stream: ReadableStream<Uint8Array>,
    client: AbortController,
    pieces: PieceReader,
  ) {
    this.#pieces = pieces;
    this.#reader = stream.getReader();
    this.#client = client;
  }

  /** @param earlier a stream whose pieces the node has; `older`: it is of a release that names none */
  static async open(
    cluster: TestPlane,
    id: Id,
    earlier?: TestReader | "older",
  ): Promise<TestReader> {
    const client = new AbortController();
    const pieces = earlier instanceof TestReader ? earlier.#pieces.fork() : new PieceReader();
    const names = earlier === "older" ? null : pieces.names();
    return new TestReader(
      await cluster.plane.leader().openStream(
        id,
        client.signal,
        names,
        names === null ? 0 : OWN_LEVEL,
      ),
      client,
      pieces,
    );
  }

  /** The next frame; null at the end. */
  async next(): Promise<Frame | null> {
    while (this.frames.length === 0) {
      const { done, value } = await this.#read();
      this.#pending = null;
      if (done) return null;
      this.frames.push(...this.#decoder.push(value));
    }
    return this.frames.shift() ?? null;
  }

  #read(): Promise<ReadableStreamReadResult<Uint8Array>> {
    this.#pending ??= this.#reader.read();
    return this.#pending;
  }

  /** The next projection, put together from its parts. Other frames before it are skipped. */
  async projection(): Promise<Projection> {
    const parts: Uint8Array[] = [];
    let size = 0;
    for (;;) {
      const frame = await this.next();
      assert(frame !== null, "the stream has ended");
      if (frame.kind !== StreamFrame.projection) continue;
      parts.push(frame.body);
      size += encodeFrame(frame).length;
      if (Number(frame.header.part) + 1 !== frame.header.parts) continue;
      this.sizes.push(size);
      const digest = String(frame.header.digest);
      const projection = readProjection(this.#pieces, concatBytes(...parts), digest);
      assert(projection !== null, "it is of this version");
      return projection;
    }
  }

  /** Whether there is nothing to read now. */
  async isQuiet(): Promise<boolean> {
    if (this.frames.length > 0) return false;
    let isQuiet = true;
    void this.#read().then(() => isQuiet = false);
    for (let turn = 0; turn < 10; turn++) await Promise.resolve();
    return isQuiet;
  }

  goAway(): void {
    this.#client.abort();
  }
}
