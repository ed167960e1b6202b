import assert from "node:assert/strict";
import { decodeHex, encodeHex, SecretBytes } from "../../../src/base/mod.ts";
import { advanceLoanSecret, agreeKey, beginLoanChain, bootKeyPair, contextDigest, deriveLoanSecret, deriveSaKey, keyContext, maskSecret } from "../../../src/lib/esp/mod.ts";

/** The blocks of vectors.txt: a name and a value a line. */
function readVectors(): Map<string, string>[] {
  const text = Deno.readTextFileSync(new URL("./vectors.txt", import.meta.url));
  return text.split("\n\n").map((block) =>
    new Map(
      block.split("\n").filter((line) => /^[a-z]/.test(line)).map((line) => {
        const space = line.indexOf(" ");
        return [line.slice(0, space), line.slice(space + 1)];
      }),
    )
  ).filter((vector) => vector.size > 0);
}

const vectors = readVectors().filter((block) => block.has("vector"));
const chains = readVectors().filter((block) => block.has("chain"));

for (const vector of vectors) {
  const get = (name: string): string => {
    const value = vector.get(name);
    assert.ok(value !== undefined, `no ${name} in ${vector.get("vector")}`);
    return value;
  };
  const secret = (name: string) => new SecretBytes(decodeHex(get(name)));

  Deno.test(`golden: openssl derives the same key and loan masks, ${get("vector")}`, () => {
    const sender = bootKeyPair(secret("sender-private"));
    const receiver = bootKeyPair(secret("receiver-private"));
    assert.equal(encodeHex(sender.publicKey), get("sender-public"));
    assert.equal(encodeHex(receiver.publicKey), get("receiver-public"));
    const agreed = agreeKey(sender, receiver.publicKey);
    assert.equal(encodeHex(agreed.reveal()), get("agreed"));
    assert.ok(agreed.equals(agreeKey(receiver, sender.publicKey)));
    const context = keyContext({
      clusterId: get("cluster"),
      incarnation: get("incarnation"),
      networkId: get("network"),
      epoch: Number(get("epoch")),
      sender: { id: get("sender"), bootPublicKey: sender.publicKey },
      receiver: { id: get("receiver"), bootPublicKey: receiver.publicKey },
      side: get("vector") === "far" ? "far" : "near",
    });
    assert.equal(encodeHex(context.salt), get("salt"));
    assert.equal(encodeHex(context.info), get("info"));
    assert.equal(contextDigest(context), get("context"));
    const key = deriveSaKey(secret("secret"), agreed, context);
    assert.equal(encodeHex(key.reveal()), get("key"));
    const loanSecret = new SecretBytes(deriveLoanSecret(decodeHex(get("loan-seed")), context.salt));
    assert.equal(encodeHex(loanSecret.reveal()), get("loan-secret"));
    const maskOf = (keys) => encodeHex(maskSecret(new Uint8Array(32), keys, context));
    assert.equal(maskOf({ agreed, loanSecret }), get("hybrid-mask"));
    assert.equal(maskOf({ agreed, loanSecret: null }), get("classical-mask"));
  });
}

Deno.test("golden: each part of the context changes the key", () => {
  assert.ok(vectors.length >= 14);
  assert.equal(new Set(vectors.map((vector) => vector.get("key"))).size, vectors.length);
});

Deno.test("golden: openssl derives the same loan chains", () => {
  assert.equal(chains.length, 3);
  for (const chain of chains) {
    const { first, nextSeed } = beginLoanChain(decodeHex(chain.get("seed")));
    assert.equal(encodeHex(nextSeed), chain.get("next-seed"));
    for (const steps of [0, 1, 2, 7, 100]) {
      assert.equal(encodeHex(advanceLoanSecret(first, steps)), chain.get(`after-${steps}`));
    }
    assert.equal(encodeHex(advanceLoanSecret(decodeHex(chain.get("after-7")), 93)), chain.get("after-100"));
    assert.throws(() => advanceLoanSecret(first, -1), RangeError);
  }
});
