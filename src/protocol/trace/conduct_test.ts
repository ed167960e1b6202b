import assert from "node:assert/strict";
import { systemRandom } from "../../lib/sys/mod.ts";
import type { TraceRequest, TraceSight } from "../../model/mod.ts";
import { conductTrace } from "./conduct.ts";
import { noSight, TRACE_LIMITS } from "./limits.ts";
import { ANSWERED, endpoint, seen, sent, SHOP, sightOf, worldOf } from "./testing/scene.ts";

/** The steps that hosts are asked for, if they always answer the same. */
async function stepsFor(host1: TraceSight, host2: TraceSight, request: Partial<TraceRequest> = {}) {
  const asked: string[] = [];
  await conductTrace({ from: "web", to: "db", port: 5432, ...request }, {
    world: worldOf(),
    random: systemRandom,
    ask: (nodeId, task) => {
      asked.push(
        `${task.step}${nodeId.at(-1)}${task.step === "send" ? `×${task.sizes.length}` : ""}`,
      );
      return Promise.resolve(nodeId === "host1" ? host1 : host2);
    },
  });
  return asked.join(" ");
}

const WATCHING = sightOf({ network: [], target: [] });

Deno.test("both hosts watch before a probe is sent, and silence gets three probes", async () => {
  assert.equal(
    await stepsFor(sent(), WATCHING),
    `watch1 watch2 ${"send1×0 look2 ".repeat(3)}end1 end2`,
  );
});

Deno.test("a host that takes no part is asked once, and a wrong name asks nobody", async () => {
  assert.equal(
    await stepsFor(sent(), noSight("is off")),
    `watch1 watch2 ${"send1×0 ".repeat(3)}end1`,
  );
  assert.equal(await stepsFor(noSight("is off"), WATCHING), "watch1 watch2 end2");
  assert.equal(await stepsFor(sent(), WATCHING, { to: "nobody" }), "");
});

Deno.test("the sizes of the largest MTU fit into the ports of a trace", async () => {
  const host1 = sent(ANSWERED);
  const steps = await stepsFor({
    ...host1,
    route: host1.route && { ...host1.route, mtuBytes: 65_000 },
  }, WATCHING);
  const [probe, full, lesser] = [...steps.matchAll(/×(\d+)/g)].map(([, count]) => Number(count));
  assert.deepEqual([probe, full], [0, 1]);
  assert(lesser > 10 && 1 + full + lesser <= TRACE_LIMITS.ports, steps);
});

Deno.test("large datagrams are sent only if the other host keeps them from the server", async () => {
  const udp = { protocol: "udp" } as const;
  const arrived = { target: [seen("input")] };
  assert.match(await stepsFor(sent(), sightOf({ network: [], ...arrived }), udp), /×1 /);
  for (const host2 of [noSight("is off"), sightOf({ network: { blindness: "no" }, ...arrived })]) {
    assert.doesNotMatch(await stepsFor(sent(ANSWERED), host2, udp), /×[1-9]/);
  }
});

Deno.test("of many replicas, eight are tried in each family, and the others are named", async () => {
  const replicas = Array.from(
    { length: 9 },
    (_, at) => endpoint(`api${at}`, `10.64.0.${10 + at}`, "host2", { aliases: ["api"] }),
  );
  const { steps, summary } = await conductTrace({ from: "web", to: "api" }, {
    world: worldOf({ networks: [{ ...SHOP, endpoints: [...SHOP.endpoints, ...replicas] }] }),
    random: systemRandom,
    ask: (nodeId) =>
      Promise.resolve(nodeId === "host1" ? sent(ANSWERED, { passedBytes: 1450 }) : WATCHING),
  });
  assert.match(summary, /^web reaches api by ping, at 16 of 16 addresses/);
  const last = steps.findLast(({ subject }) => subject === "address");
  assert.deepEqual([last?.state, last?.text], [
    "unknown",
    "not tried: api8 at 10.64.0.18, api8 at fd00:1::12 (IPv6)",
  ]);
});
