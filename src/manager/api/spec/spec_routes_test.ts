// needs: slow
import assert from "node:assert/strict";
import fc from "fast-check";
import { decodeSnapshot, encodeSnapshot } from "../../state/mod.ts";
import { digestsOf } from "../../state/testing/routes.ts";
import { requestOf, TestClient } from "../testing/client.ts";

const SPEC = "/v1/networks/shop/spec";

function cluster() {
  const client = new TestClient();
  client.control.upgradeAll();
  const put = (spec: object, query = "", headers = {}) =>
    client.ask("PUT", SPEC + query, { body: { name: "shop", ...spec }, headers });
  return {
    client,
    state: client.control.state,
    put,
    get: async () => (await client.ask("GET", SPEC)).json,
  };
}

const mostly = (usual: unknown, other: unknown) =>
  fc.nat(11).map((drawn) => drawn === 5 ? other : usual);
/** One of each group or none, in the order of an export. */
const some = (...groups: object[][]) =>
  fc.tuple(...groups.map((group) => fc.constantFrom([], ...group))).map((all) => all.flat());
const tcp = (port: number) => ({ protocol: "tcp", port });
const published = [{ ...tcp(80), hostPort: 8080 }];

const specs = fc.record({
  name: fc.constant("shop"),
  subnet: mostly("10.64.9.0/24", "10.64.8.0/23"),
  encrypted: mostly(false, true),
  internal: mostly(false, true),
  kubernetes: fc.constant(null),
  ipv6: mostly(false, true),
  multicast: fc.constantFrom(null, { packetsPerSecond: 50 }),
  spare: fc.nat(2),
  mtuBytes: fc.constantFrom(null, 1200, 1400),
  rotationIntervalMs: mostly(null, 60_000),
  labels: fc.dictionary(fc.constantFrom("a", "b.c"), fc.string({ maxLength: 3 })),
  allowedNodes: mostly("any", { ids: ["host2"], labels: {} }),
  unguardedNodes: fc.subarray(["host1", "host2"]),
  defaultAction: fc.constantFrom("allow", "count", "deny"),
  egress: fc.constantFrom("allow", "count", "deny"),
  ingress: fc.constantFrom("allow", "count", "deny"),
  rules: some(
    [{ from: "any", to: "web", protocol: "tcp", ports: [80, "90-99"] }],
    [{ from: "host:host2", to: "db", protocol: "icmp" }],
    [{ from: "web", to: "db", protocol: "any", nodes: ["host2"] }, {
      from: "web",
      to: "db",
      protocol: "any",
      nodeLabels: { a: "b" },
    }],
  ),
  routes: some(
    [
      { prefix: "192.168.6.0/23", node: "host2" },
      {
        prefix: "192.168.6.0/24",
        node: "host3",
        via: "vpn",
      },
      { prefix: "192.168.6.0/24", node: "host2", keepsSource: true },
      ...["172.20.1.0/24", "172.20.2.0/24"].map((to) => (
        { prefix: "192.168.6.0/24", node: "host2", standbys: [{ node: "host3" }], to }
      )),
    ],
    [
      { prefix: "192.168.7.0/24", node: "host2" },
      { prefix: "192.168.8.0/24", node: "host2" },
      ...[["host3", "host1"], ["host1"], ["host2"]].map((nodes) => ({
        prefix: "192.168.8.0/24",
        node: "host2",
        standbys: nodes.map((node) => ({ node })),
      })),
    ],
  ),
  services: some(
    [{ name: "api", ip: "10.64.9.200", ports: [tcp(80)], published }, {
      name: "app",
      ip: "10.64.9.200",
      ports: [tcp(81)],
      prefer: "host",
      failsClosed: true,
    }],
    [{ name: "printer", ip: "10.64.9.201", ports: [tcp(631)], addresses: ["192.168.6.9"] }],
    [{ name: "web", ip: "10.64.9.202", ports: [tcp(80)], published }, {
      name: "web",
      ip: "10.64.9.202",
      ports: [tcp(80)],
      check: { port: 80, path: "/" },
    }],
  ),
}).map((spec) => JSON.parse(JSON.stringify(spec)));

Deno.test("A and then B exports B, or B is refused and A is untouched; a dry run leaves no trace", async () => {
  const seen = { created: 0, changed: 0, unchanged: 0, refused: 0 };
  await fc.assert(
    fc.asyncProperty(fc.array(specs, { minLength: 6, maxLength: 8 }), async (series) => {
      const { client, state } = cluster();
      const ask = async (method: string, path: string, body?: object) =>
        (await client.app.fetch(requestOf(method, path, { body }), {
          principal: client.manager,
          address: "",
        })).json();
      for (const spec of series) {
        const [before, bytes, { revision }] = [
          await ask("GET", SPEC),
          encodeSnapshot(state),
          state,
        ];
        const { tag: _, warnings = [], subnet, subnet6: ___, ...tried } = await ask(
          "PUT",
          `${SPEC}?dryRun=true`,
          spec,
        );
        assert.deepEqual(encodeSnapshot(state), bytes);
        const { action = "refused", status } = tried;
        assert.notEqual(status, 500);
        const risks = warnings.filter(({ field }) => field === "/encrypted");
        // The details of a refusal can have the id that was drawn for a new network.
        assert.deepEqual({ ...await ask("PUT", SPEC, spec), details: null }, {
          ...tried,
          ...(risks.length > 0 && { warnings: risks }),
          details: null,
        });
        seen[action]++;
        if (action !== "refused") assert.equal(subnet, spec.subnet);
        // The first border switches this on, and it stays.
        const guards = before.guardsBridges || spec.egress !== "allow" || spec.ingress !== "allow";
        assert.deepEqual(
          await ask("GET", SPEC),
          action === "refused" ? before : { ...spec, ...(guards && { guardsBridges: true }) },
        );
        if (action !== "refused") assert.equal((await ask("PUT", SPEC, spec)).action, "unchanged");
        assert.equal(state.revision - revision, ["created", "changed"].includes(action) ? 1 : 0);
        if (action === "created") {
          await ask("POST", "/v1/networks/shop/endpoints", { node: "host2", name: "web" });
        }
        // A manager that starts from a snapshot builds all indexes anew.
        assert.deepEqual(digestsOf(state), digestsOf(decodeSnapshot(encodeSnapshot(state))));
      }
    }),
    { seed: Number(Deno.env.get("SEED") ?? 1), numRuns: 60, endOnFailure: true },
  );
  assert(Math.min(seen.created, seen.changed, seen.refused) > 30, JSON.stringify(seen));
});

Deno.test("what a specification leaves out stays, and is named", async () => {
  const { put, get } = cluster();
  await put({
    encrypted: true,
    internal: true,
    defaultAction: "deny",
    allowedNodes: { ids: ["host2"] },
    rules: [{ from: "a", to: "b" }],
    routes: [{ prefix: "192.168.7.0/24", node: "host2" }],
  });
  const before = await get();
  assert.deepEqual((await put({ spare: 1 })).json.kept, [
    "defaultAction",
    "allowedNodes",
    "rules",
    "routes",
  ]);
  assert.deepEqual(await get(), { ...before, spare: 1 });
});

Deno.test("an encrypted network gets a secret, which no answer and no event has", async () => {
  const { client, state, put, get } = cluster();
  const shown = JSON.stringify([
    (await put({ encrypted: true })).json,
    await get(),
    state.events(),
  ]);
  const [secret] = client.control.secrets;
  assert(new TextDecoder().decode(encodeSnapshot(state)).includes(secret));
  assert(!shown.includes(secret));
});

Deno.test("a specification honours conditions, whichever part has changed", async () => {
  const { client, put } = cluster();
  assert.equal((await put({}, "", { "if-match": "*" })).status, 412);
  assert.equal((await put({}, "", { "if-none-match": "*" })).status, 200);
  assert.equal((await put({}, "", { "if-none-match": "*" })).status, 412);
  for (
    const change of [{ spare: 1 }, { rules: [{ from: "a", to: "b" }] }, {
      routes: [{ prefix: "192.168.7.0/24", node: "host2" }],
    }, { services: [{ name: "web", ports: [tcp(80)] }] }]
  ) {
    const headers = { "if-match": (await client.ask("GET", SPEC)).headers.get("etag") };
    assert.equal((await put(change, "", headers)).status, 200);
    assert.equal((await put({}, "", headers)).status, 412);
  }
});

Deno.test("a subnet or a route that would cut a host off is refused, also in a dry run", async () => {
  const { client, put } = cluster();
  const { control } = client;
  control.survey = (prefixesFor) =>
    prefixesFor(control.workerId).map(({ prefix }) => ({
      hostname: "host2",
      prefix,
      kind: "route",
      index: 0,
    }));
  for (
    const spec of [{ subnet: "192.168.1.0/24" }, {
      routes: [{ prefix: "192.168.7.0/24", node: "host3" }],
    }]
  ) {
    for (const query of ["", "?dryRun=true"]) {
      assert.equal((await put(spec, query)).json.code, "subnet-in-use-on-host");
    }
    assert.equal((await put(spec, "?force=true")).status, 200);
    assert.equal((await put(spec)).json.action, "unchanged");
    await client.ask("POST", "/v1/networks/shop/endpoints", {
      body: { node: "host2", isHost: true },
    });
  }
});

Deno.test("a pod network keeps the prefixes of its nodes", async () => {
  const { client, state, put, get } = cluster();
  await put({ kubernetes: {} });
  await client.ask("POST", "/v1/networks/shop/endpoints", {
    body: { node: "host2", isHost: true, hasPods: true },
  });
  assert.equal((await put({ ...await get(), mtuBytes: 1300 })).json.action, "changed");
  assert.equal(state.routes().length, 1);
});

Deno.test("a cluster with an older manager refuses a specification", async () => {
  const { json } = await new TestClient().ask("PUT", `${SPEC}?dryRun=true`, {
    body: { name: "shop" },
  });
  assert.equal(json.code, "upgrade-needed");
});
