import { cutIntoRuns, makePiece, type Piece } from "./piece.ts";

/** How the items of a list follow from objects that never change. */
export interface ListSources<Source> {
  /** Decides where the list is cut. */
  idOf(source: Source): string;
  /** Stands for all that the item shows beside its source. It is compared by identity. */
  stampOf(source: Source): unknown;
  /** The item. */
  show(source: Source): object;
}

/** A piece, and what it was made from. */
interface Made {
  readonly inputs: readonly unknown[];
  readonly piece: Piece;
}

/** Cuts lists as `cutList` does, and makes only the pieces whose sources have changed. So one more item costs one hash, in a list of any length. */
export class ListCutter<Source extends object> {
  /** By the first source of a piece. */
  readonly #made = new WeakMap<Source, Made>();

  /** The pieces of a list. @param context stands for what all items show; it is compared by identity */
  cut(all: readonly Source[], sources: ListSources<Source>, context?: unknown): readonly Piece[] {
    return cutIntoRuns(all, sources.idOf).map((run) => {
      const inputs = [context, ...run, ...run.map(sources.stampOf)];
      const [first] = run;
      const known = first && this.#made.get(first);
      const isSame = known?.inputs.length === inputs.length &&
        known.inputs.every((one, at) => one === inputs[at]);
      if (isSame) return known.piece;
      const piece = makePiece(run.map(sources.show));
      if (first !== undefined) this.#made.set(first, { inputs, piece });
      return piece;
    });
  }
}
