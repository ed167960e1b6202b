import assert from "node:assert/strict";
import fc from "fast-check";
import {
  cutList,
  decodeUtf8,
  encodeBase32,
  encodeEdits,
  encodeMissing,
  encodeNews,
  encodeUtf8,
  makePiece,
  namePieces,
  type Piece,
  PieceReader,
  sha256,
} from "../mod.ts";

interface Item {
  readonly id: string;
  readonly text: string;
}

const itemOf = (number: number, text = "") => ({
  id: encodeBase32(sha256(encodeUtf8(`${number}`)).subarray(0, 16)),
  text,
});
const byId = (left: Item, right: Item) => left.id < right.id ? -1 : 1;
const cut = (items: readonly Item[]) => cutList(items, ({ id }) => id);

/** Sends a value with two lists in pieces, one within the other. */
class Sender {
  #top: Piece | null = null;

  /** @returns the value, and what to read it from: the bytes to send and the digest */
  say(
    items: readonly Item[],
    groups: number,
    encode = encodeNews,
  ): { value: unknown; news: [Uint8Array, string] } {
    const numbers = Array.from({ length: groups }, (_, number) => number);
    const pieces = numbers.map((number) => {
      const part = cut(items.slice(number));
      return makePiece([{ number, items: namePieces(part) }], part);
    });
    const top = makePiece([{ groups: namePieces(pieces) }], pieces);
    const news = encode(top, this.#top);
    this.#top = top;
    const value = { groups: numbers.map((number) => ({ number, items: items.slice(number) })) };
    return { value: [value], news: [news, top.digest] };
  }
}

const withEdits: typeof encodeNews = (top, before) =>
  before === null ? encodeNews(top, null) : encodeEdits(top, before);

Deno.test("a reader gets the value that was sent, whatever it has read before", () => {
  const step = fc.record({
    numbers: fc.uniqueArray(fc.nat(300), { maxLength: 200 }),
    text: fc.constantFrom("a", "b", ',,\t=1,2\n+ü😀"', "\ud800"),
    way: fc.constantFrom("whole", "edits", "new stream"),
    groups: fc.nat(3),
  });
  fc.assert(fc.property(fc.array(step, { maxLength: 6 }), (steps) => {
    const sender = new Sender();
    let reader = new PieceReader();
    for (const { numbers, text, groups, way } of steps) {
      // Some items change from time to time, the others never.
      const items = numbers.map((number) => itemOf(number, number % 7 === 0 ? text : "")).sort(
        byId,
      );
      if (way === "new stream") reader = reader.fork();
      const missing = (top: Piece) => encodeMissing(top, reader.names());
      const encode = { whole: encodeNews, edits: withEdits, "new stream": missing }[way];
      const { value, news } = sender.say(items, groups, encode);
      assert.deepEqual(reader.read(...news), value);
    }
  }));
});

Deno.test("of a thousand items an added one takes a piece or two, and an unchanged list takes none", () => {
  const items = Array.from({ length: 1000 }, (_, number) => itemOf(number)).sort(byId);
  const sender = new Sender();
  const [first] = sender.say(items, 1).news;
  const more = [...items, itemOf(1000)].sort(byId);
  const [second] = sender.say(more, 1).news;
  assert.ok(second.length < first.length / 5, `${second.length} bytes`);
  assert.equal(decodeUtf8(sender.say(more, 1).news[0]), "{}");
});

Deno.test("a list of five hundred items is cut into pieces of about 16", () => {
  const items = Array.from({ length: 500 }, (_, number) => itemOf(number)).sort(byId);
  const { length } = cut(items);
  assert.ok(length > 15 && length < 65, `${length} pieces`);
});

Deno.test("a piece that was never received cannot be read", () => {
  const items = Array.from({ length: 100 }, (_, number) => itemOf(number)).sort(byId);
  const sender = new Sender();
  sender.say(items, 1);
  const { news } = sender.say(items.slice(1), 1);
  assert.throws(() => new PieceReader().read(...news), /was never received/);
});

Deno.test("with edits an added or removed item takes a few hundred bytes, however long the list is", () => {
  let items = Array.from({ length: 5000 }, (_, number) => itemOf(number)).sort(byId);
  const sender = new Sender();
  sender.say(items, 1);
  let bytes = 0;
  for (let number = 5000; number < 5040; number++) {
    items = number % 2
      ? [...items, itemOf(number)].sort(byId)
      : items.toSpliced(number * 97 % 5000, 1);
    bytes += sender.say(items, 1, withEdits).news[0].length;
  }
  // It is an average: when two pieces become one, the items of the second are sent again.
  assert.ok(bytes / 40 < 400, `${bytes / 40} bytes`);
});

Deno.test("a new sender sends a reader only the pieces that it has not named", () => {
  const items = Array.from({ length: 1000 }, (_, number) => itemOf(number)).sort(byId);
  const reader = new PieceReader();
  const { news } = new Sender().say(items, 1);
  reader.read(...news);
  const missing = (top: Piece) => encodeMissing(top, reader.fork().names());
  assert.equal(decodeUtf8(new Sender().say(items, 1, missing).news[0]), "{}");
  const [{ length }] = new Sender().say(items.slice(1), 1, missing).news;
  assert.ok(length < news[0].length / 5, `${length} bytes`);
});

Deno.test("a piece that does not match its digest is not taken over to the next sender", () => {
  const { value, news: [news, digest] } = new Sender().say([itemOf(1, "true")], 1);
  const reader = new PieceReader();
  reader.read(encodeUtf8(decodeUtf8(news).replace("true", "false")), digest);
  const next = reader.fork();
  assert.equal(next.names(), "");
  assert.deepEqual(next.read(news, digest), value);
});
