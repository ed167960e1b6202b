import assert from "node:assert/strict";
import { formatPrincipal } from "../../base/mod.ts";
import { DEFAULT_SETTINGS } from "../../protocol/mod.ts";
import { ALLOWED_CALLERS, LACKS_DEVICES, makeSubjects, requestFor } from "./testing/access.ts";
import { CLUSTER_ROUTES, TestClient } from "./testing/client.ts";
import { principalsOf, refusal } from "./testing/control.ts";

/** The subjects are those of the calling worker, or of a different one. */
async function setScene(whose: "own" | "other") {
  const client = new TestClient();
  const { workerId, otherWorkerId } = client.control;
  client.control.upgradeAll();
  const subjects = await makeSubjects(async (path, body) => {
    const answer = await client.ask("POST", path, { body });
    assert.ok(answer.status < 300, answer.text);
    return answer.json.id;
  }, whose === "own" ? workerId : otherWorkerId);
  return { client, subjects };
}

Deno.test("the table of access rules has every route", () => {
  assert.deepEqual(
    CLUSTER_ROUTES.map(({ method, path }) => `${method} ${path}`).sort(),
    Object.keys(ALLOWED_CALLERS).sort(),
  );
});

Deno.test("every route declares its scope", () => {
  assert.deepEqual(CLUSTER_ROUTES.filter(({ scope }) => !scope).map(({ path }) => path), []);
});

for (const [route, allowed] of Object.entries(ALLOWED_CALLERS)) {
  for (const caller of ["anonymous", "worker", "manager", "operator", "viewer", "recovering"]) {
    const words = allowed.split(" ");
    const cases = words.includes("worker*") && caller === "worker"
      ? [["own", "may"], ["other", "may not"]] as const
      : [["other", words.includes(caller) ? "may" : "may not"]] as const;
    for (const [whose, verdict] of cases) {
      const about = words.includes("worker*") && caller === "worker" ? ` (${whose})` : "";
      Deno.test(`${caller} ${verdict} ${route}${about}`, async () => {
        const { client, subjects } = await setScene(whose);
        const principal = principalsOf(client.control)[caller];
        assert.ok(principal !== undefined);
        const { method, path, body } = requestFor(route, subjects);
        const revision = client.control.state.revision;
        client.lines.length = 0;
        const answer = await client.ask(method, path, { body, as: principal });
        if (verdict === "may") {
          // The join has no valid token here. That is a refusal too, but not for lack of access.
          const code = answer.json?.code;
          const waitsNot = route.endsWith("/approve") && code === "not-found";
          const lacksRelease = /no rollout|no program|signature was not/.test(answer.json?.detail);
          assert.ok(
            answer.status < 400 || code === "token-unknown" || waitsNot || lacksRelease ||
              LACKS_DEVICES.test(answer.text),
            answer.text,
          );
          return;
        }
        assert.equal(answer.status, caller === "anonymous" ? 401 : 403);
        assert.equal(
          answer.json.code,
          caller === "anonymous" ? "not-authenticated" : "not-permitted",
        );
        assert.equal(answer.headers.has("www-authenticate"), caller === "anonymous");
        assert.match(answer.json.detail, /^An? [a-z ]+ is not allowed to [^/]*$/);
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
  assert.match(answer.json.detail, /Add --node/);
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
