import assert from "node:assert/strict";
import { HandClock } from "../../../base/testing/clock.ts";
import {
  describeReply,
  endpointOf,
  idOf,
  localOf,
  makeQuery,
  networkOf,
  projectionOf,
} from "../testing/messages.ts";
import { NameServer } from "./name_server.ts";

const [CLIENT, BOTH, DEVICES, HOST, STRANGER] = ["1.2", "1.3", "1.8", "1.9", "2.2"];
const OUTSIDE = "asked outside";
const PROXY = "NOERROR A 10.64.1.4";
const NO_NAME = "NXDOMAIN SOA";

const recordsOf = (all) => Object.entries(all).map(([name, to]) => ({ name, to: to.split(" ") }));
const ENDPOINTS = [
  ...[2, 3, 8, 9].map((last) => endpointOf(1, last, null)),
  endpointOf(1, 4, "proxy1", ["proxy"]),
  endpointOf(1, 6, "db", ["db.shop.example"]),
];
const ZETA = networkOf(2, "zeta", [endpointOf(2, 2, "cache"), endpointOf(2, 3, null)]);
const LOCAL = [
  localOf("client", 1, 2),
  localOf("both", 1, 3),
  localOf("both", 2, 3),
  { ...localOf("devices", 1, 8), servesDevices: true },
  { ...localOf("", 1, 9), target: { kind: "host", openPorts: [], hasPods: false } },
  localOf("stranger", 2, 2),
];

/** The network `acme` with these records, beside `zeta`. */
function start(records) {
  const clock = new HandClock();
  let wasForwarded = false;
  const resolver = {
    servers: () => ["192.0.2.53"],
    uplinkServers: () => ["192.0.2.53"],
    searchDomains: () => ["corp.example"],
    ndots: () => null,
    ask: ({ query }) => {
      wasForwarded = true;
      return Promise.resolve(query.with(2, 0x81).with(3, 0x80));
    },
  };
  const random = { bytes: (length) => new Uint8Array(length), below: () => 0 };
  const server = new NameServer({ clock, random, resolver });
  const update = (
    { endpoints = ENDPOINTS, absent = [], zeta = {}, local = LOCAL, ...more } = {},
  ) => {
    const ordered = endpoints.toSorted((one, other) => one.id < other.id ? -1 : 1);
    const acme = { ...networkOf(1, "acme", ordered), records: recordsOf(records), ...more };
    const networks = [acme, { ...ZETA, records: recordsOf(zeta) }];
    server.update({ ...projectionOf(...networks), absent }, local);
  };
  update();
  const describe = async (ask) => {
    wasForwarded = false;
    const reply = describeReply(await ask());
    return wasForwarded ? OUTSIDE : reply;
  };
  const ask = (from, question) => {
    const source = { networkId: idOf(Number(from[0])), ip: `10.64.${from}`, transport: "udp" };
    return describe(() => server.answer(makeQuery(...question.split(" ")), source));
  };
  const expect = async (from, answers) => {
    for (const [question, answer] of Object.entries(answers)) {
      assert.equal(await ask(from, question), answer, question);
    }
  };
  return { server, resolver, clock, update, describe, ask, expect };
}

Deno.test("an exact record beats a wildcard, and a longer suffix beats a shorter one", () =>
  start({
    "*.example": "192.0.2.1",
    "*.shop.example": "proxy",
    "*.eu.shop.example": "192.0.2.3",
    "www.eu.shop.example": "192.0.2.4 2001:db8::4",
    "erp": "www.eu.shop.example",
    "old.test": "a.b.shop.example",
    "*.acme": "proxy.acme",
  }).expect(CLIENT, {
    "a.shop.example": PROXY,
    "A.b.SHOP.example": PROXY,
    "shop.example": "NOERROR A 192.0.2.1",
    "myshop.example": "NOERROR A 192.0.2.1",
    "example": OUTSIDE,
    "a.eu.shop.example": "NOERROR A 192.0.2.3",
    "www.eu.shop.example": "NOERROR A 192.0.2.4",
    "www.eu.shop.example AAAA": "NOERROR AAAA 2001:db8::4",
    "a.www.eu.shop.example": "NOERROR A 192.0.2.3",
    "a.shop.example AAAA": "NOERROR SOA",
    "a.shop.example TXT": "NOERROR SOA",
    "erp": "NOERROR A 192.0.2.4",
    "erp.acme": "NOERROR A 192.0.2.4",
    "erp.agent.internal": "NOERROR A 192.0.2.4",
    "old.test": PROXY,
    "other.test": OUTSIDE,
    "anything.acme": PROXY,
  }));

Deno.test("a record follows the replicas, health and virtual IP of its target, and is never forwarded", async () => {
  const { ask, update } = start({
    "*.shop.example": "proxy",
    "a.test": "b.test",
    "b.test": "a.test",
  });
  const endpoints = [...ENDPOINTS, endpointOf(1, 5, "proxy2", ["proxy"])];
  update({ endpoints });
  assert.match(await ask(CLIENT, "a.shop.example"), /^NOERROR( A 10.64.1.[45]){2}$/);
  update({ endpoints, absent: [{ id: idOf(1005), reason: "unhealthy" }] });
  assert.equal(await ask(CLIENT, "a.shop.example"), PROXY);
  update({ endpoints, services: [{ name: "proxy", ip: "10.64.1.254", ports: [] }] });
  assert.equal(await ask(CLIENT, "a.shop.example"), "NOERROR A 10.64.1.254");
  update({ endpoints: ENDPOINTS.filter(({ name }) => name !== "proxy1") });
  assert.equal(await ask(CLIENT, "a.shop.example"), NO_NAME);
  assert.equal(await ask(CLIENT, "a.test"), NO_NAME, "a loop ends");
});

Deno.test("a wildcard shadows no workload and nothing in agent.internal, but an exact record overrides an alias", async () => {
  const { expect, update, clock } = start(
    Object.fromEntries(
      ["shop.example", "corp.example", "internal", "acme", "zeta"].map((
        one,
      ) => [`*.${one}`, "proxy"]),
    ),
  );
  await expect(BOTH, {
    "db.shop.example": "NOERROR A 10.64.1.6",
    "db.acme": "NOERROR A 10.64.1.6",
    "nobody.zeta": NO_NAME,
    "nobody.agent.internal": NO_NAME,
    "a.shop.example.agent.internal": NO_NAME,
    "agent.internal": "NOERROR SOA",
    "other.internal": PROXY,
  });
  await expect(STRANGER, { "host.docker.internal": OUTSIDE });
  update({ endpoints: ENDPOINTS.filter(({ name, ip }) => name !== "db" && ip !== "10.64.1.9") });
  await expect(BOTH, {
    "host.docker.internal": OUTSIDE,
    "db.shop.example": NO_NAME,
    "db": NO_NAME,
    "db.corp.example": NO_NAME,
  });
  clock.pass(60_000);
  await expect(BOTH, { "db.shop.example": PROXY, "db.acme": NO_NAME });
  await start({ "db.shop.example": "192.0.2.7" }).expect(CLIENT, {
    "db.shop.example": "NOERROR A 192.0.2.7",
  });
});

Deno.test("a wildcard leaves a container's neighbours to its runtime", async () => {
  const { server, resolver, describe } = start({ "*.shop.example": "proxy" });
  const neighbours = () => [{ network: "app", ip: "172.30.0.2", names: ["near.shop.example"] }];
  const { answer } = server.inFrontOf("/run/netns/client", { neighbours }, resolver);
  assert.equal(await describe(() => answer(makeQuery("a.shop.example"), "udp")), PROXY);
  assert.equal(await describe(() => answer(makeQuery("near.shop.example"), "udp")), OUTSIDE);
});

Deno.test("records change no answer outside their network, and an attached host gets only the long form", async () => {
  const records = {
    "*.shop.example": "proxy",
    "erp.test": "192.0.2.7",
    "go": "proxy",
    "*.acme": "proxy",
  };
  const [plain, recorded] = [start({}), start(records)];
  for (const from of [STRANGER, HOST]) {
    for (const name of ["a.shop.example", "erp.test", "go", "go.acme", "other.acme"]) {
      assert.equal(await recorded.ask(from, name), await plain.ask(from, name), `${from} ${name}`);
    }
  }
  await recorded.expect(HOST, { "erp.test.acme.agent.internal": "NOERROR A 192.0.2.7" });
  await recorded.expect(STRANGER, { "erp.test.acme.agent.internal": NO_NAME });
});

Deno.test("among a client's networks, the first with the name or the longest wildcard wins, and a target stays on its network", async () => {
  const { expect, update } = start({
    "*.example": "192.0.2.1",
    "*.test": "192.0.2.1",
    "lost": "cache",
  });
  update({ zeta: { "*.shop.example": "cache", "*.test": "cache", "db": "cache" } });
  await expect(BOTH, {
    "a.shop.example": "NOERROR A 10.64.2.2",
    "a.test": "NOERROR A 192.0.2.1",
    "db": "NOERROR A 10.64.1.6",
    "db.zeta": "NOERROR A 10.64.2.2",
    "lost": NO_NAME,
  });
});

Deno.test("devices get records, but no IPv6 address, which their tunnel cannot carry", () =>
  start({ "*.shop.example": "proxy", "erp": "192.0.2.4 2001:db8::4" }).expect(DEVICES, {
    "a.shop.example": PROXY,
    "erp": "NOERROR A 192.0.2.4",
    "erp.acme": "NOERROR A 192.0.2.4",
    "erp AAAA": "NOERROR SOA",
    "other.example": OUTSIDE,
  }));

Deno.test("a record opens nothing at the border, even if a rule allows its name", async () => {
  const { server, update, expect } = start({ "api.example": "192.0.2.7" });
  const opened = [];
  server.gate = { admits: () => true, open: (_, { name }) => opened.push(name) };
  for (const options of [{ internal: true }, { egress: "count" }, { egress: "deny" }]) {
    update(options);
    await expect(CLIENT, { "api.example": "NOERROR A 192.0.2.7" });
  }
  await expect(CLIENT, { "other.example": OUTSIDE });
  assert.deepEqual(opened, ["other.example"]);
});

Deno.test("a spoke's workload is a target only by its full name", async () => {
  const { expect, update } = start({
    "a.test": "proxy",
    "b.test": "proxy.shop7.acme",
    "c.test": "proxy.shop7",
    "d.test": "till",
  });
  const names = { name: "till", aliases: ["proxy"] };
  const inSpoke = { ...endpointOf(1, 7, null), spoke: "shop7" };
  const answers = {
    "a.test": PROXY,
    "b.test": "NOERROR A 10.64.1.7",
    "c.test": NO_NAME,
    "d.test": NO_NAME,
  };
  // As a host of that spoke sees it, and as a hub does.
  for (const till of [{ ...inSpoke, ...names }, { ...inSpoke, givenNames: names }]) {
    update({ endpoints: [...ENDPOINTS, till] });
    await expect(CLIENT, answers);
  }
});

Deno.test("a search list never leads from an outside name to a wildcard", async () => {
  const { expect, update, clock } = start({
    "*.corp.example": "proxy",
    "x.test.corp.example": "db",
  });
  for (const from of [CLIENT, DEVICES]) {
    await expect(from, {
      "api.vendor.test AAAA": OUTSIDE,
      "api.vendor.test.corp.example": NO_NAME,
      // The client has a search domain that the host lacks.
      "api.vendor.test.eu.corp.example": NO_NAME,
      "www": OUTSIDE,
      "www.corp.example": PROXY,
      "a.b.corp.example": PROXY,
      "x.test": OUTSIDE,
      "x.test.corp.example": "NOERROR A 10.64.1.6",
    });
  }
  await expect(BOTH, { "api.vendor.test.corp.example": PROXY });
  // The outside name server is silent, and the cluster changes meanwhile.
  clock.pass(30_000);
  update();
  await expect(CLIENT, { "api.vendor.test.corp.example": NO_NAME });
  clock.pass(5_000);
  await expect(CLIENT, { "api.vendor.test.corp.example": PROXY });
});

Deno.test("nor if the name is refused, or a high ndots tries the search list first", async () => {
  const { expect, update } = start({ "*.corp.example": "proxy" });
  await expect(CLIENT, {
    "github.test.agent.internal": NO_NAME,
    "github.test.corp.example": NO_NAME,
    "github.test": OUTSIDE,
    "www.corp.example.agent.internal": NO_NAME,
    "www.corp.example.corp.example": NO_NAME,
    "www.corp.example": PROXY,
  });
  update({ internal: true });
  await expect(CLIENT, { "refused.test": "REFUSED", "refused.test.corp.example": NO_NAME });
});

Deno.test("an outside name hides a name under a wildcard only in front of a search domain", () =>
  start({ "*.dev.corp.example": "proxy", "*.shop.test.au": "proxy" }).expect(CLIENT, {
    "go.dev": OUTSIDE,
    "go.dev.corp.example": NO_NAME,
    "www.shop.test": OUTSIDE,
    "www.shop.test.au": PROXY,
  }));

Deno.test("a container's outside names are not captured, whatever its neighbours look up", async () => {
  const { server, resolver, describe, ask } = start({ "*.corp.example": "proxy" });
  const { answer } = server.inFrontOf("/run/netns/client", { neighbours: () => [] }, resolver);
  const askInside = (name) => describe(() => answer(makeQuery(name), "udp"));
  assert.equal(await askInside("api.vendor.test"), OUTSIDE);
  for (let n = 0; n < 5_000; n++) await ask(BOTH, `n${n}.test.agent.internal`);
  assert.equal(await askInside("api.vendor.test.corp.example"), NO_NAME);
});

const faultsOf = (server) =>
  server.recordFaults().map((one) => `${one.code} ${Object.values(one.arguments).join(" ")}`);

Deno.test("a wildcard over a search domain is a fault where containers get the host's ndots", () => {
  const { server, resolver, update } = start({ "*.example": "proxy", "*.test": "proxy" });
  update({ local: [{ ...LOCAL[0], isContainer: true }] });
  assert.deepEqual(faultsOf(server), []);
  resolver.ndots = () => 3;
  assert.deepEqual(faultsOf(server), ["wildcard-captures *.example corp.example 3"]);
  update();
  assert.deepEqual(faultsOf(server), []);
});

Deno.test("records clash if a workload's networks give one name different targets", () => {
  const { server, update } = start({
    "*.differs.test": "proxy",
    "*.twin.test": "twin",
    "address.test": "192.0.2.1",
    "same.test": "192.0.2.1",
    "cache": "proxy",
  });
  const zeta = {
    "*.differs.test": "cache",
    "*.twin.test": "cache.zeta",
    "address.test": "192.0.2.2",
    "same.test": "192.0.2.1",
  };
  // The workload `cache` is on both networks.
  const endpoints = [...ENDPOINTS, endpointOf(1, 7, "cache", ["twin"])];
  update({ zeta, endpoints });
  assert.deepEqual(
    faultsOf(server),
    ["*.differs.test", "address.test", "cache"].map((name) => `record-clash ${name} acme zeta`),
  );
  update({ zeta, endpoints, local: [LOCAL[0]] });
  assert.deepEqual(faultsOf(server), []);
});
