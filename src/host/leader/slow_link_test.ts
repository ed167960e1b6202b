import assert from "node:assert/strict";
import { TlsDialError } from "../../lib/tls/mod.ts";
import { SlowLink } from "./slow_link.ts";

const LATE = new TlsDialError("timeout", "a", "", { isLate: true });
const SILENT = new TlsDialError("timeout", "a", "");

Deno.test("tries get more time while a manager accepts the connection and answers late", () => {
  const link = new SlowLink();
  const afterFailure = (slackMs = link.slackMs) => {
    link.failed("a", LATE, { tookMs: 4000 + slackMs, slackMs });
    return link.slackMs;
  };
  assert.deepEqual([afterFailure(), afterFailure(0), afterFailure()], [4000, 4000, 8000]);
  assert.deepEqual([afterFailure(), afterFailure()], [16_000, 16_000]);
  link.answered(2000);
  link.failed("a dead one", SILENT, { tookMs: 20_000, slackMs: 16_000 });
  assert.equal(link.slackMs, 16_000);
  link.answered(20);
  assert.deepEqual([link.slackMs, afterFailure()], [0, 4000]);
});

Deno.test("a manager that accepts no connection gets no more time", () => {
  const link = new SlowLink();
  link.failed("a", LATE, { tookMs: 4000, slackMs: 0 });
  link.failed("a", SILENT, { tookMs: 1000, slackMs: 4000 });
  assert.equal(link.slackMs, 4000, "one second is less than the round trip");
  link.failed("a", SILENT, { tookMs: 8000, slackMs: 4000 });
  assert.equal(link.slackMs, 0);
});

Deno.test("slow pings give a host without a connection the time for a handshake", () => {
  const slackAt = (roundTripMs) => new SlowLink({ isLeaderFar: true, roundTripMs }).slackMs;
  assert.deepEqual([30, 600, 1000, 6000].map(slackAt), [0, 0, 10_000, 20_000]);
});
