import assert from "node:assert/strict";
import { setImmediate as nextTurn } from "node:timers/promises";
import { HandClock } from "../../../base/testing/clock.ts";
import { HostError } from "../../host_error.ts";
import { EndpointSource } from "../endpoint_source.ts";
import { placesOf } from "../kept_places.ts";
import { chooseSpares } from "../spares/choose_spare.ts";
import { AddressHandover } from "./address_handover.ts";

const placeOf = (owner, ip, network = { shareLabels: ["traefik"] }) => (
  {
    record: { owner, name: null, workload: { target: { kind: "handover" } } },
    network,
    own: { ip },
  }
);

Deno.test("a different container gets an address only when proxies have stopped using it", async () => {
  const clock = new HandClock();
  const handover = new AddressHandover(clock);
  handover.note([placeOf("shop", "10.0.0.2"), placeOf("db", "10.0.1.2", {})]);
  const started = [];
  for (
    const [owner, ip] of [["admin", "10.0.0.2"], [undefined, "10.0.0.2"], ["shop", "10.0.0.2"], [
      "cache",
      "10.0.1.2",
    ]]
  ) {
    void handover.wait([placeOf(owner, ip)], new AbortController().signal).then(() =>
      started.push(owner)
    );
  }
  clock.pass(2_999);
  await nextTurn();
  assert.deepEqual(started, ["shop", "cache"]);
  clock.pass(1);
  await nextTurn();
  assert.deepEqual(started, ["shop", "cache", "admin", undefined]);
});

const SHARING = { shareLabels: ["traefik"] };

/** This host has one endpoint on `edge`, and the host `peer` has another. */
function projectionOf({ options = SHARING, own = {}, peer = {}, node = {} }) {
  const base = { name: null, aliases: [], ports: [], mac: "" };
  const endpoints = [
    { ...base, id: "own", nodeId: "here", ip: "10.0.0.2", ...own },
    { ...base, id: "proxy", nodeId: "peer", vtepAddress: "192.0.2.1", ...peer },
  ];
  const networks = [{ id: "n", name: "edge", endpoints, ...options }];
  return { node: { id: "here", ...node }, keepsPlaces: true, ingress: [], networks };
}

/** Starts a container without a leader, just after `web` has stopped. Resolves with its endpoint's ID, or with the refusal. */
function startAfterWeb({ origin = { together: ["web", "vpn"] }, ip, heardAfterMs = -1, ...rest }) {
  const [clock, value] = [new HandClock(), projectionOf(rest)];
  const recordOf = (phase, owner, endpointId) => ({
    phase,
    owner,
    name: null,
    workload: { target: { kind: "handover" } },
    endpoints: [{ endpointId, networkId: "n", reserved: false }],
  });
  const web = recordOf("kept", "web", "own");
  const heardAtMs = clock.monotonicMs() + heardAfterMs;
  const handover = new AddressHandover(clock, (_, sinceMs) => heardAtMs > sinceMs);
  handover.note(placesOf(web, value));
  const source = new EndpointSource({
    clock,
    projection: { value },
    desired: { merged: value, connection: { isConnected: false, isOffline: true } },
    records: {
      kept: () => [web],
      keptPlaces: () => placesOf(web, value),
      running: () => new Set(),
      putForThisBoot() {},
    },
    overlay: { settled: () => Promise.resolve() },
    spares: { areLent: false },
    workloads: { release() {} },
    refresh() {},
    reachLeader: () => Promise.reject(new HostError("unavailable", "No leader")),
  }, { handover, draft: () => recordOf("asking", origin.owner, "new") });
  const { signal } = new AbortController();
  return source.supply({ networks: [{ network: "edge", ip }] }, { ...origin, signal }).then(
    ({ endpoints }) => endpoints[0].endpointId,
    ({ code, message }) => `${code}: ${message}`,
  );
}

Deno.test("a different container gets no address while a host that may read the labels is silent", async () => {
  const refusal =
    /^unavailable: A proxy .* 10\.0\.0\.2 on edge\. .* agent at 192\.0\.2\.1 responds/;
  assert.match(await startAfterWeb({}), refusal);
  assert.match(await startAfterWeb({ origin: { owner: "vpn" }, ip: "10.0.0.2" }), refusal);
  for (
    const harmless of [
      { heardAfterMs: 1 },
      { origin: { owner: "web" } },
      { options: {} },
      { peer: { nodeId: "here" } },
      { peer: { spoke: "shop" } },
      { node: { isSpoke: true } },
    ]
  ) {
    assert.equal(await startAfterWeb(harmless), "own", JSON.stringify(harmless));
  }
});

Deno.test("nor does it get a spare that such a host knows by another name", () => {
  const choose = (name, unconfirmed, options = SHARING) =>
    chooseSpares([{ network: "edge", name }], { key: name, tellsAliasesLater: true }, {
      projection: projectionOf({ options, own: { isSpare: true } }),
      spares: [{
        id: "own",
        networkId: "n",
        state: "spare",
        use: null,
        knownAs: ["web"],
        lastUser: "web",
      }],
      used: new Set(),
      unconfirmedOn: () => unconfirmed,
    })[0].id;
  assert.throws(() => choose("vpn", ["192.0.2.1"]), /agent at 192\.0\.2\.1 responds/);
  assert.equal(choose("web", ["192.0.2.1"]), "own");
  assert.equal(choose("vpn", []), "own");
  assert.equal(choose("vpn", ["192.0.2.1"], {}), "own");
});
