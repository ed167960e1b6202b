import assert from "node:assert/strict";
import type { Json } from "../../../base/mod.ts";
import { TestClient } from "../testing/client.ts";

async function setUp() {
  const client = new TestClient();
  await client.ask("POST", "/v1/networks", { body: { name: "shop" } });
  const create = (body: Json) => client.ask("POST", "/v1/networks/shop/endpoints", { body });
  const patch = (id: string, body: Json) => client.ask("PATCH", `/v1/endpoints/${id}`, { body });
  return { create, patch };
}

Deno.test("an endpoint gets new names, keeps its address, and frees its old names", async () => {
  const { create, patch } = await setUp();
  const { id, ip } = (await create({ name: "web", aliases: ["www"] })).json;
  const steps = [
    [{ name: "www", aliases: ["web"] }, "www", ["web"]],
    [{ name: "shop_web_1" }, "shop_web_1", ["web"]],
    [{ aliases: null }, "shop_web_1", []],
    [{ name: null }, null, []],
  ] as const;
  for (const [body, name, aliases] of steps) {
    const { json } = await patch(id, body);
    assert.deepEqual([json.name, json.aliases, json.ip], [name, aliases, ip]);
  }
  const next = await create({ name: "web", aliases: ["www", "shop_web_1"] });
  assert.equal(next.json.ip, "10.64.0.3");
});

Deno.test("an endpoint is not renamed to a name of a different one", async () => {
  const { create, patch } = await setUp();
  await create({ name: "web", aliases: ["www"] });
  const publish = [{ mode: "ingress", hostPort: 80, port: 80 }];
  const { id } = (await create({ name: "db", aliases: ["sql"], publish })).json;
  const refusals = [
    [{ name: "web" }, "name-taken /name"],
    [{ name: "www" }, "name-taken /name"],
    [{ aliases: ["sql", "web"] }, "name-taken /aliases/1"],
    [{ aliases: ["www"] }, "invalid-value /aliases"],
    [{ name: "a.b" }, "invalid-value /name"],
  ] as const;
  for (const [body, expected] of refusals) {
    const { json } = await patch(id, body);
    assert.equal(`${json.code} ${json.field}`, expected);
  }
});
