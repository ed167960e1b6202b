// needs: root
import assert from "node:assert/strict";
import { crank, eventually, HandClock } from "../base/testing/clock.ts";
import { type Interceptor, JoinableManager } from "./testing/cluster.ts";
import { listen, PATH, sanitized, setUp } from "./testing/stream.ts";

function refuse(status: number, body: string): Interceptor {
  return (request, _principal, next) =>
    new URL(request.url).pathname === PATH
      ? Promise.resolve(new Response(body, { status }))
      : next();
}

const NOT_PERMITTED = JSON.stringify({ code: "not-permitted" });

Deno.test("only three refusals by the cluster count as a removal", sanitized, async () => {
  const { manager, host } = await setUp();
  await using _ = manager;
  manager.intercept = refuse(403, NOT_PERMITTED);
  using listening = listen(host, new HandClock(), "removed");
  const { heard, clock } = listening;
  await eventually(() => heard.asked === 1);
  assert.equal(heard.removed, 0);
  await crank(clock, () => heard.removed === 1);
  assert.equal(heard.asked, 3);
});

Deno.test("no other answer counts as a removal", sanitized, async () => {
  const { manager, host } = await setUp();
  await using _ = manager;
  const refusals: [number, string][] = [
    [403, "Forbidden"],
    [403, JSON.stringify({ code: "busy" })],
    [401, "{}"],
    [500, NOT_PERMITTED],
    [503, JSON.stringify({ code: "unavailable" })],
  ];
  let next = 0;
  manager.intercept = (request, principal, go) => {
    const [status, body] = refusals[next % refusals.length] ?? [500, ""];
    if (new URL(request.url).pathname === PATH) next++;
    return refuse(status, body)(request, principal, go);
  };
  using listening = listen(host, new HandClock(), "removed");
  const { heard, clock } = listening;
  await crank(clock, () => next >= 3 * refusals.length);
  assert.deepEqual([heard.asked, heard.removed], [0, 0]);
});

Deno.test(
  "a node that is refused a stream but gets a certificate is a member",
  sanitized,
  async () => {
    const { manager, host } = await setUp();
    await using _ = manager;
    manager.intercept = refuse(403, NOT_PERMITTED);
    for (const membership of ["member", "unknown"] as const) {
      using listening = listen(host, new HandClock(), membership);
      const { heard, clock } = listening;
      await crank(clock, () => heard.asked >= 6);
      assert.equal(heard.removed, 0);
    }
  },
);

Deno.test("a removed node learns of it within seconds", sanitized, async () => {
  await using manager = await JoinableManager.start();
  const host = await manager.join("one");
  const other = await manager.join("two");
  await host.agent.ready;
  await other.agent.ready;
  await manager.remove(host.record.nodeId);
  await eventually(() => host.removed === 1);
  assert.equal(other.removed, 0);
  assert(other.agent.status().connected);
});

Deno.test("an absent manager causes no removal, and is found again", sanitized, async () => {
  await using manager = await JoinableManager.start();
  const host = await manager.join("one");
  await host.agent.ready;
  const port = await manager.stopListening();
  await eventually(() => !host.agent.status().connected);
  await manager.cluster.restart();
  await manager.listen(port);
  await eventually(() => host.agent.status().connected);
  assert.equal(host.removed, 0);
  assert(host.agent.status().ready);
});

Deno.test(
  "a node that removes itself hears of its success, although the answer is lost",
  sanitized,
  async () => {
    await using manager = await JoinableManager.start();
    const host = await manager.join("one");
    await host.agent.ready;
    manager.intercept = async (request, _principal, next) => {
      const answer = await next();
      return request.method === "DELETE" && answer.ok
        ? new Response(null, { status: 503 })
        : answer;
    };
    const request = new Request(`http://agent/v1/nodes/${host.record.nodeId}`, {
      method: "DELETE",
    });
    assert.equal((await host.agent.forward(request)).status, 204);
    assert.equal(host.removed, 1);
  },
);
