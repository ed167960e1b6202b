import assert from "node:assert/strict";
import { encodeNews } from "../../../base/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import { idOf } from "../testing/conversation.ts";
import { decodeSnapshot, encodeSnapshot, NOTHING_INSTALLED, project } from "../mod.ts";
import { fleetAfter, sayAll } from "../testing/fleet.ts";
import { projected } from "../testing/projection.ts";

const route = { networkId: idOf("plain"), prefix: "203.0.113.0/24", via: null };

function scene() {
  const talk = fleetAfter("endpoint plain/web@cloud1", "endpoint plain/gate@cloud2 isHost=yes");
  const add = (body) =>
    assert.match(
      talk.format(talk.apply({ kind: "route.add", body: { ...route, ...body } })),
      / rev /,
    );
  add({ nodeId: idOf("cloud2"), source: "198.51.100.7" });
  return { talk, add };
}

Deno.test("a router that goes back to 0.7.0 loses the network, and other hosts of that release keep it", () => {
  const { talk } = scene();
  // A host leaves out a network above its own level, even before the leader knows of its fallback.
  const needsLevel = (host) => {
    const news = encodeNews(project(talk.state, idOf(host), NOTHING_INSTALLED), null);
    return new TextDecoder().decode(news).includes(`"level":${Level.tenants}`);
  };
  assert.deepEqual(["cloud1", "cloud2"].map(needsLevel), [false, true]);
  assert.equal(projected(talk, "cloud2").networks[0].routes[0].source, "198.51.100.7");
  sayAll(talk, `describe cloud2 level=${Level.unattended}`);
  assert.deepEqual(projected(talk, "cloud2").networks, []);
  sayAll(talk, `describe shop1a level=${Level.unattended}`, "endpoint plain/till@shop1a");
  assert.equal(projected(talk, "shop1a").networks[0].routes.length, 1);
});

Deno.test("each router keeps its own source in a projection and in a snapshot", () => {
  const { talk, add } = scene();
  add({ nodeId: idOf("cloud1"), source: "198.51.100.8", standby: true });
  const [{ source, routers }] = projected(talk, "cloud1").networks[0].routes;
  assert.deepEqual([source, ...routers.map((one) => one.source)], [
    undefined,
    "198.51.100.7",
    "198.51.100.8",
  ]);
  assert.deepEqual(decodeSnapshot(encodeSnapshot(talk.state)).routes(), talk.state.routes());
});
