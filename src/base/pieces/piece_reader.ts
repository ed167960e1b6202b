import { decodeUtf8, encodeUtf8 } from "../bytes.ts";
import { isSameJson } from "../json.ts";
import { joinLists } from "../ordered.ts";
import { applyEdit } from "./edit.ts";
import { digestOfPiece, type PieceNames, SHORT_NAME_LENGTH, shortNameOf } from "./piece.ts";

/** Maximum number of pieces that a reader names: they must fit into a header. That covers lists of 9,000 items. */
const MAX_NAMES = 600;

/** A piece whose lists are whole again. */
interface ReadPiece {
  /** As it was sent, with names in the place of lists. It shares everything else with `items`. */
  readonly sent: readonly unknown[];
  readonly items: readonly unknown[];
  /** Digests of the pieces that it names. */
  readonly parts: readonly string[];
  /** The lists that these make, by their names. A later piece with the same names gets the same list. */
  readonly lists: readonly (readonly [names: string, list: readonly unknown[]])[];
}

/** Pieces whose digests have been checked. */
const genuine = new WeakSet<ReadPiece>();

/** Restores lists from news. A list or an item that has not changed usually stays the same object. */
export class PieceReader {
  /** All pieces of the last tree, by digest. */
  #known: ReadonlyMap<string, ReadPiece> = new Map();
  #top: string | null = null;

  /**
   * A reader for a different sender, which begins with the pieces of this one. It begins with none if a piece does not
   * match its digest: what a false sender has said must not outlast it.
   */
  fork(): PieceReader {
    const reader = new PieceReader();
    for (const [digest, piece] of this.#known) {
      if (!genuine.has(piece) && digestOfText(textOf(piece)) !== digest) return reader;
      genuine.add(piece);
    }
    reader.#known = this.#known;
    reader.#top = this.#top;
    return reader;
  }

  /** The short names of its pieces, one after the other and from the top down, for `encodeMissing`. */
  names(): string {
    const digests = new Set(this.#top === null ? [] : [this.#top]);
    // The loop also reaches those that it adds.
    for (const digest of digests) {
      for (const part of this.#known.get(digest)?.parts ?? []) digests.add(part);
    }
    return [...digests].slice(0, MAX_NAMES).map(shortNameOf).join("");
  }

  /**
   * The items of the top piece, with lists as they were before they were cut. Null: the news are not of it, as
   * those of a sender with a different format.
   *
   * @throws {SyntaxError} when the news are not JSON
   * @throws {TypeError} when a piece was never received
   */
  read(news: Uint8Array, digest: string): readonly unknown[] | null {
    const [whole = "", ...lines] = decodeUtf8(news).split("\n");
    const fresh: Record<string, readonly unknown[]> = JSON.parse(whole);
    for (const [text, base] of this.#edited(lines)) {
      fresh[digestOfText(text)] = withItemsOf(base, JSON.parse(text));
    }
    if (fresh[digest] === undefined && !this.#known.has(digest)) return null;
    const used = new Map<string, ReadPiece>();
    const lists = new Map<string, readonly unknown[]>();
    for (const piece of this.#known.values()) {
      for (const [names, list] of piece.lists) lists.set(names, list);
    }
    const itemsOf = (name: string): readonly unknown[] => {
      const known = this.#known.get(name);
      known?.parts.forEach(itemsOf);
      const piece = known ?? readPiece(name, fresh[name], itemsOf, lists);
      used.set(name, piece);
      return piece.items;
    };
    const items = itemsOf(digest);
    this.#known = used;
    this.#top = digest;
    return items;
  }

  /** The JSON of the pieces that these lines make, each with its base. */
  #edited(lines: readonly string[]): readonly (readonly [string, ReadPiece])[] {
    if (lines.length === 0) return [];
    const bases = new Map(this.#known.entries().map(([name, piece]) => [shortNameOf(name), piece]));
    return lines.map((line) => {
      const name = line.slice(0, SHORT_NAME_LENGTH);
      const base = bases.get(name);
      if (base === undefined) throw new TypeError(`The piece ${name} was never received`);
      return [applyEdit(textOf(base), line.slice(SHORT_NAME_LENGTH)), base];
    });
  }
}

/** The JSON that the piece was read from: parsing has kept the order of its members. */
function textOf({ sent }: ReadPiece): string {
  return JSON.stringify(sent);
}

/** These items, with the base's own objects for those that it has, too. */
function withItemsOf({ sent }: ReadPiece, items: readonly unknown[]): readonly unknown[] {
  let next = 0;
  return items.map((item) => {
    const at = sent.findIndex((one, place) => place >= next && isSameJson(one, item));
    if (at >= 0) next = at + 1;
    return at < 0 ? item : sent[at];
  });
}

function digestOfText(text: string): string {
  return digestOfPiece(encodeUtf8(text));
}

function readPiece(
  name: string,
  sent: readonly unknown[] | undefined,
  itemsOf: (name: string) => readonly unknown[],
  known: ReadonlyMap<string, readonly unknown[]>,
): ReadPiece {
  if (sent === undefined) throw new TypeError(`The piece ${name} was never received`);
  const parts: string[] = [];
  const lists: [string, readonly unknown[]][] = [];
  const restore = (value: unknown): unknown => {
    if (value === null || typeof value !== "object") return value;
    if (isNames(value)) {
      parts.push(...value.pieces);
      const [names, runs] = [value.pieces.join(), value.pieces.map(itemsOf)];
      const list = known.get(names) ?? joinLists([[], ...runs]);
      lists.push([names, list]);
      return list;
    }
    // What has no names in it is not copied.
    let copy: object | null = null;
    for (const key in value) {
      const member: unknown = Reflect.get(value, key);
      const restored = restore(member);
      if (restored === member) continue;
      copy ??= Array.isArray(value) ? [...value] : { ...value };
      Reflect.set(copy, key, restored);
    }
    return copy ?? value;
  };
  return { sent, items: sent.map(restore), parts, lists };
}

function isNames(value: object): value is PieceNames {
  return "pieces" in value && Array.isArray(value.pieces);
}
