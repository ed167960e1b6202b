import assert from "node:assert/strict";
import { type ByteStream, Dialer } from "../mod.ts";
import { clock, listen, TestCluster } from "../testing/cluster.ts";

Deno.test("a protocol for workers is open to nodes, and opens no other one to them", async () => {
  const cluster = await TestCluster.create();
  const accept = (stream: ByteStream) => stream.close();
  const listener = await listen(cluster, (await cluster.card("manager")).identity, {
    upgrades: [{ protocol: "log", accept }, { protocol: "packets", isForWorkers: true, accept }],
  });
  const opens = async (role: "manager" | "worker" | "operator" | null, protocol: string) => {
    const identity = role && (await cluster.card(role)).identity;
    const dialer = new Dialer({ identity, trust: cluster.trust, clock });
    const address = `127.0.0.1:${listener.port}`;
    return await dialer.openUpgrade({ address, path: "/", protocol })
      .then(() => "101", ({ message }) => /answered (\d+)/.exec(message)?.[1])
      .finally(() => dialer.closeAll());
  };
  try {
    const roles = ["manager", "worker", "operator", null] as const;
    const answers = (protocol: string) => Promise.all(roles.map((role) => opens(role, protocol)));
    assert.deepEqual(await answers("packets"), ["101", "101", "403", "403"]);
    assert.deepEqual(await answers("log"), ["101", "403", "403", "403"]);
  } finally {
    await listener.close();
  }
});
