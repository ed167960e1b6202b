/** The discovery socket, from a container's labels through the state to Docker's API. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { walk } from "../base/mod.ts";
import { CLUSTER_ROUTES } from "../manager/api/testing/client.ts";
import { hasFailoverGroups, listedGroupsOf } from "../protocol/mod.ts";
import { DiscoveryScene, turn } from "./testing/discovery_scene.ts";

const WEB = { "traefik.rule": "web" };
const TRAEFIK = { "user-agent": "Traefik 3.7.1" };
const compose = (project) => (
  { "com.docker.compose.project": project, "com.docker.compose.service": "web" }
);
const faultsOf = (scene) => scene.faults().map((one) => `${one.code} ${one.subject}`);
/** The events of a stream, once the socket has closed. */
async function eventsOf({ lines, ended }) {
  await ended;
  return lines.map((line) => JSON.parse(line))
    .map(({ Action, Actor }) => `${Action} ${Actor.Attributes.name}`);
}

Deno.test("the socket shows shared labels, and no environment, other label or other network", async () => {
  await using scene = await DiscoveryScene.open();
  await scene.must("network create back --share-labels traefik");
  await scene.addEndpoint("host2", "back");
  await scene.runOn("host3", "db", { "traefik.x": "secret-back" }, { network: "back" });
  const auth = 'admin:$apr1$secret-shared "\n';
  await scene.runLocal("web", { "traefik.auth": auth, "backup.key": "secret-label" });
  await scene.settle();
  const { json } = await scene.docker("/containers/web/json");
  assert.deepEqual(json.Config.Labels, { "traefik.auth": auth, "agent.node": "host2" });
  assert.deepEqual(json.NetworkSettings.Ports, { "80/tcp": null });
  assert.deepEqual(Object.keys(json.NetworkSettings.Networks), ["proxy"]);
  for (const path of ["/containers/json", "/containers/web/json", "/networks", "/info"]) {
    assert.doesNotMatch((await scene.docker(path)).text, /secret-(env|label|back)|"back"/);
  }
  for (const path of ["/containers/db/json", "/networks/back", "/containers/web/logs"]) {
    assert.equal((await scene.docker(path)).status, 404);
  }
  assert.deepEqual(scene.sent.join().match(/secret-\w+/g), ["secret-shared"]);
});

Deno.test("no answer of the cluster's API, event or log line has a label", async () => {
  await using scene = await DiscoveryScene.open();
  const stream = await scene.events();
  const endpoint = await scene.runLocal("web", { "traefik.auth": "secret-hash" });
  await scene.settle();
  assert.match((await scene.docker("/containers/json")).text, /secret-hash/);
  const names = { network: "proxy", node: "host2", endpoint };
  const seen = [
    (await scene.ask("PATCH", `/v1/endpoints/${endpoint}`, { body: { name: "w" } })).text,
  ];
  for (const { method, path, streamType } of CLUSTER_ROUTES) {
    if (method !== "GET" || streamType !== undefined) continue;
    const filled = path.replace(/\{(\w+)\}/, (_, key) => names[key] ?? "none");
    const peer = { principal: scene.manager, address: "" };
    seen.push(await (await scene.app.fetch(new Request(`http://agent${filled}`), peer)).text());
  }
  await scene.stop();
  seen.push(await stream.ended.then(() => stream.lines.join()), JSON.stringify(scene.lines));
  assert.ok(seen.filter((one) => one.includes(endpoint)).length >= 4);
  assert.match(seen.at(-2), /"start"/);
  assert.doesNotMatch(seen.join(), /secret-hash/);
});

Deno.test("every write is refused", async () => {
  await using scene = await DiscoveryScene.open();
  for (const method of ["POST", "PUT", "PATCH", "DELETE"]) {
    for (const path of ["/v1.44/containers/create", "/containers/json", "/networks/proxy"]) {
      const { status, json } = await scene.docker(path, method);
      assert.deepEqual([status, json.message], [403, "This socket is read-only"]);
    }
  }
  assert.equal((await scene.docker("/v1.24/_ping", "HEAD")).status, 200);
});

Deno.test("a container cannot forge its host, even if that label is shared", async () => {
  await using scene = await DiscoveryScene.open();
  await scene.must("network update proxy --share-labels agent");
  await scene.runOn("host3", "web", { "agent.node": "host1" });
  await scene.settle();
  assert.deepEqual(await scene.listed(), ["web@host3"]);
});

Deno.test("containers with the same name, or the same ID, on two hosts both appear", async () => {
  await using scene = await DiscoveryScene.open();
  for (const host of ["host1", "host3"]) {
    await scene.runOn(host, "web", WEB, { containerId: "a".repeat(64) });
  }
  await scene.settle();
  const hosts = [];
  for (const { Id } of (await scene.docker("/containers/json")).json) {
    hosts.push((await scene.docker(`/containers/${Id}/json`)).json.Config.Labels["agent.node"]);
  }
  assert.deepEqual(hosts.sort(), ["host1", "host3"]);
  assert.match((await scene.docker("/containers/web/json")).text, /matches 2 containers/);
});

Deno.test("filters work as in Docker, and others are refused by name", async () => {
  await using scene = await DiscoveryScene.open();
  await scene.runOn("host1", "web", { "traefik.a": "x=y", "traefik.b": "" });
  await scene.runOn("host3", "webby", { "traefik.a": "z" });
  await scene.settle();
  assert.deepEqual(await scene.listed({ label: ["traefik.a", "traefik.b"] }), ["web@host1"]);
  assert.deepEqual(await scene.listed({ label: { "traefik.a=x=y": true } }), ["web@host1"]);
  assert.deepEqual(await scene.listed({ name: ["^/web$", "bby"] }), ["web@host1", "webby@host3"]);
  assert.deepEqual(await scene.listed({ label: ["constructor"] }), []);
  assert.deepEqual(await scene.listed({ status: ["exited"] }), []);
  for (
    const [filters, words] of [
      ['{"volume":["x"]}', /volume.*not supported/],
      ['{"name":["(a+)+"]}', /anchors/],
      ["[1]", /list of values/],
      ["{", /JSON/],
    ]
  ) {
    const { status, text } = await scene.docker(
      `/containers/json?filters=${encodeURIComponent(filters)}`,
    );
    assert.equal(status, 400);
    assert.match(text, words);
  }
});

Deno.test("replicas are chosen as for a service", async () => {
  await using scene = await DiscoveryScene.open();
  const [one, other] = [await scene.runOn("host1", "a", WEB), await scene.runOn("host3", "b", WEB)];
  const listedWith = async (first, second) => {
    scene.absent = [[one, first], [other, second]].flatMap(([id, reason]) =>
      reason ? [{ id, reason }] : []
    );
    await scene.settle();
    return (await scene.listed()).map((name) => name[0]).join("");
  };
  for (const reason of ["starting", "paused", "drained"]) {
    assert.deepEqual([await listedWith(reason), await listedWith(reason, reason)], ["b", ""]);
  }
  for (const reason of ["silent", "stopping", "unreachable", "check-failed", "unhealthy"]) {
    assert.deepEqual([await listedWith(reason), await listedWith(reason, reason)], ["b", "ab"]);
  }
  assert.equal((await scene.docker("/containers/a/json")).json.State.Health.Status, "unhealthy");
  // Only the agent of that host is stopped.
  scene.answering.add(scene.control.managerId);
  assert.equal(await listedWith("silent"), "ab");
});

Deno.test("the services of different projects are no replicas, and only replicas are watched", async () => {
  await using scene = await DiscoveryScene.open();
  const id = await scene.runOn("host1", "shop", compose("shop"));
  await scene.runOn("host3", "blog", compose("blog"));
  scene.absent = [{ id }];
  await scene.settle();
  const watched = () => walk(listedGroupsOf(scene.projection, scene.projection.networks[0]));
  assert.deepEqual([await scene.listed(), watched()], [["blog@host3", "shop@host1"], []]);
  await scene.runOn("host3", "shop", { ...compose("shop"), "traefik.version": "2" });
  await scene.settle();
  assert.deepEqual(await scene.listed(), ["blog@host3", "shop@host3"]);
  assert.deepEqual(watched().map(({ items }) => items.length), [2]);
  assert.ok(hasFailoverGroups(scene.projection.networks[0]));
});

Deno.test("Traefik gets one event for each batch, and other clients get all that they ask for", async () => {
  await using scene = await DiscoveryScene.open();
  const [traefik, all] = [await scene.events("", TRAEFIK), await scene.events()];
  const deaths = await scene.events(`?filters=${encodeURIComponent('{"event":["die"]}')}`);
  const ids = [];
  for (let count = 0; count < 30; count++) ids.push(await scene.runOn("host3", "many", WEB));
  await scene.settle();
  await scene.ask("DELETE", `/v1/endpoints/${ids[0]}`);
  await scene.settle();
  await scene.runOn("host3", "last", WEB);
  await scene.settle();
  scene.clock.pass(1_000);
  await scene.settle();
  await scene.stop();
  assert.deepEqual(await eventsOf(traefik), ["start many", "die many"]);
  assert.deepEqual(await eventsOf(all), [
    ...ids.flatMap(() => ["create many", "start many"]),
    ...["die many", "destroy many", "create last", "start last"],
  ]);
  assert.deepEqual(await eventsOf(deaths), ["die many"]);
});

Deno.test("Traefik hears of a change between its list and its subscription, and others only if they ask", async () => {
  await using scene = await DiscoveryScene.open();
  await scene.listed();
  await scene.runOn("host3", "web", WEB);
  await scene.settle();
  const streams = [await scene.events("", TRAEFIK), await scene.events()];
  scene.clock.pass(60_000);
  streams.push(await scene.events("", TRAEFIK), await scene.events("?since=0"));
  streams.push(await scene.events(`?since=${Math.floor(scene.clock.nowMs() / 1000)}`));
  await scene.stop();
  const expected = [["start web"], [], [], ["create web", "start web"], []];
  assert.deepEqual(await Promise.all(streams.map(eventsOf)), expected);
});

Deno.test("a stopping agent refuses lists, and answers the inspections of the last one", async () => {
  await using scene = await DiscoveryScene.open();
  for (const name of ["a", "b"]) await scene.runOn("host3", name, WEB);
  await scene.settle();
  await scene.listed();
  const closed = scene.discovery.close();
  assert.equal((await scene.docker("/containers/json")).status, 503);
  for (const name of ["a", "b"]) {
    for (let step = 0; step < 5; step++) await turn().then(() => scene.clock.pass(100));
    assert.equal((await scene.docker(`/containers/${name}/json`)).status, 200);
  }
  await scene.stop(closed);
});

Deno.test("a new agent keeps the directory, and does not answer before it has a projection", async () => {
  await using scene = await DiscoveryScene.open();
  await scene.runOn("host3", "web", WEB);
  using mounted = Deno.openSync(`${scene.directory}/proxy`);
  await scene.stop();
  [scene.projection, scene.discovery] = [null, scene.start()];
  scene.discovery.update();
  await assert.rejects(scene.listed(), /ECONNREFUSED|ENOENT/);
  await scene.settle();
  assert.deepEqual(await scene.listed(), ["web@host3"]);
  assert.equal(Deno.statSync(`${scene.directory}/proxy`).ino, mounted.statSync().ino);
  assert.equal(Deno.statSync(scene.socket).mode & 0o777, 0o666);
});

Deno.test("a host that is no longer a reader closes the socket, and keeps the directory", async () => {
  await using scene = await DiscoveryScene.open();
  using mounted = Deno.openSync(`${scene.directory}/proxy`);
  const stream = await scene.events();
  await scene.must("network update proxy --label-readers role=edge");
  await scene.settle();
  assert.deepEqual([await eventsOf(stream), existsSync(scene.socket)], [[], false]);
  // Docker makes this directory for a container that mounts the missing socket.
  Deno.mkdirSync(scene.socket);
  await scene.must("node update host2 --label role=edge");
  await scene.settle();
  assert.deepEqual(await scene.listed(), []);
  assert.equal(Deno.statSync(`${scene.directory}/proxy`).ino, mounted.statSync().ino);
});

for (const when of ["by its projection", "after a restart", "before Docker mounts it"]) {
  Deno.test(`a later network of the same name gets a new directory, ${when}`, async () => {
    await using scene = await DiscoveryScene.open();
    const path = `${scene.directory}/proxy`;
    using old = Deno.openSync(path);
    for (const id of [...scene.control.state.endpoints.keys()]) {
      await scene.ask("DELETE", `/v1/endpoints/${id}`);
    }
    await scene.must("network rm proxy");
    await scene.must("network create proxy --share-labels traefik");
    if (when === "after a restart") scene.discovery = await scene.stop().then(() => scene.start());
    if (when === "before Docker mounts it") {
      scene.discovery.noteNetworks([...scene.control.state.networks.values()]);
      await scene.settle();
    }
    using mounted = Deno.openSync(path);
    await scene.runOn("host2", "web", WEB);
    await scene.settle();
    assert.equal((await scene.docker("/_ping")).text, "OK");
    const isCurrent = (directory) => Deno.statSync(path).ino === directory.statSync().ino;
    assert.deepEqual([isCurrent(old), isCurrent(mounted)], [
      false,
      when === "before Docker mounts it",
    ]);
  });
}

Deno.test("a directory that only Docker has made does not pass to a later network", async () => {
  await using scene = new DiscoveryScene();
  const announce = () => scene.discovery.noteNetworks([...scene.control.state.networks.values()]);
  await scene.must("network create proxy");
  announce();
  Deno.mkdirSync(`${scene.directory}/proxy`, { recursive: true });
  announce();
  assert.ok(existsSync(`${scene.directory}/proxy`));
  await scene.must("network rm proxy");
  await scene.must("network create proxy");
  announce();
  assert.ok(!existsSync(`${scene.directory}/proxy`));
});

Deno.test("oversized labels are omitted whole, and reported", async () => {
  await using scene = await DiscoveryScene.open();
  await scene.runLocal("web", { ...WEB, "caddy.x": "x".repeat(17_000) });
  await scene.settle();
  assert.deepEqual([await scene.listed(), faultsOf(scene)], [["web@host2"], []]);
  await scene.must("network update proxy --share-labels traefik,caddy");
  await scene.settle();
  assert.deepEqual([await scene.listed(), faultsOf(scene)], [[], ["container-not-listed web"]]);
});

Deno.test("a mistyped prefix is reported, and a container without such labels is not", async () => {
  await using scene = await DiscoveryScene.open();
  await scene.runLocal("web", WEB);
  await scene.runLocal("typo", { "treafik.enable": "true" });
  await scene.runLocal("db", { "maintainer": "ops", "traefikee.key": "x" });
  await scene.settle();
  assert.deepEqual(faultsOf(scene), ["label-prefix-mistyped typo"]);
  await scene.must("network update proxy --share-labels treafik");
  await scene.settle();
  assert.deepEqual(faultsOf(scene), ["label-prefix-mistyped web"]);
});

Deno.test("a container with too many labels is omitted, and holds up no other", async () => {
  await using scene = await DiscoveryScene.open();
  const labels = (length) =>
    Object.fromEntries(Array.from({ length }, (_, at) => [`traefik.${at}`, ""]));
  await scene.runLocal("many", labels(513));
  await scene.runLocal("web", labels(512));
  await scene.settle();
  assert.deepEqual([await scene.listed(), faultsOf(scene)], [["web@host2"], [
    "container-not-listed many",
  ]]);
});

Deno.test("a container beyond the quota is reported, and listed once there is room", async () => {
  await using scene = await DiscoveryScene.open();
  const large = { "traefik.x": "x".repeat(16_000) };
  const ids = [];
  for (let count = 0; count < 32; count++) ids.push(await scene.runLocal("filler", large));
  await scene.settle();
  await scene.runLocal("web", large);
  await scene.settle();
  assert.deepEqual(faultsOf(scene), ["container-not-listed web"]);
  await scene.ask("DELETE", `/v1/endpoints/${ids[0]}`);
  scene.clock.pass(60_000);
  await scene.settle();
  assert.deepEqual([await scene.listed({ name: ["web"] }), faultsOf(scene)], [["web@host2"], []]);
});

Deno.test("a host sends what the cluster lacks, once it has a leader, and nothing else", async () => {
  await using scene = await DiscoveryScene.open();
  const id = await scene.runLocal("web", WEB);
  scene.connected = false;
  await scene.settle();
  assert.deepEqual(scene.sent, []);
  scene.connected = true;
  scene.clock.pass(2_000);
  await scene.settle();
  // As after the restore of an older backup.
  const body = { containers: [{ id, metadata: null }] };
  await scene.ask("POST", "/v1/self/containers", { body, as: scene.worker });
  await scene.settle();
  scene.discovery = await scene.stop().then(() => scene.start());
  await scene.settle();
  assert.deepEqual([await scene.listed(), scene.sent.length], [["web@host2"], 2]);
});

Deno.test("a mounted socket file, and a mounted directory without a listing, are reported", async () => {
  await using scene = await DiscoveryScene.open();
  const mounting = (name, path) =>
    scene.runLocal(name, {}, { Mounts: [{ Source: scene.directory + path }] });
  await mounting("good", "/proxy");
  await mounting("file", "/proxy/docker.sock");
  await mounting("typo", "/prxy");
  await scene.settle();
  assert.deepEqual(faultsOf(scene), ["listing-socket-mounted file", "listing-not-served typo"]);
});

Deno.test("a network that shares nothing costs no request, file or timer", async () => {
  await using scene = new DiscoveryScene();
  await scene.must("network create proxy");
  await scene.runLocal("web", WEB);
  await scene.settle();
  scene.discovery.noteNetworks([...scene.control.state.networks.values()]);
  assert.deepEqual([
    scene.sent,
    existsSync(scene.directory),
    scene.stateFiles.size,
    scene.clock.timers,
  ], [
    [],
    false,
    0,
    0,
  ]);
});
