import assert from "node:assert/strict";
import { HandClock } from "../../base/testing/clock.ts";
import { LeaderLink } from "./leader_link.ts";
import { StreamSession } from "./stream_session.ts";

/** A link with an open stream, whose leader has answered two reports. Returns how the second was dialled. */
async function afterReports(isLeaderFar: boolean, tookMs: number) {
  const clock = new HandClock();
  const answer = { status: 200, headers: new Headers(), peer: { id: "cloud" }, close() {} };
  let dialled;
  const dialer = {
    openStream: () => Promise.resolve(answer),
    request(request) {
      dialled = request;
      clock.pass(tookMs);
      return Promise.resolve(answer);
    },
  };
  const link = new LeaderLink({
    clock,
    random: { below: () => 0 },
    managers: [{ id: "cloud", address: "192.0.2.1:7443" }],
    keys: { hear() {}, of: () => [], has: () => true },
    line: { isLeaderFar, roundTripMs: 0 },
    dialer,
  });
  const { stream } = await link.openStream({ deadlineMs: 5_000 });
  for (const _ of [1, 2]) await link.request({ deadlineMs: 5_000, isReport: true });
  return { link, stream, dialer, dialled };
}

Deno.test("a report to a different site outlasts a sudden queue", async () => {
  const { link, dialled } = await afterReports(true, 40);
  assert.deepEqual([dialled.timeoutMs, link.slackMs], [20_000, 0]);
});

Deno.test("a report that waits ends with the leader's stream", async () => {
  const { link, stream, dialer } = await afterReports(true, 40);
  dialer.request = ({ signal }) => {
    stream.close();
    signal.throwIfAborted();
  };
  await assert.rejects(link.request({ deadlineMs: 0, isReport: true }), /stream from the leader/);
});

Deno.test("slow reports lengthen the timeouts between sites, and not within a site", async () => {
  assert.equal((await afterReports(true, 3_000)).link.slackMs, 20_000);
  const { link, dialled } = await afterReports(false, 3_000);
  assert.deepEqual([dialled.timeoutMs, link.slackMs], [4_000, 0]);
});

Deno.test("an open stream gets more time when its line becomes slow", () => {
  const clock = new HandClock();
  let [slackMs, closedAtMs] = [0, null];
  const stream = { chunks: new ReadableStream(), close: () => closedAtMs = clock.monotonicMs() };
  new StreamSession(stream, clock, () => slackMs, () => {});
  clock.pass(6_000);
  slackMs = 10_000;
  clock.pass(60_000);
  assert.equal(closedAtMs, 17_000);
});
