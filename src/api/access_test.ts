import assert from "node:assert/strict";
import { DEFAULT_SETTINGS } from "../state/mod.ts";
import { formatPrincipal, type Json } from "../base/mod.ts";
import { bytesText, factsOf, principalsOf, refusal } from "./testing_control.ts";
import { CLUSTER_ROUTES, TestClient } from "./testing_client.ts";

const WRITE = "manager operator";
const READ = "manager operator viewer";

/** Allowed callers of each route, written by hand and not taken from the code. `worker*`: only for itself. */
const EXPECTED: Readonly<Record<string, string>> = {
  "GET /v1/cluster": READ,
  "PATCH /v1/cluster": WRITE,
  "POST /v1/cluster/backup": "manager",
  "GET /v1/ca": "anonymous worker manager operator viewer",
  "GET /v1/ca/status": READ,
  "POST /v1/ca/rotate": WRITE,
  "POST /v1/ca/renew": WRITE,
  "POST /v1/ca/give-up": WRITE,
  "POST /v1/join": "anonymous worker manager operator viewer",
  "GET /healthz": "anonymous worker manager operator viewer",
  "GET /readyz": "worker manager operator viewer recovering",
  "POST /v1/networks": WRITE,
  "GET /v1/networks": READ,
  "GET /v1/networks/{network}": READ,
  "PATCH /v1/networks/{network}": WRITE,
  "POST /v1/networks/{network}/rotate": WRITE,
  "POST /v1/networks/{network}/check": WRITE,
  "GET /v1/networks/{network}/check": READ,
  "DELETE /v1/networks/{network}": WRITE,
  "POST /v1/networks/{network}/endpoints": "worker* manager operator",
  "POST /v1/endpoints": "worker* manager operator",
  "GET /v1/networks/{network}/endpoints": READ,
  "GET /v1/endpoints/{endpoint}": READ,
  "DELETE /v1/endpoints/{endpoint}": "worker* manager operator",
  "PATCH /v1/endpoints/{endpoint}": "worker* manager operator",
  "GET /v1/nodes/{node}/networks": "worker* manager operator viewer",
  "GET /v1/endpoints": READ,
  "GET /v1/traffic": READ,
  "GET /v1/managers": READ,
  "GET /v1/nodes": READ,
  "GET /v1/nodes/{node}": READ,
  "PATCH /v1/nodes/{node}": WRITE,
  "DELETE /v1/nodes/{node}": "worker* manager operator",
  "POST /v1/tokens": WRITE,
  "GET /v1/tokens": READ,
  "GET /v1/tokens/{token}": READ,
  "DELETE /v1/tokens/{token}": WRITE,
  "POST /v1/operators": "manager",
  "GET /v1/operators": READ,
  "DELETE /v1/operators/{operator}": "manager",
  "POST /v1/login": "anonymous worker manager operator viewer",
  "GET /v1/events": READ,
  "GET /metrics": READ,
  "GET /v1/self/projection": "worker manager",
  "POST /v1/self/report": "worker manager",
  "POST /v1/self/check": "worker manager",
  "POST /v1/self/certificate": "worker manager recovering",
  "GET /openapi.json": "worker manager operator viewer",
};

interface Scene {
  readonly client: TestClient;
  readonly networkId: string;
  /** On the calling worker. */
  readonly ownEndpointId: string;
  /** On a different worker. */
  readonly otherEndpointId: string;
  readonly tokenId: string;
}

async function setScene(): Promise<Scene> {
  const client = new TestClient();
  const { control } = client;
  const made = async (path: string, body: Json) => {
    const answer = await client.ask("POST", path, { body });
    assert.equal(answer.status, 201, answer.text);
    return answer.json.id;
  };
  await made("/v1/operators", { name: "alice", role: "operator" });
  const networkId = await made("/v1/networks", { name: "shop" });
  await made("/v1/networks", { name: "empty" });
  await made("/v1/networks", { name: "bank", encrypted: true });
  await client.ask("POST", "/v1/networks/bank/check");
  const path = "/v1/networks/shop/endpoints";
  return {
    client,
    networkId,
    ownEndpointId: await made(path, { node: control.workerId }),
    otherEndpointId: await made(path, { node: control.otherWorkerId }),
    tokenId: await made("/v1/tokens", {}),
  };
}

/** A request to a route that succeeds for an allowed caller, about the calling worker or a different one. */
function requestFor(route: string, scene: Scene, whose: "own" | "other") {
  const { control } = scene.client;
  const node = whose === "own" ? control.workerId : control.otherWorkerId;
  const endpoint = whose === "own" ? scene.ownEndpointId : scene.otherEndpointId;
  const [method = "", pattern = ""] = route.split(" ");
  const path = pattern
    .replace("{network}/rotate", "bank/rotate")
    .replace("{network}/check", "bank/check")
    .replace("{network}", method === "DELETE" ? "empty" : "shop")
    .replace("{endpoint}", endpoint)
    .replace("{operator}", "alice")
    .replace("{node}", node)
    .replace("{token}", scene.tokenId);
  const bodies: Readonly<Record<string, Json>> = {
    "PATCH /v1/cluster": { settings: { keyRotationIntervalMs: 60_000 } },
    "POST /v1/ca/rotate": {},
    "POST /v1/ca/renew": { node },
    "POST /v1/ca/give-up": { node },
    "POST /v1/join": {
      v: 1,
      secret: "unknown",
      csr: bytesText("csr"),
      facts: { ...factsOf("host9", 9) },
      probe: bytesText("0123456789abcdef"),
      nowMs: 1,
    },
    "POST /v1/networks": { name: "another" },
    "PATCH /v1/networks/{network}": { labels: { tier: "front" } },
    "POST /v1/networks/{network}/endpoints": { node },
    "POST /v1/endpoints": { endpoints: [{ network: "shop", node }] },
    "PATCH /v1/nodes/{node}": { labels: { rack: "a" } },
    "PATCH /v1/endpoints/{endpoint}": { name: "web" },
    "POST /v1/tokens": {},
    "POST /v1/operators": { name: "bob" },
    "POST /v1/login": { csr: bytesText("csr") },
    "POST /v1/self/report": {
      v: 1,
      received: null,
      applied: null,
      attached: [],
      gone: [],
      lastError: null,
      number: 1,
      bootKey: null,
      epochs: [],
      ipsec: null,
      unguarded: [],
      pathRevision: 1,
      facts: { ...factsOf("host2", 2) },
    },
    "POST /v1/self/check": {
      v: 1,
      networkId: "wwwwwwwwwwwwwwwwwwwwwwwwwe",
      checkId: "wwwwwwwwwwwwwwwwwwwwwwwwwe",
      problem: null,
      neededMtuBytes: 1500,
      refused: [],
      peers: [],
    },
    "POST /v1/self/certificate": { v: 1, csr: bytesText("csr") },
  };
  return { method, path, body: bodies[route] };
}

Deno.test("the table of access rules has every route", () => {
  assert.deepEqual(
    CLUSTER_ROUTES.map(({ method, path }) => `${method} ${path}`).sort(),
    Object.keys(EXPECTED).sort(),
  );
});

for (const [route, allowed] of Object.entries(EXPECTED)) {
  for (const caller of ["anonymous", "worker", "manager", "operator", "viewer", "recovering"]) {
    const words = allowed.split(" ");
    const cases = words.includes("worker*") && caller === "worker"
      ? [["own", "may"], ["other", "may not"]] as const
      : [["other", words.includes(caller) ? "may" : "may not"]] as const;
    for (const [whose, verdict] of cases) {
      const about = words.includes("worker*") && caller === "worker" ? ` (${whose})` : "";
      Deno.test(`${caller} ${verdict} ${route}${about}`, async () => {
        const scene = await setScene();
        const { client } = scene;
        const principal = principalsOf(client.control)[caller];
        assert.ok(principal !== undefined);
        const { method, path, body } = requestFor(route, scene, whose);
        const revision = client.control.state.revision;
        client.lines.length = 0;
        const answer = await client.ask(method, path, { body, as: principal });
        if (verdict === "may") {
          // The join has no valid token here. That is a refusal too, but not for lack of access.
          const code = answer.json?.code;
          assert.ok(answer.status < 400 || code === "token-unknown", answer.text);
          return;
        }
        assert.equal(answer.status, caller === "anonymous" ? 401 : 403);
        assert.equal(
          answer.json.code,
          caller === "anonymous" ? "not-authenticated" : "not-permitted",
        );
        assert.equal(answer.headers.has("www-authenticate"), caller === "anonymous");
        assert.match(answer.json.detail, /^An? [a-z ]+ may not [^/]*$/);
        assert.equal(client.control.state.revision, revision, "nothing has changed");
        assert.equal(client.app.counters.denied, 1);
        const [line] = client.lines;
        assert.equal(line?.level, "warn");
        assert.equal(line?.fields.principal, formatPrincipal(principal));
        assert.equal(line?.fields.peer, "192.0.2.99");
        assert.equal(line?.fields.route, route);
      });
    }
  }
}

Deno.test("a denial comes before the body is read", async () => {
  const client = new TestClient();
  const answer = await client.ask("POST", "/v1/networks", {
    rawBody: "no JSON",
    as: { kind: "anonymous" },
  });
  assert.equal(answer.status, 401);
});

Deno.test("only the leader refuses a caller as unknown: a different manager names the leader", async () => {
  const client = new TestClient();
  client.control.refusal = refusal("not-leader", "host3 leads", {
    leaderAddress: "192.0.2.3:7443",
  });
  const recovering = { kind: "recovering", id: client.control.workerId } as const;
  for (const principal of [recovering, { kind: "anonymous" } as const]) {
    const answer = await client.ask("GET", "/v1/nodes", { as: principal });
    assert.equal(answer.status, 421);
    assert.equal(answer.headers.get("agent-leader"), "192.0.2.3:7443");
  }
});

Deno.test("a worker creates endpoints on itself when it names no node", async () => {
  const client = new TestClient();
  await client.ask("POST", "/v1/networks", { body: { name: "shop" } });
  const body = { endpoints: [{ network: "shop" }] };
  const answer = await client.ask("POST", "/v1/endpoints", { body, as: client.worker });
  assert.equal(answer.status, 201);
  assert.equal(answer.json.endpoints[0].nodeId, client.control.workerId);
});

Deno.test("a worker is refused all endpoints if one of them is on a different node", async () => {
  const client = new TestClient();
  await client.ask("POST", "/v1/networks", { body: { name: "shop" } });
  const endpoints = [{ network: "shop" }, { network: "shop", node: "host3" }];
  const answer = await client.ask("POST", "/v1/endpoints", {
    body: { endpoints },
    as: client.worker,
  });
  assert.equal(answer.status, 403);
  assert.equal(client.control.state.endpoints.size, 0);
});

Deno.test("an operator has to name the node of an endpoint", async () => {
  const client = new TestClient();
  await client.ask("POST", "/v1/networks", { body: { name: "shop" } });
  const answer = await client.ask("POST", "/v1/networks/shop/endpoints", {
    body: {},
    as: { kind: "operator", role: "operator", id: client.control.newId() },
  });
  assert.equal(answer.status, 422);
  assert.equal(answer.json.field, "/node");
});

Deno.test("a network that does not allow a worker's node refuses its endpoints", async () => {
  const client = new TestClient();
  const allowedNodes = { ids: [client.control.managerId] };
  await client.ask("POST", "/v1/networks", { body: { name: "shop", allowedNodes } });
  const answer = await client.ask("POST", "/v1/endpoints", {
    body: { endpoints: [{ network: "shop" }] },
    as: client.worker,
  });
  assert.equal(answer.status, 403);
  assert.equal(answer.json.code, "node-not-allowed");
  assert.equal(answer.json.field, "/endpoints/0/node");
});

Deno.test("a worker reads only the networks that it may join", async () => {
  const client = new TestClient();
  const { managerId, workerId } = client.control;
  const { id } = (await client.ask("POST", "/v1/networks", { body: { name: "shop" } })).json;
  const body = { name: "bank", allowedNodes: { ids: [managerId] } };
  await client.ask("POST", "/v1/networks", { body });
  const answer = await client.ask("GET", `/v1/nodes/${workerId}/networks`, { as: client.worker });
  assert.deepEqual(answer.json.items, [
    { id, name: "shop", subnet: "10.64.0.0/24", internal: false, encrypted: false },
  ]);
});

Deno.test("the cluster's settings are shown", async () => {
  const answer = await new TestClient().ask("GET", "/v1/cluster");
  assert.deepEqual(answer.json.settings, DEFAULT_SETTINGS);
});
