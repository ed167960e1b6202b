import assert from "node:assert/strict";
import { Cidr, IpAddress } from "../../base/mod.ts";
import type { SubnetGuard } from "../filters/mod.ts";
import type { DesiredInterface } from "../round/mod.ts";
import { planMapping, staleFlowFinder } from "./plan_mapping.ts";
import { planShare } from "./plan_share.ts";
import { planLanWays, planLinkRoutes } from "./plan_ways.ts";

const [REAL, MAPPED] = ["192.168.0.0/23", "10.200.6.0/23"];

const ROUTER: DesiredInterface = {
  endpointId: "endpoint",
  networkId: "network",
  name: "ag-shop",
  ip: "10.64.0.2",
  subnet: "10.64.0.0/24",
  openPorts: [],
  prefixes: ["10.64.0.0/24", MAPPED],
  routes: [],
  lans: [{ prefix: REAL, mapped: MAPPED, keepsSource: false }],
  pods: null,
};

/** A host with these routes of its own, all by `eth1`. */
function guardWith(...routes: readonly string[]): SubnetGuard {
  const open = routes.map((route) => Cidr.parse(route));
  const own = open.map((prefix) => ({ prefix, interfaceName: "eth1" }));
  return { closed: [], forwarded: [], overlaps: [], open, own };
}

Deno.test("a host maps only the part of a LAN to which it has a route", () => {
  const guard = guardWith("192.168.1.0/24");
  assert.deepEqual(planLanWays(ROUTER, guard.own).map(({ mapped }) => `${mapped}`), [
    "10.200.7.0/24",
  ]);
  assert.deepEqual(planLinkRoutes(ROUTER, guard), [{ prefix: "10.200.7.0/24", via: "10.64.0.1" }]);
  assert.deepEqual(planMapping([ROUTER], []), { prerouting: [], output: [], postrouting: [] });
  assert.deepEqual(planLinkRoutes(ROUTER, guardWith()), []);
});

Deno.test("the number of a router's rules does not grow with the routes of other shops", () => {
  const others = Array.from(
    { length: 2000 },
    (_, at) => `10.${128 + (at >> 7)}.${at % 128 * 2}.0/24`,
  );
  const countOf = (link: DesiredInterface) =>
    planShare({ links: [link], guard: guardWith(REAL), vxlanPorts: [] }).rules.arriving?.length ??
      0;
  const unmapped = { ...ROUTER, lans: [{ prefix: REAL, keepsSource: false }] };
  for (const link of [ROUTER, unmapped]) {
    assert(countOf({ ...link, prefixes: [...link.prefixes, ...others] }) < 16);
  }
});

Deno.test("a flow is stale if it began with a different mapping, or without one", () => {
  const isStale = staleFlowFinder([ROUTER], guardWith(REAL).own);
  for (
    const [flow, expected] of [
      ["10.64.0.9 10.200.7.20 192.168.1.20 192.168.1.2", false],
      ["10.64.0.9 10.200.7.20 192.168.9.20 192.168.9.2", true],
      ["10.64.0.9 10.200.7.20 10.200.7.20 10.64.0.9", true],
      ["192.168.1.20 10.64.0.9 10.64.0.9 10.200.7.20", false],
      ["192.168.1.20 10.64.0.9 10.64.0.9 192.168.1.20", true],
      ["192.168.1.20 192.168.1.2 192.168.1.2 192.168.1.20", false],
    ] as const
  ) {
    const [source, destination, answeredBy, answeredTo] = flow.split(" ").map((one) =>
      IpAddress.parse(one)
    );
    assert.equal(isStale({ source, destination, answeredBy, answeredTo }), expected, flow);
  }
});

Deno.test("pods lose the part of a real prefix to which their host has no route", () => {
  const pods = {
    prefix: "10.244.0.0/24",
    podRange: "10.244.0.0/16",
    serviceRange: "10.96.0.0/12",
    hasWayOut: true,
    realPrefixes: [REAL],
  };
  const { chains = [] } = planShare({
    links: [{ ...ROUTER, lans: [], pods }],
    guard: guardWith("192.168.1.0/24"),
    vxlanPorts: [],
  });
  const refused = chains.flatMap(({ rules }) => rules).filter((rule) =>
    "reject" in Object(rule.at(-1))
  )
    .map(([first]) => `${Object(first).is}`).filter((prefix) => prefix.startsWith("192.168."));
  assert.deepEqual(refused, ["192.168.0.0/24"]);
});
