import assert from "node:assert/strict";
import { Level } from "../../../protocol/mod.ts";
import { TestClient } from "../testing/client.ts";

const SHOP = "/v1/networks/shop";

/** The plain network `shop` on host2 and host3. All hosts are running. */
async function scene(endpoint = {}) {
  const client = new TestClient();
  const { control } = client;
  control.upgradeAll();
  const must = async (method, path, body) => {
    const { status, text, json } = await client.ask(method, path, body && { body });
    assert(status < 300, text);
    return json;
  };
  const { id } = await must("POST", "/v1/networks", { name: "shop" });
  for (const node of ["host2", "host3"]) {
    await must("POST", `${SHOP}/endpoints`, { node, ...endpoint });
  }
  for (const nodeId of control.state.nodes.keys()) {
    control.alive.set(nodeId, { ...control.peek().liveness(nodeId), alive: true });
  }
  const commit = async (kind, body) => {
    const outcome = await control.write({
      ...control.written[0],
      requestId: control.newId(),
      command: { kind, body },
    });
    assert(outcome.ok, JSON.stringify(outcome));
  };
  const preview = async () => (await must("GET", `${SHOP}/switchover`)).warnings;
  return { client, control, id, must, commit, preview };
}

Deno.test("the preview names hosts that are down or too old, and is otherwise empty", async () => {
  const { control, commit, preview } = await scene();
  assert.deepEqual(await preview(), []);
  const { id, facts } = control.state.nodes.get(control.workerId);
  await commit("node.describe", { id, facts: { ...facts, featureLevel: Level.fleets } });
  control.alive.delete(control.otherWorkerId);
  const [older, down] = await preview();
  assert.match(older, /1450 to 1416.*host2/);
  assert.match(down, /host3/);
});

Deno.test("every request that encrypts a network with an ingress port warns about ICMP, and proceeds", async () => {
  for (
    const [method, path, body] of [["PATCH", SHOP, {}], ["PUT", `${SHOP}/spec`, { name: "shop" }]]
  ) {
    const { must, preview } = await scene({
      aliases: ["web"],
      publish: [{ hostPort: 8080, port: 80, mode: "ingress" }],
    });
    const { warnings } = await must(method, path, { ...body, encrypted: true });
    assert.match(JSON.stringify(warnings), /ICMP/);
    assert.equal((await must("GET", SHOP)).switchover.step, "receive");
    assert.deepEqual(await preview(), []);
  }
});

Deno.test("skipping a running host that fails the path test needs force", async () => {
  for (const way of ["force", "down"]) {
    const { client, control, id, must, commit } = await scene();
    await must("PATCH", SHOP, { encrypted: true });
    for (const confirmed of ["receive", "connect"]) {
      await commit("network.step", { id, confirmed, back: [] });
    }
    control.faults.push({ from: control.workerId, to: control.otherWorkerId });
    const body = { giveUp: ["host3"] };
    assert.equal((await client.ask("PATCH", SHOP, { body })).json.code, "in-use");
    if (way === "down") control.alive.delete(control.otherWorkerId);
    const { switchover, warnings } = await must("PATCH", `${SHOP}?force=${way === "force"}`, body);
    assert.deepEqual(switchover.givenUp, ["host3"]);
    assert.match(warnings[0], /cut off/);
  }
});

Deno.test("a cancellation can be repeated, and is in the event log", async () => {
  const { client, must } = await scene();
  const cancel = { cancelEncryption: true };
  await must("PATCH", SHOP, { encrypted: true });
  assert.equal(
    (await client.ask("PATCH", SHOP, { body: { ...cancel, encrypted: true } })).status,
    422,
  );
  const view = await must("PATCH", SHOP, cancel);
  assert.deepEqual([view.encrypted, view.switchover], [false, undefined]);
  assert.deepEqual(await must("PATCH", SHOP, cancel), view);
  assert.match(JSON.stringify(await must("GET", "/v1/events")), /cancelled/);
});

Deno.test("a cluster that may have managers of 0.6.0 refuses to cancel", async () => {
  const client = new TestClient();
  client.control.raiseTo(Level.fleets);
  await client.ask("POST", "/v1/networks", { body: { name: "shop" } });
  await client.ask("PATCH", SHOP, { body: { encrypted: true } });
  const { json } = await client.ask("PATCH", SHOP, { body: { cancelEncryption: true } });
  assert.match(json.detail, /level/);
  assert.equal((await client.ask("GET", SHOP)).json.switchover.step, "receive");
});
