import assert from "node:assert/strict";
import { lowerMtuWarning } from "./network_mtu.ts";

/** host2 is on the network, and host3 is not. */
async function noteOf({ level = 14, mtuBytes = 1400, alive = false }) {
  const nodes = [true, alive, false]
    .map((alive, at) => ({ id: at + 1, hostname: `host${at + 1}`, alive, featureLevel: level }));
  const agent = {
    cluster: () => ({ level }),
    nodes: () => nodes,
    endpoints: () => [{ nodeId: 1 }, { nodeId: 2 }],
  };
  return await lowerMtuWarning(agent, { name: "mail", effectiveMtuBytes: 1416 }, mtuBytes) ?? "";
}

Deno.test("a lower MTU names the network's unreachable hosts, and warns if the cluster cannot wait for them", async () => {
  assert.match(await noteOf({}), /^host2 is unreachable\. Routes/);
  assert.match(await noteOf({ level: 13 }), /^Warning: host2 is unreachable/);
  assert.equal(await noteOf({ alive: true }), "");
  assert.equal(await noteOf({ mtuBytes: 1450 }), "");
});
