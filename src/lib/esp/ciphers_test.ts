import assert from "node:assert/strict";
import { SecretBytes } from "../../base/mod.ts";
import { cipherOfPair, withStance } from "./ciphers.ts";
import { contextOf, deriveSaKey } from "./key_schedule.ts";

const since = (from, stance) => [{ from, stance }];

Deno.test("a pair has ChaCha20 only if one host wants it and both have it in that epoch", () => {
  const stances = [
    undefined,
    since(1, "none"),
    since(1, "able"),
    since(1, "wanted"),
    since(6, "wanted"),
  ];
  const table = stances.map((one) =>
    stances.map((other) => cipherOfPair(one, other, 5) === "aes-gcm" ? "." : "C").join("")
  );
  assert.deepEqual(table, [".....", ".....", "...C.", "..CC.", "....."]);
});

Deno.test("a new stance leaves each live epoch as it was, and at most one stance stays for each", () => {
  const wanting = since(1, "wanted");
  let stances;
  const begun = new Map();
  for (let epoch = 1; epoch <= 60; epoch++) {
    // A host that is away keeps the second epoch alive.
    const live = [epoch - 1, 2].filter((one) => one > 0 && one < epoch);
    const stance = ["none", "able", "able", "wanted", "none"][epoch % 5];
    stances = withStance(stances, { from: epoch, stance }, live);
    begun.set(epoch, stance === "none" ? "aes-gcm" : "chacha20-poly1305");
    for (const one of [epoch, ...live]) {
      assert.equal(cipherOfPair(stances, wanting, one), begun.get(one));
    }
    assert(stances.length <= 3);
  }
});

Deno.test("stances that do not change stay the same object, and none at all is absent", () => {
  const able = since(1, "able");
  assert.equal(withStance(able, { from: 9, stance: "able" }, [8]), able);
  assert.equal(withStance(undefined, { from: 9, stance: "none" }, [8]), undefined);
  const ending = withStance(able, { from: 9, stance: "none" }, [8]);
  assert.equal(withStance(ending, { from: 10, stance: "none" }, [9]), undefined);
});

Deno.test("no key serves two ciphers, in a site or between sites", () => {
  const [salt, party] = [new Uint8Array(48), new Uint8Array(48)];
  const secret = new SecretBytes(new Uint8Array(32).fill(1));
  const keys = ["aes-gcm", "chacha20-poly1305"].flatMap((cipher) =>
    ["near", "far"].map((side) =>
      deriveSaKey(secret, secret, contextOf(salt, 1, party, party, side, cipher)).reveal().join()
    )
  );
  assert.equal(new Set(keys).size, 4);
});
