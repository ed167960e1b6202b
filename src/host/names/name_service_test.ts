// needs: root netns
import assert from "node:assert/strict";
import { openCurrentNamespace, Watcher } from "../../lib/sys/mod.ts";
import { withLength } from "./dns_stream.ts";
import { serveDns } from "./name_service.ts";

Deno.test("many questions on one connection leave the thread to other work", async () => {
  await using watcher = new Watcher();
  using namespace = openCurrentNamespace();
  const address = { namespace, ip: "127.0.0.12", port: 61_053 };
  const otherWork = Promise.withResolvers<number>();
  let answered = 0;
  const close = serveDns(watcher, address, (message) => {
    if (answered++ === 0) setTimeout(() => otherWork.resolve(answered), 0);
    return Promise.resolve(message);
  });
  using client = await Deno.connect({ hostname: address.ip, port: address.port });
  await client.write(await new Blob(Array(500).fill(withLength(new Uint8Array(20)))).bytes());
  const before = await otherWork.promise.finally(close);
  assert(before < 10, `${before} questions were answered before other work`);
  await new Promise((resolve) => setTimeout(resolve, 20));
  assert.equal(answered, before, "a closed server answers no queued question");
});
