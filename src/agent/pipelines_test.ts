/** A pipeline's daily work with a limited operator or a viewer, against the real API and state. */
import assert from "node:assert/strict";
import { addLimited, must } from "../manager/api/testing/limited.ts";
import { decodeSnapshot, encodeSnapshot } from "../manager/state/mod.ts";
import { commonPatterns, Level } from "../protocol/mod.ts";
import { Scene } from "./testing/cli_scene.ts";

/** A scene with production's `shop` and the pipeline's `pr-1`, and a way to type the pipeline's commands. */
async function setScene({ level = undefined, networks = ["pr-*"], role = "operator" } = {}) {
  const scene = new Scene(level);
  for (const name of ["shop", "pr-1"]) await scene.must(`network create ${name}`);
  const ask = await addLimited(scene, "ci", { networks }, role);
  const as = (method) => async (line: string, text = "") => {
    scene.caller = ask.principal;
    return await scene[method](line, text).finally(() => scene.caller = undefined);
  };
  return Object.assign(scene, { ci: { ask, run: as("run"), must: as("must") } });
}

/** The administrator's count, and the operator's limits. */
function limitsOf(scene, name = "pr-1") {
  const state = decodeSnapshot(encodeSnapshot(scene.control.state));
  const { maxConnections, operatorConnectionLimits } = state.networkByName(name);
  return [maxConnections, operatorConnectionLimits];
}
const own = (maxConnections, networks = ["pr-*"]) => ({ networks, maxConnections });

Deno.test("each way to set a connection limit stores it as the operator's, which can undo it", async () => {
  await using scene = await setScene();
  const file = (name, value) => `networks: [{ name: ${name}, maxConnections: ${value} }]`;
  await scene.ci.must("network update pr-1 --max-connections 5");
  await scene.ci.must("network create pr-2 --max-connections 5");
  await scene.ci.must("apply f", file("pr-3", 5));
  await scene.ci.must("network create pr-4");
  await scene.ci.must("apply f", file("pr-4", 5));
  for (const name of ["pr-1", "pr-2", "pr-3", "pr-4"]) {
    assert.deepEqual(limitsOf(scene, name), [undefined, own(5)], name);
  }
  assert.match(await scene.ci.must("apply f", file("pr-4", 9)), /maxConnections: 5 → 9/);
  await scene.ci.must("network update pr-1 --max-connections 0");
  assert.deepEqual(limitsOf(scene), [undefined, undefined]);
  assert.match(await scene.must("events"), /operator max connections 5 → none/);
});

Deno.test("a script of 0.9.0 reads back the limit that it has set", async () => {
  await using scene = await setScene();
  await scene.ci.must("network update pr-1 --max-connections 5");
  const { json } = await scene.ci.ask("GET", "/v1/networks/pr-1");
  assert.deepEqual([json.maxConnections, json.operatorConnectionLimits], [5, undefined]);
  assert.equal(
    (await scene.ci.ask("PATCH", "/v1/networks/pr-1", json)).json.revision,
    json.revision,
  );
  await scene.ci.must("network create pr-1 --if-not-exists --max-connections 5");
  const exported = await scene.ci.must("export pr-1");
  assert.match(exported, /maxConnections: 5/);
  await scene.ci.must("apply f --check", exported);
});

Deno.test("an operator cannot exceed the administrator's limit, whose new value replaces its own", async () => {
  await using scene = await setScene();
  await scene.must("network update pr-1 --max-connections 100");
  await scene.ci.must("network update pr-1 --max-connections 5");
  assert.deepEqual(limitsOf(scene), [100, own(5)]);
  assert.match(await scene.must("network inspect pr-1"), /Operator's limit:? +5 .* only on pr-\*/);
  for (const value of [0, 101]) {
    const { stderr } = await scene.ci.run(`network update pr-1 --max-connections ${value}`);
    assert.match(stderr, /not allowed to raise or remove the administrator's connection limit/);
  }
  // Neither of these may turn the operator's limit into the administrator's.
  await scene.must("apply f", await scene.must("export pr-1"));
  await must(scene, "PATCH", "/v1/networks/pr-1", await must(scene, "GET", "/v1/networks/pr-1"));
  assert.deepEqual(limitsOf(scene), [100, own(5)]);
  await scene.ci.must("network update pr-1 --max-connections 100");
  assert.deepEqual(limitsOf(scene), [100, undefined]);
  await scene.ci.must("network update pr-1 --max-connections 5");
  await scene.must("network update pr-1 --max-connections 10");
  assert.deepEqual(limitsOf(scene), [10, undefined]);
});

Deno.test("the state lets no limited operator change the administrator's limit", async () => {
  await using scene = await setScene();
  const { id } = scene.control.state.networkByName("pr-1");
  for (const more of [{}, { operatorNetworks: ["pr-*", "shop"] }]) {
    const { rejection } = await scene.control.write({
      ...{
        principal: scene.ci.ask.principal,
        requestId: scene.control.newId(),
        from: null,
        bodyHash: "hash",
      },
      command: { kind: "network.update", body: { id, maxConnections: 5, ...more } },
    });
    assert.equal(rejection?.code, "not-permitted");
  }
});

Deno.test("beside a manager of 0.9.0, an operator still tightens the network's only limit", async () => {
  await using scene = await setScene({ level: Level.applications });
  await scene.ci.must("network update pr-1 --max-connections 5");
  assert.deepEqual(limitsOf(scene), [5, undefined]);
});

Deno.test("a host of 0.9.0 is reported, because it ignores an operator's limit", async () => {
  await using scene = await setScene();
  await scene.must("endpoint add pr-1 --node host2");
  scene.control.setLevelOf("host2", Level.applications);
  await scene.ci.must("network update pr-1 --max-connections 5");
  assert.match(await scene.ci.must("network inspect pr-1"), /Not limited on:? +host2\n/);
});

Deno.test("an operator's connection limits shrink with its patterns", async () => {
  await using scene = await setScene({ networks: ["pr-*", "shop"] });
  for (const name of ["pr-1", "shop"]) {
    await scene.ci.must(`network update ${name} --max-connections 5`);
  }
  await scene.must("operator update ci --networks pr-1*,demo");
  assert.deepEqual(limitsOf(scene), [undefined, own(5, ["pr-1*"])]);
  assert.deepEqual(limitsOf(scene, "shop"), [undefined, undefined]);
  assert.deepEqual(commonPatterns(["a*", "b", "c*"], ["a", "b*", "ca*"]), ["a", "b", "ca*"]);
  assert.deepEqual(commonPatterns(["a*"], ["a"]), ["a"]);
});

Deno.test("`operator update` changes what it names, and the refusal of a quota advises it", async () => {
  await using scene = await setScene();
  await scene.must("operator update ci --max-networks 1");
  const refused = await scene.ci.run("network create pr-2");
  assert.match(refused.stderr, /`agent operator update` with a higher --max-networks/);
  await scene.must("operator update ci --max-networks 2 --allow-label pool=ci");
  await scene.ci.must("network create pr-2");
  const widened = await scene.run("operator update ci --networks pr-*,sh*");
  assert.match(widened.stderr, /includes these existing networks: pr-1, pr-2, shop\./);
  assert.deepEqual((await scene.ci.ask("GET", "/v1/access")).json, {
    role: "operator",
    limits: {
      ...{ networks: ["pr-*", "sh*"], nodeLabels: { pool: "ci" } },
      ...{ maxNetworks: 2, maxRules: 5000, maxEndpoints: 5000 },
    },
  });
  assert.match(await scene.must("events"), /changed operator ci: networks "pr-\*" → "pr-\*,sh\*"/);
  for (const flags of ["", " --networks=", " --networks *"]) {
    assert.equal((await scene.run(`operator update ci${flags}`)).code, 2, flags);
  }
  await scene.must("operator add alice --role operator");
  assert.match((await scene.run("operator update alice --networks a")).stderr, /has no limits/);
  assert.match((await scene.ci.run("operator update ci --networks s*")).stderr, /not allowed/);
});

const STACK = `name: pr-7
services:
  web: { image: web, ports: ["8080:80"], networks: [default, shop] }
  worker:
    image: worker
    deploy: { replicas: 2, labels: { traefik.enable: "true" } }
    networks: { default: { aliases: ["*.test"] } }
networks: { shop: { external: true } }
`;

Deno.test("`apply` advises a limited operator only what it may do", async () => {
  await using scene = await setScene();
  const said = await scene.ci.must("apply f", STACK);
  assert.match(said, /shop is outside this operator's limit/);
  assert.match(said, /Docker publishes the ports of web/);
  assert.match(said, /Wildcard aliases have no effect/);
  assert.match(said, /--share-labels PREFIX \(This requires an operator without limits/);
  assert.doesNotMatch(said, /--publish|network create/);
  assert.doesNotMatch(await scene.ci.must("apply f --services", STACK), /ports: remove/);
  const names = (await scene.ci.ask("GET", "/v1/services")).json.items.map(({ name }) => name);
  assert.deepEqual(names, ["worker"]);
  await scene.ci.must(/agent (service add .*)/.exec(said)[1]);
});

Deno.test("ports that the administrator has published stay with the agent", async () => {
  await using scene = await setScene();
  await scene.must("apply f --services", STACK);
  const { changed, edits } = JSON.parse(await scene.ci.must("apply f --services --json", STACK));
  assert.equal(changed, false);
  assert.match(edits.join(), /services\.web\.ports: remove 8080/);
});

Deno.test("a viewer's dry run shows the changes, makes none, and asks no host", async () => {
  await using scene = await setScene();
  const { control } = scene;
  const { id } = await must(scene, "POST", "/v1/operators", { name: "vera", role: "viewer" });
  scene.caller = { kind: "operator", id, role: "viewer" };
  let surveys = 0;
  control.survey = control.usesAround = () => (surveys++, []);
  control.portSurvey = () => (surveys++, { conflicts: [], silent: [] });
  const published = [{ hostPort: 8080, port: 80 }];
  const file = JSON.stringify({
    networks: [
      { name: "shop", defaultAction: "deny", addedSubnets: ["172.29.0.0/24"] },
      { name: "new", services: [{ name: "web", ports: [{ port: 80 }], published }] },
      { name: "far", subnet: "172.28.0.0/24", encrypted: true },
    ],
  });
  const before = encodeSnapshot(control.state);
  assert.match(await scene.must("apply f --dry-run", file), /defaultAction: allow → deny/);
  assert.equal((await scene.run("apply f --check", file)).code, 5);
  assert.match((await scene.run("apply f", file)).stderr, /A viewer is not allowed/);
  for (const query of ["dryRun=false", "dryRun=true&dryRun=false", "dryRun=TRUE", "dryrun=true"]) {
    const asked = { body: { name: "new" }, as: scene.caller };
    assert.equal((await scene.ask("PUT", `/v1/networks/new/spec?${query}`, asked)).status, 403);
  }
  const asked = { as: scene.caller };
  assert.equal((await scene.ask("DELETE", "/v1/networks/shop?dryRun=true", asked)).status, 403);
  assert.deepEqual([surveys, control.movedFor.length], [0, 0]);
  assert.deepEqual(encodeSnapshot(control.state), before);
  scene.caller = undefined;
  await scene.must("apply f --dry-run", file);
  assert(surveys >= 3, "an administrator's dry run asks the hosts");
});

Deno.test("a limited viewer's dry run tells nothing of other networks", async () => {
  await using scene = await setScene({ role: "viewer" });
  const tryPut = (name, more = {}) =>
    scene.ci.ask("PUT", `/v1/networks/${name}/spec?dryRun=true`, { name, ...more });
  const [real, missing] = [await tryPut("shop"), await tryPut("mail")];
  assert.deepEqual([real.status, real.text], [403, missing.text]);
  const { subnet } = scene.control.state.networkByName("shop");
  assert.match((await tryPut("pr-2", { subnet })).json.detail, /not allowed to choose a subnet/);
  const { json } = await tryPut("pr-2", { ipv6: true });
  assert.deepEqual([json.action, json.subnet, json.subnet6], ["created", undefined, undefined]);
});
