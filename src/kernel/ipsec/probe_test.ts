import assert from "node:assert/strict";
import { probeEncryption } from "./probe.ts";

const hostWith = (blocks) => ({
  kernelRelease: () => "6.12.0",
  findModuleBlocks: () => blocks,
  createUnnamed() {
    throw new Error("Requested type not found");
  },
});

Deno.test("a blocked module is reported as blocked, and a missing one as missing", async () => {
  const source = "/etc/modprobe.d/dirtyfrag.conf";
  const blocked = await probeEncryption(hostWith([{ module: "esp4", source }]));
  assert.match(blocked, /esp4 is blocked by \/etc\/modprobe.d\/dirtyfrag.conf/);
  assert.match(blocked, /Update the kernel before you remove/);
  assert.doesNotMatch(blocked, /Install the modules/);
  assert.match(await probeEncryption(hostWith([])), /Install the modules xfrm_user, esp4, gcm/);
});

Deno.test("the reason fits into a node's facts, however many files block the modules", async () => {
  const blocks = new Array(40).fill({ module: "esp4", source: `/etc/${"x".repeat(250)}.conf` });
  assert((await probeEncryption(hostWith(blocks))).length <= 1024);
});
