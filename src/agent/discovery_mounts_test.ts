/** The merged socket of a proxy, the directories that workloads mount, and the labels that reach no proxy. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { DiscoveryScene, turn } from "./testing/discovery_scene.ts";

const WEB = { "traefik.enable": "true" };
const faultsOf = (scene) =>
  scene.faults().map(({ code, subject, arguments: { containers } }) =>
    [code, subject, containers].filter(Boolean).join(" ")
  );
const mounting = (...paths) => ({ Mounts: paths.map((Source) => ({ Source })) });

/** The applications `a`, `b` and `c` each have a network, and this host is on all three. */
async function withApplications() {
  const scene = await DiscoveryScene.open();
  for (const network of ["a", "b", "c"]) {
    await scene.must(`network create ${network} --share-labels traefik`);
    await scene.addEndpoint("host2", network);
    await scene.runOn("host3", `${network}-web`, {
      [`traefik.http.routers.${network}.rule`]: network,
    }, { network });
  }
  return scene;
}

/** Starts the proxy `edge` with a merged socket, to which the scene's requests then go. */
async function runProxy(scene, networks, name = "edge") {
  const key = await scene.runLocal(name, {}, {
    networks,
    ...mounting(`${scene.proxyDirectory}/edge`),
  });
  scene.socket = `${scene.proxyDirectory}/edge/docker.sock`;
  await scene.settle();
  return scene.inspected.get(key);
}

Deno.test("a merged socket lists the networks that its proxy has joined and its host may read, and no others", async () => {
  await using scene = await withApplications();
  const proxy = await runProxy(scene, ["a", "b"]);
  assert.deepEqual(await scene.listed(), ["a-web@host3", "b-web@host3", "edge@host2"]);
  assert.deepEqual(
    Object.keys((await scene.docker("/containers/edge/json")).json.NetworkSettings.Networks).sort(),
    ["a", "b"],
  );
  for (const path of ["/containers/c-web/json", "/networks/c"]) {
    assert.equal((await scene.docker(path)).status, 404);
  }

  const stream = await scene.events();
  await scene.connect(proxy, "c");
  delete proxy.NetworkSettings.Networks.a;
  await scene.settle();
  assert.deepEqual([await scene.listed(), faultsOf(scene)], [[
    "b-web@host3",
    "c-web@host3",
    "edge@host2",
  ], []]);
  assert.match(stream.lines.join("\n"), /"start".*"c-web"/);
  assert.match(stream.lines.join("\n"), /"die".*"a-web"/);

  await scene.must("network update b --label-readers role=edge");
  await scene.settle();
  assert.deepEqual(await scene.listed({}, 1), ["c-web@host3", "edge@host2"]);
  assert.match(faultsOf(scene).join(), /^listing-incomplete edge 10\./);
});

Deno.test("a second container that mounts a proxy's directory changes nothing, and is reported", async () => {
  await using scene = await withApplications();
  await runProxy(scene, ["a"]);
  await runProxy(scene, ["b"], "later");
  assert.deepEqual([await scene.listed(), faultsOf(scene)], [["a-web@host3", "edge@host2"], [
    "listing-directory-shared later",
  ]]);
});

Deno.test("a stopped proxy has its directory but no socket", async () => {
  await using scene = await withApplications();
  const proxy = await runProxy(scene, ["a"]);
  proxy.State.Status = "exited";
  scene.discovery.containersChanged();
  assert.deepEqual([existsSync(`${scene.proxyDirectory}/edge`), existsSync(scene.socket)], [
    true,
    false,
  ]);
});

Deno.test("a workload of another runtime gets the merged socket in the directory that has its name", async () => {
  await using scene = await withApplications();
  for (const network of ["a", "c"]) {
    const interfaces = [{
      networkId: scene.control.state.networks.values().find(({ name }) => name === network).id,
    }];
    scene.others.push({ name: "edge", container: null, workloadId: "w1", interfaces });
  }
  Deno.mkdirSync(`${scene.proxyDirectory}/edge`, { recursive: true });
  scene.socket = `${scene.proxyDirectory}/edge/docker.sock`;
  await scene.settle();
  assert.deepEqual(await scene.listed(), ["a-web@host3", "c-web@host3"]);
});

Deno.test("the containers that a network's socket omits are named, unless they are on that network too", async () => {
  await using scene = await withApplications();
  await scene.runLocal("both", WEB, { networks: ["proxy", "b"] });
  await scene.runLocal("unlabelled", {}, { networks: ["b"] });
  await scene.runLocal("edge", WEB, {
    networks: ["proxy", "b"],
    ...mounting(`${scene.directory}/proxy`),
  });
  await scene.settle();
  assert.deepEqual(faultsOf(scene), ["listing-incomplete edge b-web"]);
});

Deno.test("labels that reach no proxy are reported", async () => {
  await using scene = await DiscoveryScene.open();
  await scene.must("network create forgotten");
  await scene.runLocal("listed", WEB, { networks: ["proxy", "forgotten"] });
  await scene.runLocal("apart", WEB, { networks: ["forgotten"] });
  await scene.runLocal("hostmode", WEB, { networks: [], HostConfig: { NetworkMode: "host" } });
  await scene.runLocal("disabled", { "traefik.enable": "false" }, { networks: [] });
  await scene.runLocal("stopped", WEB, { networks: [], State: { Status: "exited" } });
  const interfaces = [{ networkId: scene.projection.networks[0].id }];
  for (const [name, digit, labels] of [["pod", "a", WEB], ["quiet", "b", {}]]) {
    scene.others.push({ name, container: "netavark/", workloadId: digit.repeat(64), interfaces });
    scene.podman.set(digit.repeat(64), labels);
  }
  await scene.settle();
  assert.deepEqual(
    scene.discovery.faults(),
    [],
    "a container that stops looks the same for a moment",
  );
  await turn();
  assert.deepEqual(
    faultsOf(scene),
    ["apart", "hostmode", "pod"].map((name) => `labels-not-shared ${name}`),
  );

  assert.match(
    scene.faults()[0].arguments.reason,
    /network update forgotten --share-labels traefik`/,
  );

  // A container whose network was deleted must be recreated, and Docker's fault says so.
  for (const code of ["container-network-deleted", "sidecar-detached"]) {
    scene.dockerFaults = [{ code, containers: ["apart"] }];
    assert.deepEqual(faultsOf(scene), ["labels-not-shared hostmode", "labels-not-shared pod"]);
  }
  scene.dockerFaults = [];

  // A proxy that reads Docker's own socket sees Docker's containers.
  await scene.runLocal("traefik", {}, { networks: [], ...mounting("/var/run/docker.sock") });
  assert.deepEqual(faultsOf(scene), ["labels-not-shared pod"]);
});

Deno.test("a proxy that still reads Docker's own socket is reported, and a dashboard is not", async () => {
  await using scene = await withApplications();
  await scene.runLocal("near", WEB, { networks: ["b"] });
  for (const [name, Image] of [["edge", "docker.io/library/traefik:v3"], ["ui", "portainer"]]) {
    await scene.runLocal(name, {}, {
      networks: ["a", "b"],
      Config: { Image, Labels: {} },
      ...mounting("/var/run/docker.sock"),
    });
  }
  await scene.settle();
  assert.deepEqual(faultsOf(scene).sort(), [
    "listing-incomplete edge a-web",
    "listing-incomplete edge b-web",
  ]);
});

Deno.test("an application is reported while no proxy has joined its network", async () => {
  await using scene = await DiscoveryScene.open();
  await scene.must("network create shop --share-labels traefik");
  await scene.runLocal("web", WEB, { networks: ["shop"] });
  await scene.runLocal("db", {}, { networks: ["shop"] });
  await scene.runOn("host3", "web", WEB, { network: "shop" });
  const proxy = await runProxy(scene, ["proxy"]);
  assert.deepEqual(faultsOf(scene), ["labels-not-shared web"]);
  assert.match(scene.faults()[0].arguments.reason, /docker network connect shop PROXY/);
  await scene.connect(proxy, "shop");
  await scene.settle();
  assert.deepEqual(faultsOf(scene), []);
});

Deno.test("it is not reported if any workload on its network may read the labels", async () => {
  const networks = ["metrics"];
  for (
    const addReader of [
      (scene) =>
        scene.runLocal("reader", {}, { networks, ...mounting(`${scene.directory}/metrics`) }),
      (scene) => scene.runLocal("reader", {}, { networks, ...mounting(scene.directory) }),
      (scene) => scene.runOn("host3", "reader", {}, { network: "metrics" }),
      (scene) => scene.addEndpoint("host2", "metrics"),
    ]
  ) {
    await using scene = await DiscoveryScene.open();
    await scene.must("network create metrics --share-labels prometheus");
    await scene.runLocal("web", { "prometheus.port": "80" }, { networks });
    await addReader(scene);
    await scene.settle();
    assert.deepEqual(faultsOf(scene), [], `${addReader}`);
  }
});

Deno.test("a directory exists before the host joins its network, and again after a boot without a leader", async () => {
  await using scene = new DiscoveryScene();
  await scene.must("network create proxy --share-labels traefik");
  scene.announceNetworks();
  await scene.runLocal("edge", {}, {
    networks: [],
    State: { Status: "created" },
    ...mounting(`${scene.proxyDirectory}/edge`),
  });
  scene.discovery.containersChanged();
  const paths = [`${scene.directory}/proxy`, `${scene.proxyDirectory}/edge`];
  assert.deepEqual(paths.map(existsSync), [true, true]);
  await scene.stop();
  for (const root of [scene.directory, scene.proxyDirectory]) {
    Deno.removeSync(root, { recursive: true });
  }
  scene.inspected.clear();
  scene.discovery = scene.start();
  scene.discovery.restoreDirectories();
  assert.deepEqual(paths.map(existsSync), [true, true]);
});

Deno.test("a deleted network's directory goes once no container mounts it, not even a stopped one", async () => {
  await using scene = new DiscoveryScene();
  for (const name of ["used", "unused"]) {
    await scene.must(`network create ${name} --share-labels traefik`);
  }
  scene.announceNetworks();
  await scene.runLocal("edge", {}, {
    networks: [],
    State: { Status: "exited" },
    ...mounting(`${scene.directory}/used`),
  });
  for (const name of ["used", "unused"]) await scene.must(`network rm ${name}`);
  const left = () => [...Deno.readDirSync(scene.directory)].map(({ name }) => name).sort();
  scene.announceNetworks();
  assert.deepEqual(left(), [".used.id", "used"]);
  scene.inspected.clear();
  scene.discovery.containersChanged();
  assert.deepEqual(left(), []);
});
