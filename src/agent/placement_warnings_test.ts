/** What commands say about sites that do not suit a network, against the real API and the real state. */
import assert from "node:assert/strict";
import { siteWarningsOf } from "../manager/cluster/join/esp_at_join.ts";
import { decodeSnapshot, encodeSnapshot } from "../manager/state/mod.ts";
import { UNTRIED } from "../protocol/mod.ts";
import { Scene } from "./testing/cli_scene.ts";

const fileOf = (network: object) => JSON.stringify({ networks: [{ name: "shop", ...network }] });

async function stderrOf(scene: Scene, line: string, file = ""): Promise<string> {
  const { code, stderr } = await scene.run(line, file);
  assert.equal(code, 0, stderr);
  return stderr;
}

/** Adds a site whose hosts have public addresses. */
function addPublicHosts(scene: Scene): void {
  for (const number of [4, 5]) {
    const facts = { vtepAddress: `3fff:${number}::2`, featureLevel: scene.control.state.level };
    scene.control.addHost(`host${number}`, number, { facts, site: "rented" });
  }
}

Deno.test("a plain network between public addresses is created with a warning", async () => {
  await using scene = new Scene();
  assert.equal(await stderrOf(scene, "network create before"), "");
  addPublicHosts(scene);
  const warning = /not encrypted between .* host4 and host5.*update host5 --new-site host5$/m;
  assert.match(await stderrOf(scene, "network create plain"), warning);
  for (const line of ["apply f --dry-run", "apply f"]) {
    assert.match(await stderrOf(scene, line, fileOf({})), warning);
  }
  const { state } = scene.control;
  assert.match(siteWarningsOf(state, state.nodeByName("host5")).join(), warning);
  assert.deepEqual(siteWarningsOf(state, state.nodeByName("host2")), []);

  const isQuiet = async (line: string) => !(await stderrOf(scene, line)).includes("not encrypted");
  assert(await isQuiet("network create sealed --encrypted"));
  assert(await isQuiet("network create narrow --allow-node host4 --allow-node host1"));
  await scene.must("node update host5 --new-site host5");
  assert(await isQuiet("network create after"));
});

Deno.test("creations report their moves, and dry runs and switchovers only warn", async () => {
  await using scene = new Scene();
  const { control } = scene;
  const facts = { featureLevel: control.state.level };
  control.addHost("host4", 4, { facts, blockedEsp: { isSiteNamed: false } });
  assert.equal(decodeSnapshot(encodeSnapshot(control.state)).hostsWithoutEsp().length, 1);
  assert.equal((await scene.ask("GET", "/v1/nodes/host4")).json.espBlocked, true);
  const warning = /cannot connect host4 .*agent node update host4 --new-site host4$/m;
  const file = fileOf({ encrypted: true });

  assert.equal(await stderrOf(scene, "network create plain"), "");
  assert.match(await stderrOf(scene, "apply f --dry-run", file), warning);
  assert.match(await stderrOf(scene, "network update plain --encrypted"), warning);
  assert.deepEqual(control.movedFor, []);

  const applied = await stderrOf(scene, "apply f", file);
  assert.equal(applied.match(/host4 was moved/g)?.length, 1, applied);
  assert.doesNotMatch(applied, warning);
  await scene.must("apply f", file);
  assert.match(await stderrOf(scene, "network create bank --encrypted"), /host4 was moved/);
  const body = { name: "vault", encrypted: true };
  const created = await scene.ask("POST", "/v1/networks", { body });
  assert.deepEqual([created.status, created.json.warnings], [201, ["host4 was moved"]]);
  assert.deepEqual(control.movedFor, ["shop", "bank", "vault"]);
});

Deno.test("a joining host that stays is not told that its own untested IPsec is the obstacle", async () => {
  await using scene = new Scene();
  const { control } = scene;
  await scene.must("network create shop --encrypted");
  const facts = { featureLevel: control.state.level, encryption: UNTRIED };
  control.addHost("host4", 4, { facts, blockedEsp: { isSiteNamed: false } });
  const [warning] = siteWarningsOf(control.state, control.state.nodeByName("host4"));
  assert.match(warning, /not moved automatically, because/);
  assert.doesNotMatch(warning, /not available on .*host4\./);
});

Deno.test("a move into a site without ESP warns before it is written, and later commands remember it", async () => {
  await using scene = new Scene();
  const { control } = scene;
  addPublicHosts(scene);
  await scene.must("node update host5 --new-site host5");
  let tests = 0;
  control.testMove = (node) => {
    tests++;
    const warnings = [`ESP is blocked, and the host is in ${node.site}`];
    return Promise.resolve({ isEspBlocked: true, warnings });
  };
  const write = control.write.bind(control);
  let testsBeforeWrite = 0;
  control.write = (request) => (testsBeforeWrite = tests, write(request));
  const stderr = await stderrOf(scene, "node update host5 --site rented");
  assert.equal(testsBeforeWrite, 2, "the command's own test, and that of the update");
  assert.equal(stderr, "Warning: ESP is blocked, and the host is in host5\n");
  assert.equal((await scene.ask("GET", "/v1/nodes/host5")).json.espBlocked, true);
  const dryRun = await stderrOf(scene, "apply f --dry-run", fileOf({ encrypted: true }));
  assert.match(dryRun, /cannot connect host5 .*its site was chosen explicitly/);

  const moved = await scene.ask("PATCH", "/v1/nodes/host4", {
    body: { site: "host4", newSite: true },
  });
  assert.deepEqual(moved.json.warnings, ["ESP is blocked, and the host is in rented"]);
});
