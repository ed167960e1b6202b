/** An export as a rollback, and as a check for drift. */
import assert from "node:assert/strict";
import { Level, NETWORK_OPTIONS, OPTION_NAMES, OWN_LEVEL } from "../protocol/mod.ts";
import { Scene } from "./testing/cli_scene.ts";

/** For each option, a value other than its default. */
const CHANGES = {
  multicast: { packetsPerSecond: 100 },
  defaultAction: "deny",
  spare: 1,
  egress: "deny",
  ingress: "deny",
  ipRange: "10.70.0.128/25",
  compose: true,
  guardsBridges: true,
  banned: ["203.0.113.0/24"],
  records: [{ name: "*.bank.test", to: ["192.0.2.66"] }],
  maxConnections: 5,
  maxConnectionRate: 1,
  shareLabels: ["traefik"],
  labelReaders: ["role=edge"],
  logConnections: true,
};
/** A network never loses these. */
const PERMANENT = ["subnet6", "addedSubnets"];

const put = (scene, fields) =>
  scene.must("apply f", JSON.stringify({ networks: [{ name: "acme", ...fields }] }));
const specOf = async (scene, query = "") =>
  (await scene.ask("GET", `/v1/networks/acme/spec${query}`)).json;

Deno.test("an export notices a later change of any option, and undoes it", async () => {
  await using scene = new Scene();
  await put(scene, { subnet: "10.70.0.0/24", egress: "count", guardsBridges: false });
  const saved = await scene.must("export");
  const full = await specOf(scene, `?full=true&level=${OWN_LEVEL}`);
  assert.deepEqual(OPTION_NAMES.filter((name) => !(name in full)), PERMANENT);
  assert.deepEqual(OPTION_NAMES.filter((name) => !(name in CHANGES)), PERMANENT);
  for (const [name, value] of Object.entries(CHANGES)) {
    await put(scene, { [name]: value });
    assert.equal((await scene.run("apply f --check", saved)).code, 5, name);
    await scene.must("apply f", saved);
    assert.equal(await scene.must("export"), saved, name);
  }
});

Deno.test("an export still applies to a grown network, and weakens no border that is added to it", async () => {
  await using scene = new Scene();
  await scene.must("network create acme");
  const saved = await scene.must("export");
  await scene.must("network update acme --grow");
  await scene.must("apply f --check", saved);
  for (const _ of [1, 2]) {
    await scene.must("apply f", saved.replace("egress: allow", "egress: deny"));
  }
  assert.equal((await specOf(scene)).guardsBridges, true);
});

Deno.test("the export of a pod network creates it in another cluster", async () => {
  await using scene = new Scene();
  await using other = new Scene();
  await scene.must("network create pods --kubernetes");
  const saved = await scene.must("export");
  await scene.must("apply f --check", saved);
  await other.must("apply f", saved);
  assert.equal(await other.must("export"), saved);
});

Deno.test("older clients get no unset option that they would reject", async () => {
  await using scene = new Scene();
  await scene.must("network create acme");
  const newer = Object.keys(await specOf(scene))
    .filter((name) => NETWORK_OPTIONS[name]?.level >= Level.spokes);
  assert.deepEqual(newer, []);
});

Deno.test("a full specification has no unset option above its reader's level", async () => {
  await using scene = new Scene();
  await scene.must("network create acme");
  const highestIn = async (query) =>
    Math.max(
      ...Object.keys(await specOf(scene, query)).map((one) => NETWORK_OPTIONS[one]?.level ?? 0),
    );
  assert.equal(await highestIn(`?full=true&level=${Level.tenants}`), Level.tenants);
  assert.equal(await highestIn("?full=true"), Level.applications);
  assert.equal((await scene.ask("GET", "/v1/networks/acme/spec?level=new")).status, 400);
});

/** Makes the leader reject the options above this level, as its release does. */
function limitOptions(scene, level) {
  const fetch = scene.app.fetch;
  scene.app.fetch = async (request, peer) => {
    const fields = request.method === "PUT" ? Object.keys(await request.clone().json()) : [];
    const name = fields.find((one) => NETWORK_OPTIONS[one]?.level > level);
    if (name === undefined) return fetch(request, peer);
    const detail = `The field "${name}" is not known`;
    return Response.json({ code: "invalid-value", detail, field: `/${name}` }, { status: 422 });
  };
}

for (let level = Level.services; level < OWN_LEVEL; level++) {
  Deno.test(`an export applies to a leader of level ${level}`, async () => {
    await using staging = new Scene();
    await using production = new Scene(level);
    limitOptions(production, level);
    for (const name of ["acme", "shop"]) await staging.must(`network create ${name}`);
    const saved = await staging.must("export");
    await production.must("apply f", saved);
    assert.equal(production.names, "acme,shop");
    await production.must("apply f --check", saved);
  });
}

Deno.test("an option that is set is never dropped for an older leader", async () => {
  await using staging = new Scene();
  await using production = new Scene(Level.tenants);
  limitOptions(production, Level.tenants);
  await staging.must("network create acme");
  await staging.must("network create shop --share-labels traefik");
  const { code, stderr } = await production.run("apply f", await staging.must("export"));
  assert.equal(code, 1);
  assert.match(
    stderr,
    /f, line \d+: Label sharing requires a newer version.*remove `shareLabels`/s,
  );
  assert.equal(production.names, "");
});
