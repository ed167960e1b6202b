import assert from "node:assert/strict";
import { HandClock } from "../../../base/testing/clock.ts";
import { driverMethods } from "./driver.ts";
import { Pools } from "./pools.ts";
import { SUBNET_MATCHES_FILE, SubnetMatches } from "./subnet_matches.ts";

const CRM = { id: "c", name: "crm_default", subnet: "10.64.0.0/24", compose: true };
const REFUSAL = /network blog_default has the subnet 10.64.0.0\/24, .* crm_default.*agent apply/;
const never = () => new Promise(() => {});

function ofCompose(Name, more = {}) {
  const Labels = { "com.docker.compose.network": "default" };
  const IPAM = { Config: [{ Subnet: CRM.subnet }] };
  return { Id: Name, Name, Driver: "agent", Labels, IPAM, ...more };
}

function setUp() {
  const disk = new Map();
  const scene = { disk, clock: new HandClock(), isFull: false };
  const files = {
    read: (name) => disk.get(name) ?? null,
    remove: (name) => disk.delete(name),
    write: (name, bytes) => {
      if (scene.isFull) throw new Error("No space left on device");
      disk.set(name, bytes);
    },
  };
  const start = (listNetworks) => new SubnetMatches({ files, clock: scene.clock, listNetworks });
  return Object.assign(scene, { start });
}

Deno.test("the driver refuses a container whose Compose file has another network's subnet", async () => {
  const { start, clock } = setUp();
  const matches = start(() =>
    Promise.resolve(["blog_default", CRM.name].map((one) => ofCompose(one)))
  );
  const calls = [];
  const interfaces = [{ networkId: CRM.id, ip: "10.64.0.2", interface: "ag0" }];
  const host = {
    network() {},
    offlineNetworks: () => [CRM],
    started() {},
    attachments: () => [{ id: "a", container: "docker/", interfaces }],
    claim: () => calls.push("claim"),
    detach: () => calls.push("detach"),
  };
  const listener = {
    onRefused() {},
    onCreated: (id, network) => matches.add(id, network),
    requireAccepted: (id) => matches.requireAccepted(id),
  };
  const methods = driverMethods(host, listener, new Pools(host, clock), { end() {} });
  const up = async (NetworkID) => {
    await methods["IpamDriver.RequestPool"]({ Pool: CRM.subnet, SubPool: "", V6: false });
    const IPv4Data = [{ AddressSpace: "agent", Pool: CRM.subnet }];
    await methods["NetworkDriver.CreateNetwork"]({ NetworkID, IPv4Data, Options: {} });
    const Interface = { Address: "10.64.0.2/24", MacAddress: "" };
    await methods["NetworkDriver.CreateEndpoint"]({ NetworkID, EndpointID: "e", Interface });
  };
  await assert.rejects(up("blog_default"), REFUSAL);
  assert.deepEqual(calls, ["detach"]);
  await up(CRM.name);
  assert.deepEqual(calls, ["detach", "claim"]);
});

for (
  const [what, found, network] of [
    ["of the same name", ofCompose("crm_default"), CRM],
    ["with capitals and dots", ofCompose("My.Net"), { ...CRM, name: "my-net" }],
    ["that was created by hand", ofCompose("other", { Labels: {} }), CRM],
    ["with an IPAM option", ofCompose("other", { IPAM: { Options: { network: CRM.name } } }), CRM],
  ]
) {
  Deno.test(`a Docker network ${what} is accepted, and a boot does not ask dockerd`, async () => {
    const { start, disk } = setUp();
    const matches = start(() => Promise.resolve([found]));
    matches.add(found.Id, network);
    await matches.requireAccepted(found.Id);
    assert.equal(disk.size, 0);
    await start(never).requireAccepted(found.Id);
  });
}

Deno.test("a mismatched Docker network of an earlier release is accepted", async () => {
  const matches = setUp().start(never);
  matches.compare([ofCompose("blog_default")]);
  await matches.requireAccepted("blog_default");
  assert.deepEqual(await matches.refusedNames(CRM.id), []);
});

Deno.test("restarts of the agent lose neither a pending check nor a refusal", async () => {
  const { start } = setUp();
  start(never).add("blog_default", CRM);
  const second = start(() => Promise.resolve([ofCompose("blog_default")]));
  assert.deepEqual(await second.refusedNames(CRM.id), ["blog_default"]);
  await assert.rejects(start(never).requireAccepted("blog_default"), REFUSAL);
});

Deno.test("an unchecked network takes no container while dockerd does not answer", async () => {
  const { start, clock } = setUp();
  const matches = start(never);
  matches.add("crm_default", CRM);
  const waiting = matches.requireAccepted("crm_default");
  clock.pass(10_000);
  await assert.rejects(waiting, /did not list the container's network/);
});

Deno.test("a refusal holds on a full disk, and is saved once there is room", async () => {
  const scene = Object.assign(setUp(), { isFull: true });
  const found = [ofCompose("blog_default")];
  const matches = scene.start(() => Promise.resolve(found));
  matches.add("blog_default", CRM);
  await assert.rejects(matches.requireAccepted("blog_default"), REFUSAL);
  scene.isFull = false;
  matches.compare(found);
  assert.ok(scene.start(never).isRefused("blog_default"));
});

Deno.test("a record outlasts a list that is older than its network, but not the network", () => {
  const { start, clock, disk } = setUp();
  const matches = start(never);
  matches.add("blog_default", CRM);
  matches.compare([]);
  assert.ok(disk.has(SUBNET_MATCHES_FILE));
  clock.pass(61_000);
  matches.compare([]);
  assert.equal(disk.size, 0);
});

Deno.test("after a prune, a network stays accepted only if it leads where it did", async () => {
  const matches = setUp().start(() => Promise.resolve([ofCompose("blog_default")]));
  matches.add("blog_default", CRM);
  matches.inherit("blog_default", "a removed network");
  await assert.rejects(matches.requireAccepted("blog_default"), REFUSAL);
  assert.equal(matches.remove("blog_default"), false);
  matches.add("blog_default", CRM);
  matches.inherit("blog_default", CRM.id);
  await matches.requireAccepted("blog_default");
  assert.equal(matches.remove("blog_default"), true);
});
