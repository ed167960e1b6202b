/** Connection limits, from the command line through the API to the hosts' projections. */
import assert from "node:assert/strict";
import { summarize } from "../clients/dashboard/summarize.ts";
import { crowd } from "../clients/dashboard/testing/sight.ts";
import { connectionLimitNotices } from "../health/connection_limit_notices.ts";
import { Level } from "../protocol/mod.ts";
import { Scene } from "./testing/cli_scene.ts";

const limitsOf = (scene) => {
  const { maxConnections, maxConnectionRate } = scene.control.state.networkByName("acme");
  return [maxConnections, maxConnectionRate];
};

Deno.test("each limit is set, shown and removed by itself, with an event", async () => {
  await using scene = new Scene();
  await scene.must("network create acme --max-connections 5000");
  const after = scene.control.state.revision;
  await scene.must("network update acme --max-connection-rate 200");
  assert.match(
    await scene.must("network inspect acme"),
    /Egress limit:? +5000 open connections and 200 new connections\/s per host\n/,
  );
  await scene.must("network update acme --max-connections 0");
  assert.deepEqual(limitsOf(scene), [undefined, 200]);
  const { items } = (await scene.ask("GET", `/v1/events?after=${after}`)).json;
  assert.deepEqual(items.map(({ text }) => text.replace(/^.*?: /, "")), [
    "max connection rate none → 200",
    "max connections 5000 → none",
  ]);
});

Deno.test("a limit that is no whole number in range changes nothing", async () => {
  await using scene = new Scene();
  await scene.must("network create acme --max-connections 9");
  for (const wrong of ["5k", "1.5", "1000001"]) {
    const { stderr } = await scene.run(`network update acme --max-connections ${wrong}`);
    assert.match(stderr, /not a whole number from 0 to 1000000/);
  }
  const { json } = await scene.ask("PATCH", "/v1/networks/acme", { body: { maxConnections: -1 } });
  assert.match(JSON.stringify(json), /maxConnections/);
  assert.deepEqual(limitsOf(scene), [9, undefined]);
});

Deno.test("an export has both limits, and applies elsewhere", async () => {
  await using scene = new Scene();
  await scene.must("network create acme --max-connections 5000");
  const f = await scene.must("export acme");
  assert.deepEqual(f.match(/maxConn.*/g), ["maxConnections: 5000", "maxConnectionRate: 0"]);
  await using other = new Scene();
  await other.must("apply f", f);
  assert.deepEqual(limitsOf(other), [5000, undefined]);
  assert.match(await other.must("apply f", f), /unchanged/);
  await other.must("apply f", f.replace("5000", "0"));
  assert.deepEqual(limitsOf(other), [undefined, undefined]);
});

Deno.test("an older manager refuses a limit, and an older host is reported", async () => {
  await using old = new Scene(Level.unattended);
  const refused = await old.run("network create acme --max-connections 9");
  assert.match(refused.stderr, /A connection limit .*level/);

  await using scene = new Scene();
  await scene.must("network create acme");
  await scene.ask("POST", "/v1/networks/acme/endpoints", { body: { node: "host2" } });
  scene.control.setLevelOf("host2", Level.unattended);
  const titles = async () =>
    [...connectionLimitNotices({ networks: (await scene.ask("GET", "/v1/networks")).json.items })]
      .map(({ title }) => title);
  assert.deepEqual(await titles(), []);
  await scene.must("network update acme --max-connection-rate 9");
  assert.deepEqual(await titles(), ["The connection limits of acme are not enforced on host2"]);
  assert.match(await scene.must("network inspect acme"), /Not limited on:? +host2\n/);
});

Deno.test("the dashboard shows a network's limits", () => {
  const sight = crowd(3, 2);
  const networks = sight.networks.with(0, { ...sight.networks[0], maxConnections: 50 });
  const traits = summarize({ ...sight, networks }, "").networks.items.flatMap((one) => one.traits);
  assert.deepEqual(traits.filter((one) => /connections/.test(one)), [
    "at most 50 open connections per host",
  ]);
});
