/** An export as a rollback, and as a check for drift. */
import assert from "node:assert/strict";
import { Level, NETWORK_OPTIONS, OPTION_NAMES } from "../protocol/mod.ts";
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
  const full = await specOf(scene, "?full=true");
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
