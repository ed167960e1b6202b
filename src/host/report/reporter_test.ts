import assert from "node:assert/strict";
import { decodeUtf8 } from "../../base/mod.ts";
import { HandClock } from "../../base/testing/clock.ts";
import { keepingLogger } from "../../base/testing/logger.ts";
import type { NodeReport } from "../../model/mod.ts";
import { Level } from "../../protocol/mod.ts";
import type { LeaderLink } from "../leader/leader_link.ts";
import { Reporter } from "./reporter.ts";

/** A reporter whose leader the test plays. `sent` has the second and the form of each report. */
async function setUp(nextReportMs: number | undefined) {
  const clock = new HandClock();
  const scene = {
    sent: [] as string[],
    attached: [] as string[],
    isChanged: false,
    ipsec: null,
    statusOf: (_form: string) => 200,
    nextReportMs,
    level: undefined,
    slackMs: undefined,
    delayMs: 0,
    connectMs: undefined,
    roundTripMs: undefined,
    async pass(seconds: number) {
      scene.sent = [];
      for (let second = 0; second < seconds; second++) {
        clock.pass(1_000);
        await new Promise((resolve) => setTimeout(resolve, 0));
      }
      return scene.sent;
    },
  };
  let number = 0;
  const request = ({ path, body }: { path: string; body: () => Uint8Array }) => {
    const form = path.endsWith("unchanged") ? "unchanged" : "whole";
    const report = JSON.parse(decodeUtf8(body()));
    assert.equal(report.number, number);
    scene.sent.push(`${clock.monotonicMs() / 1000} ${form}`);
    scene.slackMs = report.slackMs;
    scene.roundTripMs = report.roundTripMs;
    if (scene.delayMs > 0) clock.pass(scene.delayMs);
    const { nextReportMs, level, connectMs } = scene;
    const reply = { stateTimeMs: 0, seenBefore: 0, faults: [], nextReportMs, level };
    return Promise.resolve({ status: scene.statusOf(form), connectMs, json: () => reply });
  };
  const reporter = new Reporter({
    link: { request, returns: {}, measuredSlackMs: 5_000 } as unknown as LeaderLink,
    ownLeader: null,
    clock,
    logger: keepingLogger([]),
    report: () =>
      ({
        number: ++number,
        nowMs: clock.nowMs(),
        attached: scene.attached,
        ipsec: scene.ipsec,
      }) as unknown as NodeReport,
    isChanged: () => scene.isChanged,
    peerCounts: () => ({ atMs: 0, peers: [] }),
    plainRates: () => [],
    onTaken: () => scene.isChanged = false,
  });
  await reporter.send();
  return Object.assign(scene, { reporter });
}

Deno.test("an idle host sends unchanged reports, at the pace that the leader names", async () => {
  const scene = await setUp(20_000);
  assert.deepEqual(await scene.pass(41), ["20 unchanged", "40 unchanged"]);
  scene.attached = ["web"];
  assert.deepEqual(await scene.pass(40), ["60 whole", "80 unchanged"]);
});

Deno.test("the first report on a new stream is whole: a new leader would refuse an unchanged one", async () => {
  const scene = await setUp(20_000);
  scene.reporter.streamOpened();
  assert.deepEqual(await scene.pass(41), ["20 whole", "40 unchanged"]);
});

Deno.test("a change that no event announces is reported within 3 s at any pace", async () => {
  const scene = await setUp(40_000);
  await scene.pass(10);
  Object.assign(scene, { attached: ["web"], isChanged: true });
  assert.deepEqual(await scene.pass(30), ["12 whole"]);
});

Deno.test("an older leader gets whole reports every 3 s, also after a newer one", async () => {
  const scene = await setUp(20_000);
  scene.nextReportMs = undefined;
  scene.statusOf = (form) => form === "unchanged" ? 404 : 200;
  assert.deepEqual(await scene.pass(27), [
    "20 unchanged",
    "20 whole",
    "21 whole",
    "24 whole",
    "27 whole",
  ]);
});

Deno.test("a failed report is repeated several times before the host is silent, but in no flood", async () => {
  const scene = await setUp(20_000);
  scene.statusOf = () => 429;
  await scene.pass(20);
  scene.isChanged = true;
  assert.deepEqual(await scene.pass(11), ["25 unchanged", "30 unchanged"]);
});

Deno.test("a host on a slow line asks for more time, if the leader knows that field", async () => {
  const scene = await setUp(undefined);
  for (const [level, slackMs] of [[Level.fleets, undefined], [Level.unattended, 5_000]]) {
    scene.level = level;
    await scene.pass(7);
    assert.equal(scene.slackMs, slackMs);
  }
});

Deno.test("traffic counters alone renew a large report less often, and errors never wait", async () => {
  const scene = await setUp(20_000);
  const formsWith = async (length, counters, seconds = 20) => {
    const networks = Array.from(
      { length },
      (_, at) => ({ networkId: `${at}`.padEnd(200), ...counters }),
    );
    scene.ipsec = { networks: counters.sentPackets % 2 ? networks : networks.reverse() };
    return (await scene.pass(seconds)).map((line) => line.split(" ")[1]).join();
  };
  assert.equal(await formsWith(1, { sentPackets: 1 }), "whole");
  assert.equal(await formsWith(1, { sentPackets: 2 }), "whole");
  assert.equal(await formsWith(25, { sentPackets: 3 }), "whole");
  assert.equal(await formsWith(25, { sentPackets: 4 }, 60), "unchanged,unchanged,whole");
  assert.equal(await formsWith(25, { sentPackets: 5, replays: 1 }), "whole");
});

Deno.test("a host reports the shortest round trip of its stream, if the leader knows that field", async () => {
  const scene = await setUp(undefined);
  const reportedAfter = async (level, delayMs) => {
    Object.assign(scene, { level, delayMs });
    for (let count = 0; count < 100; count++) await scene.reporter.send();
    return scene.roundTripMs;
  };
  scene.reporter.streamOpened();
  assert.equal(await reportedAfter(Level.unattended, 200), undefined);
  assert.equal(await reportedAfter(Level.tenants, 2_000), 200, "the leader stays busy");
  scene.reporter.streamOpened();
  assert.equal(await reportedAfter(Level.tenants, 600), 600);
});

Deno.test("a leader that is busy from the first report on does not pass for a long line", async () => {
  const scene = await setUp(undefined);
  Object.assign(scene, { level: Level.tenants, delayMs: 2_000, connectMs: 30 });
  scene.reporter.streamOpened();
  for (let count = 0; count < 3; count++) await scene.reporter.send();
  assert.equal(scene.roundTripMs, 30);
});

Deno.test("a new round-trip time alone causes no whole report", async () => {
  const scene = await setUp(20_000);
  scene.level = Level.tenants;
  scene.reporter.streamOpened();
  for (scene.delayMs of [90, 80, 70, 60, 50]) await scene.reporter.send();
  assert.deepEqual(scene.sent.slice(-2).map((line) => line.split(" ")[1]), [
    "unchanged",
    "unchanged",
  ]);
});
