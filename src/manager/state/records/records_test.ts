import assert from "node:assert/strict";
import { encodeNews } from "../../../base/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import { idOf } from "../testing/conversation.ts";
import { decodeSnapshot, encodeSnapshot, NOTHING_INSTALLED, project } from "../mod.ts";
import { fleetAfter, sayAll } from "../testing/fleet.ts";
import { projected } from "../testing/projection.ts";

const networkId = idOf("plain");

function fleet(records) {
  const talk = fleetAfter(
    "endpoint plain/web@cloud1",
    "endpoint plain/stock@shop1a ip=10.99.0.9",
    "endpoint plain/till@shop2a",
    "route plain 192.168.7.0/24 stock@shop1a",
    "route plain 192.168.8.0/24 till@shop2a",
  );
  const run = (kind, body) => talk.format(talk.apply({ kind, body }));
  for (const [name, to] of Object.entries(records)) {
    assert.match(run("record.set", { networkId, name, to: to.split(" ") }), / rev /);
  }
  const seenBy = (host) =>
    projected(talk, host).networks[0].records?.map(({ name, to }) => `${name}>${to}`).sort();
  return { talk, run, seenBy };
}

Deno.test("a spoke gets no record that leads into another spoke", () => {
  const { seenBy } = fleet({
    "all": "web",
    "outside": "192.0.2.1 2001:db8::1",
    "named": "stock.shop1.plain",
    "chained": "named",
    "lan": "192.168.7.20",
    "workload": "10.99.0.9",
    "both": "192.168.7.20 192.168.8.20",
  });
  const namesOn = (host) => seenBy(host).map((one) => one.split(">")[0]).join(" ");
  assert.equal(namesOn("shop2a"), "all outside");
  assert.equal(namesOn("shop1a"), "all chained lan named outside workload");
  assert.equal(namesOn("cloud1"), "all both chained lan named outside workload");
});

Deno.test("a record follows its spoke to a new name, and does not outlive it", () => {
  const { run, seenBy } = fleet({ all: "web", named: "stock.shop1.plain" });
  assert.match(run("site.rename", { site: "shop1", name: "berlin" }), / rev /);
  assert.deepEqual(seenBy("cloud1"), ["all>web", "named>stock.berlin.plain"]);
  assert.deepEqual(seenBy("shop2a"), ["all>web"]);
  assert.match(run("site.delete", { site: "berlin" }), /records \(named of plain\)/);
  assert.match(run("site.delete", { site: "berlin", force: true }), / rev /);
  assert.deepEqual(seenBy("cloud1"), ["all>web"]);
});

Deno.test("records outlast a snapshot and their target's host, and an older host keeps the network", () => {
  const { talk, seenBy } = fleet({ "*.shop.example": "till" });
  sayAll(
    talk,
    "remove shop2a",
    `describe cloud2 level=${Level.unattended}`,
    "endpoint plain/b@cloud2",
  );
  assert.deepEqual(seenBy("cloud2"), ["*.shop.example>till"]);
  assert.deepEqual(
    decodeSnapshot(encodeSnapshot(talk.state)).networks.get(networkId).records,
    [{ name: "*.shop.example", to: ["till"] }],
  );
});

Deno.test("a new endpoint or record does not send the other records again", () => {
  const { talk, run } = fleet({});
  const records = Array.from({ length: 1000 }, (_, at) => ({ name: `r${at}.test`, to: ["web"] }));
  assert.match(run("network.update", { id: networkId, records }), / rev /);
  const sentFor = (change) => {
    const now = () => project(talk.state, idOf("shop1a"), NOTHING_INSTALLED);
    const before = now();
    change();
    return new TextDecoder().decode(encodeNews(now(), before)).split(".test").length - 1;
  };
  assert.equal(sentFor(() => sayAll(talk, "endpoint plain/db@cloud1")), 0);
  const sent = sentFor(() => run("record.set", { networkId, name: "new.test", to: ["db"] }));
  assert(sent > 0 && sent < 100, `${sent} records were sent`);
});
