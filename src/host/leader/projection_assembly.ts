import { concatBytes, type Frame, PieceReader } from "../../base/mod.ts";
import type { ManagerRecord, Projection } from "../../model/mod.ts";
import { isManagerList, readProjection } from "../../protocol/mod.ts";
import { NodeError } from "../../protocol/trust/mod.ts";

/** A projection that was received over a stream. */
export interface ReceivedProjection {
  readonly projection: Projection;
  /** Revision of the state from which the leader made it. */
  readonly revision: number;
  /** All managers. */
  readonly managers: readonly ManagerRecord[];
  /** Whether a former manager may have the key of a trusted root. */
  readonly isRootExposed?: boolean;
}

/** Assembles the projections of one stream from their parts. */
export class ProjectionAssembly {
  readonly #reader = new PieceReader();
  #parts: Uint8Array[] = [];
  #digest: unknown = null;

  /**
   * Takes the next part; returns the projection when it is complete, otherwise null.
   *
   * @throws {NodeError} when the parts are out of order, or the projection cannot be read
   */
  add(frame: Frame): ReceivedProjection | null {
    const { digest, part, parts, revision, managers } = frame.header;
    if (part === 0) this.#parts = [];
    if (part !== this.#parts.length || (part !== 0 && digest !== this.#digest)) {
      throw new NodeError("unavailable", "The leader sent the parts of a projection out of order");
    }
    this.#digest = digest;
    this.#parts.push(frame.body);
    if (this.#parts.length !== parts) return null;
    const body = concatBytes(...this.#parts);
    this.#parts = [];
    const projection = typeof digest === "string"
      ? readProjection(this.#reader, body, digest)
      : null;
    if (projection === null || typeof revision !== "number" || !isManagerList(managers)) {
      throw new NodeError(
        "unavailable",
        "The leader sent a projection that this agent cannot read: upgrade the older of the two",
      );
    }
    return { projection, revision, managers, isRootExposed: frame.header.isRootExposed === true };
  }
}
