import assert from "node:assert/strict";
import { parseResolvConf, type ResolverSettings } from "./resolver_settings.ts";

const DEFAULTS: ResolverSettings = { servers: ["127.0.0.1"], search: [], options: [] };

const CASES: readonly (readonly [string, Partial<ResolverSettings>])[] = [
  ["", {}],
  ["# nameserver 192.0.2.1\n; search a.example\nnameserver\nnameserver dns.example", {}],
  ["nameserver 0.0.0.0\nnameserver ::", { servers: ["127.0.0.1", "::1"] }],
  ["nameserver\t192.0.2.1 # office\r\nnameserver fe80::53%eth0", {
    servers: ["192.0.2.1", "fe80::53%eth0"],
  }],
  ["search Corp.Example. b.example\r\n", { search: ["corp.example", "b.example"] }],
  ["search a.example\ndomain b.example", { search: ["b.example"] }],
  ["options edns0 trust-ad\noptions ndots:2\nsearch .", {
    options: ["edns0", "trust-ad", "ndots:2"],
  }],
];

for (const [text, expected] of CASES) {
  Deno.test(`resolv.conf: ${JSON.stringify(text)}`, () => {
    assert.deepEqual(parseResolvConf(text, "host1"), { ...DEFAULTS, ...expected });
  });
}

Deno.test("without a search list, the domain of the host's name is searched", () => {
  assert.deepEqual(parseResolvConf("", "host1.corp.example").search, ["corp.example"]);
  assert.deepEqual(parseResolvConf("search .", "host1.corp.example").search, []);
});
