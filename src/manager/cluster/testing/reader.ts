import assert from "node:assert/strict";
import {
  concatBytes,
  encodeNews,
  type Frame,
  FrameDecoder,
  type Id,
  PieceReader,
} from "../../../base/mod.ts";
import type { Projection } from "../../../model/mod.ts";
import { readProjection, StreamFrame } from "../../../protocol/mod.ts";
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
  readonly #reader: ReadableStreamDefaultReader<Uint8Array>;
  readonly #decoder = new FrameDecoder();
  readonly #client: AbortController;
  readonly #pieces = new PieceReader();
  #pending: Promise<ReadableStreamReadResult<Uint8Array>> | null = null;

  private constructor(stream: ReadableStream<Uint8Array>, client: AbortController) {
    this.#reader = stream.getReader();
    this.#client = client;
  }

  static async open(cluster: TestPlane, id: Id): Promise<TestReader> {
    const client = new AbortController();
    return new TestReader(await cluster.plane.leader().openStream(id, client.signal), client);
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
    for (;;) {
      const frame = await this.next();
      assert(frame !== null, "the stream has ended");
      if (frame.kind !== StreamFrame.projection) continue;
      parts.push(frame.body);
      if (Number(frame.header.part) + 1 !== frame.header.parts) continue;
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
