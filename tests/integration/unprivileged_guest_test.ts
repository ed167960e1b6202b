// needs: root by-name
// uses: guest
import assert from "node:assert/strict";
import { demoUnder, WITHOUT_CAPABILITIES, WITHOUT_NAMESPACES } from "./unprivileged.ts";

const ENCRYPTED = /"encrypted":true[^]*ok +the message left as ESP\n +ok +no other packet/;

Deno.test("where no namespace can be made, the demo runs in the guest, and encrypts", async () => {
  assert.match(await demoUnder(WITHOUT_NAMESPACES), ENCRYPTED);
});

Deno.test("in a user namespace of a kernel with ESP, the demo encrypts and captures", async () => {
  const guest = ["scripts/lab", "--kernel", "guest", "--"];
  assert.match(await demoUnder([...guest, ...WITHOUT_CAPABILITIES]), ENCRYPTED);
});
