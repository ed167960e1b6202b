/** `agent network rm --force`, against the real API and state. */
import assert from "node:assert/strict";
import { addLimited } from "../manager/api/testing/limited.ts";
import { Level } from "../protocol/mod.ts";
import { Scene } from "./testing/cli_scene.ts";

async function withEndpoints(level?: number): Promise<Scene> {
  const scene = new Scene(level);
  for (const network of ["pr-1", "shop"]) {
    await scene.must(`network create ${network}`);
    for (const node of ["host1", "host2"]) {
      await scene.must(`endpoint add ${network} --node ${node} --name on-${node}`);
    }
  }
  await scene.must("service add pr-1 web --port 80");
  return scene;
}

const endpointCount = (scene) => scene.control.state.endpoints.size;

Deno.test("--force removes a network and its endpoints in one revision", async () => {
  await using scene = await withEndpoints();
  assert.match((await scene.run("network rm pr-1")).stderr, /has endpoints \(2\).* --force/);
  const { revision } = scene.control.state;
  assert.equal(await scene.must("network rm --force pr-1"), "pr-1\n");
  assert.deepEqual([scene.names, endpointCount(scene)], ["shop", 2]);
  assert.equal(scene.control.state.revision, revision + 1);
});

Deno.test("over HTTP, only force=true with a matching revision removes endpoints", async () => {
  await using scene = await withEndpoints();
  const remove = async (query, headers = {}) =>
    (await scene.ask("DELETE", `/v1/networks/pr-1${query}`, { headers })).status;
  assert.equal(await remove("?force=false"), 409);
  assert.equal(await remove("?force=yes"), 400);
  assert.equal(await remove("?force=true", { "if-match": '"1"' }), 412);
  assert.equal(endpointCount(scene), 4);
  assert.equal(await remove("?force=true"), 204);
  assert.equal(await remove("?force=true"), 404);
});

Deno.test("a limited operator forces only its own networks", async () => {
  await using scene = await withEndpoints();
  const ci = await addLimited(scene, "ci", { networks: ["pr-*"] });
  assert.equal((await ci("DELETE", "/v1/networks/shop?force=true")).status, 404);
  assert.equal((await ci("DELETE", "/v1/networks/pr-1?force=true")).status, 204);
  assert.deepEqual([scene.names, endpointCount(scene)], ["shop", 2]);
});

Deno.test("with an older manager, the command removes the endpoints one by one", async () => {
  await using scene = await withEndpoints(Level.applications);
  const { control } = scene;
  const write = control.write.bind(control);
  const rejection = { code: "upgrade-needed", message: "That needs format level 16" };
  control.write = (request) =>
    request.command.body.force ? Promise.resolve({ ok: false, rejection }) : write(request);
  await scene.must("network rm --force pr-1");
  assert.deepEqual([scene.names, endpointCount(scene)], ["shop", 2]);
});
