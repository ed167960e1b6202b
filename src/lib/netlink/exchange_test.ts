import assert from "node:assert/strict";
import fc from "fast-check";
import { type Exchange, type Exchanges, OpenExchanges } from "./exchange.ts";
import { nextSequence } from "./message.ts";

function batch(first: number, length: number): Exchanges {
  const open = (sequence: number): Exchange => ({
    request: { describe: () => `do ${sequence}`, type: 16, flags: 5, payload: new Uint8Array() },
    sequence,
    replies: [],
    ack: null,
    interrupted: false,
    reading: null,
    isDecoded: true,
  });
  const exchanges: [Exchange, ...Exchange[]] = [open(first)];
  let sequence = first;
  while (exchanges.length < length) {
    sequence = nextSequence(sequence);
    exchanges.push(open(sequence));
  }
  return exchanges;
}

Deno.test("an exchange is found by its number as long as it is open, also where numbers begin anew", () => {
  const firsts = fc.oneof(
    fc.integer({ min: 1, max: 10_000 }),
    fc.integer({ min: 0xffffffff - 50, max: 0xffffffff }),
  );
  const lengths = fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1, maxLength: 5 });
  fc.assert(fc.property(firsts, lengths, fc.nat(4), (first, lengths, ended) => {
    const open = new OpenExchanges();
    const batches: Exchanges[] = [];
    let next = first;
    for (const length of lengths) {
      const exchanges = batch(next, length);
      open.add(exchanges);
      batches.push(exchanges);
      next = nextSequence(exchanges.at(-1)?.sequence ?? 0);
    }
    const over = batches[ended % batches.length];
    assert(over !== undefined);
    open.remove(over);
    const seen: Exchange[] = [];
    open.forEach((exchange) => seen.push(exchange));
    assert.deepEqual(seen, batches.filter((exchanges) => exchanges !== over).flat());
    for (const exchanges of batches) {
      for (const exchange of exchanges) {
        assert.equal(open.find(exchange.sequence), exchanges === over ? undefined : exchange);
      }
    }
    for (const nobodys of [0, next]) assert.equal(open.find(nobodys), undefined);
  }));
});
