import assert from "node:assert/strict";
import type { Link, SourcePorts, VxlanInfo } from "../../lib/netlink/mod.ts";
import { LINK } from "../../lib/netlink/testing/link.ts";
import { ANY_SOURCE_PORT, LINK_GROUP, onlyFrom } from "../access/mod.ts";
import { planBursts } from "./burst_part.ts";

const PORT = 20_001;

function vxlan(sourcePorts: SourcePorts, more: Partial<Link> = {}): Link {
  const info = { kind: "vxlan", port: PORT, sourcePorts } as VxlanInfo;
  return { ...LINK, index: 7, name: "vxlan0", group: LINK_GROUP, info, ...more };
}

Deno.test("bursts: a device that sends in ESP has the limit exactly while the kernel has offload", () => {
  for (const end of ["excluded", "included"] as const) {
    const free = vxlan(onlyFrom(PORT, end));
    const limited = { ...free, gsoMaxSegments: 1 };
    assert.deepEqual(planBursts([free], true), [{ index: 7, name: "vxlan0", gsoMaxSegments: 1 }]);
    assert.deepEqual(planBursts([limited], true), []);
    assert.deepEqual(planBursts([limited], false), [
      { index: 7, name: "vxlan0", gsoMaxSegments: 65_535 },
    ]);
    assert.deepEqual(planBursts([free], false), []);
  }
});

Deno.test("bursts: a different limit is replaced only with offload", () => {
  const link = vxlan(onlyFrom(PORT, "excluded"), { gsoMaxSegments: 2 });
  assert.equal(planBursts([link], true)[0]?.gsoMaxSegments, 1);
  assert.deepEqual(planBursts([link], false), []);
});

Deno.test("bursts: plain devices and those of other programs stay as they are", () => {
  const others = [
    vxlan(ANY_SOURCE_PORT),
    vxlan(onlyFrom(PORT, "excluded"), { group: 0 }),
    { ...LINK, group: LINK_GROUP },
  ];
  assert.deepEqual(planBursts(others, true), []);
  assert.deepEqual(planBursts(others.map((link) => ({ ...link, gsoMaxSegments: 1 })), false), []);
});
