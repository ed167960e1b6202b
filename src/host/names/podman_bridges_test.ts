import assert from "node:assert/strict";
import { parseBridge } from "./podman_bridges.ts";

Deno.test("a file of aardvark-dns has the server of a bridge and its containers", () => {
  const text = "fd00::1,10.89.0.1 192.0.2.53\n" +
    "a0c1 10.89.0.2  DB,a0c1,sql 192.0.2.54\nb2d3  fd00::3 six\nc4e5 10.89";
  assert.deepEqual(parseBridge("inner%int", text), [{
    server: "10.89.0.1",
    isInternal: true,
    containers: new Map([
      ["a0c1", {
        workloadId: "a0c1",
        network: "inner",
        ip: "10.89.0.2",
        names: ["db", "a0c1", "sql"],
      }],
      ["b2d3", { workloadId: "b2d3", network: "inner", ip: "", names: ["six"] }],
    ]),
  }]);
  assert.deepEqual(parseBridge("aardvark.pid", "1234"), []);
});
