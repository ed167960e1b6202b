import assert from "node:assert/strict";
import { formatConnections } from "./connection_text.ts";

const NOW = Temporal.ZonedDateTime.from("2024-01-04T21:00[UTC]");
const end = (name) => ({ kind: "workload", name, addresses: [] });
const row = {
  from: end("batch"),
  to: end("db"),
  protocol: "tcp",
  port: 5432,
  verdict: "allowed",
  connections: 3,
  lastSeen: "2024-01-04T20:37:00.000Z",
};

Deno.test("LAST SEEN is the minute that had the traffic", () => {
  assert.match(formatConnections([row], { since: "2024-01-04T20:00:00.000Z" }, NOW), / 20:36\b/);
});
