import assert from "node:assert/strict";
import type { Link } from "../../lib/netlink/mod.ts";
import { BRIDGE_NETFILTER, planBridges } from "./bridges.ts";

const bridge = (index: number, name: string, callsNetfilter = false) =>
  ({ index, name, master: null, info: { kind: "bridge", callsNetfilter } }) as unknown as Link;
const LINKS = [
  bridge(2, "br0"),
  { index: 3, name: "eth0", master: 2, info: null } as unknown as Link,
  bridge(4, "cni0"),
  bridge(5, "done0", true),
];
const WANTED = ["cni0", "done0", "gone0", "eth0"];

Deno.test("only a wanted bridge that lacks the option gets it", () => {
  const settings = new Map([[BRIDGE_NETFILTER, "0"]]);
  const { lans, steps, unfiltered } = planBridges(LINKS, WANTED, settings);
  assert.deepEqual(steps.flatMap(({ lines }) => lines), ["change link cni0"]);
  assert.deepEqual({ lans, unfiltered }, { lans: ["br0"], unfiltered: [] });
  assert.deepEqual(planBridges(LINKS, ["done0"], settings).steps, []);
});

Deno.test("without br_netfilter, every wanted bridge is unfiltered, whatever its option says", () => {
  assert.deepEqual(planBridges(LINKS, WANTED, new Map()), {
    lans: ["br0"],
    steps: [],
    unfiltered: ["cni0", "done0"],
  });
});
