import assert from "node:assert/strict";
import { Cidr } from "../../base/mod.ts";
import type { SubnetGuard } from "../filters/mod.ts";
import { planTable } from "../host_namespace/mod.ts";
import type { DesiredInterface } from "../round/mod.ts";
import { planLinkSettings } from "./plan_settings.ts";
import { planShare } from "./plan_share.ts";
import { planFence, planLanWays, planLinkRoutes } from "./plan_ways.ts";

const LAN = "192.168.6.0/23";

const PLAIN: DesiredInterface = {
  endpointId: "endpoint",
  networkId: "network",
  name: "ag-shop",
  ip: "10.64.0.2",
  subnet: "10.64.0.0/24",
  openPorts: [],
  prefixes: ["10.64.0.0/24", LAN],
  routes: [{ prefix: LAN, via: "10.64.0.9" }],
  lans: [],
  pods: null,
};
const ROUTER: DesiredInterface = {
  ...PLAIN,
  routes: [],
  lans: [{ prefix: LAN, keepsSource: false }],
};

/** A host with these routes of its own, all by `eth1`. */
function guardWith(...routes: readonly string[]): SubnetGuard {
  const open = routes.map((route) => Cidr.parse(route));
  const own = open.map((prefix) => ({ prefix, interfaceName: "eth1" }));
  return { closed: [], overlaps: [], open, own };
}

Deno.test("a LAN is routed only as far as the host has a route of its own to it", () => {
  const ways = (...routes: string[]) =>
    planLanWays(ROUTER, guardWith(...routes).own).map(({ prefix }) => `${prefix}`);
  assert.deepEqual(ways(), []);
  assert.deepEqual(ways("192.168.7.0/24", "192.168.9.0/24"), ["192.168.7.0/24"]);
  assert.deepEqual(ways("192.168.0.0/20", LAN), [LAN]);
});

Deno.test("a route by a host's link takes nothing from the host's own routes", () => {
  const routes = (...own: string[]) =>
    planLinkRoutes(PLAIN, guardWith(...own)).map(({ prefix }) => prefix);
  assert.deepEqual(routes(), [LAN]);
  assert.deepEqual(routes("192.168.7.0/24"), ["192.168.6.0/24"]);
  assert.deepEqual(routes("192.168.0.0/20"), []);
});

Deno.test("the host's address on a network is fenced even where its subnet is open", () => {
  assert.deepEqual(planFence([PLAIN], guardWith("10.64.0.0/24")).map(String), [
    LAN,
    "10.64.0.2/32",
  ]);
});

Deno.test("a link without LANs and pods does not forward, and needs no NAT", () => {
  const facts = { guard: guardWith(LAN), vxlanPorts: [19_999] };
  const hasNat = (link: DesiredInterface) =>
    planTable(4, { interfaces: planShare({ ...facts, links: [link] }) }, []).chains.some((chain) =>
      "type" in chain
    );
  const forwarding = (link: DesiredInterface) =>
    new Map(planLinkSettings(link)).get("net/ipv4/conf/ag-shop/forwarding");
  assert.deepEqual([PLAIN, ROUTER].map(hasNat), [false, true]);
  assert.deepEqual([PLAIN, ROUTER].map(forwarding), ["0", "1"]);
});
