import assert from "node:assert/strict";
import type { Json, Principal } from "../../../base/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import { type Answered, TestClient } from "../testing/client.ts";
import { refusal } from "../testing/control.ts";

type Request = readonly [method: string, path: string, body?: Json, as?: Principal];

const SHOP = "/v1/networks/shop";
const HOST2 = "/v1/nodes/host2";

async function cluster(level: number = Level.edge): Promise<TestClient> {
  const client = new TestClient();
  if (level === Level.edge) client.control.upgradeAll();
  else client.control.raiseTo(level);
  await client.ask("POST", "/v1/networks", { body: { name: "shop", labels: { old: "1" } } });
  return client;
}

function operatorOf({ control }: TestClient): Principal {
  return { kind: "operator", role: "operator", id: control.newId() };
}

/** Sends a request, and lets `overtake` run after the leader has made its command and before it writes it. */
async function overtaken(
  client: TestClient,
  [method, path, body, as]: Request,
  overtake: Request | (() => Promise<unknown>),
): Promise<Answered> {
  const { control } = client;
  const write = control.write;
  control.write = async (request) => {
    control.write = write;
    if (typeof overtake === "function") await overtake();
    else {
      const answer = await client.ask(overtake[0], overtake[1], { body: overtake[2] });
      assert.equal(answer.status, 200, answer.text);
    }
    return await control.write(request);
  };
  return await client.ask(method, path, { body, ...(as && { as }) });
}

/** Two patches, and the fields that the object has after both. */
const PAIRS: readonly (readonly [path: string, Json, Json, expected: object])[] = [
  [SHOP, { labels: { a: "1", old: null } }, { labels: { b: "2" } }, { labels: { a: "1", b: "2" } }],
  [SHOP, { mtuBytes: 1300 }, { labels: null }, { mtuBytes: 1300, labels: {} }],
  [SHOP, { allowedNodes: { labels: { a: "1" } } }, { allowedNodes: { labels: { b: "2" } } }, {
    allowedNodes: { ids: [], labels: { a: "1", b: "2" } },
  }],
  [SHOP, { multicast: {} }, { multicast: { packetsPerSecond: 50 } }, {
    multicast: { packetsPerSecond: 50 },
  }],
  [HOST2, { labels: { a: "1" } }, { labels: { b: "2" } }, { labels: { a: "1", b: "2" } }],
  [HOST2, { labels: { a: "1" } }, { role: "manager" }, { labels: { a: "1" }, role: "manager" }],
  [HOST2, { site: "far", newSite: true }, { labels: { a: "1" } }, {
    site: "far",
    labels: { a: "1" },
  }],
  [HOST2, { publicAddresses: ["a.example:1"] }, { relay: true }, {
    publicAddresses: ["a.example:1"],
    relay: true,
  }],
];

for (const [path, one, other, expected] of PAIRS) {
  Deno.test(`${path}: ${JSON.stringify([one, other])} both hold, in either order`, async () => {
    for (const [first, second] of [[one, other], [other, one]] as const) {
      const client = await cluster();
      const answer = await overtaken(client, ["PATCH", path, first], ["PATCH", path, second]);
      assert.equal(answer.status, 200, answer.text);
      assert.deepEqual({ ...answer.json, ...expected }, answer.json);
    }
  });
}

Deno.test("the name and the aliases of an endpoint change at the same time", async () => {
  for (const [level, status] of [[Level.edge, 200], [Level.rules, 412]] as const) {
    const client = await cluster(level);
    const made = await client.ask("POST", `${SHOP}/endpoints`, { body: { name: "web" } });
    const path = `/v1/endpoints/${made.json.id}`;
    const alias: Request = ["PATCH", path, { aliases: ["front"] }];
    assert.equal((await overtaken(client, ["PATCH", path, { name: "www" }], alias)).status, status);
    const { name, aliases } = (await client.ask("GET", path)).json;
    assert.deepEqual([name, aliases], [status === 200 ? "www" : "web", ["front"]]);
  }
});

Deno.test("below the level that merges, the later patch is refused and undoes nothing", async () => {
  for (const path of [SHOP, HOST2]) {
    const client = await cluster(Level.rules);
    const label = (key: string): Request => ["PATCH", path, { labels: { [key]: "1", old: null } }];
    assert.equal((await overtaken(client, label("a"), label("b"))).status, 412);
    assert.deepEqual((await client.ask("GET", path)).json.labels, { b: "1" });
  }
});

Deno.test("a caller that names a revision is refused after any other change", async () => {
  for (const path of [SHOP, HOST2]) {
    const client = await cluster();
    const headers = { "if-match": (await client.ask("GET", path)).headers.get("etag") ?? "" };
    const label = (key: string) =>
      client.ask("PATCH", path, { body: { labels: { [key]: "1" } }, headers });
    assert.deepEqual([(await label("a")).status, (await label("b")).status], [200, 412]);
  }
});

Deno.test("patches that together exceed the limit of labels do not both pass", async () => {
  const labels = (prefix: string) =>
    Object.fromEntries(Array.from({ length: 40 }, (_, at) => [`${prefix}${at}`, ""]));
  const places: readonly (readonly [string, string, (labels: Json) => Json])[] = [
    [SHOP, "/labels", (labels) => ({ labels })],
    [HOST2, "/labels", (labels) => ({ labels })],
    [SHOP, "/allowedNodes/labels", (labels) => ({ allowedNodes: { labels } })],
  ];
  for (const [path, field, bodyOf] of places) {
    const patch = (prefix: string): Request => ["PATCH", path, bodyOf(labels(prefix))];
    const { json } = await overtaken(await cluster(), patch("a"), patch("b"));
    assert.deepEqual([json.code, json.field], ["invalid-value", field]);
  }
});

Deno.test("an operator's patch does not undo a change of role", async () => {
  const client = await cluster();
  const patch: Request = [
    "PATCH",
    HOST2,
    { role: "worker", labels: { a: "1" } },
    operatorOf(client),
  ];
  const { json } = await overtaken(client, patch, ["PATCH", HOST2, { role: "manager" }]);
  assert.deepEqual([json.role, json.labels], ["manager", { a: "1" }]);
});

Deno.test("an operator removes a worker that gets a label, but none that is promoted", async () => {
  for (
    const [change, status] of [[{ labels: { a: "1" } }, 204], [{ role: "manager" }, 412]] as const
  ) {
    const client = await cluster();
    const removal: Request = ["DELETE", HOST2, undefined, operatorOf(client)];
    assert.equal((await overtaken(client, removal, ["PATCH", HOST2, change])).status, status);
  }
});

Deno.test("a place is refused if the leader has checked it for a different address or role", async () => {
  const client = await cluster();
  const { control } = client;
  const move = () => {
    const id = control.workerId;
    const facts = control.state.nodes.get(id)?.facts;
    assert(facts !== undefined);
    const body = { id, facts: { ...facts, vtepAddress: "192.0.2.77" } };
    const origin = { principal: client.worker, requestId: control.newId(), bodyHash: "move" };
    return control.write({ ...origin, from: null, command: { kind: "node.describe", body } });
  };
  const moved = await overtaken(client, ["PATCH", HOST2, { site: "far", newSite: true }], move);
  assert.match(moved.json.detail, /^host2 has just moved to 192\.0\.2\.77\. /);
  const publish: Request = ["PATCH", HOST2, { publicAddresses: ["a.example"] }];
  const promoted = await overtaken(client, publish, ["PATCH", HOST2, { role: "manager" }]);
  assert.match(promoted.json.detail, /^host2 has just become a manager\. /);
});

Deno.test("a patch needs no read, but a deposed leader refuses none on its own word", async () => {
  const client = await cluster();
  const { json } = await client.ask("POST", `${SHOP}/endpoints`, { body: {} });
  client.control.read = () => Promise.reject(refusal("unavailable", "There is no quorum"));
  const statusOf = async (path: string) => (await client.ask("PATCH", path, { body: {} })).status;
  for (const path of [SHOP, HOST2, `/v1/endpoints/${json.id}`, "/v1/cluster"]) {
    assert.equal(await statusOf(path), 200, path);
  }
  assert.equal(await statusOf("/v1/networks/newer"), 503);
});
