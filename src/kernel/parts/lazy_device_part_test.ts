import assert from "node:assert/strict";
import { LazyDevicePart } from "./lazy_device_part.ts";

Deno.test("the tunnel of an earlier process is found and deleted, and no other namespace", () => {
  const names = new Set(["agent-pos", "agent-pos.devices", "my.devices"]);
  const host = { listNamed: () => [...names], deleteNamed: (name) => names.delete(name) };
  const part = new LazyDevicePart({ host });
  const networks = [{ id: "net", name: "pos", subnet: "10.64.0.0/24" }];
  assert.ok(!part.hasStrayTunnel({ networks, tunnels: [{ networkId: "net" }] }));
  assert.ok(part.hasStrayTunnel({ networks }));
  part.deleteTunnels();
  assert.deepEqual([...names], ["agent-pos", "my.devices"]);
  assert.ok(!part.hasStrayTunnel({ networks }));
});
