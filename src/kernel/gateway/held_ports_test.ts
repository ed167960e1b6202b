import assert from "node:assert/strict";
import { HeldPorts } from "./held_ports.ts";

Deno.test("only another program's port has a holder, and asking leaves a free port free", () => {
  const bound = new Set([8080]);
  const holdPort = ({ hostPort }) => {
    if (bound.has(hostPort)) return "taken";
    bound.add(hostPort);
    return { close: () => bound.delete(hostPort) };
  };
  const ports = new HeldPorts({ holdPort }, () => "nginx (pid 812)");
  const [taken, own, free] = [8080, 8081, 8082].map((hostPort) => ({
    protocol: "tcp",
    hostAddress: null,
    hostPort,
  }));
  ports.keep([taken, own]);
  assert.deepEqual([taken, own, free].map((one) => ports.findHolder(one)), [
    "nginx (pid 812)",
    null,
    null,
  ]);
  assert.deepEqual([...bound], [8080, 8081]);
});
