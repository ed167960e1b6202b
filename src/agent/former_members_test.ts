/** `agent node rm` and `agent node ls` for hosts that are not members. */
import assert from "node:assert/strict";
import { exclusionOf } from "../manager/api/removals/exclusion.ts";
import { commit } from "../manager/cluster/testing/plane.ts";
import { group } from "../manager/cluster/testing/scaling_group.ts";
import { idOf } from "../manager/state/testing/conversation.ts";
import { Level } from "../protocol/mod.ts";
import { Scene } from "./testing/cli_scene.ts";

const unlisted = (name, hostname) => ({ nodeId: idOf(name), hostname, address: "192.0.2.50" });
const removedOf = (scene) =>
  scene.control.unlisted.filter(({ nodeId }) => scene.control.state.wasRemoved(nodeId))
    .map(({ nodeId }) => nodeId);

Deno.test("an unlisted host is removed by its name, unless another has that name too", async () => {
  await using scene = new Scene();
  scene.control.unlisted.push(unlisted("a", "web"), unlisted("b", "box"), unlisted("c", "box"));
  assert.match(await scene.must("node ls --unlisted"), new RegExp(`${idOf("a")} +web +192.0.2.50`));
  assert.match((await scene.run("node rm box")).stderr, /2 unlisted hosts are called box/);
  assert.deepEqual(removedOf(scene), []);
  await scene.must(`node rm WEB ${idOf("c")}`);
  assert.deepEqual(removedOf(scene), [idOf("a"), idOf("c")]);
  assert.match(await scene.must("events --last 2"), /removed.*WEB/);
  assert.match((await scene.run(`node rm ${idOf("d")}`)).stderr, /There is no node/);
});

Deno.test("a worker cannot keep another host out, and neither can a cluster below level 16", async () => {
  await using scene = new Scene();
  await using older = new Scene(Level.applications);
  scene.caller = { kind: "node", id: idOf("worker"), role: "worker" };
  for (const one of [scene, older]) {
    one.control.unlisted.push(unlisted("a", "web"));
    assert.match((await one.run("node rm web")).stderr, /There is no node/);
    assert.deepEqual(removedOf(one), []);
  }
});

Deno.test("`--revoke-tokens` warns that it knows no token of a host that is not a member", async () => {
  await using scene = new Scene();
  scene.control.unlisted.push(unlisted("a", "web"));
  assert.match((await scene.run("node rm web --revoke-tokens")).stderr, /No token was revoked/);
});

Deno.test("an operator's removal by name keeps out all evicted hosts that had the name", async () => {
  await using scene = await group("a", "alive");
  const { plane, manager } = scene.cluster;
  const ids = [scene.node("a").id];
  await scene.pass(335, "alive");
  await scene.join("a");
  ids.push(scene.node("a").id);
  const exclusion = () => exclusionOf(plane.leader().peek(), manager, "a");
  assert.equal(exclusion(), null, "a member has the name");
  await scene.pass(335, "alive");
  const memberships = () => ids.map((id) => plane.state.membershipOf(id, null));
  assert.deepEqual(memberships(), ["evicted", "evicted"]);
  await commit(plane, manager, exclusion());
  assert.deepEqual([memberships(), exclusion()], [["removed", "removed"], null]);
});
