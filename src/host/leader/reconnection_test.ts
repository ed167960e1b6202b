// What passes between a real host and its leader, by counts and bytes.
import assert from "node:assert/strict";
import { decodeUtf8, FrameDecoder } from "../../base/mod.ts";
import { eventually } from "../../base/testing/clock.ts";
import { StreamFrame } from "../../protocol/mod.ts";
import { JoinableManager } from "../testing/cluster.ts";
import { PATH } from "../testing/stream.ts";

Deno.test("a host names its pieces to the same or a new leader, and is sent none of them", async () => {
  await using manager = await JoinableManager.start();
  const bodies: string[] = [];
  manager.intercept = async (request, _principal, next) => {
    const answer = await next();
    if (new URL(request.url).pathname !== PATH || !answer.ok) return answer;
    const decoder = new FrameDecoder();
    const tap = new TransformStream<Uint8Array, Uint8Array>({
      transform(chunk, controller) {
        for (const { kind, body } of decoder.push(chunk)) {
          if (kind === StreamFrame.projection) bodies.push(decodeUtf8(body));
        }
        controller.enqueue(chunk);
      },
    });
    return new Response(answer.body?.pipeThrough(tap), answer);
  };
  await manager.cluster.network("shop");
  const { agent } = await manager.join("one");
  await eventually(() => typeof agent.projection()?.node.bootKey === "string");
  for (const breakStream of [() => agent.reconnect(), () => manager.cluster.restart()]) {
    bodies.length = 0;
    await breakStream();
    await eventually(() => bodies.length > 0);
    assert.deepEqual(bodies, ["{}"]);
  }
  // Changes go on from the pieces that were named.
  await manager.cluster.network("more");
  await eventually(() => agent.projection()?.subnets?.[0] === "10.64.0.0/23");
  assert.equal(bodies.length, 2);
});
