import assert from "node:assert/strict";
import { idOf } from "../../state/testing/conversation.ts";
import { fleetAfter, sayAll } from "../../state/testing/fleet.ts";
import { projectWhole } from "../../state/testing/projection.ts";
import { EpochReports } from "./epoch_reports.ts";
import { EpochWishes, payersOf } from "./epoch_wishes.ts";

function scene() {
  const talk = fleetAfter("endpoint pos/a@cloud1 pos/b@shop1a pos/c@shop2a");
  const { state } = talk;
  const [reports, networkId] = [new EpochReports(() => state), idOf("pos")];
  const report = (host, more = {}) => {
    const epochs = [{
      networkId,
      installed: [1],
      upTo: state.revision,
      oldestSending: 1,
      wantsAfter: null,
      ...more,
    }];
    reports.record(idOf(host), { number: 9, bootKey: state.nodes.get(idOf(host)).bootKey, epochs });
  };
  const source = { installed: (id, known) => reports.installed(id, "packed", known) };
  const seenBy = (host) => projectWhole(state, idOf(host), source);
  return { talk, reports, networkId, report, seenBy };
}

Deno.test("reports about a spoke's keys reach only that spoke and the hubs", () => {
  const { talk, reports, networkId, report, seenBy } = scene();
  const concerned = () => new Set(reports.takeConcerned(networkId));
  for (const host of ["cloud1", "shop1a", "shop2a"]) report(host);
  assert.equal(concerned().size, 3);
  const before = seenBy("shop2a");
  assert.deepEqual(
    before.installed[0].members.map(({ nodeId }) => nodeId),
    ["cloud1", "shop2a"].map(idOf).sort(),
  );

  sayAll(talk, "publish shop1a key=new boot=boot2 number=2");
  report("shop1a");
  report("cloud1");
  assert.deepEqual(concerned(), new Set(["cloud1", "shop1a"].map(idOf)));
  report("cloud1", { except: [{ nodeId: idOf("shop1a"), epoch: 1 }] });
  assert.equal(seenBy("shop2a").digest, before.digest);
});

Deno.test("a report shows a hub at most the newest revision of the hubs", () => {
  const { talk, networkId, report, seenBy } = scene();
  const [cloud] = talk.state.keysOf(networkId).holders.filter((one) =>
    one.nodeId === idOf("cloud1")
  );
  const own = talk.state.revisionOf(cloud);
  const upTos = { cloud1: own + 9, shop1a: own + 5, shop2a: own - 1 };
  for (const [host, upTo] of Object.entries(upTos)) report(host, { upTo });
  const seen = () => {
    const { members } = seenBy("cloud1").installed[0];
    return Object.keys(upTos).map((host) =>
      members.find(({ nodeId }) => nodeId === idOf(host))?.upTo
    );
  };
  assert.deepEqual(seen(), [own, own, own - 1]);
  sayAll(talk, "publish shop1a key=new boot=boot2 number=2");
  assert.deepEqual(seen(), [own, undefined, own - 1]);
});

Deno.test("a network is agreed while each holder has reported its newest epoch", () => {
  const { talk, reports, networkId, report } = scene();
  const steps = [
    [() => ["cloud1", "shop1a"].forEach((host) => report(host)), false],
    [() => report("shop2a"), true],
    [() => sayAll(talk, "endpoint pos/d@shop2b"), false],
    [() => report("shop2b"), true],
    [() => report("shop1a", { installed: [] }), false],
    [() => sayAll(talk, "drop b"), true],
    [() => sayAll(talk, "rotate pos 2"), false],
  ];
  for (const [step, isAgreed] of steps) {
    step();
    assert.equal(reports.isAgreed(networkId), isAgreed, `${step}`);
  }
});

Deno.test("one spoke gets four epochs at once, and then one in ten minutes", () => {
  let nowMs = 0;
  const wishes = new EpochWishes({ monotonicMs: () => nowMs });
  const grant = (epoch, spoke) => wishes.grant("pos", epoch, [spoke]);
  assert.deepEqual([1, 1, 2, 3, 4, 5].map((epoch) => grant(epoch, "shop1")), [
    true,
    true,
    true,
    true,
    true,
    false,
  ]);
  assert.ok(grant(5, "shop2") && grant(6, undefined));
  nowMs += 600_000;
  assert.deepEqual([7, 8].map((epoch) => grant(epoch, "shop1")), [true, false]);
});

Deno.test("a hub's wish for its pair with a box counts against that shop, and a box cannot name a payer", () => {
  const { state } = fleetAfter("endpoint pos/a@cloud1 pos/b@shop1a pos/c@shop2a");
  const payers = (host, ...peers) =>
    payersOf(
      [{ nodeId: idOf(host), wantsFor: peers.length > 0 ? peers.map(idOf) : undefined }],
      state.nodes,
    );
  assert.deepEqual(payers("cloud1", "shop1a", "shop2a"), ["shop1", "shop2"]);
  assert.deepEqual(payers("cloud1"), [undefined]);
  assert.deepEqual(payers("shop1a", "cloud1", "shop2a"), ["shop1"]);
});
