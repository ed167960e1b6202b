import assert from "node:assert/strict";
import { cardRules } from "./rule_rows.ts";

Deno.test("a refused connection has the command that traces it, if a probe can be like it", () => {
  const kinds = [
    { from: "web", to: "db", protocol: "tcp", port: 5432 },
    { from: "host:host1", to: "db", protocol: "udp", port: 53 },
    { from: "fd00::2", to: "host:host2", protocol: "icmp", port: null },
    { from: "web", to: "db", protocol: "47", port: null },
    { from: "web", to: "db", protocol: "tcp", port: 0 },
  ];
  const counts = {
    refused: kinds.map((kind) => ({ ...kind, count: 1, command: null, advice: "" })),
  };
  const { refused } = cardRules({ name: "shop" }, { rules: { items: [] }, counts }, 1);
  assert.deepEqual(refused.items.map(({ trace }) => trace), [
    "agent trace web.shop db 5432",
    "agent trace host:host1.shop db 53/udp",
    "agent trace fd00::2 host:host2",
    undefined,
    undefined,
  ]);
});
