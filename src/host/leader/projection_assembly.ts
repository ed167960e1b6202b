import { concatBytes, type Frame, isObject, PieceReader } from "../../base/mod.ts";
import type { ManagerRecord, Projection, ProjectionHeader } from "../../model/mod.ts";
import {
  formatPiecesHeader,
  Header,
  isManagerList,
  OWN_LEVEL,
  readProjection,
} from "../../protocol/mod.ts";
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
  /** The root for which that does not hold. */
  readonly unexposedRoot?: string;
  /** Absent: this host is a worker, or the leader is of a release before 0.6.0. */
  readonly committed?: ProjectionHeader["committed"];
}

/** Assembles the projections of one stream from their parts. */
export class ProjectionAssembly {
  #reader: PieceReader;
  /** The last header that had the managers. */
  #about: Frame["header"] = {};
  #parts: Uint8Array[] = [];
  #digest: unknown = null;
  #last: Projection | null;

  /** Begins with the pieces of an earlier stream. */
  constructor(earlier?: ProjectionAssembly) {
    this.#reader = earlier === undefined ? new PieceReader() : earlier.#reader.fork();
    this.#last = earlier === undefined ? null : earlier.#last;
  }

  /** For the request that opens the stream: they tell the leader what it need not send. */
  requestHeaders(): Record<string, string> {
    return {
      [Header.pieces]: formatPiecesHeader(this.#reader.names()),
      [Header.level]: `${OWN_LEVEL}`,
    };
  }

  /**
   * Takes the next part; returns the projection when it is complete, otherwise null.
   *
   * @throws {NodeError} when the parts are out of order, or the projection cannot be read
   */
  add(frame: Frame): ReceivedProjection | null {
    const { digest, part, parts, revision } = frame.header;
    if (frame.header.managers !== undefined) this.#about = frame.header;
    const { managers, isRootExposed, unexposedRoot } = this.#about;
    if (part === 0) this.#parts = [];
    if (part !== this.#parts.length || (part !== 0 && digest !== this.#digest)) {
      throw new NodeError(
        "unavailable",
        "The leader sent the parts of the desired state out of order",
      );
    }
    this.#digest = digest;
    this.#parts.push(frame.body);
    if (this.#parts.length !== parts) return null;
    const body = concatBytes(...this.#parts);
    this.#parts = [];
    // After a failure the next stream begins without pieces, in case they were the cause.
    const reader = this.#reader;
    this.#reader = new PieceReader();
    const projection = typeof digest === "string"
      ? readProjection(reader, body, digest, this.#last)
      : null;
    if (projection === null || typeof revision !== "number" || !isManagerList(managers)) {
      throw new NodeError(
        "unavailable",
        "The leader sent a desired state that this agent cannot read. Upgrade the older " +
          "of the two",
      );
    }
    this.#reader = reader;
    this.#last = projection;
    const committed = decodeCommitted(frame.header.committed);
    return {
      projection,
      revision,
      managers,
      isRootExposed: isRootExposed === true,
      ...(typeof unexposedRoot === "string" && { unexposedRoot }),
      ...(committed && { committed }),
    };
  }
}

function decodeCommitted(value: unknown): ProjectionHeader["committed"] {
  if (!isObject(value)) return undefined;
  const { term, index } = value;
  return typeof term === "number" && typeof index === "number" ? { term, index } : undefined;
}
