import assert from "node:assert/strict";
import type { Json } from "../../../base/mod.ts";
import { TestClient } from "../testing/client.ts";

const ROUTES = "/v1/networks/shop/routes";
const prefix = "172.20.0.0/16";

async function shopWith(...endpoints: readonly Json[]): Promise<TestClient> {
  const client = new TestClient();
  client.control.upgradeAll();
  await client.ask("POST", "/v1/networks", { body: { name: "shop" } });
  for (const body of endpoints) {
    const answer = await client.ask("POST", "/v1/networks/shop/endpoints", { body });
    assert.equal(answer.status, 201, answer.text);
  }
  return client;
}

/** `vpn@host2`, `@host2`, or the refusal. The route is removed again. */
async function targetOf(
  client: TestClient,
  asked: Readonly<Record<string, string>>,
): Promise<string> {
  const { status, json } = await client.ask("POST", ROUTES, { body: { prefix, ...asked } });
  if (status !== 201) return `${json.code} ${json.field}: ${json.detail}`;
  assert.equal((await client.ask("DELETE", `${ROUTES}?prefix=${prefix}`)).status, 204);
  return `${json.via ?? ""}@${client.control.state.nodes.get(json.nodeId)?.facts.hostname}`;
}

Deno.test("the endpoint of a route is found as people name it, and never guessed", async () => {
  const client = await shopWith(
    { node: "host2", name: "vpn", aliases: ["tunnel", "both"], ip: "10.64.0.9" },
    { node: "host3", name: "other", aliases: ["both"] },
    { node: "host3", name: "gate", isHost: true },
    { node: "host1", name: "host1", isHost: true },
    { node: "host3", name: "host2" },
    { node: "host3", aliases: ["nameless"] },
  );
  for (
    const [asked, expected] of [
      [{ via: "VPN" }, /^vpn@host2$/],
      [{ via: "tunnel" }, /^vpn@host2$/],
      [{ via: "10.64.0.9" }, /^vpn@host2$/],
      [{ via: "gate" }, /^@host3$/],
      [{ via: "host3" }, /^@host3$/],
      [{ via: "host1" }, /^@host1$/],
      [{ via: "host:host2" }, /^@host2$/],
      [{ node: "host2" }, /^@host2$/],
      [{ via: "host2", node: "host2" }, /^@host2$/],
      [{ via: "host2", node: "host3" }, /^host2@host3$/],
      [{ via: "both", node: "host3" }, /^other@host3$/],
      [{ via: "later", node: "host3" }, /^later@host3$/],
      [{ via: "both" }, /^invalid-value \/via: "both" matches \w+ on host. and \w+ on host./],
      [{ via: "host2" }, /matches the host host2 and host2 on host3/],
      [{ via: "nameless" }, /requires a named endpoint/],
      [{ via: "later" }, /^not-found \/via: shop has no endpoint "later"\./],
      [{ via: "10.64.0.99", node: "host3" }, /^not-found \/via/],
      [{ via: "host1", node: "host3" }, /^not-found \/via/],
      [{ via: "vpn", node: "host9" }, /^not-found \/node/],
      [{}, /^invalid-value \/via/],
    ] as const
  ) assert.match(await targetOf(client, asked), expected, JSON.stringify(asked));
});

Deno.test("a repeated request keeps its route while the workload is gone, or a stranger has its name", async () => {
  const client = await shopWith({ node: "host2", name: "vpn" });
  const add = async () => (await client.ask("POST", ROUTES, { body: { prefix, via: "vpn" } })).json;
  const first = await add();
  assert.equal(first.state, "unattached");
  await client.ask("DELETE", `/v1/endpoints/${first.endpointId}`);
  await client.ask("POST", "/v1/networks/shop/endpoints", { body: { node: "host3", name: "vpn" } });
  assert.deepEqual(await add(), { ...first, endpointId: null, state: "closed" });
});

Deno.test("routes are listed by address in pages, counted in their network, and in the events", async () => {
  const client = await shopWith();
  const all = ["9.0.0.0/8", "172.20.9.0/24", "172.20.10.0/24", "172.20.100.0/24", "192.168.7.0/24"];
  for (const prefix of all.toReversed()) {
    await client.ask("POST", ROUTES, { body: { prefix, node: "host2" } });
  }
  for (const path of [ROUTES, "/v1/routes"]) {
    const seen: string[] = [];
    for (let after: string | null = ""; after !== null;) {
      const { json } = await client.ask("GET", `${path}?limit=2${after}`);
      seen.push(...json.items.map(({ prefix }: { prefix: string }) => prefix));
      after = json.next && `&after=${json.next}`;
    }
    assert.deepEqual(seen, all);
  }
  assert.equal((await client.ask("GET", "/v1/networks/shop")).json.routeCount, 5);
  await client.ask("POST", ROUTES, {
    body: { prefix: all[0] ?? "", node: "host2", keepsSource: true },
  });
  await client.ask("DELETE", `${ROUTES}?prefix=${all[1]}`);
  const { items } = (await client.ask("GET", "/v1/events")).json;
  assert.deepEqual(items.slice(-3).map(({ text }: { text: string }) => text), [
    "host1 added route 9.0.0.0/8: network shop, node host2, source translated",
    "host1 added route 9.0.0.0/8: source translated → kept",
    "host1 removed route 172.20.9.0/24: network shop, node host2, source translated",
  ]);
});

Deno.test("a worker gets the prefix of its own pods, and can name none", async () => {
  const client = await shopWith();
  await client.ask("POST", "/v1/networks", { body: { name: "pods", kubernetes: {} } });
  const ask = (more: Readonly<Record<string, string>>) =>
    client.ask("POST", "/v1/networks/pods/endpoints", {
      body: { isHost: true, hasPods: true, ...more },
      as: client.worker,
    });
  assert.equal((await ask({ prefix: "10.244.9.0/24" })).status, 422);
  assert.equal((await ask({ node: "host3" })).status, 403);
  const { id } = (await ask({})).json;
  const routes = async () => (await client.ask("GET", "/v1/routes")).json.items;
  const [route] = await routes();
  assert.deepEqual([route.prefix, route.kind, route.endpointId], ["10.244.0.0/24", "pods", id]);
  await client.ask("PATCH", `/v1/endpoints/${id}`, { body: { name: "two" }, as: client.worker });
  assert.deepEqual(await routes(), [route]);
  await client.ask("PATCH", `/v1/endpoints/${id}`, { body: { hasPods: false }, as: client.worker });
  assert.deepEqual(await routes(), [{ ...route, endpointId: null, state: "closed" }]);
});

Deno.test("hosts are asked before a new prefix is closed, and what they use refuses it", async () => {
  const client = await shopWith({ node: "host2", name: "host2", isHost: true });
  const { control } = client;
  const asked: string[] = [];
  control.survey = (prefixesFor) => {
    const roles = ["host1", "host2"].map((name) =>
      prefixesFor(control.state.nodeByName(name)?.id ?? "").map(({ role }) => role).join("+")
    );
    asked.push(roles.join(" "));
    return [{ hostname: "host1", index: 0, kind: "name-server", prefix: "172.20.0.53/32" }];
  };
  const add = (more: object, query = "") =>
    client.ask("POST", ROUTES + query, { body: { prefix, node: "host2", ...more } });

  const { json } = await add({});
  assert.equal(json.code, "subnet-in-use-on-host");
  assert.match(json.detail, /host1 has the name server 172\.20\.0\.53\. .*--force/);
  assert.equal((await add({ via: "vpn" })).status, 409);
  assert.deepEqual(control.state.routes(), []);
  assert.deepEqual(asked.splice(0), [" own-lan", " route"]);

  assert.equal((await add({ prefix: "0.0.0.0/0" })).json.code, "invalid-value");
  assert.equal((await add({ prefix: "10.64.0.0/24" })).json.code, "subnet-taken");
  assert.equal((await add({}, "?force=true")).status, 201);
  assert.equal((await add({ keepsSource: true })).status, 201);
  assert.deepEqual(asked, []);

  const closing = (node: string) => client.ask("GET", `/v1/nodes/${node}/closing?network=shop`);
  assert.deepEqual((await closing("host1")).json.items, [{ prefix, role: "route" }]);
  assert.deepEqual((await closing("host2")).json.items, [{ prefix, role: "own-lan" }]);

  const create = (name: string, query = "") =>
    client.ask("POST", `/v1/networks${query}`, { body: { name, kubernetes: {} } });
  assert.equal((await create("shop")).json.code, "name-taken");
  assert.match((await create("pods")).json.detail, /^10\.244\.0\.0\/16 is in use/);
  assert.equal((await create("pods", "?force=true")).status, 201);
  assert.deepEqual(asked, ["pod-range+service-range pod-range+service-range"]);
});

Deno.test("a mapped route shows its real prefix, and its router closes the mapped one like any host", async () => {
  const client = await shopWith();
  const to = "172.21.0.0/16";
  const add = (body: Json) => client.ask("POST", ROUTES, { body });
  const { json: refusal } = await add({ prefix, node: "host2", to: "172.21.0.0/24" });
  assert.deepEqual([refusal.code, refusal.field], ["invalid-value", "/to"]);
  const { json: route } = await add({ prefix, node: "host2", to });
  assert.deepEqual([route.kind, route.to], ["lan", to]);
  assert.deepEqual((await add(route)).json, route);
  const closing = await client.ask("GET", "/v1/nodes/host2/closing?network=shop");
  assert.deepEqual(closing.json.items, [{ prefix, role: "route" }]);
});
