/** The states in which the discovery socket shows containers, and the replicas that stand in for each other. */
import assert from "node:assert/strict";
import { tableOf } from "../base/mod.ts";
import { checkupOf } from "../health/mod.ts";
import { absenceOf, Level } from "../protocol/mod.ts";
import { DiscoveryScene } from "./testing/discovery_scene.ts";

const CHECKED = {
  details: { imageId: `sha256:${"e".repeat(64)}`, startedAtMs: 1000, hasHealthCheck: true },
};
const UNCHECKED = { details: { ...CHECKED.details, hasHealthCheck: false } };
const compose = (project, service = "web") => (
  { "com.docker.compose.project": project, "com.docker.compose.service": service }
);
const router = (site) => ({ [`traefik.http.routers.${site}.rule`]: `Host(\`${site}\`)` });
const service = (name) => ({ [`traefik.http.services.${name}.loadbalancer.server.port`]: "80" });
const codesOf = (scene) => scene.discovery.faults().map(({ code }) => code);

/** Where a container is listed, and its status and health. */
async function stateOf(scene, name) {
  await scene.settle();
  const { json: { State } } = await scene.docker(`/containers/${name}/json`);
  const isIn = async (all) => (await scene.listed({ name: [`^${name}$`] }, all)).length > 0;
  const list = await isIn(0) ? "default" : await isIn(1) ? "all" : "none";
  return [list, State?.Status, State?.Health?.Status].filter(Boolean).join(" ");
}

Deno.test("a container that cannot serve is only in the list of all, in a state that Traefik skips", async () => {
  await using scene = await DiscoveryScene.open();
  const id = await scene.runOn("host3", "web", router("web"), CHECKED);
  await scene.settle();
  const stream = await scene.events();
  for (
    const [reason, expected] of [
      ["starting", "all running starting"],
      [undefined, "default running healthy"],
      ["unhealthy", "default running unhealthy"],
      ["paused", "all paused"],
      ["drained", "all running unhealthy"],
    ]
  ) {
    scene.absent = reason ? [{ id, reason }] : [];
    assert.equal(await stateOf(scene, "web"), expected);
  }
  // The merge leaves the kept endpoint of a stopped container out.
  scene.projection = {
    ...scene.projection,
    networks: [{ ...scene.projection.networks[0], endpoints: tableOf([]) }],
  };
  scene.discovery.update();
  assert.deepEqual([await scene.listed(), await scene.listed({ status: ["exited"] })], [[], [
    "web@host3",
  ]]);
  assert.equal(
    (await scene.docker("/containers/web/json")).json.NetworkSettings.Networks.proxy.IPAddress,
    "",
  );
  await scene.stop();
  await stream.ended;
  assert.equal(
    stream.lines.map((line) => JSON.parse(line).status.replace("health_status: ", "")).join(" "),
    "starting die start healthy unhealthy pause die unpause unhealthy die",
  );
});

Deno.test("a starting container stays out of the default list when its host dies", async () => {
  await using scene = await DiscoveryScene.open();
  const id = await scene.runOn("host3", "web", router("web"), CHECKED);
  scene.absent = [absenceOf(id, { verdict: "starting", echoes: "unreachable" })];
  assert.equal(await stateOf(scene, "web"), "all running starting");
  assert.deepEqual(await scene.listed({ status: ["running"] }), []);
});

Deno.test("a container that cannot serve gets no requests when it is told to stop", async () => {
  await using scene = await DiscoveryScene.open();
  const id = await scene.runOn("host3", "web", router("web"), CHECKED);
  for (const reason of ["starting", "unhealthy", "paused"]) {
    scene.absent = [{ id, reason }];
    const before = await stateOf(scene, "web");
    scene.absent = [{ id, reason: "stopping" }];
    assert.equal(await stateOf(scene, "web"), before);
  }
});

Deno.test("health, ports and images can be filtered and inspected as in Docker", async () => {
  await using scene = await DiscoveryScene.open();
  await scene.runOn("host3", "checked", {}, { ...CHECKED, ports: ["53/udp"] });
  await scene.runOn("host3", "plain", {}, { ...UNCHECKED, ports: ["8080/tcp"] });
  await scene.settle();
  for (
    const [filters, name] of [
      [{ health: ["healthy"] }, "checked"],
      [{ health: ["none"] }, "plain"],
      [{ expose: ["53/udp"] }, "checked"],
      [{ expose: ["53", "8000-8080"] }, "plain"],
    ]
  ) assert.deepEqual(await scene.listed(filters), [`${name}@host3`]);
  const { json } = await scene.docker("/containers/plain/json");
  assert.deepEqual([json.State.StartedAt, json.Config.Hostname], [
    "1970-01-01T00:00:01.000Z",
    json.Id.slice(0, 12),
  ]);
  assert.deepEqual((await scene.docker(`/images/${json.Image.slice(7)}/json`)).json.RepoTags, [
    "web:1",
  ]);
  assert.equal((await scene.docker("/networks/proxy")).json.Containers[json.Id].Name, "plain");
});

Deno.test("containers that Traefik balances stand in for each other, whatever Compose calls them", async () => {
  for (
    const [dead, living, expected] of [
      [{ ...compose("blue"), ...service("shop") }, {
        ...compose("green"),
        ...service("shop"),
        ...router("canary"),
      }, "none"],
      [
        { ...compose("app"), ...service("live") },
        { ...compose("app"), ...service("stage") },
        "default running",
      ],
      [{ ...compose("one"), "traefik.enable": "true" }, {
        ...compose("two"),
        "traefik.enable": "true",
      }, "default running"],
      // Its other service has no replica, and keeps its router.
      [{ ...service("shop"), ...service("api") }, service("shop"), "all running unhealthy"],
    ]
  ) {
    await using scene = await DiscoveryScene.open();
    scene.absent = [{ id: await scene.runOn("host3", "dead", dead), reason: "unreachable" }];
    assert.equal(await stateOf(scene, "dead"), "default running");
    await scene.runOn("host1", "living", living);
    assert.equal(await stateOf(scene, "dead"), expected, JSON.stringify(dead));
  }
});

Deno.test("labels that disagree between hosts are a note at once, and a warning after ten minutes", async () => {
  await using scene = await DiscoveryScene.open();
  await scene.runOn("host1", "app-web-1", { ...compose("app"), ...router("live") });
  await scene.runOn("host1", "app-web-2", { ...compose("app"), ...router("next") });
  // These have a router and a service of their own on each host.
  for (const host of ["host1", "host3"]) {
    await scene.runOn(host, "logs-web-1", {
      ...compose("logs"),
      ...router(host),
      ...service(host),
    });
  }
  await scene.settle();
  assert.deepEqual(codesOf(scene), []);
  const id = await scene.runOn("host3", "app-web-1", {
    ...compose("app"),
    ...router("secret-stage"),
  });
  await scene.settle();
  const line = () => {
    const nodes = [{ hostname: "host2", alive: true, hostFaults: scene.discovery.faults() }];
    return checkupOf({ nowMs: 0, nodes: nodes.map((one) => ({ ...scene.nodeView, ...one })) }).find(
      ({ subject }) => subject === "workloads",
    );
  };
  scene.nodeView = (await scene.ask("GET", "/v1/nodes/host2")).json;
  assert.deepEqual(line().notices, []);
  assert.match(
    line().notes[0].title,
    /app-web-1 on host1, app-web-1 on host3 and app-web-2 on host1 differ/,
  );
  scene.clock.pass(599_000);
  assert.deepEqual(codesOf(scene), ["labels-differ"]);
  scene.clock.pass(1_000);
  assert.match(line().notices[0].title, /differed for over ten minutes/);
  assert.doesNotMatch(JSON.stringify(line()), /secret-/);
  await scene.ask("DELETE", `/v1/endpoints/${id}`);
  await scene.settle();
  assert.deepEqual(codesOf(scene), []);
});

Deno.test("two sites that name the same service on different hosts disagree, too", async () => {
  await using scene = await DiscoveryScene.open();
  await scene.runOn("host1", "shop", { ...compose("shop"), ...router("shop"), ...service("web") });
  await scene.runOn("host3", "blog", { ...compose("blog"), ...router("blog"), ...service("web") });
  await scene.settle();
  assert.deepEqual(codesOf(scene), ["labels-differ"]);
});

Deno.test("different projects disagree if they define one middleware, router or service differently", async () => {
  const auth = (users) => ({ "traefik.http.middlewares.auth.basicauth.users": users });
  const port = (value) => ({ "traefik.http.services.web.loadbalancer.server.port": value });
  for (
    const [one, other, differs] of [
      [auth("a"), auth("b"), true],
      [auth("a"), { "traefik.http.middlewares.auth.basicAuth.users": "a" }, false],
      [auth("a"), { ...auth("b"), "traefik.enable": "false" }, false],
      // Each of these routers leads to its own project's service.
      [router("web"), router("web"), true],
      [{ ...router("web"), ...port("80") }, { ...router("web"), ...port("81") }, false],
      [port("80"), { "traefik.http.services.web.loadbalancer.sticky.cookie": "true" }, true],
    ]
  ) {
    await using scene = await DiscoveryScene.open();
    await scene.runOn("host1", "shop", { ...compose("shop"), ...one });
    await scene.runOn("host3", "blog", { ...compose("blog"), ...other });
    await scene.settle();
    assert.deepEqual(codesOf(scene), differs ? ["labels-differ"] : [], JSON.stringify(other));
  }
});

Deno.test("a sidecar is listed with its owner's address, and with its own health", async () => {
  await using scene = await DiscoveryScene.open();
  const id = await scene.runLocal("vpn", {});
  const HostConfig = { NetworkMode: `container:${scene.inspected.get(id).Id}` };
  await scene.runLocal("web", { ...router("web"), "backup.key": "secret" }, {
    networks: [],
    HostConfig,
  });
  scene.absent = [{ id, reason: "unhealthy" }];
  assert.equal(await stateOf(scene, "web"), "default running");
  const { json } = await scene.docker("/containers/web/json");
  assert.equal(
    json.NetworkSettings.Networks.proxy.IPAddress,
    scene.control.state.endpoints.get(id).ip,
  );
  assert.doesNotMatch(scene.sent.join(), /secret/);
  const stream = await scene.events();
  const become = (State) => scene.inspected.set("web", { ...scene.inspected.get("web"), State });
  become({ Status: "running", Health: { Status: "starting" } });
  assert.equal(await stateOf(scene, "web"), "all running starting");
  become({ Status: "exited" });
  assert.deepEqual([await stateOf(scene, "web"), codesOf(scene)], ["all exited", []]);
  assert.doesNotMatch(stream.lines.join(), /vpn/);
});

Deno.test("a sidecar that is too large is reported, and its owner stays listed", async () => {
  await using scene = await DiscoveryScene.open();
  await scene.runLocal("vpn", {});
  await scene.runLocal("web", { "traefik.x": "x".repeat(17_000) }, {
    networks: [],
    HostConfig: { NetworkMode: "container:vpn" },
  });
  await scene.settle();
  assert.deepEqual([await scene.listed(), codesOf(scene)], [["vpn@host2"], [
    "container-not-listed",
  ]]);
});

Deno.test("a host sends no details to an earlier cluster, and nothing before it knows the level", async () => {
  await using scene = await DiscoveryScene.open();
  await scene.runLocal("web", router("web"));
  scene.level = Level.gateway;
  await scene.settle();
  assert.deepEqual(scene.sent, []);
  scene.level = Level.applications;
  await scene.settle();
  assert.deepEqual([scene.sent.length, /details/.test(scene.sent[0])], [1, false]);
});

Deno.test("dropping a prefix warns of what that opens", async () => {
  await using scene = await DiscoveryScene.open();
  const update = async (prefixes) =>
    JSON.stringify(await scene.run(`network update proxy --share-labels ${prefixes}`));
  assert.doesNotMatch(await update("traefik,caddy"), /no longer/);
  assert.match(await update("caddy"), /no longer shares the labels of traefik.*caddy,traefik/);
  const { json } = await scene.ask("PATCH", "/v1/networks/proxy", { body: { shareLabels: ["x"] } });
  assert.match(json.warnings[0], /no longer shares the labels of caddy/);
  assert.doesNotMatch(await update("none"), /no longer/);
});
