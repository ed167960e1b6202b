/** Files of several owners that name the same network, against the real API and the real state. */
import assert from "node:assert/strict";
import { resolve } from "node:path";
import { decodeSnapshot, encodeSnapshot } from "../manager/state/mod.ts";
import { TestClient } from "../manager/api/testing/client.ts";
import { Level } from "../protocol/mod.ts";
import { Scene } from "./testing/cli_scene.ts";

const GUARDED = { defaultAction: "deny", rules: [{ from: "web", to: "db", ports: [5432] }] };
const OPEN = { defaultAction: "allow", rules: [] };

const file = (head: object, network: object = {}) =>
  JSON.stringify({ ...head, networks: [{ name: "backend", ...network }] });

async function warningsOf(scene: Scene, text: string, flags = ""): Promise<string> {
  const { items } = JSON.parse(await scene.must(`apply f --json${flags}`, text));
  return items.flatMap(({ warnings }) => warnings).join("\n");
}

async function refusalOf(scene: Scene, text: string, flags = ""): Promise<string> {
  const before = await scene.must("export");
  const { code, stderr } = await scene.run(`apply f${flags}`, text);
  assert.deepEqual([code, await scene.must("export")], [1, before]);
  return stderr.replaceAll(/\s+/g, " ");
}

Deno.test("every file that shares a network is warned on every run", async () => {
  await using scene = new Scene();
  const [acme, zeta] = [file({ set: "acme" }, GUARDED), file({ set: "zeta" }, OPEN)];
  for (const _ of [1, 2]) assert.equal(await warningsOf(scene, acme), "");
  for (const flags of [" --dry-run", ""]) {
    assert.match(
      await warningsOf(scene, zeta, flags),
      /belongs to the set acme\. .*defaultAction from deny to allow; removes the rule from web to db/,
    );
  }
  assert.match(await warningsOf(scene, zeta, " --check"), /belongs to the set acme\. If you/);
  assert.match(await warningsOf(scene, acme), /also listed by the set zeta/);
  assert.match((await scene.run("apply f", zeta)).stderr, /Warning: .*acme.*deny to allow/s);
  assert.match(
    await warningsOf(scene, file({ set: "third" })),
    /acme and is also listed by .* zeta/,
  );
  const { state } = scene.control;
  assert.deepEqual(
    decodeSnapshot(encodeSnapshot(state)).networkByName("backend").listedBy,
    ["acme", "zeta"],
  );
});

Deno.test("the warning names each lost protection, and no gained one", async () => {
  const service = { name: "web", ports: [80] };
  const route = { prefix: "192.168.7.0/24", node: "host2" };
  for (
    const [strict, loose, loss] of [
      [{ egress: "deny" }, { egress: "count" }, "changes egress from deny to count"],
      [{ ingress: "deny" }, { ingress: "allow" }, "changes ingress from deny to allow"],
      [{ allowedNodes: ["host2"] }, { allowedNodes: "any" }, "changes allowedNodes from"],
      [{ unguardedNodes: [] }, { unguardedNodes: ["host2"] }, "adds the unguarded node host2"],
      [{ banned: ["203.0.113.0/24"] }, { banned: [] }, "lifts the ban on 203.0.113.0/24"],
      [{ routes: [route] }, { routes: [] }, "removes the route 192.168.7.0/24"],
      [{ services: [service] }, { services: [] }, "removes the service web"],
      [{ egress: "deny", guardsBridges: true }, { guardsBridges: false }, "changes guardsBridges"],
      [
        { encrypted: true, rotationInterval: "1h" },
        { rotationInterval: "2h" },
        "changes rotationIntervalMs",
      ],
      [
        { services: [service] },
        { services: [{ ...service, published: ["8080:80"] }] },
        "publishes the port 8080:80/tcp of web",
      ],
      [
        { services: [{ ...service, failsClosed: true }] },
        { services: [service] },
        "turns off failsClosed for web",
      ],
    ]
  ) {
    await using scene = new Scene();
    await scene.must("apply f", file({ set: "acme" }, strict));
    const warning = await warningsOf(scene, file({ set: "zeta" }, loose));
    assert.ok(warning.includes(`This file ${loss}`), warning);
    assert.doesNotMatch(await warningsOf(scene, file({ set: "zeta" }, strict)), /This file/);
  }
});

Deno.test("a file without a set is warned only if it changes a set's network", async () => {
  await using scene = new Scene();
  await scene.must("apply f", file({ set: "acme" }, GUARDED));
  assert.equal(await warningsOf(scene, await scene.must("export")), "");
  assert.match(await warningsOf(scene, file({}, OPEN)), /belongs to the set acme.*deny to allow/);
  assert.equal(scene.control.state.networkByName("backend").set, "acme");
});

Deno.test("a set that did not create its network becomes its owner, but cannot prune it", async () => {
  await using scene = new Scene();
  await scene.must("network create backend --egress deny");
  await scene.must("apply f --check", file({ set: "acme" }));
  const acme = file({ set: "acme" }, { ...GUARDED, egress: "allow" });
  assert.match(await warningsOf(scene, acme), /not created by the set acme.*egress from deny/);
  assert.equal(await warningsOf(scene, acme), "");
  assert.match(await warningsOf(scene, file({ set: "zeta" }, OPEN)), /belongs to the set acme/);
  await scene.must("apply f", file({ set: "acme", exclusive: true }));
  assert.equal(await warningsOf(scene, acme), "");
  await scene.must("apply f --prune", "set: acme\nnetworks: [{ name: other }]");
  assert.equal(scene.names, "backend,other");
});

Deno.test("an exclusive set refuses other files until its own file says otherwise", async () => {
  await using scene = new Scene();
  await scene.must("apply f", file({ set: "acme", exclusive: true }, GUARDED));
  const { stderr } = await scene.run("apply f --check", file({ set: "acme" }));
  assert.match(stderr, /keeps these settings.*exclusive/s);
  for (
    const text of [
      file({ set: "zeta" }),
      file({ set: "zeta", exclusive: true }, OPEN),
      file({ set: "zeta", exclusive: false }, OPEN),
      file({}, OPEN),
      JSON.stringify({ set: "zeta", networks: [{ name: "first" }, { name: "backend" }] }),
      "networks:\n  default: { name: backend }",
    ]
  ) assert.match(await refusalOf(scene, text, " --force"), /belongs to the exclusive set acme/);
  const body = { name: "backend", ...OPEN };
  assert.equal((await scene.ask("PUT", "/v1/networks/backend/spec", { body })).json.code, "in-use");

  for (const line of ["export", "export --set acme"]) {
    await scene.must("apply f --check", await scene.must(line));
  }
  assert.match(await scene.must("export --set acme"), /^set: acme\nexclusive: true\n/);
  await scene.must("rule add backend --from api --to db");
  assert.ok(decodeSnapshot(encodeSnapshot(scene.control.state)).networkByName("backend").exclusive);
  await scene.must("apply f", file({ set: "acme", exclusive: false }));
  assert.match(await warningsOf(scene, file({ set: "zeta" }, OPEN)), /belongs to the set acme/);
});

Deno.test("an exclusive set takes another set's network only with --force", async () => {
  await using scene = new Scene();
  await scene.must("apply f", file({ set: "acme" }));
  const zeta = file({ set: "zeta", exclusive: true });
  assert.match(await refusalOf(scene, zeta), /belongs to the set acme, .* --force/);
  assert.match(await warningsOf(scene, zeta, " --force"), /belongs to the set acme/);
  assert.match(await refusalOf(scene, file({ set: "acme" })), /exclusive set zeta/);
});

Deno.test("exclusive needs a set, the same value in all documents, and its format level", async () => {
  await using scene = new Scene();
  assert.match(await refusalOf(scene, file({ exclusive: true })), /applies to a set/);
  const documents = `${file({ set: "a" })}\n---\nset: a\nexclusive: true\nnetworks: []`;
  assert.match(await refusalOf(scene, documents), /line 4: .* same "exclusive"/);
  const body = { name: "backend" };
  const put = (client, query) => client.ask("PUT", `/v1/networks/backend/spec?${query}`, { body });
  assert.match((await put(scene, "exclusive=true")).json.detail, /requires "set"/);

  const older = new TestClient();
  older.control.upgradeAll(Level.unattended);
  assert.equal(
    (await put(older, "set=acme&exclusive=true&dryRun=true")).json.code,
    "upgrade-needed",
  );
  assert.equal((await put(older, "set=acme&exclusive=false")).json.action, "created");
  assert.match((await put(older, "set=zeta")).json.warnings[0].message, /the set acme/);
  const { set, listedBy } = older.control.state.networkByName("backend");
  assert.deepEqual([set, listedBy], [undefined, undefined]);
});

Deno.test("a Compose project is warned of an existing network unless its files have the subnet", async () => {
  await using scene = new Scene();
  const overrideWith = (subnet) =>
    "# Written by `agent apply --write-override`\nname: app\n" +
    `networks: { default: { ipam: { config: [{ subnet: ${subnet} }] } } }`;
  const apply = async (networks = "", override = undefined) => {
    const { code, stdout, stderr } = await scene.run(
      "apply compose.yaml --project app --json",
      "",
      {
        "compose.yaml": `services: { db: {} }\n${networks}`,
        [resolve("compose.override.yaml")]: override,
      },
    );
    assert.equal(code, 0, stderr);
    return JSON.parse(stdout).items[0].warnings.join();
  };
  assert.equal(await apply(), "");
  const { subnet } = scene.control.state.networkByName("app_default");
  assert.match(await apply(), /app_default already exists.*--project/);
  assert.match(await apply("", overrideWith(`1${subnet}`)), /app_default already exists/);
  assert.equal(await apply("", overrideWith(subnet)), "");
  assert.equal(
    await apply(`networks: { default: { ipam: { config: [{ subnet: ${subnet} }] } } }`),
    "",
  );
});

Deno.test("network inspect names the exclusive set", async () => {
  await using scene = new Scene();
  await scene.must("apply f", file({ set: "acme" }));
  assert.doesNotMatch(await scene.must("network inspect backend"), /Exclusive/);
  await scene.must("apply f", file({ set: "acme", exclusive: true }));
  assert.match(await scene.must("network inspect backend"), /^Exclusive set +acme$/m);
});
