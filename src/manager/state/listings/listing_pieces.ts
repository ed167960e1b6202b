import { type Id, makePiece, namePieces, type Piece } from "../../../base/mod.ts";

/** Some items, and their piece unless they have changed since it was made. */
interface Bucket<Item> {
  readonly items: Map<string, Item>;
  piece: Piece | null;
}

/**
 * A list in a tree of pieces, which is cut by the first two characters of the ids. A reader gets it as a list of lists, ordered
 * by id. A `LiveList` would be simpler, but its pieces of 16 items are too large to hash and compare when each item has a kilobyte.
 */
export class ListingPieces<Item extends { readonly id: Id }> {
  readonly #branches = new Map<string, Bucket<Bucket<Item>>>();

  /** Adds an item, or replaces the one with its id. */
  set(item: Item): void {
    this.#leafOf(item.id).items.set(item.id, item);
  }

  delete(id: Id): void {
    this.#leafOf(id).items.delete(id);
  }

  /** The pieces of the branches. Only those whose items have changed are made anew. */
  pieces(show: (item: Item) => object): readonly Piece[] {
    const filled = ({ items }: Bucket<Item>): boolean => items.size > 0;
    return inOrder(this.#branches).flatMap((branch) => {
      if (branch.piece !== null) return branch.piece;
      const leaves = inOrder(branch.items).filter(filled)
        .map((leaf) => leaf.piece ??= makePiece(inOrder(leaf.items).map(show)));
      return leaves.length === 0 ? [] : branch.piece = makePiece([namePieces(leaves)], leaves);
    });
  }

  /** The leaf of an id, which is about to change. There are 32 branches, with 9 leaves each. */
  #leafOf(id: Id): Bucket<Item> {
    const branch = this.#branches.getOrInsertComputed(id.charAt(0), newBucket<Bucket<Item>>);
    const key = String.fromCharCode(id.charCodeAt(1) >> 2);
    const leaf = branch.items.getOrInsertComputed(key, newBucket<Item>);
    branch.piece = leaf.piece = null;
    return leaf;
  }
}

function newBucket<Item>(): Bucket<Item> {
  return { items: new Map(), piece: null };
}

function inOrder<Item>(items: ReadonlyMap<string, Item>): Item[] {
  return [...items].sort(([one], [other]) => one < other ? -1 : 1).map(([, item]) => item);
}
