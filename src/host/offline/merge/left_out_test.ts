import assert from "node:assert/strict";
import { withLeftOut } from "./left_out.ts";

const endpoint = (id: string, vtepAddress: string) => (
  { id, ip: `ip of ${id}`, mac: `mac of ${id}`, nodeId: `host of ${id}`, vtepAddress }
);
const projection = (...endpoints) => ({ networks: [{ id: "shop", endpoints }] });

Deno.test("a stopped endpoint keeps its host, and one whose host is not located has no sender", () => {
  const running = endpoint("running", "192.0.2.1");
  const leader = projection(
    running,
    endpoint("stopped", "192.0.2.2"),
    endpoint("lost", "192.0.2.3"),
  );
  const located = projection(running, { ...endpoint("stopped", "192.0.2.9"), isKept: true });
  const [{ leftOut }] = withLeftOut(projection(running), located, leader).networks;
  assert.deepEqual(leftOut.map(({ ip, vtepAddress }) => [ip, vtepAddress]), [
    ["ip of stopped", "192.0.2.9"],
    ["ip of lost", null],
  ]);
  assert.equal(withLeftOut(leader, leader, leader), leader);
});
