import assert from "node:assert/strict";
import { ACCESS, device } from "../../health/testing/devices.ts";
import { summarize } from "./summarize.ts";
import { crowd } from "./testing/sight.ts";

const items = Array.from({ length: 1000 }, (_, n) => device(`laptop${n}`))
  .with(700, device("zoe", { state: "expired" }));
const sight = { ...crowd(3, 2), devices: [{ access: { ...ACCESS, deviceCount: 1000 }, items }] };

const linesFor = (search) =>
  summarize(sight, search).networks.items.flatMap(({ remarks }) => remarks)
    .map(({ text }) => text).filter((text) => /device/i.test(text));

Deno.test("a card lists a few devices, starting with those that need attention", () => {
  const [tunnel, first, ...rest] = linesFor("");
  assert.equal(tunnel, "1,000 devices via gate, at vpn.example.com port 51820/udp");
  assert.equal(first, "Device zoe (support) at 10.63.1.1: expired");
  assert.deepEqual(rest.slice(2), ["997 more: agent device ls pos"]);
});

Deno.test("a search finds a device that the card leaves out", () => {
  assert.match(linesFor("laptop999").slice(1).join("\n"), /^Device laptop999 .*expires on [\d-]+$/);
});
