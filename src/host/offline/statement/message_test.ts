import assert from "node:assert/strict";
import { encodeBase64url, newId, SecretBytes } from "../../../base/mod.ts";
import { bootKeyPair } from "../../../lib/esp/mod.ts";
import { systemRandom } from "../../../lib/sys/mod.ts";
import { openPlaces, sealPlaces } from "./message.ts";

Deno.test("a statement carries all aliases", () => {
  const [one, other] = [0, 1].map(() => bootKeyPair(new SecretBytes(systemRandom.bytes(32))));
  const aliases = Array.from({ length: 32 }, (_, at) => `a${at}`);
  const places = {
    running: { [newId(systemRandom)]: { name: "web", aliases } },
    isWhole: true,
    unready: null,
  };
  const sealed = sealPlaces(places, one, encodeBase64url(other.publicKey), systemRandom);
  assert.deepEqual(openPlaces(sealed, other, encodeBase64url(one.publicKey)), places);
});
