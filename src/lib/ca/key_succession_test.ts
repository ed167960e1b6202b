import assert from "node:assert/strict";
import { checkCsr, createKeyAndCsr, isLaterKey, signNextKey, withLink } from "./mod.ts";

function newKey() {
  const { privateKey, csr } = createKeyAndCsr();
  return { privateKey, hash: checkCsr(csr).spkiHash };
}

Deno.test("links lead from a key only to the keys that its holder has signed", () => {
  const [first, second, third, forger] = [newKey(), newKey(), newKey(), newKey()];
  const one = signNextKey(first.privateKey, second.hash);
  const two = signNextKey(second.privateKey, third.hash);
  assert(isLaterKey([one, two], first.hash, third.hash));
  assert(isLaterKey(["", "?.?.?", one, one, two], second.hash, third.hash));
  assert(!isLaterKey([one, two], third.hash, first.hash), "backwards");
  assert(!isLaterKey([two], first.hash, third.hash), "with a gap");
  const forgeries = [
    one.replace(second.hash, forger.hash),
    signNextKey(forger.privateKey, forger.hash),
    signNextKey(forger.privateKey, first.hash),
  ];
  for (const forged of forgeries) assert(!isLaterKey([one, forged], first.hash, forger.hash));
});

Deno.test("a repeated link takes one place, and is checked once", () => {
  const [first, second, third] = [newKey(), newKey(), newKey()];
  const one = signNextKey(first.privateKey, second.hash);
  const again = (links: readonly string[]) =>
    withLink(links, signNextKey(second.privateKey, third.hash));
  const links = again(again([one]));
  assert.equal(links.length, 2);
  assert(isLaterKey(links, first.hash, third.hash));
  // A check of this signature would fail.
  assert(isLaterKey([...links, one.slice(0, -8)], first.hash, third.hash));
});
