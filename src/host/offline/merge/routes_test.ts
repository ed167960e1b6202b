import assert from "node:assert/strict";
import { idOf, StateConversation } from "../../../manager/state/testing/conversation.ts";
import { projected } from "../../../manager/state/testing/projection.ts";
import { assertDone } from "../../../manager/state/testing/routes.ts";
import { Level } from "../../../protocol/mod.ts";
import { keepsGrants } from "../kept/grants.ts";
import { merge } from "./merge.ts";

const PREFIX = "172.20.0.0/16";
const ROUTE = `route shop ${PREFIX} vpn@host2`;
const STANDBY = `route shop ${PREFIX} vpn3@host3 standby=yes`;
const HOST_OF = { vpn: "host2", blog: "host2", vpn3: "host3", client: "host1" };
const ALL_ANSWER = {
  unreachable: new Set(),
  unheard: new Set(),
  unfit: new Set(),
  takeovers: new Map(),
};

/** Each endpoint is named as in `HOST_OF`. The leader has heard that those in `stopped` have stopped. */
function shop(lines: readonly string[], stopped: readonly string[]): StateConversation {
  const talk = new StateConversation();
  const level = `level=${Level.services}`;
  for (const line of [`init host1 ${level}`, "token token uses=9"]) talk.say(line);
  for (const host of ["host2", "host3"]) talk.say(`join ${host} ${level}`);
  const endpoints = Object.entries(HOST_OF).map(([name, host]) => `endpoint shop/${name}@${host}`);
  assertDone(talk, "network shop", ...endpoints, ...lines);
  for (const name of stopped) {
    const body = { nodeId: idOf(HOST_OF[name]), stopped: [idOf(name)], released: [] };
    assert(talk.apply({ kind: "places.report", body }).outcome.ok);
  }
  return talk;
}

/** The route on a host, when these endpoints run under these names, and all others have stopped. */
function routeOn(leader, names: Record<string, string>) {
  const useOf = (id) => ({ name: names[id], aliases: [], ports: [], isNewer: true });
  const ids = Object.keys(HOST_OF);
  const uses = new Map(ids.map((id) => [idOf(id), id in names ? useOf(id) : null]));
  const statements = new Map(["host1", "host2", "host3"].map((host) => {
    const own = ids.filter((id) => HOST_OF[id] === host && id in names);
    const running = Object.fromEntries(own.map((id) => [idOf(id), useOf(id)]));
    return [idOf(host), { address: null, places: { running, isWhole: true, unready: null } }];
  }));
  const { networks: [{ routes: [route] }] } = merge(
    leader,
    { bootKey: null, move: null, uses, verdicts: [], liveness: ALL_ANSWER },
    { statements, keys: new Map(), spareNames: new Map() },
  );
  const nameOf = ({ endpointId }) => ids.find((id) => idOf(id) === endpointId) ?? null;
  return [route, ...route.routers ?? []].map(nameOf);
}

/** As a leader before 0.5.0 sends it. */
function withoutRouterNames(projection) {
  const routes = projection.networks[0].routes.map(({ prefix, endpointId, routers }) => ({
    prefix,
    endpointId,
    ...(routers && { routers: routers.map(({ via: _, ...rest }) => rest) }),
  }));
  return { ...projection, networks: [{ ...projection.networks[0], routes }] };
}

Deno.test("offline, a route follows its router's name on its node, and not the endpoint", () => {
  for (const stopped of [[], ["vpn", "blog", "vpn3"]]) {
    for (const host of ["host1", "host2"]) {
      const leader = projected(shop([ROUTE], stopped), host);
      assert.deepEqual(routeOn(leader, { vpn: "vpn" }), ["vpn"]);
      assert.deepEqual(routeOn(leader, {}), [null]);
      assert.deepEqual(routeOn(leader, { vpn: "wiki" }), [null], "a successor");
      assert.deepEqual(routeOn(leader, { vpn: "blog", blog: "vpn" }), ["blog"], "a swap");
      assert.deepEqual(routeOn(leader, { vpn3: "vpn" }), [null], "a different node");
    }
  }
});

Deno.test("offline, each router of a route with a standby gets its endpoint back, and no successor does", () => {
  for (const stopped of [[], ["vpn", "vpn3"]]) {
    for (const host of ["host1", "host2", "host3"]) {
      const leader = projected(shop([ROUTE, STANDBY], stopped), host);
      assert.deepEqual(routeOn(leader, { vpn: "vpn", vpn3: "vpn3" }), ["vpn", "vpn", "vpn3"]);
      assert.deepEqual(routeOn(leader, { vpn3: "vpn3" }), ["vpn3", null, "vpn3"]);
      assert.deepEqual(routeOn(leader, { vpn: "wiki", vpn3: "vpn3" }), ["vpn3", null, "vpn3"]);
      assert.deepEqual(routeOn(leader, { vpn3: "wiki" }), [null, null, null]);
    }
  }
});

Deno.test("routes come back from the projection of a leader that names no routers", () => {
  const [running, kept] = [[], ["vpn", "vpn3"]].map((stopped) =>
    withoutRouterNames(projected(shop([ROUTE, STANDBY], stopped), "host1"))
  );
  for (const leader of [running, kept]) {
    assert.deepEqual(routeOn(leader, { vpn: "vpn", vpn3: "vpn3" }), ["vpn", "vpn", "vpn3"]);
    assert.deepEqual(routeOn(leader, { vpn3: "vpn3" }), ["vpn3", null, "vpn3"]);
  }
  assert.deepEqual(routeOn(running, { vpn: "wiki" }), [null, null, null]);
});

Deno.test("a spare gets no route before the leader has its name", () => {
  const leader = projected(shop([ROUTE], ["vpn"]), "host1");
  Object.assign(leader.networks[0].endpoints.find(({ name }) => name === "blog"), {
    name: null,
    isSpare: true,
  });
  assert.deepEqual(routeOn(leader, { blog: "vpn" }), [null]);
});

Deno.test("a route that passes from one stopped router to a different one reaches the disk at once", () => {
  const [before, after] = [ROUTE, `route shop ${PREFIX} blog@host2`].map((line) =>
    projected(shop([line], ["vpn", "blog"]), "host1")
  );
  assert(!keepsGrants(before, after));
});
