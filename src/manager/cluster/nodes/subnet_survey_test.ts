import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { HandClock } from "../../../base/testing/clock.ts";
import type { Node, PrefixUse, SurveyOrder } from "../../../model/mod.ts";
import { OWN_LEVEL } from "../../../protocol/mod.ts";
import { testRandom } from "../testing/plane.ts";
import { HostQuestions } from "./host_questions.ts";
import { SubnetSurvey } from "./subnet_survey.ts";

const connection = (ip: string, index = 1): PrefixUse => (
  { index, kind: "connection", prefix: `${ip}/32` }
);

/** The first host of the first site is the manager. `answer` returns null for a host that hangs. */
function scene(sizes: readonly number[], answer: (id: string) => readonly PrefixUse[] | null) {
  const clock = new HandClock();
  const siteMembers = new Map(
    sizes.map((length, site) => [
      `${site}`,
      new Set(Array.from({ length }, (_, host) => `${site}-${host}`)),
    ]),
  );
  const nodeOf = (id: string) => ({ id, facts: { hostname: id, featureLevel: OWN_LEVEL } }) as Node;
  const [asked, examined, offline] = [[] as string[], [] as string[], new Set<string>()];
  const questions: HostQuestions = new HostQuestions({
    clock,
    send: (id, _, order) => {
      asked.push(id);
      const uses = answer(id);
      const { orderId } = order as SurveyOrder;
      if (uses) queueMicrotask(() => questions.take(id, "survey", { v: 1, orderId, uses }));
    },
  });
  const nodes = { get: nodeOf } as unknown as Map<string, Node>;
  const survey = new SubnetSurvey({
    clock,
    random: testRandom,
    state: () => ({ nodes, siteMembers, managers: () => [nodeOf("0-0")] }),
    isReachable: (id) => examined.push(id) > 0 && !offline.has(id),
    questions,
  });
  return { clock, survey, asked, examined, offline };
}

Deno.test("a survey of thousands of hosts asks the managers, and a few hosts of each site", async () => {
  const { survey, asked, examined } = scene([5000, 2, 1], () => []);
  await survey.begin()("10.64.0.0/24");
  assert.equal(asked.length, 64);
  assert.deepEqual(asked.slice(0, 5), ["0-0", "1-0", "2-0", "0-1", "1-1"]);
  assert(examined.length < 70);
});

Deno.test("a burst of requests shares one survey, and a later request asks again", async () => {
  const { clock, survey, asked } = scene([1], () => [connection("10.64.7.20")]);
  const lookUp = (n: number) => survey.begin()(`10.64.${n}.0/24`);
  await Promise.all([0, 1, 2].map(lookUp));
  assert.deepEqual(await lookUp(7), [{ ...connection("10.64.7.20"), hostname: "0-0" }]);
  assert.equal(asked.length, 1);
  clock.pass(1000);
  await lookUp(8);
  assert.equal(asked.length, 2);
});

Deno.test("a truncated answer about the block covers only the subnet that was asked about", async () => {
  const { survey, asked } = scene([1], () => [1, 2, 3].map((n) => connection(`10.64.0.${n}`)));
  for (const n of [0, 1, 1]) await survey.begin()(`10.64.${n}.0/24`);
  assert.equal(asked.length, 2);
});

Deno.test("a host that has just connected is asked by the next request", async () => {
  const { survey, asked, offline } = scene([2], () => []);
  offline.add("0-1");
  await survey.begin()("10.64.0.0/24");
  offline.clear();
  survey.connected("0-1");
  await survey.begin()("10.64.1.0/24");
  assert.deepEqual(asked, ["0-0", "0-0", "0-1"]);
});

Deno.test("a host that hangs costs one timeout, and the other hosts' answers count", async () => {
  const busy = [1, 2, 3].map((n) => connection(`10.64.0.${n}`));
  const { clock, survey, asked } = scene([2], (id) => id === "0-0" ? busy : null);
  const lookUp = survey.begin();
  const first = lookUp("10.64.0.0/24");
  await setImmediate();
  clock.pass(2004);
  assert.equal((await first).length, 3);
  assert.equal((await lookUp("10.64.1.0/24")).length, 3);
  assert.deepEqual(asked.splice(0), ["0-0", "0-1"], "the request is out of time");
  await survey.begin()("10.64.2.0/24");
  assert.deepEqual(asked, ["0-0"]);
});
