import assert from "node:assert/strict";
import { HandClock } from "../../base/testing/clock.ts";
import type { PeerPath } from "../../model/mod.ts";
import { nodeReport } from "../../protocol/schema/node.ts";
import { PathNews } from "./path_news.ts";

const IDLE: PeerPath = {
  nodeId: "a".repeat(26),
  way: "relayed",
  relayId: "b".repeat(26),
  roundTripMs: 20,
  isIdle: true,
};

Deno.test("paths are reported when they change, until a leader has taken them, and to a new leader", () => {
  const clock = new HandClock();
  let paths: readonly PeerPath[] | null = null;
  const news = new PathNews(clock, () => paths);
  const report = () => {
    const next = news.next();
    news.taken(next);
    return next.paths;
  };
  assert.deepEqual(news.next(), {});
  paths = [IDLE];
  assert.deepEqual([news.next().paths, report(), report()], [paths, paths, undefined]);
  paths = [{ ...IDLE, roundTripMs: 21 }];
  clock.pass(60_000);
  assert.equal(report(), undefined);
  news.tellAgain();
  assert.deepEqual(report(), paths);
  paths = [{ ...IDLE, isIdle: false }];
  assert.deepEqual([report(), report()], [paths, undefined]);
  clock.pass(10_000);
  assert.deepEqual(report(), paths);
  paths = null;
  assert.deepEqual([report(), report()], [[], undefined]);
});

Deno.test("of more paths than a report takes, the busy ones are reported", () => {
  const busy = { ...IDLE, isIdle: false };
  const { paths = [] } = new PathNews(new HandClock(), () => [...Array(2_000).fill(IDLE), busy])
    .next();
  assert.ok(paths.includes(busy));
  const refusals = nodeReport.safeParse({ paths }).error?.issues ?? [];
  assert.deepEqual(refusals.filter(({ path }) => path[0] === "paths"), []);
});

Deno.test("a line's new address or condition is reported at once, and its figures with the paths", () => {
  let line = { condition: "ok", lossRatio: 0, roundTripMs: 20, publicAddress: "192.0.2.1" };
  let path = IDLE;
  const news = new PathNews(new HandClock(), () => [path], () => line);
  const report = (change = {}, pathChange = {}) => {
    [line, path] = [{ ...line, ...change }, { ...path, ...pathChange }];
    const next = news.next();
    news.taken(next);
    return next.line;
  };
  assert.deepEqual(report(), { ...line, path: "direct" });
  assert.equal(report({ lossRatio: 0.01, roundTripMs: 30 }), undefined);
  assert.equal(report({ publicAddress: "192.0.2.2" })?.publicAddress, "192.0.2.2");
  assert.equal(report({ condition: "lossy" })?.condition, "lossy");
  assert.equal(report({}, { isIdle: false })?.path, "relayed");
  assert.equal(report({}, { way: "direct", isByTcp: true })?.path, "tcp");
});
