import assert from "node:assert/strict";
import { compileFilter, FilterError, mergeGaps, rowOf, RowTotals } from "./mod.ts";

const ENDS = {
  web: { kind: "workload", ip: "10.64.0.2", name: "web-1", aliases: ["web"] },
  either: { kind: "workload", ip: "10.64.0.7", candidates: ["backup", "report"] },
  host: { kind: "host", ip: "10.64.0.4", name: "host:edge1" },
  alice: { kind: "device", ip: "10.65.0.2", name: "device:alice", aliases: ["device:staff"] },
  api: { kind: "outside", ip: "2001:db8::1", name: "api.example.com" },
  flood: { kind: "outside" },
};
const kind = (more) => ({
  from: ENDS.web,
  to: ENDS.web,
  protocol: "tcp",
  port: 443,
  verdict: "allowed",
  ...more,
});

Deno.test("an end is selected in the spellings of rules, and in the obvious others", () => {
  for (
    const [text, expected] of Object.entries({
      " WEB ": "web",
      "web-1.shop": "web",
      "report": "either",
      "10.64.0.4": "host",
      "10.64.0.0/24": "web either host",
      "host:Edge1.example.com": "host",
      "device:staff": "alice",
      "device:any": "alice",
      "outside": "api flood",
      "outside:2001:db8::/32": "api",
      "2001:DB8:0::1": "api",
      "api.example.com": "api",
      "*.example.com": "api",
      "we": "",
    })
  ) {
    const selects = compileFilter({ to: text }, "shop");
    assert.equal(
      Object.keys(ENDS).filter((name) => selects(kind({ to: ENDS[name] }))).join(" "),
      expected,
      text,
    );
  }
});

Deno.test("a workload's IPv4 address also selects its IPv6 connections", () => {
  const subnets = { subnet: "10.64.0.0/24", subnet6: "fd00::/64" };
  const selects = compileFilter({ to: "10.64.0.2" }, "shop", undefined, undefined, subnets);
  const found = ["10.64.0.2", "fd00::2", "fd00::3", "fd01::2"]
    .filter((ip) => selects(kind({ to: { kind: "workload", ip } })));
  assert.deepEqual(found, ["10.64.0.2", "fd00::2"]);
});

Deno.test("a port can be a range, a list or a protocol", () => {
  const selects = (port) => compileFilter({ port }, "shop")(kind());
  assert.deepEqual(
    ["443", "443/TCP", "400-500", "80,443", "tcp"].filter((one) => !selects(one)),
    [],
  );
  assert.deepEqual(["44", "443/udp", "icmp"].filter(selects), []);
});

Deno.test("a filter that cannot be read names its field", () => {
  for (
    const query of [{ to: "db:5432" }, { from: "10.64.0" }, { from: "web*" }, { port: "0" }, {
      port: "https",
    }, { port: "9-8" }]
  ) {
    assert.throws(
      () => compileFilter(query, "shop"),
      (error) => error instanceof FilterError && error.field in query,
    );
  }
});

Deno.test("a name is one row at all its addresses, and an outside name is no workload", () => {
  const totals = new RowTotals();
  const add = (from, sentBytes) => totals.add(rowOf(kind({ from }), { connections: 1, sentBytes }));
  for (let at = 0; at < 20; at++) add({ ...ENDS.web, ip: `10.64.0.${at}` }, 1);
  add({ ...ENDS.web, kind: "outside" }, 100);
  const { rows } = totals.largest(5);
  assert.deepEqual(rows.map(({ connections, from }) => [connections, from.addresses.length]), [[
    1,
    1,
  ], [20, 8]]);
  assert.equal(totals.largest(1).truncated, true);
});

Deno.test("gaps that touch become one, and too many become one for each reason", () => {
  const gaps = [["1", "2"], ["2", "3"], ["5", "6"]].map(([from, to]) => ({
    reason: "set-full",
    from,
    to,
  }));
  assert.deepEqual(mergeGaps(gaps, 2).map(({ from, to }) => from + to), ["13", "56"]);
  assert.deepEqual(mergeGaps(gaps, 1).map(({ from, to }) => from + to), ["16"]);
});
