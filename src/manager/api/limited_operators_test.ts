import assert from "node:assert/strict";
import { Level } from "../../protocol/mod.ts";
import { decodeSnapshot, encodeSnapshot } from "../state/mod.ts";
import { TestClient } from "./testing/client.ts";
import { hashOf } from "./testing/control.ts";
import { addLimited, must } from "./testing/limited.ts";

async function setScene(limits = {}) {
  const client = new TestClient();
  client.control.upgradeAll();
  await must(client, "PATCH", "/v1/nodes/host2", { labels: { pool: "ci" } });
  const ci = await addLimited(client, "ci", { networks: ["pr-*", "demo"], ...limits });
  return { client, ci };
}

function assertRefused(answer, what: RegExp, field?: string) {
  assert.equal(answer.status, 403, answer.text);
  assert.match(answer.json.detail, what);
  assert.match(answer.json.detail, /requires an operator without limits, or root on a manager$/);
  if (field !== undefined) assert.equal(answer.json.field, field);
}

const spec = (name: string, query = "") => `/v1/networks/${name}/spec${query}`;
const PORTS = [{ port: 80 }];

Deno.test("a pattern is a whole name or a prefix", async () => {
  const { client, ci } = await setScene();
  for (const name of ["pr-1", "demo"]) {
    assert.equal((await ci("POST", "/v1/networks", { name })).status, 201);
  }
  for (const name of ["pr", "prod", "demo2", "my-pr-1"]) {
    assertRefused(await ci("POST", "/v1/networks", { name }), /limited to pr-\*, demo/, "/name");
    assertRefused(await ci("PUT", spec(name), { name }), /use this network name/, "/name");
  }
  for (const networks of [[], ["*"], ["*-pr"], ["pr-*-x"], ["PR-*"], [""], ["pr-"]]) {
    const body = { name: "other", limits: { networks } };
    assert.equal((await client.ask("POST", "/v1/operators", { body })).status, 422, `${networks}`);
  }
});

Deno.test("a limited operator cannot be added until all managers know the limit", async () => {
  const client = new TestClient();
  client.control.upgradeAll(Level.tenants);
  const body = { name: "ci", role: "operator", limits: { networks: ["pr-*"] } };
  assert.match(
    (await client.ask("POST", "/v1/operators", { body })).json.detail,
    /limited to networks/,
  );
  assert.equal(client.control.state.operators.size, 0);
});

Deno.test("a field that could harm a neighbour is refused, on a new network and on an existing one", async () => {
  const { client, ci } = await setScene();
  await ci("POST", "/v1/networks", { name: "pr-1", encrypted: true });
  const before = client.control.state.revision;
  const changeable = {
    subnet6: "fd00:1::/64",
    addedSubnets: ["10.99.0.0/24"],
    spare: 2,
    shareLabels: ["traefik"],
    labelReaders: ["role=edge"],
    ingress: "deny",
    banned: ["203.0.113.0/24"],
    rotationIntervalMs: 60_000,
    unguardedNodes: ["host2"],
    records: [{ name: "pay.example", to: ["192.0.2.9"] }],
  };
  for (
    const [field, value] of Object.entries({ ...changeable, subnet: "8.8.8.0/24", kubernetes: {} })
  ) {
    const body = { name: "pr-2", encrypted: true, [field]: value };
    const answers = [
      await ci("POST", "/v1/networks", body),
      await ci("PUT", spec("pr-2"), body),
      await ci("PUT", spec("pr-1"), { ...body, name: "pr-1" }),
      ...field in changeable ? [await ci("PATCH", "/v1/networks/pr-1", { [field]: value })] : [],
    ];
    for (const answer of answers) assertRefused(answer, /is not allowed to/, `/${field}`);
  }
  assertRefused(await ci("PATCH", "/v1/networks/pr-1", { grow: true }), /add a subnet/);
  const setIngress = (ingress) => ci("PUT", "/v1/networks/pr-1/rules", { rules: [], ingress });
  assertRefused(await setIngress("deny"), /restrict ingress/);
  assert.equal((await setIngress("allow")).status, 200);
  const endpoints = "/v1/networks/pr-1/endpoints";
  assertRefused(await ci("POST", endpoints, { node: "host2", isHost: true }), /attach a host/);
  assertRefused(await ci("POST", endpoints, { node: "host2", aliases: ["web.shop"] }), /a dot/);
  const spare = { endpoints: [{ network: "pr-1", node: "host2", isSpare: true }] };
  assertRefused(await ci("POST", "/v1/endpoints", spare), /"isSpare"/);
  const dotted = { name: "web.shop", ports: PORTS };
  assertRefused(await ci("POST", "/v1/networks/pr-1/services", dotted), /a dot/);
  assertRefused(await ci("PUT", spec("pr-1"), { name: "pr-1", services: [dotted] }), /a dot/);
  assertRefused(await ci("PUT", spec("pr-2", "?set=shops"), { name: "pr-2" }), /use a set/);
  assert.equal(client.control.state.revision, before);
  const { id } = (await ci("POST", endpoints, { node: "host2" })).json;
  assertRefused(await ci("PATCH", `/v1/endpoints/${id}`, { aliases: ["web.shop"] }), /a dot/);
  assert.equal((await ci("PUT", spec("pr-2", "?set=pr-2"), { name: "pr-2" })).status, 200);
});

Deno.test("an export applies, whatever the administrator has added, and so does an answer that is written back", async () => {
  const { client, ci } = await setScene({ nodeLabels: { pool: "ci" } });
  await must(client, "PUT", spec("pr-1", "?set=shops"), {
    name: "pr-1",
    subnet: "10.99.0.0/24",
    subnet6: "fd00:1::/64",
    addedSubnets: ["10.99.1.0/24"],
    encrypted: true,
    rotationIntervalMs: 600_000,
    spare: 1,
    maxConnections: 500,
    allowedNodes: { ids: ["host3", "host1"], labels: { zone: "a" } },
    unguardedNodes: ["host3", "host1"],
    records: [{ name: "pay.example", to: ["192.0.2.9"] }],
    routes: [{ prefix: "192.168.7.0/24", node: "host3" }],
    rules: [{ from: "host:host3", to: "web" }],
    services: [{ name: "a.b", ports: PORTS, published: [{ hostPort: 8080, port: 80 }] }],
  });
  const exported = (await ci("GET", spec("pr-1"))).json;
  const same = await ci("PUT", spec("pr-1", "?set=shops"), exported);
  assert.equal(same.json.action, "unchanged", same.text);
  const changed = await ci("PUT", spec("pr-1"), { ...exported, labels: { run: "2" } });
  assert.equal(changed.json.action, "changed", changed.text);
  const view = (await ci("GET", "/v1/networks/pr-1")).json;
  const patched = await ci("PATCH", "/v1/networks/pr-1", { ...view, defaultAction: "deny" });
  assert.equal(patched.status, 200, patched.text);
  const [service] = (await ci("GET", "/v1/services")).json.items;
  assert.equal((await ci("POST", "/v1/networks/pr-1/services", service)).status, 201);

  for (
    const emptied of [{ records: [] }, { routes: [] }, { maxConnections: 0 }, {
      maxConnections: 501,
    }]
  ) {
    assertRefused(await ci("PUT", spec("pr-1"), { ...exported, ...emptied }), /not allowed/);
  }
  assert.equal((await ci("PATCH", "/v1/networks/pr-1", { maxConnections: 100 })).status, 200);
  const empty = {
    shareLabels: [],
    records: [],
    routes: [],
    addedSubnets: [],
    spare: 0,
    kubernetes: null,
  };
  assert.equal((await ci("PUT", spec("pr-2"), { name: "pr-2", ...empty })).status, 200);
});

Deno.test("a repeated value cannot undo what the administrator has changed meanwhile", async () => {
  const { client, ci } = await setScene();
  const records = [{ name: "pay.example", to: ["192.0.2.9"] }];
  await must(client, "POST", "/v1/networks", { name: "pr-1", records });
  const { control } = client;
  const putNetwork = control.putNetwork.bind(control);
  control.putNetwork = async (...args) => {
    await must(client, "PATCH", "/v1/networks/pr-1", { records: [] });
    return await putNetwork(...args);
  };
  assertRefused(await ci("PUT", spec("pr-1"), { name: "pr-1", records }), /change DNS records/);
});

Deno.test("a limited operator uses only the hosts that it was granted", async () => {
  const { ci } = await setScene({ nodeLabels: { pool: "ci" } });
  const granted = { ids: [], labels: { pool: "ci" } };
  assert.deepEqual((await ci("POST", "/v1/networks", { name: "pr-1" })).json.allowedNodes, granted);
  await ci("PUT", spec("pr-2"), { name: "pr-2" });
  assert.deepEqual((await ci("GET", spec("pr-2"))).json.allowedNodes, granted);
  const only = /only hosts labelled pool=ci/;
  for (const allowedNodes of ["any", { ids: ["host3"] }, { labels: { pool: "prod" } }]) {
    assertRefused(await ci("POST", "/v1/networks", { name: "pr-3", allowedNodes }), only);
    assertRefused(await ci("PATCH", "/v1/networks/pr-1", { allowedNodes }), only);
    assertRefused(await ci("PUT", spec("pr-1"), { name: "pr-1", allowedNodes }), only);
  }
  const swapped = { labels: { pool: null, zone: "a" } };
  for (const allowedNodes of [null, swapped]) {
    assertRefused(await ci("PATCH", "/v1/networks/pr-1", { allowedNodes }), only);
  }
  assertRefused(await ci("POST", "/v1/networks/pr-1/endpoints", { node: "host3" }), only, "/node");
  for (const rule of [{ from: "host:host3", to: "db" }, { from: "a", to: "b", nodes: ["host3"] }]) {
    assertRefused(await ci("POST", "/v1/networks/pr-1/rules", { rules: [rule] }), only);
  }
  for (const allowedNodes of [{ ids: ["host2"] }, { labels: { pool: "ci", zone: "a" } }]) {
    assert.equal((await ci("PATCH", "/v1/networks/pr-1", { allowedNodes })).status, 200);
  }
  const { items } = (await ci("GET", "/v1/node-names")).json;
  assert.deepEqual(items.map(({ hostname }) => hostname), ["host2"]);
});

Deno.test("without a grant, a limited operator cannot select hosts by label, which could admit a spoke", async () => {
  const { ci } = await setScene();
  const create = (name, allowedNodes) => ci("POST", "/v1/networks", { name, allowedNodes });
  assertRefused(await create("pr-1", { labels: { pool: "ci" } }), /without --allow-label/);
  assert.equal((await create("pr-1", "any")).status, 201);
  assert.equal((await create("pr-2", { ids: ["host3"] })).status, 201);
});

Deno.test("simultaneous requests do not exceed a quota, and a retry at the quota gets its first answer", async () => {
  const { client, ci } = await setScene({ maxNetworks: 3 });
  await must(client, "POST", "/v1/networks", { name: "shop" });
  const create = (n) =>
    ci("POST", "/v1/networks", { name: `pr-${n}` }, { headers: { "idempotency-key": `${n}` } });
  const answers = await Promise.all([1, 2, 3, 4, 5, 6].map(create));
  assert.deepEqual(answers.map(({ status }) => status), [201, 201, 201, 409, 409, 409]);
  assert.match(answers[5].json.detail, /networks \(3 of 3 in use\).*--max-networks/);
  assert.equal((await create(1)).text, answers[0].text);
  assert.equal((await ci("POST", "/v1/networks", { name: "pr-1" })).json.code, "name-taken");
  const dryRun = await ci("PUT", spec("pr-7", "?dryRun=true"), { name: "pr-7" });
  assert.equal(dryRun.json.code, "quota-exceeded");
  const remove = () =>
    ci("DELETE", "/v1/networks/pr-1", undefined, { headers: { "idempotency-key": "rm" } });
  assert.deepEqual([(await remove()).status, (await remove()).status], [204, 204]);
  assert.equal((await create(7)).status, 201);
});

Deno.test("rules, endpoints and services count across all networks of an operator", async () => {
  const { client, ci } = await setScene({ maxRules: 2, maxEndpoints: 2 });
  const rules = (...names) => names.map((to) => ({ from: "any", to }));
  const services = [{ name: "a", ports: PORTS }];
  await ci("PUT", spec("pr-1"), { name: "pr-1", rules: rules("a"), services });
  await ci("PUT", spec("pr-2"), { name: "pr-2", rules: rules("a") });
  assert.equal((await ci("POST", "/v1/networks/pr-2/endpoints", { node: "host2" })).status, 201);
  for (
    const [method, path, body] of [
      ["POST", "/v1/networks/pr-2/rules", { rules: rules("b") }],
      ["PUT", spec("pr-2"), { name: "pr-2", rules: rules("a", "b") }],
      ["PUT", spec("pr-2"), { name: "pr-2", services }],
      ["POST", "/v1/networks/pr-2/services", services[0]],
      ["POST", "/v1/networks/pr-1/endpoints", { node: "host2" }],
    ]
  ) assert.equal((await ci(method, path, body)).json.code, "quota-exceeded", path);
  await must(client, "POST", "/v1/networks/pr-2/rules", { rules: rules("b", "c") });
  const fewer = await ci("PUT", "/v1/networks/pr-2/rules", { rules: rules("x", "y") });
  assert.equal(fewer.status, 200, "a change that adds nothing passes above the quota");
});

Deno.test("an operator that is removed during a request does not lose its limits", async () => {
  const { client, ci } = await setScene();
  const { id } = await must(client, "POST", "/v1/networks", { name: "shop" });
  const write = (command) =>
    client.control.write({
      principal: ci.principal,
      requestId: client.control.newId(),
      from: null,
      bodyHash: "hash",
      command,
    });
  const deletion = { kind: "network.delete", body: { id } };
  assert.equal((await write(deletion)).rejection.code, "not-found");
  const removal = { kind: "node.remove", body: { id: client.control.workerId } };
  assert.equal((await write(removal)).rejection.code, "not-permitted");
  await must(client, "DELETE", "/v1/operators/ci");
  assert.equal((await write(deletion)).rejection.code, "not-permitted");
  for (const path of ["/v1/networks", "/v1/nodes"]) {
    assert.equal((await ci("GET", path)).status, 403);
  }
});

Deno.test("limits survive an extension, a new root CA and a snapshot", async () => {
  const { client, ci } = await setScene({ maxNetworks: 1 });
  const [{ limits }] = (await must(client, "GET", "/v1/operators")).items;
  await ci("POST", "/v1/networks", { name: "pr-1" });
  const { id } = ci.principal;
  const origin = { principal: { kind: "anonymous" }, requestId: id, from: null, bodyHash: id };
  const command = { kind: "operator.login", body: { id, spkiHash: hashOf(id) } };
  await client.control.write({ ...origin, command });
  await must(client, "POST", "/v1/operators/ci/extend", { lifetimeMs: 365 * 86_400_000 });
  await must(client, "POST", "/v1/ca/rotate", {});
  const restored = decodeSnapshot(encodeSnapshot(client.control.state));
  assert.deepEqual(restored.operators.get(ci.principal.id).limits, limits);
  assert.deepEqual(restored.networksWithin(limits).map(({ name }) => name), ["pr-1"]);
  assert.equal((await ci("POST", "/v1/networks", { name: "pr-2" })).json.code, "quota-exceeded");
});

Deno.test("a list among 8,000 foreign networks has full pages, also by label", async () => {
  const { client, ci } = await setScene({ maxNetworks: 250 });
  const { control } = client;
  await must(client, "PATCH", "/v1/cluster", { settings: { subnetPrefixLength: 25 } });
  for (let n = 0; n < 8250; n++) {
    const [id, name] = [control.newId(), n % 33 === 0 ? `pr-${n}` : `shop-${n}`];
    const body = { id, name, labels: { half: `${n % 2}` }, allowedNodes: "any" };
    const origin = { principal: client.manager, requestId: id, from: null, bodyHash: id };
    assert.ok((await control.write({ ...origin, command: { kind: "network.create", body } })).ok);
  }
  const pagesOf = async (query: string) => {
    const sizes = [];
    for (let next = ""; next !== null;) {
      const { json } = await ci("GET", `/v1/networks?limit=100${query}${next && `&after=${next}`}`);
      assert.ok(json.items.every(({ name }) => name.startsWith("pr-")));
      sizes.push(json.items.length);
      next = json.next;
    }
    return sizes;
  };
  assert.deepEqual(await pagesOf(""), [100, 100, 50]);
  assert.deepEqual(await pagesOf("&label=half=0"), [100, 25]);
  assert.deepEqual(await pagesOf("&label=half"), [100, 100, 50]);
  assert.deepEqual(await pagesOf("&label=constructor"), [0]);
});
