import { type Bytes, encodeBase64url, encodeUtf8 } from "../bytes.ts";
import { sha256 } from "../digest.ts";
import { canonicalJson, type Json } from "../json.ts";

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

/** Length of a short name: 72 bits. If two are equal after all, the reader misses a piece, and begins anew. */
export const SHORT_NAME_LENGTH = 12;

/** Makes a piece of items. They must be JSON, which the type of an interface cannot express. */
export function makePiece(
  items: readonly (object | string)[],
  inner: readonly Piece[] = [],
): Piece {
  const json = encodeUtf8(canonicalJson(items as readonly Json[]));
  const digest = digestOfPiece(json);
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
  return cutIntoRuns(items, idOf).map((run) => makePiece(run));
}

/** The items of each piece of {@linkcode cutList}. */
export function cutIntoRuns<Item>(
  items: readonly Item[],
  idOf: (item: Item) => string,
): readonly (readonly Item[])[] {
  const runs: (readonly Item[])[] = [];
  let start = 0;
  for (const [place, item] of items.entries()) {
    if (!endsPiece(idOf(item)) && place + 1 < items.length) continue;
    runs.push(items.slice(start, place + 1));
    start = place + 1;
  }
  return runs;
}

/** Whether a list is cut after the item with this id. */
export function endsPiece(id: string): boolean {
  return CUT_CHARACTERS.includes(id[CUT_PLACE] ?? "");
}

/** The names that replace a list of these pieces in JSON. */
export function namePieces(pieces: readonly Piece[]): PieceNames {
  return { pieces: pieces.map(({ digest }) => digest) };
}

/** The digest of a piece with this JSON. */
export function digestOfPiece(json: Uint8Array): string {
  return encodeBase64url(sha256(json));
}

/** The beginning of a digest: enough to tell the pieces of two trees apart. */
export function shortNameOf(digest: string): string {
  return digest.slice(0, SHORT_NAME_LENGTH);
}
