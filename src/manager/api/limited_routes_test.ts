/** A limited operator calls every route, beside a stranger's network that its patterns have just lost. */
import assert from "node:assert/strict";
import { encodeSnapshot } from "../state/mod.ts";
import { makeSubjects, requestFor } from "./testing/access.ts";
import { CLUSTER_ROUTES, TestClient } from "./testing/client.ts";
import { addLimited, must } from "./testing/limited.ts";

/** The networks that `requestFor` names. */
const OWN = ["shop", "bank", "empty", "another"];
/** Every name of the stranger begins with this. */
const SECRET = "zebra";

/** The calls that a limited operator can make on its own networks. Written by hand, and not taken from the scopes. */
const PERMITTED = `
  GET /v1/ca, GET /healthz, GET /readyz, GET /openapi.json, POST /v1/login, GET /v1/access, GET /v1/events, GET /v1/node-names,
  GET /v1/networks, POST /v1/networks, GET /v1/networks/{network}, PATCH /v1/networks/{network}, DELETE /v1/networks/{network},
  GET /v1/networks/{network}/spec, PUT /v1/networks/{network}/spec, GET /v1/networks/{network}/switchover,
  POST /v1/networks/{network}/rotate, POST /v1/networks/{network}/check, GET /v1/networks/{network}/check, GET /v1/checks,
  GET /v1/endpoints, POST /v1/endpoints, GET /v1/networks/{network}/endpoints, POST /v1/networks/{network}/endpoints,
  GET /v1/endpoints/{endpoint}, PATCH /v1/endpoints/{endpoint}, DELETE /v1/endpoints/{endpoint},
  GET /v1/endpoints/{endpoint}/drain, POST /v1/endpoints/{endpoint}/drain,
  GET /v1/networks/{network}/rules, POST /v1/networks/{network}/rules, PUT /v1/networks/{network}/rules,
  DELETE /v1/networks/{network}/rules, GET /v1/networks/{network}/rules/counts, POST /v1/networks/{network}/connections,
  GET /v1/services, GET /v1/networks/{network}/services, POST /v1/networks/{network}/services, DELETE /v1/networks/{network}/services,
  GET /v1/records, GET /v1/networks/{network}/records, GET /v1/routes, GET /v1/networks/{network}/routes
`.split(",").map((route) => route.trim());

async function setScene() {
  const client = new TestClient();
  const { control } = client;
  control.upgradeAll();
  const post = (path, body) => must(client, "POST", path, body);
  const node = control.workerId;
  const subjects = await makeSubjects(async (path, body) => (await post(path, body)).id, node);
  const network = await post("/v1/networks", { name: SECRET, encrypted: true });
  const at = `/v1/networks/${SECRET}`;
  const publish = [{ hostPort: 8080, port: 80 }];
  const endpoint = await post(`${at}/endpoints`, { node, name: `${SECRET}-web`, publish });
  await post(`${at}/services`, { name: `${SECRET}-web`, ports: [{ port: 80 }] });
  await post(`${at}/services`, { name: "old", ports: [{ port: 80 }] });
  await post(`${at}/records`, { name: `${SECRET}.example`, to: [`${SECRET}-web`] });
  await post(`${at}/routes`, { prefix: "192.168.99.0/24", node });
  await post(`${at}/rules`, { rules: [{ from: "any", to: "any" }, { from: "any", to: SECRET }] });
  await post(`${at}/check`, {});
  const rival = await addLimited(client, "rival", { networks: [`${SECRET}*`] });
  assert.equal((await rival("PATCH", at, { labels: { team: SECRET } })).status, 200);
  // Hosts report things that belong to the stranger.
  control.usesAround = () => [
    { hostname: "host2", kind: "route", prefix: "10.64.0.0/11", interfaceName: `br-${SECRET}` },
  ];
  control.portSurvey = () => ({
    conflicts: [{ index: 0, hostname: "host2", holder: SECRET }],
    silent: [],
  });
  const callers = {
    operator: await addLimited(client, "ci", { networks: [...OWN, `${SECRET}*`] }),
    viewer: await addLimited(client, "watcher", { networks: [...OWN, SECRET] }, "viewer"),
  };
  // Both have had access, and keep the identity that their connection had then.
  for (const ask of Object.values(callers)) {
    assert.match((await ask("GET", "/v1/networks")).text, new RegExp(SECRET));
    await must(client, "PATCH", `/v1/operators/${ask.principal.id}`, { limits: { networks: OWN } });
  }
  const traces = [SECRET, network.id, endpoint.id, `"${network.subnet}"`, "192.168.99."];
  const strangerState = async () =>
    JSON.stringify([
      await must(client, "GET", at),
      await must(client, "GET", `${at}/spec`),
      await must(client, "GET", `${at}/endpoints`),
      control.state.isDrained(endpoint.id),
    ]);
  const assertClean = ({ text, headers }, what: string) => {
    const all = text + JSON.stringify([...headers]);
    assert.deepEqual(traces.filter((trace) => all.includes(trace)), [], `${what}: ${text}`);
  };
  return { client, subjects, network, endpoint, callers, strangerState, assertClean };
}

/** The same request about another network and endpoint. */
function aimed({ path, body }, subjects, network: string, endpoint: string) {
  const own = new RegExp(`(?<=/networks/|")(${OWN.join("|")})(?=$|[/?"])`, "g");
  const aim = (text: string) => text.replace(own, network).replace(subjects.endpoint, endpoint);
  return { path: aim(path), body: body && JSON.parse(aim(JSON.stringify(body))) };
}

const ROUTES = CLUSTER_ROUTES.map(({ method, path }) => `${method} ${path}`);

Deno.test("a limited operator is refused on every route that is not listed for it", async () => {
  const { client, subjects, callers, assertClean } = await setScene();
  assert.deepEqual(PERMITTED.filter((route) => !ROUTES.includes(route)), []);
  const before = encodeSnapshot(client.control.state);
  for (const route of ROUTES.filter((one) => !PERMITTED.includes(one))) {
    const { method, path, body } = requestFor(route, subjects);
    for (const ask of Object.values(callers)) {
      const answer = await ask(method, path, body);
      assert.equal(answer.status, 403, route);
      assertClean(answer, route);
    }
  }
  assert.deepEqual(encodeSnapshot(client.control.state), before);
});

for (const route of PERMITTED) {
  Deno.test(`a limited operator finds no trace of a stranger's network: ${route}`, async () => {
    const { client, subjects, network, endpoint, callers, strangerState, assertClean } =
      await setScene();
    const before = await strangerState();
    const { method, ...own } = requestFor(route, subjects);
    const unused = client.control.newId();
    // Each target has a twin that does not exist. A key takes a request for a missing object on to the state.
    const twins = [[SECRET, "okapi"], [network.id, client.control.newId()]];
    for (const ask of Object.values(callers)) {
      for (
        const [[real, missing], isKeyed] of twins.flatMap((one) => [[one, false], [one, true]])
      ) {
        const answers = [];
        for (const target of [[real, endpoint.id], [missing, unused]]) {
          const { path, body } = aimed(own, subjects, ...target);
          if (JSON.stringify({ path, body }) === JSON.stringify(own)) continue;
          const headers = isKeyed ? { "idempotency-key": client.control.newId() } : {};
          const answer = await ask(method, path, body, { headers });
          assert.ok(answer.status >= 400, `${path}: ${answer.text}`);
          assertClean(answer, path);
          answers.push(answer.text);
        }
        assert.equal(answers[0], answers[1], "the stranger's network looks like a missing one");
      }
    }
    for (const [role, ask] of Object.entries(callers).toReversed()) {
      const answer = await ask(method, own.path, own.body);
      if (route === "POST /v1/login") assert.equal(answer.json.code, "token-unknown");
      else if (role === "viewer" && method !== "GET") assert.equal(answer.status, 403);
      else assert.ok(answer.status < 300, answer.text);
      assertClean(answer, own.path);
      assertClean(await ask("GET", "/v1/events"), "events");
    }
    assert.equal(await strangerState(), before);
  });
}

Deno.test("a limited operator cannot probe for a stranger's subnet, route or port, even by a dry run", async () => {
  const { client, network, callers: { operator }, strangerState, assertClean } = await setScene();
  const before = await strangerState();
  const node = client.control.workerId;
  const published = [{ hostPort: 8080, port: 80 }];
  const service = { name: "api", ports: [{ port: 80 }], published };
  const specs = [
    { name: "another", subnet: network.subnet },
    { name: "shop", addedSubnets: [network.subnet] },
    { name: "shop", routes: [{ prefix: "192.168.99.0/24", node }] },
    { name: "shop", services: [service] },
  ];
  const calls = [
    ["POST", "/v1/networks", specs[0]],
    ["PATCH", "/v1/networks/shop", { addedSubnets: [network.subnet] }],
    ["POST", "/v1/networks/shop/services", service],
    ["POST", "/v1/networks/shop/endpoints", { node, publish: published }],
    ["POST", "/v1/endpoints", { endpoints: [{ network: "shop", node, publish: published }] }],
    ...["", "?dryRun=true", "?force=true"].flatMap((query) =>
      specs.map((spec) => ["PUT", `/v1/networks/${spec.name}/spec${query}`, spec])
    ),
  ];
  for (const [method, path, body] of calls) {
    const answer = await operator(method, path, body);
    assert.equal(answer.status, 403, `${path}: ${answer.text}`);
    assertClean(answer, path);
  }
  assert.equal(await strangerState(), before);
});
