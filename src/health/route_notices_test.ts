import assert from "node:assert/strict";
import type { RouteView } from "../protocol/schema/mod.ts";
import type { Observation } from "./notice.ts";
import { routeNotices } from "./route_notices.ts";
import { network, node, NOW_MS } from "./testing/observation.ts";

function route(prefix: string, changes: Partial<RouteView> = {}): RouteView {
  const target = { networkId: "shop", nodeId: "id1", via: null, endpointId: "id" };
  return { prefix, ...target, kind: "lan", keepsSource: false, state: "open", ...changes };
}

function said(changes: Partial<Observation>): string[] {
  const seen = {
    nowMs: NOW_MS,
    networks: [network({})],
    nodes: [node(1, { featureLevel: 6 })],
    ...changes,
  };
  return [...routeNotices(seen)].map(({ tone, title, command }) => `${tone}: ${title}: ${command}`);
}

Deno.test("routes that lead nowhere have one notice for each endpoint", () => {
  const routes = [
    route("192.168.7.0/24", { state: "closed" }),
    route("192.168.8.0/24", { state: "closed" }),
    route("172.20.0.0/16", { kind: "workload", via: "vpn", state: "unattached" }),
    route("172.21.0.0/16", { kind: "workload", via: "other" }),
    route("10.244.0.0/24", { kind: "pods", state: "closed" }),
  ];
  assert.deepEqual(said({ routes }), [
    "bad: shop cannot reach 192.168.7.0/24 and 192.168.8.0/24: ssh host1 agent host attach shop",
    "bad: shop cannot reach 172.20.0.0/16: agent route ls shop",
  ]);
});

Deno.test("a route on a silent host may still work, and an older host gets no network with routes", () => {
  const routes = [route("192.168.7.0/24", { state: "unattached" })];
  assert.deepEqual(said({ routes, nodes: [node(1, { alive: false })] }), [
    "warn: shop reaches 192.168.7.0/24 through host1, which is unreachable: agent route ls shop",
  ]);
  assert.deepEqual(said({ routes, nodes: [node(1, { withheldNetworks: ["shop"] })] }), [
    "bad: host1 is excluded from shop: undefined",
  ]);
});

Deno.test("a pod network needs a look when nine tenths of its prefixes or addresses are taken", () => {
  const titles = (nodes: number, subnet: string) =>
    said({
      networks: [
        network({
          subnet,
          kubernetes: { podRange: "10.244.0.0/16", serviceRange: "10.96.0.0/12" },
        }),
      ],
      routes: Array.from({ length: nodes }, (_, n) => route(`10.244.${n}.0/24`, { kind: "pods" })),
    }).join();
  assert.equal(titles(227, "10.64.0.0/24"), "");
  assert.match(
    titles(231, "10.64.0.0/24"),
    /231 of 256 prefixes in the pod range of shop are in use/,
  );
  assert.match(titles(12, "10.64.0.0/28"), /Nodes use 12 of 13 addresses on shop/);
});
