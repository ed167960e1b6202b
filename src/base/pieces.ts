import { type Bytes, concatBytes, decodeUtf8, encodeBase64url, encodeUtf8 } from "./bytes.ts";
import { sha256 } from "./digest.ts";
import { canonicalJson, type Json } from "./json.ts";

/**
 * A part of a list, named by its digest. Its items may have lists in pieces themselves, so a piece is the top
 * of a Merkle tree. Its digest shows whether anything below it has changed, and a receiver that has an
 * earlier tree is sent only the changed pieces.
 */
export interface Piece {
  /** SHA-256 of its JSON, base64url. */
  readonly digest: string;
  /** Its items as a JSON array. */
  readonly json: Bytes;
  /** The pieces that its items name, by digest. */
  readonly inner: ReadonlyMap<string, Piece>;
}

/** Takes the place of a list in pieces in JSON. No other object may have a member `pieces`. */
export type PieceNames = { readonly pieces: readonly string[] };

/**
 * A list is cut after each item whose id has one of `CUT_CHARACTERS` at `CUT_PLACE`: one item in 16. It is a
 * late place, because ids are ordered by their first characters. Larger pieces would send more unchanged
 * items, smaller ones more names.
 */
const CUT_PLACE = 12;
const CUT_CHARACTERS = "ab";

/** Makes a piece of items. They must be JSON, which the type of an interface cannot express. */
export function makePiece(
  items: readonly (object | string)[],
  inner: readonly Piece[] = [],
): Piece {
  const json = encodeUtf8(canonicalJson(items as readonly Json[]));
  const digest = encodeBase64url(sha256(json));
  return { digest, json, inner: new Map(inner.map((piece) => [piece.digest, piece])) };
}

/**
 * Cuts an ordered list into pieces of about 16 items. The cuts depend only on the items' ids (content-defined
 * chunking, as in LBFS, Muthitacharoen 2001, section 3.1). So an added or removed item changes only one or
 * two pieces, and equal lists are cut at the same places, whatever their history.
 */
export function cutList<Item extends object>(
  items: readonly Item[],
  idOf: (item: Item) => string,
): readonly Piece[] {
  const pieces: Piece[] = [];
  let start = 0;
  for (const [place, item] of items.entries()) {
    const isLast = CUT_CHARACTERS.includes(idOf(item)[CUT_PLACE] ?? "");
    if (!isLast && place + 1 < items.length) continue;
    pieces.push(makePiece(items.slice(start, place + 1)));
    start = place + 1;
  }
  return pieces;
}

/** The names that replace a list of these pieces in JSON. */
export function namePieces(pieces: readonly Piece[]): PieceNames {
  return { pieces: pieces.map(({ digest }) => digest) };
}

/** Encodes the pieces of a tree that are new for a {@linkcode PieceReader} which has last read `before`. */
export function encodeNews(top: Piece, before: Piece | null): Bytes {
  const news = top.digest === before?.digest
    ? []
    : newPieces([top], before === null ? [] : [before]);
  const members = news.flatMap(({ digest, json }, place) => [
    encodeUtf8(`${place === 0 ? "" : ","}"${digest}":`),
    json,
  ]);
  return concatBytes(encodeUtf8("{"), ...members, encodeUtf8("}"));
}

/** All new pieces: these, and those below them that are not below one of the pieces that they replace. */
function newPieces(news: readonly Piece[], replaced: readonly Piece[]): readonly Piece[] {
  if (news.length === 0) return [];
  return [...news, ...newPieces(innerOf(news, replaced), innerOf(replaced, news))];
}

function innerOf(pieces: readonly Piece[], others: readonly Piece[]): readonly Piece[] {
  return pieces.flatMap(({ inner }) => [...inner.values()])
    .filter(({ digest }) => !others.some(({ inner }) => inner.has(digest)));
}

/** Restores lists from the output of {@linkcode encodeNews}. */
export class PieceReader {
  /** All pieces of the last tree, by digest. */
  #known: ReadonlyMap<string, ReadPiece> = new Map();

  /**
   * The items of the top piece, with lists as they were before they were cut. Null: the news are not of it, as
   * those of a sender with a different format.
   *
   * @throws {SyntaxError} when the news are not JSON
   * @throws {TypeError} when a piece was never received
   */
  read(news: Uint8Array, digest: string): readonly unknown[] | null {
    const fresh: Readonly<Record<string, readonly unknown[]>> = JSON.parse(decodeUtf8(news));
    if (fresh[digest] === undefined && !this.#known.has(digest)) return null;
    const used = new Map<string, ReadPiece>();
    const itemsOf = (name: string): readonly unknown[] => {
      const known = this.#known.get(name);
      known?.parts.forEach(itemsOf);
      const piece = known ?? readPiece(name, fresh[name], itemsOf);
      used.set(name, piece);
      return piece.items;
    };
    const items = itemsOf(digest);
    this.#known = used;
    return items;
  }
}

/** A piece whose lists are whole again. */
interface ReadPiece {
  readonly items: readonly unknown[];
  /** Digests of the pieces that it names. */
  readonly parts: readonly string[];
}

function readPiece(
  name: string,
  sent: readonly unknown[] | undefined,
  itemsOf: (name: string) => readonly unknown[],
): ReadPiece {
  if (sent === undefined) throw new TypeError(`The piece ${name} was never received`);
  const parts: string[] = [];
  const restore = (value: unknown): unknown => {
    if (value === null || typeof value !== "object") return value;
    if (Array.isArray(value)) return value.map(restore);
    if (isNames(value)) {
      parts.push(...value.pieces);
      return value.pieces.flatMap(itemsOf);
    }
    const copy: Record<string, unknown> = { ...value };
    for (const key in copy) copy[key] = restore(copy[key]);
    return copy;
  };
  return { items: sent.map(restore), parts };
}

function isNames(value: object): value is PieceNames {
  return "pieces" in value && Array.isArray(value.pieces);
}
