import assert from "node:assert/strict";
import { Level, MAX_KEPT_PLACES } from "../../../protocol/mod.ts";
import { idOf, StateConversation } from "../testing/conversation.ts";
import { decodeSnapshot, encodeSnapshot } from "../mod.ts";
import { projected } from "../testing/projection.ts";

const PORT = { mode: "host", protocol: "tcp", hostAddress: null, hostPort: 8080, port: 80 };
const WEB = { name: "web", aliases: ["www"], ports: [PORT] };
const [shop, host1, host2, old] = ["shop", "host1", "host2", "old"].map(idOf);

/** `web` of host2 has stopped at 10.9.0.2. */
function cluster(subnet = "10.9.0.0/29") {
  const c = new StateConversation();
  const level = `level=${Level.services}`;
  c.say(`init host1 ${level}`);
  c.say("token token");
  c.say(`join host2 ${level}`);
  c.say(`join old level=${Level.edge}`);
  c.say(`network shop subnet=${subnet}`);
  /** The new address, "ok", or the code of the refusal. */
  const run = (kind, body) => {
    const { outcome } = c.apply({ kind, body });
    return outcome.ok ? outcome.value.endpoints?.[0]?.ip ?? "ok" : outcome.rejection.code;
  };
  const add = (id, nodeId, fields = {}, byWorker = false) =>
    run("endpoints.create", {
      endpoints: [{ id: idOf(id), networkId: shop, nodeId, ...fields }],
      byWorker,
    });
  const stop = (nodeId, ...ids) =>
    run("places.report", { nodeId, stopped: ids.map(idOf), released: [] });
  assert.equal(add("web", host2, WEB), "10.9.0.2");
  stop(host2, "web");
  return { c, run, add, stop, kept: () => c.state.keptPlacesOf(shop).map(({ ip }) => ip).sort() };
}

Deno.test("a kept place is in no list, and no projection has its names", () => {
  const { c, add } = cluster();
  assert.deepEqual([c.state.endpointsOf(shop), c.state.nodesOfNetwork(shop)], [[], []]);
  assert.equal(add("till", old), "10.9.0.3");
  for (const node of ["host2", "old"]) {
    const { networks: [{ endpoints }], keepsPlaces } = projected(c, node);
    assert.equal(endpoints.find(({ isKept }) => isKept).ip, "10.9.0.2");
    assert.doesNotMatch(JSON.stringify(endpoints), /"web"|"www"|8080/);
    assert.equal(keepsPlaces, node === "old" ? undefined : true);
  }
});

Deno.test("only its own host stops and resumes a place, whether or not the leader has heard of a stop", () => {
  const { add, stop, kept } = cluster();
  assert.equal(add("web", host1, { resumes: true }), "not-found");
  assert.equal(add("web", host2, { resumes: true, ip: "10.9.0.3" }), "invalid-value");
  for (const name of ["web", "web", "next"]) {
    assert.equal(add("web", host2, { ...WEB, name, resumes: true }), "10.9.0.2");
  }
  stop(host1, "web");
  assert.deepEqual(kept(), []);
});

Deno.test("a kept place blocks no name, port, quota, list of nodes or deletion", () => {
  const { c, run, add, stop, kept } = cluster();
  run("cluster.update", { settings: { workerSubnetPercent: 20 } });
  assert.equal(add("a", host2, { name: "www", aliases: ["web"], ports: [PORT] }, true), "10.9.0.3");
  assert.equal(add("web", host2, { ...WEB, resumes: true }), "name-taken");
  assert.equal(add("web", host2, { resumes: true }, true), "quota-exceeded");
  stop(host2, "a");
  assert.equal(
    run("network.update", { id: shop, allowedNodes: { ids: [host1], labels: {} } }),
    "ok",
  );
  assert.deepEqual([kept(), projected(c, "host2").networks], [[], []]);
  add("b", host1);
  stop(host1, "b");
  assert.equal(run("network.delete", { id: shop }), "ok");
  assert.deepEqual(c.state.revokedOn(host2), []);
});

Deno.test("its address yields to a choice and to its name, and is contested until its host confirms", () => {
  for (const fields of [{ ip: "10.9.0.2" }, { name: "web" }]) {
    const { c, run, add, kept } = cluster();
    assert.equal(add("new", host1, fields), "10.9.0.2");
    assert.deepEqual([kept(), projected(c, "host2").revoked], [[], [idOf("web")]]);
    const confirm = (nodeId) =>
      run("places.report", { nodeId, stopped: [], released: [idOf("web")] });
    confirm(host1);
    assert.deepEqual(decodeSnapshot(encodeSnapshot(c.state)).contestedAddressesOf(host2), [
      "10.9.0.2",
    ]);
    confirm(host2);
    assert.deepEqual(c.state.contestedAddressesOf(host2), []);
  }
});

Deno.test("a kept place yields to a service that chooses its address, or finds no other", () => {
  for (const choice of [{ ip: "10.9.0.2" }, {}]) {
    const { c, run, add, kept } = cluster();
    for (const id of "abcd") add(id, host1);
    const service = {
      networkId: shop,
      name: "db",
      ports: [{ protocol: "tcp", port: 80 }],
    };
    assert.equal(run("service.set", { ...service, ...choice }), "ok");
    assert.deepEqual([kept(), c.state.contestedAddressesOf(host2)], [[], ["10.9.0.2"]]);
    assert.equal(add("e", host1, { name: "web" }), "subnet-exhausted");
  }
});

Deno.test("a shared name keeps a place on each host", () => {
  const { add, stop } = cluster();
  const shared = { name: "api", aliases: ["api"] };
  add("a", host2, shared);
  stop(host2, "a");
  assert.equal(add("b", host1, shared), "10.9.0.4");
});

Deno.test("in a full subnet, the host with the most kept places loses its oldest", () => {
  const { c, add, stop, kept } = cluster();
  for (const id of "abcd") {
    add(id, host1);
    stop(host1, id);
  }
  assert.equal(add("e", old), "10.9.0.3");
  assert.deepEqual(kept(), ["10.9.0.2", "10.9.0.4", "10.9.0.5", "10.9.0.6"]);
  assert.deepEqual(
    decodeSnapshot(encodeSnapshot(c.state)).keptPlacesOf(shop),
    c.state.keptPlacesOf(shop),
  );
});

Deno.test("the address of a silent host's deleted endpoint is given out last", () => {
  const { run, add } = cluster();
  run("endpoints.delete", { ids: [idOf("web")], silentNodes: [host2] });
  assert.equal(add("a", host1, { name: "web" }), "10.9.0.3");
  assert.deepEqual([..."bcdef"].map((id) => add(id, host1)), [
    "10.9.0.4",
    "10.9.0.5",
    "10.9.0.6",
    "10.9.0.2",
    "subnet-exhausted",
  ]);
});

Deno.test("a name has its address again after its place has ended", () => {
  const { run, add } = cluster();
  run("endpoints.delete", { ids: [idOf("web")] });
  assert.deepEqual([add("a", host1), add("b", host1, WEB)], ["10.9.0.3", "10.9.0.2"]);
});

Deno.test("a stop deletes the endpoint beyond the limit, and with work-alone=off", () => {
  const { c, run, add, stop, kept } = cluster("10.9.0.0/20");
  const ids = Array.from({ length: MAX_KEPT_PLACES }, (_, at) => `job${at}`);
  for (const id of ids) add(id, host2);
  stop(host2, ...ids);
  run("cluster.update", { settings: { workAlone: "off" } });
  add("a", host1);
  stop(host1, "a");
  assert.deepEqual([kept().length, c.state.endpoints.size], [MAX_KEPT_PLACES, MAX_KEPT_PLACES]);
});

/** A /28 whose hub has run 15 short jobs, each under a new name. `box` is in a spoke. */
function afterJobs({ level = Level.tenants, allow = "host1,box" } = {}) {
  const c = new StateConversation();
  for (
    const line of [
      `init host1 level=${level}`,
      "token token spoke=shop7",
      `join box site=shop7 level=${level}`,
      `network shop subnet=10.9.0.0/28 allow=${allow}`,
    ]
  ) assert.match(c.say(line), / \| rev \d+/, line);
  const add = (name, nodeId) => {
    const endpoints = [{ id: idOf(name), networkId: shop, nodeId, name }];
    const { outcome } = c.apply({ kind: "endpoints.create", body: { endpoints, byWorker: false } });
    return outcome.ok ? outcome.value.endpoints[0].ip : outcome.rejection.code;
  };
  const ips = Array.from({ length: 15 }, (_, run) => {
    const ip = add(`job${run}`, host1);
    const body = { nodeId: host1, stopped: [idOf(`job${run}`)], released: [] };
    c.apply({ kind: "places.report", body });
    return ip;
  });
  return { c, add, ips, shortage: () => c.state.addressShortageOf(c.state.networks.get(shop)) };
}

Deno.test("finished jobs leave a quarter of the addresses to spokes, by reusing the oldest", () => {
  const { add, ips, shortage } = afterJobs();
  assert.deepEqual(ips.slice(10), ips.slice(0, 5));
  assert.equal(shortage(), undefined);
  assert.equal(add("till", idOf("box")), "10.9.0.12");
});

Deno.test("a network that allows no spoke keeps its places until it is full, without a warning", () => {
  const { c, shortage } = afterJobs({ allow: "host1" });
  assert.deepEqual([c.state.keptPlacesOf(shop).length, shortage()], [13, undefined]);
});

Deno.test("below level 14, jobs fill the network as before, and their places count as a shortage", () => {
  const { add, shortage } = afterJobs({ level: Level.unattended });
  assert.equal(add("till", idOf("box")), "subnet-exhausted");
  assert.deepEqual(shortage(), { used: 13, kept: 13, total: 13 });
});
