import assert from "node:assert/strict";
import { findClusterMembers, memberAddressFaults, storageOf } from "./member_addresses.ts";

const VOLUME = { Type: "volume", RW: true, Source: "/volumes/a", Destination: "/srv" };

/** The containers that a fault names. The host runs `app-redis1-1`, and beside it `app-web-1`. */
function named({ Mounts = [VOLUME], Labels = {}, IPAMConfig, peer, services, beside, unnamed }) {
  const endpoints = [
    { id: "own", name: "app-redis1-1", aliases: ["redis1", "redis"] },
    { id: "peer", name: "app-redis2-1", aliases: ["redis2", "redis"], ...peer },
    { id: "web", name: "app-web-1", aliases: ["web"] },
  ];
  const network = { id: "n", name: "shop", endpoints, services };
  const container = (name, endpointId, Mounts) => (
    { name, endpointId, network, ...storageOf({ Config: { Labels }, Mounts }, { IPAMConfig }) }
  );
  const all = [
    container("app-redis1-1", "own", Mounts),
    container("app-web-1", "web", beside ?? [{ ...VOLUME, Source: "/volumes/b" }]),
  ];
  unnamed ??= all.map(({ name }) => ({ networkId: "n", name }));
  return memberAddressFaults(findClusterMembers(all), unnamed)
    .map((fault) => `${fault.subject}: ${fault.arguments.containers}`).join();
}

Deno.test("a container with data and a peer is named if a boot changes its address", () => {
  for (
    const member of [
      {},
      { peer: { name: "app-redis1-1" } },
      { Mounts: [{ ...VOLUME, Type: "bind", Destination: "/data" }] },
      { Labels: { "agent.replica": "true" } },
      { services: [{ name: "redis1" }, { name: "redis2" }] },
    ]
  ) assert.equal(named(member), "shop: app-redis1-1", JSON.stringify(member));
});

Deno.test("a single database, the replicas of a service and a fixed address get no warning", () => {
  for (
    const harmless of [
      { peer: { name: "app-proxy-1" } },
      { peer: { isKept: true } },
      { services: [{ name: "redis" }] },
      { beside: [VOLUME] },
      { Mounts: [{ ...VOLUME, RW: false }, { ...VOLUME, Type: "bind" }] },
      { IPAMConfig: { IPv4Address: "10.64.0.11" } },
      { Labels: { "agent.dynamic-address": "true" } },
      { unnamed: [] },
      { unnamed: [{ networkId: "other", name: "app-redis1-1" }] },
    ]
  ) assert.equal(named(harmless), "", JSON.stringify(harmless));
});
