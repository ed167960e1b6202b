import assert from "node:assert/strict";
import { eventually } from "../../base/testing/clock.ts";
import { listen, RawClient, TestCluster } from "../../lib/tls/testing/cluster.ts";
import { ManagerTrust } from "./manager_trust.ts";

Deno.test("a retired key ends its member's connections, and no other is verified again", async () => {
  const cluster = await TestCluster.create();
  const [manager, rekeyed, other] = await Promise.all(
    ["manager", "worker", "worker"].map((role) => cluster.card(role)),
  );
  let checked = null;
  const listener = await listen(cluster, manager.identity, {
    authorize: ({ identity }) => checked?.push(identity.id) ? "refused" : "member",
  });
  const trust = new ManagerTrust(() => ({ exists: false }), cluster.trust, { setTrust() {} });
  trust.serve(listener);
  const clients = [rekeyed, other].map(({ identity }) => new RawClient(listener, identity));
  for (const client of clients) {
    client.send("GET / HTTP/1.1\r\nHost: agent\r\n\r\n");
    await client.until("hello");
  }
  checked = [];
  trust.onApplied([{ changed: { authority: "same", rekeyedNodes: [rekeyed.id] } }]);
  await eventually(() => checked.length > 0);
  await clients[0].rest();
  assert.deepEqual(checked, [rekeyed.id]);
  trust.close();
  await listener.close();
});
