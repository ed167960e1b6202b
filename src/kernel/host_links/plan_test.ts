import assert from "node:assert/strict";
import { Cidr } from "../../base/mod.ts";
import type { SubnetGuard } from "../filters/subnet_guard.ts";
import type { HostLink } from "../round/desired.ts";
import { planWishes } from "./plan_firewalls.ts";
import { planLinkSettings } from "./plan_settings.ts";
import { planHostTable } from "./plan_table.ts";
import { planFence, planLanWays, planLinkRoutes } from "./plan_ways.ts";

const LAN = "192.168.6.0/23";

const PLAIN: HostLink = {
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
const ROUTER: HostLink = { ...PLAIN, routes: [], lans: [{ prefix: LAN, keepsSource: false }] };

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
  const facts = { guard: guardWith(LAN), vxlanPorts: [19_999], opened: [] };
  const hasNat = (link: HostLink) =>
    planHostTable({ ...facts, links: [link] }).chains.some((chain) => "type" in chain);
  const forwarding = (link: HostLink) =>
    new Map(planLinkSettings(link)).get("net/ipv4/conf/ag-shop/forwarding");
  assert.deepEqual([PLAIN, ROUTER].map(hasNat), [false, true]);
  assert.deepEqual([PLAIN, ROUTER].map(forwarding), ["0", "1"]);
});

Deno.test("other firewalls are opened from pods only to other hosts, and forget former links", () => {
  const pods = {
    prefix: "10.244.0.0/24",
    podRange: "10.244.0.0/16",
    serviceRange: "10.96.0.0/12",
    hasWayOut: true,
  };
  const [, forward] = planWishes([{ ...PLAIN, pods }], ["ag-old"], ["eth0"]);
  assert.deepEqual(forward?.wanted.filter(({ from }) => from === "cni0"), [{
    from: "cni0",
    to: "eth0",
  }]);
  const namesOld = (rules: unknown) => JSON.stringify(rules).includes("ag-old");
  assert.deepEqual([forward?.known, forward?.wanted].map(namesOld), [true, false]);
});
