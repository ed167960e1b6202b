import assert from "node:assert/strict";
import { proxyVariableIn, readUnanswered } from "./client_signs.ts";

Deno.test("a proxy variable counts unless no_proxy covers the target, and only its name is told", () => {
  const proxy = "HTTP_PROXY=http://user:secret@proxy:3128";
  for (
    const [target, exempt, found] of [
      ["web", "", "HTTP_PROXY"],
      ["web", "localhost, web", null],
      ["web.shop", ".shop", null],
      ["web.shop", "hop", "HTTP_PROXY"],
      ["web", "web:80", null],
      ["10.64.0.3", "10.64.0.0/16", null],
      ["web", "10.64.0.0/16", "HTTP_PROXY"],
      ["web", "*", null],
    ]
  ) assert.equal(proxyVariableIn([proxy, `no_proxy=${exempt}`], target), found, exempt);
  assert.equal(proxyVariableIn(["http_proxy=", "PATH=/bin"], "web"), null);
});

Deno.test("an address is unanswered when its SYN was repeated, or its neighbour is missing", () => {
  const files = {
    tcp: `   0: 0300400A:9C40 0200400A:0050 02 00000001:00000000 01:000000C8 00000002     0
   1: 0300400A:9C41 0500400A:0050 02 00000001:00000000 01:00000064 00000000     0
   2: 0300400A:9C42 0600400A:0050 01 00000000:00000000 00:00000000 00000003     0`,
    arp: `10.64.0.7        0x1         0x0         00:00:00:00:00:00     *        eth0
10.64.0.8        0x1         0x2         02:00:00:00:00:08     *        eth0`,
  };
  assert.deepEqual(readUnanswered((name) => files[name], 80), ["10.64.0.2", "10.64.0.7"]);
});
