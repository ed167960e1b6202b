import assert from "node:assert/strict";
import { SecretBytes } from "../../base/mod.ts";
import { bootKeyPair } from "../../lib/esp/mod.ts";
import type { FoundPath } from "../../lib/paths/mod.ts";
import { pathMembersOf } from "./members.ts";
import { pathFaults } from "./path_faults.ts";
import { projectionOf } from "./testing/projection.ts";

const PAIR = bootKeyPair(new SecretBytes(new Uint8Array(32).fill(1)));

function path(nodeId: string, lostForMs: number, isIdle = false): FoundPath {
  return {
    nodeId,
    way: lostForMs > 0 ? "none" : "direct",
    relayId: null,
    roundTripMs: null,
    isIdle,
    lostForMs,
    losesPacketsForMs: 0,
  };
}

function faultsOf(
  paths: readonly FoundPath[],
  { hasLeader = true, hasRelay = true, unanswered = [] as string[], byTcp = [] as string[] } = {},
) {
  const { sites: all, ...rest } = projectionOf("home", ["home", "shop"]);
  assert.ok(all !== undefined);
  const sites = {
    ...all,
    hosts: all.hosts.map((one) => ({ ...one, isRelay: one.isRelay && hasRelay })),
  };
  const members = pathMembersOf({ ...rest, sites }, PAIR, ({ publicHosts }) => publicHosts);
  assert.ok(members !== null);
  return pathFaults({ sites, members, paths, unanswered, byTcp, hasLeader });
}

Deno.test("UDP is blocked when only the leader answers, for longer than an agent restarts", () => {
  const lost = [path("cloud", 9_000, true), path("shop", 9_000, true)];
  assert.deepEqual(faultsOf(lost), [{
    code: "udp-blocked",
    subject: null,
    arguments: { tried: "192.0.2.1:19998" },
  }]);
  assert.deepEqual(faultsOf(lost, { hasLeader: false }), []);
  assert.deepEqual(faultsOf([path("cloud", 3_000), path("shop", 3_000)]), []);
  assert.deepEqual(faultsOf([path("cloud", 9_000, true), path("shop", 0)]), []);
});

Deno.test("a peer without a path is a fault only while there are packets for it", () => {
  assert.deepEqual(faultsOf([path("cloud", 0), path("shop", 9_000)]), [{
    code: "no-path",
    subject: "shop1",
    arguments: {},
  }]);
  assert.deepEqual(faultsOf([path("cloud", 0), path("shop", 9_000, true)]), []);
});

Deno.test("lost packets and lost answers each have a fault of their own", () => {
  const losing = (losesPacketsForMs: number) => ({ ...path("shop", 0), losesPacketsForMs });
  assert.deepEqual(faultsOf([path("cloud", 0), losing(3_000)]), []);
  assert.deepEqual(faultsOf([path("cloud", 0), losing(9_000)]), [
    { code: "packets-lost", subject: "shop1", arguments: {} },
  ]);
  assert.deepEqual(faultsOf([path("cloud", 0), path("shop", 9_000)], { unanswered: ["shop"] }), [
    { code: "answers-lost", subject: "shop1", arguments: {} },
  ]);
});

Deno.test("the lack of a relay is a fault only for a host that needs one", () => {
  assert.deepEqual(faultsOf([path("shop", 9_000)], { hasRelay: false }).map(({ code }) => code), [
    "no-relay",
  ]);
  assert.deepEqual(faultsOf([path("shop", 0)], { hasRelay: false }), []);
});

Deno.test("a host names the relays that it reaches only by TCP", () => {
  assert.deepEqual(faultsOf([path("cloud", 0)], { byTcp: ["cloud"] }), [
    { code: "by-tcp", subject: null, arguments: { relays: "cloud1" } },
  ]);
});
