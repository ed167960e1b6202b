/**
 * News bring a `PieceReader` to a new tree of pieces. Their first line is a JSON object of whole pieces, by digest. Each
 * further line has the short name of a piece that the reader has, and then an edit that makes a new piece from it.
 *
 * @module
 */
import { type Bytes, concatBytes, decodeUtf8, encodeUtf8 } from "../bytes.ts";
import { makeEdit } from "./edit.ts";
import { type Piece, SHORT_NAME_LENGTH, shortNameOf } from "./piece.ts";

/** Maximum number of earlier pieces against which a piece is kept encoded. Receivers that lag have different ones. */
const KEPT_BASES = 32;

/** A new piece as it is sent: whole, or as a line with an edit. */
type Sent = Piece | Bytes;

/** What was sent for a piece and all below it, by the digest of its base. Most receivers need the same. */
const encoded = new WeakMap<Piece, Map<string, readonly Sent[]>>();

/** News without edits, for a reader which has last read `before`. Readers of all releases understand them. */
export function encodeNews(top: Piece, before: Piece | null): Bytes {
  if (top.digest === before?.digest) return join([]);
  return join(newPieces([top], before === null ? [] : [before]));
}

/** News with edits, for a reader which has last read `before`. Their size is that of the change. */
export function encodeEdits(top: Piece, before: Piece): Bytes {
  return join(top.digest === before.digest ? [] : changesOf(top, before));
}

/** News for a reader that has named its pieces, by `PieceReader.names`. With a piece it has all below that. */
export function encodeMissing(top: Piece, names: string): Bytes {
  const known = new Set<string>();
  for (let at = 0; at < names.length; at += SHORT_NAME_LENGTH) {
    known.add(names.slice(at, at + SHORT_NAME_LENGTH));
  }
  const missing = (piece: Piece): readonly Piece[] =>
    known.has(shortNameOf(piece.digest)) ? [] : [piece, ...piece.inner.values().flatMap(missing)];
  return join(missing(top));
}

function join(sent: readonly Sent[]): Bytes {
  const members = sent.filter((one) => "json" in one).flatMap(({ digest, json }, place) => [
    encodeUtf8(`${place === 0 ? "" : ","}"${digest}":`),
    json,
  ]);
  const lines = sent.filter((one) => one instanceof Uint8Array);
  return concatBytes(encodeUtf8("{"), ...members, encodeUtf8("}"), ...lines);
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

/** A piece and the new ones below it, for a reader that has `base` and all below that. */
function changesOf(piece: Piece, base: Piece | null): readonly Sent[] {
  const sent = [base === null ? piece : editOf(piece, base)];
  const earlier = [...base?.inner.values() ?? []];
  const gone = earlier.filter(({ digest }) => !piece.inner.has(digest));
  // Both lists are in the same order. So a new piece most likely replaces the next one that is gone.
  let next = 0;
  for (const one of piece.inner.values()) {
    const atPlace = earlier[next];
    const kept = base?.inner.get(one.digest);
    if (kept !== undefined) {
      next = (kept === atPlace ? next : earlier.indexOf(kept)) + 1;
      continue;
    }
    const isGone = atPlace !== undefined && !piece.inner.has(atPlace.digest);
    // Otherwise a piece was cut in two, or has nothing to do with the earlier ones.
    const likely = isGone ? earlier[next++] : earlier[next - 1];
    sent.push(...sharedChangesOf(one, relativeOf(one, gone) ?? likely ?? null));
  }
  return sent;
}

function sharedChangesOf(piece: Piece, base: Piece | null): readonly Sent[] {
  const byBase = encoded.get(piece) ?? new Map<string, readonly Sent[]>();
  encoded.set(piece, byBase);
  const key = base?.digest ?? "";
  const sent = byBase.get(key) ?? changesOf(piece, base);
  if (byBase.size >= KEPT_BASES && !byBase.has(key)) byBase.clear();
  byBase.set(key, sent);
  return sent;
}

/** One that names some of the same pieces. With a wrong base, all of them would be sent again. */
function relativeOf({ inner }: Piece, others: readonly Piece[]): Piece | undefined {
  if (inner.size === 0) return undefined;
  return others.find((other) => other.inner.keys().some((digest) => inner.has(digest)));
}

function editOf(piece: Piece, base: Piece): Sent {
  const edit = makeEdit(decodeUtf8(base.json), decodeUtf8(piece.json));
  const line = encodeUtf8(`\n${shortNameOf(base.digest)}${edit}`);
  return line.length < piece.json.length + piece.digest.length ? line : piece;
}
