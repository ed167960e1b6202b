import assert from "node:assert/strict";
import { followRedirects } from "./redirects.ts";

async function askedOn(redirects, options = {}) {
  const asked = [];
  const ask = (address) => (asked.push(address), Promise.resolve(redirects[address] ?? null));
  await followRedirects("a", { ask, redirectIn: (answer) => answer, ...options });
  return asked.join("");
}

Deno.test("redirects are followed to the leader, and a circle of them ends", async () => {
  assert.equal(await askedOn({}), "a");
  assert.equal(await askedOn({ a: "b", b: "c" }), "abc");
  assert.equal(await askedOn({ a: "b", b: "a" }), "abab");
  assert.equal(await askedOn({ a: "b", b: "a" }, { maxRedirects: 1 }), "ab");
});
