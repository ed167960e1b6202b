import assert from "node:assert/strict";
import { setImmediate as nextTurn } from "node:timers/promises";
import { HandClock } from "../../base/testing/clock.ts";
import { MAX_KEPT_PLACES } from "../../protocol/mod.ts";
import { AttachmentRecords } from "./attachment_records.ts";
import { AttachmentStore } from "./attachment_store.ts";
import { findOwnPlace, grantUse, placesOf } from "./kept_places.ts";
import { KEPT_HOURS, PlaceKeeper } from "./place_keeper.ts";

const recordOf = (id, target, fields = {}) => ({
  ...{
    v: 1,
    id: `of ${id}`,
    phase: "kept",
    name: null,
    lease: false,
    workload: { target },
    ...fields,
  },
  endpoints: [{ endpointId: id, networkId: "n", reserved: false }],
});
const projectionOf = (...endpoints) => ({
  node: { id: "here" },
  ingress: [],
  networks: [{
    id: "n",
    name: "shop",
    endpoints: endpoints.map((one) => ({
      name: null,
      aliases: [],
      ports: [],
      mac: "",
      nodeId: "here",
      ...one,
    })),
  }],
});

Deno.test("a place ends after a week with a leader, counted over restarts of the agent", async () => {
  const directory = Deno.makeTempDirSync();
  const received = { ...projectionOf({ id: "web", isKept: true }), keepsPlaces: true };
  /** One run of the agent. Returns what it reports as gone. */
  const run = async (onlineHours, offlineHours, first) => {
    const [clock, connection] = [new HandClock(), { isConnected: true }];
    const records = new AttachmentRecords(new AttachmentStore(`${directory}/attachments.db`));
    if (first) records.put(first);
    const desired = { connection, leader: { received, value: received } };
    const keeper = new PlaceKeeper({ records, desired, clock, refresh() {}, tellLeader() {} });
    keeper.changed();
    for (let hour = 0; hour < onlineHours + offlineHours; hour++) {
      connection.isConnected = hour < onlineHours;
      clock.pass(3_600_000);
      await nextTurn();
    }
    keeper.close();
    records.close();
    return records.gone();
  };
  assert.deepEqual(
    await run(KEPT_HOURS - 1, 1000, recordOf("web", { kind: "pid" }, { name: "web" })),
    [],
  );
  assert.deepEqual(await run(0, 0), [], "an hour without a leader has counted");
  assert.deepEqual(await run(1, 0), ["web"]);
  Deno.removeSync(directory, { recursive: true });
});

Deno.test("beyond the maximum, the oldest places end", () => {
  const ids = Array.from({ length: MAX_KEPT_PLACES + 2 }, (_, at) => `job${10_000 + at}`);
  const received = {
    ...projectionOf(...ids.map((id) => ({ id, isKept: true }))),
    keepsPlaces: true,
  };
  const records = new AttachmentRecords({
    readAll: () => ids.map((name) => recordOf(name, { kind: "pid" }, { name })),
    change() {},
  });
  const desired = { connection: { isConnected: true }, leader: { received, value: received } };
  new PlaceKeeper({ records, desired, clock: new HandClock(), refresh() {}, tellLeader() {} })
    .changed();
  assert.deepEqual(records.gone(), ids.slice(0, 2));
});

Deno.test("a workload without a name is known by its path or its container", () => {
  const at = (path) => ({ kind: "path", path });
  const records = [
    recordOf("docker", { kind: "handover" }, { owner: "pos.api" }),
    recordOf("job", { kind: "pid" }),
    recordOf("netns", at("/run/netns/a")),
    recordOf("pod", at("/run/netns/old"), { container: "cni/1" }),
  ];
  const projection = projectionOf(
    ...records.map(({ endpoints }) => ({ id: endpoints[0].endpointId })),
  );
  const kept = records.flatMap((record) => placesOf(record, projection));
  for (
    const [target, fields, id] of [
      [{ kind: "pid" }, {}, "job"],
      [at("/run/netns/a"), {}, "netns"],
      [at("/run/netns/b"), {}, undefined],
      [at("/run/netns/new"), { container: "cni/1" }, "pod"],
      [at("/run/netns/old"), { container: "cni/2" }, undefined],
      [{ kind: "handover" }, { container: "docker/" }, undefined],
      [{ kind: "handover" }, { owner: "pos.api" }, "docker"],
    ]
  ) {
    const draft = recordOf("new", target, fields);
    assert.equal(findOwnPlace(draft, { network: "shop" }, kept)?.own.id, id);
    assert.equal(findOwnPlace(draft, { network: "bank" }, kept), undefined);
  }
});

Deno.test("under a leader of 0.3.0, a workload takes over only an endpoint with exactly its names and ports", () => {
  const port = { mode: "host", protocol: "tcp", hostAddress: null, hostPort: 8080, port: 80 };
  const projection = projectionOf({
    id: "web",
    name: "web",
    aliases: ["www", "0123456789ab"],
    ports: [port],
  });
  const record = recordOf("web", { kind: "pid" }, { name: "web" });
  const web = { name: "web", aliases: ["www"], publish: [{ hostPort: 8080, port: 80 }] };
  const gets = (change) =>
    grantUse(record, { ...web, ...change }, placesOf(record, projection)[0], {
      projection,
      used: new Set(),
    }, "") !== null;
  assert(gets({}) && gets({ aliases: ["ba9876543210", "www"] }));
  for (
    const change of [
      { name: "db" },
      { name: undefined },
      { aliases: [] },
      { aliases: ["www", "admin"] },
      { publish: [] },
      { publish: [{ hostPort: 8080, port: 81 }] },
    ]
  ) assert(!gets(change), JSON.stringify(change));
});

/** Whether a workload gets the first endpoint offline. `web` has run there, with the alias `www`. */
function getsPlaceOfWeb(projection, wanted, target = { kind: "pid" }): boolean {
  const record = recordOf("a", { kind: "pid" }, { name: "web", aliases: ["www"] });
  record.endpoints[0].use = { name: "web", aliases: ["www"], ports: [] };
  const draft = recordOf("new", target, { name: wanted.name ?? null });
  const facts = { projection: { ...projection, keepsPlaces: true }, used: new Set() };
  return grantUse(draft, wanted, placesOf(record, projection)[0], facts, "") !== null;
}

Deno.test("offline, a different name does not get the endpoint of a router", () => {
  const prefix = "172.20.0.0/16";
  const routed = (own, route) => {
    const projection = projectionOf({ id: "a", ...own });
    projection.networks[0].routes = [{ prefix, endpointId: null, ...route }];
    return projection;
  };
  const router = { nodeId: "here", via: "web", endpointId: null };
  for (
    const projection of [
      routed({ name: "web" }, { endpointId: "a" }),
      routed({ isKept: true, keptRoutes: [prefix] }, {}),
      routed({ isKept: true }, router),
      routed({ isKept: true }, { routers: [{ ...router, nodeId: "peer" }, router] }),
    ]
  ) {
    assert(getsPlaceOfWeb(projection, { name: "web", aliases: ["front"] }));
    assert(getsPlaceOfWeb(projection, {}, { kind: "handover" }), "Docker names it later");
    assert(!getsPlaceOfWeb(projection, { name: "blog" }));
    assert(!getsPlaceOfWeb(projection, {}));
  }
  assert(getsPlaceOfWeb(routed({ isKept: true }, { ...router, nodeId: "peer" }), { name: "blog" }));
});

Deno.test("offline, a successor shares an ingress port only with the replicas of its first alias", () => {
  const port = { mode: "ingress", protocol: "tcp", hostAddress: null, hostPort: 8080, port: 80 };
  const others = [["b", "www"], ["c", "news"]].map(([id, alias]) => (
    { id, nodeId: "peer", aliases: [alias] }
  ));
  const gets = (projection, alias) =>
    getsPlaceOfWeb(projection, { name: "next", aliases: [alias], publish: [port] });
  for (
    const own of [{ aliases: ["www"], ports: [port] }, { isKept: true, keptPorts: [port] }]
  ) {
    const shared = { ...projectionOf({ id: "a", ...own }, ...others), ingress: [port] };
    assert.deepEqual(["www", "news", "blog"].map((one) => gets(shared, one)), [true, false, false]);
    const alone = { ...projectionOf({ id: "a", ...own }), ingress: own.isKept ? [] : [port] };
    assert(gets(alone, "blog"));
  }
});
