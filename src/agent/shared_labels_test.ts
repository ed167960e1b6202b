/** The options that share labels, from the command line through the API to the leader's verdicts. */
import assert from "node:assert/strict";
import { listingNotices } from "../health/listing_notices.ts";
import { Level } from "../protocol/mod.ts";
import { Scene } from "./testing/cli_scene.ts";
import { World } from "./testing/lifecycle/world.ts";

const optionsOf = (scene) => {
  const { shareLabels, labelReaders } = scene.control.state.networkByName("proxy");
  return [shareLabels, labelReaders];
};

Deno.test("each option is set, shown and removed by itself, with an event", async () => {
  await using scene = new Scene();
  const create =
    "network create proxy --if-not-exists --share-labels Traefik,caddy --share-labels traefik";
  await scene.must(create);
  await scene.must(create);
  const after = scene.control.state.revision;
  await scene.must("network update proxy --label-readers role=edge");
  assert.match(
    await scene.must("network inspect proxy"),
    /Shared labels:? +caddy, traefik\nLabel readers:? +role=edge\n/,
  );
  await scene.must("network update proxy --share-labels none");
  assert.deepEqual(optionsOf(scene), [undefined, ["role=edge"]]);
  await scene.must("network update proxy --label-readers any");
  const { items } = (await scene.ask("GET", `/v1/events?after=${after}`)).json;
  assert.deepEqual(items.map(({ text }) => text.replace(/^.*?: /, "")), [
    "label readers none → role=edge",
    "shared labels caddy,traefik → none",
    "label readers role=edge → none",
  ]);
});

Deno.test("a wrong prefix or reader is refused with its cause, and changes nothing", async () => {
  await using scene = new Scene();
  await scene.must("network create proxy --share-labels traefik --label-readers role=edge");
  for (
    const [options, words] of [
      ["--share-labels traefik.*", /is not the start of a label's key/],
      ["--share-labels traefik,", /is not the start of a label's key/],
      ["--share-labels none,caddy", /none cannot be combined/],
      ["--label-readers host2", /is not KEY=VALUE/],
      ["--label-readers role=a --label-readers role=b", /each key can have one value/],
    ]
  ) {
    assert.match(
      (await scene.run(`network update proxy ${options}`)).stderr.replace(/\s+/g, " "),
      words,
    );
  }
  const { text } = await scene.ask("PATCH", "/v1/networks/proxy", { body: { shareLabels: [""] } });
  assert.match(text, /A prefix must be/);
  assert.deepEqual(optionsOf(scene), [["traefik"], ["role=edge"]]);
});

Deno.test("an export has the options, and applies elsewhere", async () => {
  await using scene = new Scene();
  await scene.must("network create proxy");
  const unshared = await scene.must("export proxy");
  await scene.must("network update proxy --share-labels traefik --label-readers role=edge");
  const f = await scene.must("export proxy");
  await using other = new Scene();
  await other.must("apply f", f);
  assert.deepEqual(optionsOf(other), [["traefik"], ["role=edge"]]);
  assert.match(await other.must("apply f", f), /unchanged/);
  await other.must("apply f", unshared);
  assert.deepEqual(optionsOf(other), [undefined, undefined]);
});

Deno.test("apply warns of deploy.labels, without a quote of them", async () => {
  await using scene = new Scene();
  const file = `services: { web: { image: web, deploy: { labels: ["traefik.auth=secret-hash"] } } }
networks: { default: { driver: overlay } }`;
  const { stdout, stderr } = await scene.run("apply f --project site --dry-run", file);
  assert.match((stdout + stderr).replace(/\s+/g, " "), /Compose ignores the deploy.labels of web/);
  assert.doesNotMatch(stdout + stderr, /secret-hash/);
});

Deno.test("an older manager refuses the options, and an older host is reported", async () => {
  await using old = new Scene(Level.tenants);
  assert.match(
    (await old.run("network create proxy --share-labels traefik")).stderr,
    /Label sharing .*level/,
  );

  await using scene = new Scene();
  await scene.must("network create proxy");
  await scene.ask("POST", "/v1/networks/proxy/endpoints", { body: { node: "host2" } });
  scene.control.setLevelOf("host2", Level.tenants);
  const titles = async () =>
    [...listingNotices({ networks: (await scene.ask("GET", "/v1/networks")).json.items })]
      .map(({ title }) => title);
  assert.deepEqual(await titles(), []);
  await scene.must("network update proxy --share-labels traefik");
  assert.deepEqual(await titles(), ["Proxies on proxy do not see the containers on host2"]);
  assert.match(await scene.must("network inspect proxy"), /Not listed:? +host2\n/);
});

Deno.test("a lone workload is judged before it has metadata, also by a new leader", async () => {
  await using world = await World.start();
  const { id } = await world.addNetwork("proxy");
  const reasons = () => (world.host.projection.absent ?? []).map(({ reason }) => reason);
  await world.settle();
  assert.deepEqual(reasons(), []);
  await world.write("network.update", { id, shareLabels: ["traefik"] });
  await world.settle();
  assert.deepEqual(reasons(), ["starting"]);
  await world.restartManager();
  assert.deepEqual(reasons(), ["starting"]);
});
