import assert from "node:assert/strict";
import { unopenedPortFaults } from "./unopened_ports.ts";

Deno.test("a rule lacks --open if it names this host, and none of a range's ports is open", () => {
  const portsFor = (...rules: object[]) =>
    unopenedPortFaults(
      [{
        networkId: "n",
        networkName: "shop",
        openPorts: [{ protocol: "tcp", first: 80, last: 80 }],
      }],
      { node: { id: "self" }, networks: [{ id: "n", rules: { rules } }] },
    ).map((fault) => fault.arguments.all);
  const rule = (first: number, more = {}) => (
    {
      to: { kind: "host", nodeId: "self" },
      protocol: "tcp",
      ports: [{ first, last: first }],
      ...more,
    }
  );
  assert.deepEqual(portsFor(rule(9000), rule(9000), rule(80, { protocol: "udp" })), [
    "80+9000+80/udp",
  ]);
  assert.deepEqual(
    portsFor(
      rule(80),
      rule(1, { ports: [{ first: 1, last: 1024 }] }),
      rule(1, { ports: [] }),
      rule(9000, { to: { kind: "any" } }),
      rule(9000, { to: { kind: "host", nodeId: "other" } }),
    ),
    [],
  );
});
