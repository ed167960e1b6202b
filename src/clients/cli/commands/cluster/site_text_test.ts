import assert from "node:assert/strict";
import { formatWaitingHosts } from "./site_text.ts";

Deno.test("the advice on a shared key holds for any state directory", () => {
  const host = {
    site: "shop",
    fingerprint: "abcd",
    hostname: "box",
    publicAddress: "192.0.2.1",
    since: "today",
    equalClaims: [],
    isKeyShared: true,
  };
  assert.match(formatWaitingHosts([host]), /delete waiting.json from the state directory/);
});
