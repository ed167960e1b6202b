import assert from "node:assert/strict";
import type { Projection } from "../../model/mod.ts";
import { pathMembersOf } from "./members.ts";
import { projectionOf } from "./testing/projection.ts";

function outline(projection: Projection): readonly string[] | undefined {
  return pathMembersOf(projection, null, ({ publicHosts }) => publicHosts)?.hosts.map((host) =>
    [host.nodeId, ...host.isPeer ? ["peer"] : [], ...host.places].join(" ")
  );
}

Deno.test("a host looks for no path without a peer in a different site, and nobody does in one site", () => {
  assert.equal(outline(projectionOf("home", ["home"])), undefined);
  assert.equal(outline(projectionOf("vm", ["vm", "cloud"])), undefined);
  const { sites: _, ...oneSite } = projectionOf("cloud", ["cloud", "vm"]);
  assert.equal(outline(oneSite), undefined);
});

Deno.test("a host knows its far peers and the relays, and never pings its own address", () => {
  assert.deepEqual(outline(projectionOf("home", ["home", "shop"])), [
    "cloud 10.0.0.2:19998 192.0.2.1:19998",
    "shop peer",
  ]);
});

Deno.test("a relay of the own site is asked at its own address, and is no peer", () => {
  assert.deepEqual(outline(projectionOf("vm", ["vm", "cloud", "home"])), [
    "cloud 10.0.0.2:19998",
    "home peer 192.168.1.2:19998",
  ]);
});

Deno.test("a host with a public address pings no private address of a far host", () => {
  const { sites, ...rest } = projectionOf("cloud", ["cloud", "home"]);
  const hosts = sites?.hosts.map((host) =>
    host.isRelay ? { ...host, vtepAddress: "192.0.2.1" } : host
  );
  assert.deepEqual(outline({ ...rest, sites: { ...sites, hosts } } as Projection), [
    "vm 10.0.0.3:19998",
    "home peer",
    "shop",
  ]);
});

Deno.test("a relay knows all hosts, also without a network", () => {
  assert.deepEqual(outline(projectionOf("cloud", []))?.map((line) => line.split(" ")[0]), [
    "vm",
    "home",
    "shop",
  ]);
});

Deno.test("a host behind a port of every host is a peer without a shared network", () => {
  const holders = ["cloud", "home", "shop", "vm"].map((nodeId) => ({ nodeId, state: "attached" }));
  const projection = {
    ...projectionOf("home", []),
    ingress: [{ nodeIds: { serving: ["vm"], standby: [] } }],
    transit: { encryption: { holders } },
  } as unknown as Projection;
  assert.deepEqual(outline(projection)?.slice(1), ["vm peer 10.0.0.3:19998"]);
});

Deno.test("a host pings IPv6 addresses only while a member has an IPv6 underlay", () => {
  const projection = projectionOf("home", ["home", "shop"]);
  const placesWith = (hasIpv6: boolean) => {
    const sites = projection.sites && { ...projection.sites, hasIpv6 };
    return pathMembersOf({ ...projection, sites }, null, () => ["2001:db8::1", "::1"])?.hosts[0]
      ?.places;
  };
  assert.deepEqual(placesWith(false), ["10.0.0.2:19998"]);
  assert.deepEqual(placesWith(true), ["10.0.0.2:19998", "[2001:db8::1]:19998"]);
});

Deno.test("a host that is the same in the next projection follows all else that has changed", () => {
  const first = projectionOf("home", ["home", "shop", "cloud"]);
  const cloudIn = (projection, addresses = [], pair = null) =>
    pathMembersOf(projection, pair, () => addresses).hosts.find(({ nodeId }) => nodeId === "cloud");
  assert.equal(cloudIn({ ...first }), cloudIn(first));
  assert.ok(cloudIn(first, ["192.0.2.9"]).places.includes("192.0.2.9:19998"));
  assert.ok(cloudIn(first).isPeer);
  assert.ok(
    !cloudIn({ ...first, networks: projectionOf("home", ["home", "shop"]).networks }).isPeer,
  );
  const hosts = first.sites.hosts.map((host) => ({ ...host, bootKey: "peer" }));
  const keyed = (bootKey) => ({
    ...first,
    node: { ...first.node, bootKey },
    sites: { ...first.sites, hosts },
  });
  const pair = {};
  assert.equal(cloudIn(keyed("one")).key, null);
  assert.equal(cloudIn(keyed("one"), [], pair).key.id, "onepeer");
  assert.equal(cloudIn(keyed("two"), [], pair).key.id, "twopeer");
});
