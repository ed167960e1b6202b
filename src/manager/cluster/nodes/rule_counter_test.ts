import assert from "node:assert/strict";
import { HandClock } from "../../../base/testing/clock.ts";
import { systemRandom } from "../../../lib/sys/mod.ts";
import type { CountOrder, RuleCounts } from "../../../model/mod.ts";
import { HostQuestions } from "./host_questions.ts";
import { RuleCounter } from "./rule_counter.ts";

const KIND = { source: "10.64.0.2", destination: "10.64.0.3", protocol: 6, port: 22, count: 2 };
const COUNTS: RuleCounts = { allowed: { rule: 5, removed: 9 }, refused: [KIND], refusedCount: 3 };

function scene(hosts: readonly string[]) {
  const clock = new HandClock();
  const orders = new Map<string, CountOrder>();
  const questions = new HostQuestions({
    clock,
    send: (nodeId, _kind, order) => void orders.set(nodeId, order),
  });
  const counter = new RuleCounter({
    clock,
    random: systemRandom,
    state: () => ({
      networks: new Map([["shop", { defaultAction: "deny" }], ["open", {}]]),
      nodesOfNetwork: () => hosts,
      rules: () => [{ id: "rule" }],
    }),
    isReachable: (nodeId) => nodeId !== "off",
    questions,
  });
  const answer = (nodeId: string, counts: RuleCounts | null = COUNTS) =>
    questions.take(nodeId, "count", {
      v: 1,
      orderId: [...orders.values()].at(-1)?.orderId ?? "",
      counts,
    });
  return { clock, orders, questions, counter, answer };
}

Deno.test("counts are summed, once for each host that was asked, and the others are named", async () => {
  const { clock, counter, answer } = scene(["a", "b", "bare", "slow", "off"]);
  const counting = counter.count("shop");
  for (const nodeId of ["a", "a", "b", "stranger", "off"]) answer(nodeId);
  answer("bare", null);
  clock.pass(3000);
  assert.deepEqual(await counting, {
    allowed: { rule: 10 },
    refused: [{ ...KIND, count: 4 }],
    refusedCount: 6,
    sinceMs: { a: null, b: null },
    uncounted: ["bare", "slow", "off"],
  });
  assert.equal(clock.timers, 0);
});

Deno.test("hosts of an open network are not asked, and those of a large one not for each request", async () => {
  const hosts = Array.from({ length: 1000 }, (_, at) => `host${at}`);
  const { clock, orders, questions, counter, answer } = scene(hosts);
  await counter.count("open");
  assert.equal(orders.size, 0);
  const counting = counter.count("shop");
  for (const nodeId of hosts) answer(nodeId);
  const counts = await counting;
  orders.clear();
  clock.pass(4000);
  assert.equal(await counter.count("shop"), counts);
  clock.pass(2000);
  const again = counter.count("shop");
  assert.equal(orders.size, 1000);
  questions.close();
  counter.close();
  assert.equal((await again).uncounted.length, 1000);
});

Deno.test("a kind is old when its count has stood still for 15 minutes, until it grows again", async () => {
  const { clock, counter, answer } = scene(["a"]);
  const isOldAfter = async (minutes: number, count: number) => {
    clock.pass(minutes * 60_000);
    const counting = counter.count("shop");
    answer("a", { ...COUNTS, refused: [{ ...KIND, count }] });
    return (await counting).refused[0].isOld === true;
  };
  const steps = [[0, 2], [14, 2], [1, 2], [60, 3], [1, 3]];
  const found = [];
  for (const [minutes, count] of steps) found.push(await isOldAfter(minutes, count));
  assert.deepEqual(found, [false, false, true, false, false]);
});
