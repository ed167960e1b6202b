/** Draining and shared labels go by the workload ID of an endpoint. */
import assert from "node:assert/strict";
import { withPlaces } from "../host/offline/merge/places.ts";
import { withRunningPlaces } from "../host/offline/merge/running_places.ts";
import { statePlaces } from "../host/offline/statement/statement.ts";
import { BY_NODE } from "../protocol/mod.ts";
import { Scene } from "./testing/cli_scene.ts";
import { DiscoveryScene } from "./testing/discovery_scene.ts";

const [SHOP, ADMIN, NEW] = ["a", "b", "c"].map((digit) => digit.repeat(64));

Deno.test("a drain takes out one workload on all its networks, whatever aliases it shares", async () => {
  await using scene = new Scene();
  for (const network of ["shop", "back"]) {
    await scene.must(`network create ${network}`);
    for (const name of ["web-1", "web-2"]) {
      const body = { node: "host2", name, aliases: ["web", "d7d01ab6c3f9"], workloadId: name };
      await scene.ask("POST", `/v1/networks/${network}/endpoints`, { body });
    }
  }
  await scene.must("service add shop web --port 80");
  await scene.run("service drain web-1.shop --timeout 1s");
  const { state } = scene.control;
  const drained = () => [...state.endpoints.values()].filter(({ id }) => state.isDrained(id));
  assert.deepEqual(drained().map(({ name }) => name), ["web-1", "web-1"]);

  // As after an upgrade of the host.
  const body = { workloadId: SHOP, hostname: "web1" };
  const { json } = await scene.ask("PATCH", `/v1/endpoints/${drained()[0].id}`, { body });
  assert.deepEqual([json.workloadId, json.hostname, drained().length], [SHOP, "web1", 2]);
});

/** Two sites run on `host3`, which then tells this host without a leader what runs on their endpoints and on a third. */
async function withSites() {
  const scene = await DiscoveryScene.open();
  const places = [
    await scene.runOn("host3", "shop", { "traefik.site": "shop" }, { containerId: SHOP }),
    await scene.runOn("host3", "admin", { "traefik.site": "admin" }, { containerId: ADMIN }),
    await scene.addEndpoint("host3", "proxy", "earlier"),
  ];
  await scene.settle();
  const leader = scene.projection;
  const { id: nodeId } = scene.control.state.nodeByName("host3");
  const ips = places.map((id) => scene.control.state.endpoints.get(id).ip);
  /** Returns the site that this host lists at each of the three addresses. */
  const sitesAfter = async (...occupants) => {
    const uses = new Map(
      places.map((
        id,
        at,
      ) => [id, occupants[at] ? { name: null, aliases: [], ports: [], ...occupants[at] } : null]),
    );
    const said = statePlaces(BY_NODE.of(leader.networks[0].endpoints, nodeId), uses, []);
    const statements = new Map([[nodeId, { address: null, places: said, basis: "" }]]);
    scene.projection = withRunningPlaces(withPlaces(leader, new Map(), new Map(), statements));
    scene.discovery.update();
    const { json } = await scene.docker("/containers/json");
    return ips.map((ip) =>
      json.find((one) => one.NetworkSettings.Networks.proxy.IPAddress === ip)
        ?.Labels["traefik.site"] ?? "-"
    ).join(" ");
  };
  return Object.assign(scene, { sitesAfter });
}

Deno.test("without a leader, labels follow their container and never lead to another", async () => {
  await using scene = await withSites();
  const [shop, admin] = [{ workloadId: SHOP }, { workloadId: ADMIN }];
  assert.equal(await scene.sitesAfter(shop, admin), "shop admin -");
  assert.equal(await scene.sitesAfter(admin, shop), "admin shop -");
  assert.equal(await scene.sitesAfter(null, admin, shop), "- admin shop");
  assert.equal(await scene.sitesAfter({ workloadId: NEW }, admin), "- admin -");
  // Docker has not told the ID yet, and the place still has the aliases of its last container.
  const starting = { workloadId: "starting.shop", name: "shop", aliases: [SHOP.slice(0, 12)] };
  assert.equal(await scene.sitesAfter(starting, admin), "- admin -");
});

Deno.test("without a leader, a recreated container is listed only if it has its predecessor's labels", async () => {
  await using scene = await withSites();
  const successor = { workloadId: NEW, predecessorId: SHOP };
  assert.equal(await scene.sitesAfter({ workloadId: ADMIN }, successor), "admin shop -");
  assert.equal((await scene.docker(`/containers/${NEW}/json`)).status, 200);

  const id = await scene.runLocal("web", { "traefik.site": "web" });
  await scene.settle();
  const old = scene.inspected.get(id);
  const predecessorsWith = async (Labels) => {
    scene.inspected.set(id, { ...old, Id: NEW, Config: { ...old.Config, Image: "web:2", Labels } });
    await scene.settle();
    return [...scene.predecessors.values()];
  };
  scene.connected = false;
  assert.deepEqual(await predecessorsWith({ "traefik.site": "web", "traefik.auth": "x" }), []);
  assert.deepEqual(await predecessorsWith(old.Config.Labels), [{
    workloadId: NEW,
    predecessorId: old.Id,
  }]);
  scene.connected = true;
  assert.deepEqual(await predecessorsWith(old.Config.Labels), []);
});

Deno.test("the labels of an older host follow the short ID among its aliases", async () => {
  await using scene = await withSites();
  const [shop, admin] = [SHOP, ADMIN].map((id) => ({ aliases: [id.slice(0, 12)] }));
  assert.equal(await scene.sitesAfter(admin, shop), "admin shop -");
  assert.equal(await scene.sitesAfter({ name: "other" }, admin), "- admin -");
});

Deno.test("a host cannot take another host's labels by claiming its container's ID", async () => {
  await using scene = await withSites();
  await scene.addEndpoint("host1", "proxy", SHOP);
  await scene.settle();
  assert.deepEqual(await scene.listed(), ["admin@host3", "shop@host3"]);
});
