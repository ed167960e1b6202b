/** Identifies a request: two tries with the same values are one request. */
export interface RequestKey {
  readonly requestId: string;
  /** Digest of the request's body. A reused `requestId` with a different hash is an error. */
  readonly bodyHash: string;
}

interface UnderWay {
  readonly bodyHash: string;
  readonly settled: Promise<unknown>;
}

/** Runs one try of a request at a time. A second try waits, then looks for the first one's result. */
export class OnceByRequest<Result> {
  readonly #underWay = new Map<string, UnderWay>();

  /**
   * Returns the result of `find`, or of `work` if `find` returns null. No other try of the same request runs
   * between the two.
   *
   * @param onReuse creates the error for a request id that was used with a different body
   */
  async run(
    { requestId, bodyHash }: RequestKey,
    find: () => Result | null,
    work: () => Promise<Result>,
    onReuse: () => Error,
  ): Promise<Result> {
    for (;;) {
      const other = this.#underWay.get(requestId);
      if (other === undefined) break;
      if (other.bodyHash !== bodyHash) throw onReuse();
      await other.settled;
    }
    const earlier = find();
    if (earlier !== null) return earlier;
    const result = work();
    this.#underWay.set(requestId, { bodyHash, settled: result.catch(() => {}) });
    try {
      return await result;
    } finally {
      this.#underWay.delete(requestId);
    }
  }
}
