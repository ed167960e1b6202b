import assert from "node:assert/strict";
import type { Json } from "../../base/mod.ts";
import { TestClient } from "./testing/client.ts";

const DAY_MS = 86_400_000;
const shop = { name: "shop" };

const CASES: readonly (readonly [line: string, body: Json | undefined, detail: string])[] = [
  ["POST /v1/networks", {}, '"name" is missing'],
  ["POST /v1/networks", [], "The body must be an object"],
  ["POST /v1/networks", { ...shop, subnet: 7 }, '"subnet" must be text'],
  ["POST /v1/networks", { ...shop, subnet: "" }, '"subnet" must have at least 1 character'],
  ["POST /v1/networks", { ...shop, encrypted: "yes" }, '"encrypted" must be true or false'],
  ["POST /v1/networks", { ...shop, mtuBytes: "1500" }, '"mtuBytes" must be a number'],
  ["POST /v1/networks", { ...shop, mtuBytes: 1400.5 }, '"mtuBytes" must be a whole number'],
  ["POST /v1/networks", { ...shop, mtuBytes: 9 }, '"mtuBytes" must be at least 576'],
  [
    "POST /v1/networks",
    { ...shop, allowedNodes: "all" },
    '"allowedNodes" must be "any" or an object',
  ],
  ["POST /v1/networks", { ...shop, unguardedNodes: "host1" }, '"unguardedNodes" must be a list'],
  [
    "POST /v1/networks",
    { ...shop, labels: { "": "a" } },
    'A key of "labels" must have at least 1 character',
  ],
  [
    "POST /v1/networks",
    { ...shop, unguardedNodes: [""] },
    'Item 1 of "unguardedNodes": Specify a node by its ID or hostname',
  ],
  [
    "POST /v1/networks",
    { ...shop, rotationIntervalMs: 60 },
    '"rotationIntervalMs" must be at least 5 seconds (5000 ms)',
  ],
  ["POST /v1/endpoints", { endpoints: [] }, '"endpoints" must have at least 1 item'],
  ["POST /v1/tokens", { role: "boss" }, '"role" must be "manager" or "worker"'],
  [
    "POST /v1/tokens",
    { lifetimeMs: 3651 * DAY_MS },
    '"lifetimeMs" must be at most 10 years (315360000000 ms)',
  ],
  [
    "POST /v1/operators",
    { name: "alice", lifetimeMs: 9999 * DAY_MS },
    '"lifetimeMs" must be at most 10 years (315360000000 ms)',
  ],
  [
    "PATCH /v1/cluster",
    { settings: { epochLimitMs: 31 * DAY_MS } },
    '"epochLimitMs" must be at most 30 days (2592000000 ms)',
  ],
  ["GET /v1/events?after=now", undefined, '"after" must be a number'],
  ["GET /v1/nodes?limit=0", undefined, '"limit": The limit must be a whole number from 1 to 1000'],
];

for (const [line, body, detail] of CASES) {
  Deno.test(`${line} says: ${detail}`, async () => {
    const [method = "", path = ""] = line.split(" ");
    const { json } = await new TestClient().ask(method, path, body === undefined ? {} : { body });
    assert.equal(json.detail, detail);
  });
}
