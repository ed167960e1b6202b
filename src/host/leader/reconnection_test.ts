// What passes between a real host and its leader, by counts and bytes.
import assert from "node:assert/strict";
import { decodeUtf8, FrameDecoder } from "../../base/mod.ts";
import { eventually, HandClock } from "../../base/testing/clock.ts";
import { joinableDigest, StreamFrame } from "../../protocol/mod.ts";
import { JoinableManager } from "../testing/cluster.ts";
import { listen, PATH, setUp } from "../testing/stream.ts";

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

Deno.test("a host that waits for its turn to come back does not ask for its list of networks", async () => {
  await using manager = await JoinableManager.start();
  let lists = 0;
  manager.intercept = async (request, _principal, next) => {
    const { pathname } = new URL(request.url);
    if (pathname.endsWith("/networks")) lists++;
    const answer = await next();
    if (!/\/(report|unchanged)$/.test(pathname) || !answer.ok) return answer;
    const networksDigest = joinableDigest([]);
    return Response.json({ ...await answer.json(), spreadMs: 40_000, networksDigest });
  };
  const clock = new HandClock();
  const { agent } = await manager.join("one", { clock });
  await agent.ready;
  const { signal } = new AbortController();
  await agent.joinableNetworks(signal);
  // For 15 s after a request a host does not wait. Each new network keeps the stream from falling silent.
  for (let step = 0; step < 4; step++) {
    clock.pass(4_000);
    const digest = agent.projection()?.digest;
    await manager.cluster.network(`shop${step}`);
    await eventually(() => (clock.pass(1), agent.projection()?.digest !== digest));
  }
  await manager.cluster.restart();
  await eventually(() => !agent.connected);
  // Docker's plugin does this every 3 s.
  await agent.joinableNetworks(signal);
  assert.equal(lists, 1);
});

Deno.test("requests do not wait for a search when a replacement ends, and the old stream goes on", async () => {
  const { manager, host, script } = await setUp();
  await using _ = manager;
  using listening = listen(host);
  const { stream, link, heard } = listening;
  link.returns.spreadMs = 40_000;
  await eventually(() => heard.up === 1);
  await stream.replace();
  const streamEnded = link.returns.streamEnded.bind(link.returns);
  await new Promise<void>((resolve) => {
    link.returns.streamEnded = () => resolve(streamEnded());
    script.end(1);
  });
  await eventually(() => !link.returns.isWaiting);
  assert(stream.connected);
});
