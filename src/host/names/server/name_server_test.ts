import assert from "node:assert/strict";
import type { Bytes, Random } from "../../../base/mod.ts";
import { HandClock } from "../../../base/testing/clock.ts";
import type { ProjectedEndpoint, ProjectedNetwork } from "../../../model/mod.ts";
import {
  describeReply,
  endpointOf,
  idOf,
  localOf,
  makeQuery,
  networkOf,
  projectionOf,
  TYPES,
} from "../testing/messages.ts";
import { NameServer } from "./name_server.ts";
import type { RuntimeNames } from "./runtime_names.ts";

const SHOP = networkOf(1, "shop", [
  endpointOf(1, 2, "web", ["www"]),
  endpointOf(1, 3, "cart", ["www"]),
  endpointOf(1, 4, null, ["files.example.test", "safe.bank"]),
]);
const BANK = networkOf(2, "bank", [endpointOf(2, 2, "web"), endpointOf(2, 3, "vault")], true);
const LOG = networkOf(3, "log", [endpointOf(3, 2, "disk")]);

/** Draws 0, 1, 2, … */
function counting(): Random {
  let next = 0;
  return { bytes: (length) => new Uint8Array(length).fill(7), below: (limit) => next++ % limit };
}

/** A server whose host resolver answers with the question, and notes it. */
function start({ code = 0, isContainer = false } = {}) {
  const clock = new HandClock();
  const forwarded: Bytes[] = [];
  const server = new NameServer({
    clock,
    random: counting(),
    resolver: {
      servers: () => ["127.0.0.53"],
      searchDomains: () => ["corp.test"],
      uplinkServers: () => [],
      ask: ({ query }) => {
        forwarded.push(query);
        const reply = query.slice();
        reply.set([0x81, 0x80 | code], 2);
        return Promise.resolve(reply);
      },
    },
  });
  const local = [
    localOf("web", 1, 2),
    localOf("both", 1, 3),
    localOf("vault", 2, 2),
    localOf("both", 2, 3),
  ].map((one) => ({ ...one, isContainer }));
  const update = (shop: ProjectedNetwork) => server.update(projectionOf(shop, BANK, LOG), local);
  update(SHOP);
  /** `ip` asks on the network of its address. */
  const ask = async (ip: string, name: string, type: keyof typeof TYPES = "A") => {
    const networkId = idOf(Number(ip.split(".")[2]));
    const origin = { networkId, ip, transport: "udp" } as const;
    const before = forwarded.length;
    const reply = describeReply(await server.answer(makeQuery(name, type), origin));
    return forwarded.length > before && code === 0 ? "forwarded" : reply;
  };
  return { ask, update, clock, server };
}

const ON_SHOP = "10.64.1.2";
const ON_BOTH = "10.64.1.3";
const ON_BANK = "10.64.2.2";

const CASES: readonly (readonly [string, string, keyof typeof TYPES, string])[] = [
  [ON_SHOP, "web", "A", "NOERROR A 10.64.1.2"],
  [ON_SHOP, "WEB", "A", "NOERROR A 10.64.1.2"],
  [ON_SHOP, "web.Shop", "A", "NOERROR A 10.64.1.2"],
  [ON_SHOP, "web", "AAAA", "NOERROR SOA"],
  [ON_SHOP, "web", "TXT", "NOERROR SOA"],
  [ON_SHOP, "web.agent.internal", "A", "NOERROR A 10.64.1.2"],
  [ON_SHOP, "web.shop.agent.internal", "A", "NOERROR A 10.64.1.2"],
  [ON_SHOP, "www.example.agent.internal", "A", "NXDOMAIN SOA"],
  [ON_SHOP, "nobody.agent.internal", "A", "NXDOMAIN SOA"],
  [ON_SHOP, "nobody.shop", "A", "NXDOMAIN SOA"],
  [ON_SHOP, "shop", "A", "NOERROR SOA"],
  [ON_SHOP, "files.example.test", "A", "NOERROR A 10.64.1.4"],
  [ON_SHOP, "files.example.test.shop", "A", "NOERROR A 10.64.1.4"],
  [ON_SHOP, "2.1.64.10.in-addr.arpa", "PTR", "NOERROR PTR web.shop"],
  [ON_SHOP, "2.1.64.10.in-addr.arpa", "TXT", "NOERROR SOA"],
  [ON_SHOP, "4.1.64.10.in-addr.arpa", "PTR", "NXDOMAIN SOA"],
  [ON_SHOP, "9.1.64.10.in-addr.arpa", "PTR", "NXDOMAIN SOA"],
  // Everything else is for the host's resolver.
  [ON_SHOP, "", "A", "forwarded"],
  [ON_SHOP, "www.example", "A", "forwarded"],
  [ON_SHOP, "nas", "A", "forwarded"],
  [ON_SHOP, "com", "DS", "forwarded"],
  [ON_SHOP, "shop", "DS", "forwarded"],
  [ON_SHOP, "web.corp.test", "A", "forwarded"],
  [ON_SHOP, "a.web.shop", "A", "forwarded"],
  [ON_SHOP, "256.1.64.10.in-addr.arpa", "PTR", "forwarded"],
  // A workload on two networks knows the names of both, on whichever it asks.
  [ON_BOTH, "vault", "A", "NOERROR A 10.64.2.3"],
  [ON_BOTH, "web.bank", "A", "NOERROR A 10.64.2.2"],
  [ON_BOTH, "safe.bank", "A", "NXDOMAIN SOA"],
  [ON_BOTH, "www.example", "A", "forwarded"],
  ["10.64.2.3", "cart", "A", "NOERROR A 10.64.1.3"],
  // Without a way out, nothing is forwarded.
  [ON_BANK, "vault", "A", "NOERROR A 10.64.2.3"],
  [ON_BANK, "nobody", "A", "NXDOMAIN SOA"],
  [ON_BANK, "www.example", "A", "REFUSED"],
  [ON_BANK, "2.1.64.10.in-addr.arpa", "PTR", "REFUSED"],
  // No workload of this host has these addresses.
  ["10.64.1.4", "web", "A", "nothing"],
  ["10.64.3.2", "disk", "A", "nothing"],
];

for (const [ip, name, type, expected] of CASES) {
  Deno.test(`${ip} asks for ${type} of "${name}": ${expected}`, async () => {
    assert.equal(await start().ask(ip, name, type), expected);
  });
}

Deno.test("a workload learns only the names of its own networks", async () => {
  const { ask } = start();
  assert.equal(await ask(ON_SHOP, "vault"), "forwarded");
  assert.equal(await ask(ON_SHOP, "vault.agent.internal"), "NXDOMAIN SOA");
  assert.equal(await ask(ON_SHOP, "vault.bank"), "forwarded");
  assert.equal(await ask(ON_SHOP, "3.2.64.10.in-addr.arpa", "PTR"), "forwarded");
});

Deno.test("each address of a name comes first in turn", async () => {
  const { ask } = start();
  const answers = [await ask(ON_SHOP, "www"), await ask(ON_SHOP, "www")];
  assert.deepEqual(answers, [
    "NOERROR A 10.64.1.2 A 10.64.1.3",
    "NOERROR A 10.64.1.3 A 10.64.1.2",
  ]);
});

Deno.test("the first network of a workload wins, and for a container the first by name", async () => {
  assert.equal(await start().ask(ON_BOTH, "web"), "NOERROR A 10.64.1.2");
  assert.equal(await start({ isContainer: true }).ask(ON_BOTH, "web"), "NOERROR A 10.64.2.2");
});

Deno.test("a name leads to silent hosts only while no living one has it", async () => {
  const { ask, server } = start();
  const silent = (...lasts: readonly number[]) => {
    const absent = lasts.map((last) => ({ id: idOf(1000 + last) }));
    server.update({ networks: [SHOP], absent }, [localOf("client", 1, 4)]);
    return ask("10.64.1.4", "www");
  };
  assert.equal(await silent(2), "NOERROR A 10.64.1.3");
  assert.equal(await ask("10.64.1.4", "web"), "NOERROR A 10.64.1.2");
  assert.equal(await silent(2, 3), "NOERROR A 10.64.1.2 A 10.64.1.3");
  // The leader has not heard this host yet.
  server.update({ networks: [SHOP], absent: [{ id: idOf(1002) }] }, [localOf("web", 1, 2)]);
  assert.equal(await ask(ON_SHOP, "www"), "NOERROR A 10.64.1.3 A 10.64.1.2");
});

const DAY_MS = 24 * 60 * 60 * 1000;
const without = (last: number): ProjectedNetwork => ({
  ...SHOP,
  endpoints: SHOP.endpoints.filter(({ ip }) => ip !== `10.64.1.${last}`),
});

Deno.test("the name of a workload that has ended is not asked outside for a day", async () => {
  const { ask, update, clock } = start();
  update(without(4));
  clock.pass(DAY_MS - 1);
  assert.equal(await ask(ON_SHOP, "files.example.test"), "NXDOMAIN SOA");
  clock.pass(1);
  assert.equal(await ask(ON_SHOP, "files.example.test"), "forwarded");
});

Deno.test("a name that was taken from a running workload is free at once", async () => {
  const { ask, update } = start();
  update({ ...SHOP, endpoints: SHOP.endpoints.map((one) => ({ ...one, aliases: [] })) });
  assert.equal(await ask(ON_SHOP, "files.example.test"), "forwarded");
});

Deno.test("during a restart, a name does not lead to a different network", async () => {
  const { ask, update, clock } = start();
  update(without(2));
  assert.equal(await ask(ON_BOTH, "web"), "NXDOMAIN SOA");
  clock.pass(60_000);
  assert.equal(await ask(ON_BOTH, "web"), "NOERROR A 10.64.2.2");
  update(SHOP);
  assert.equal(await ask(ON_BOTH, "web"), "NOERROR A 10.64.1.2");
});

Deno.test("a search for a name of the cluster does not go on in the host's domains", async () => {
  const { ask, update, clock } = start();
  assert.equal(await ask(ON_SHOP, "cart.agent.internal", "AAAA"), "NOERROR SOA");
  assert.equal(await ask(ON_SHOP, "cart.corp.test", "AAAA"), "NOERROR SOA");
  assert.equal(await ask(ON_SHOP, "cart.corp.test"), "forwarded");
  assert.equal(await ask(ON_SHOP, "cart.example", "AAAA"), "forwarded");
  assert.equal(await ask(ON_BOTH, "cart.corp.test", "AAAA"), "forwarded");
  update(without(3));
  for (const name of ["cart.agent.internal", "cart.corp.test", "cart"]) {
    assert.equal(await ask(ON_SHOP, name), "NXDOMAIN SOA");
  }
  clock.pass(1_000);
  assert.equal(await ask(ON_SHOP, "cart.corp.test"), "forwarded");
  await ask(ON_SHOP, "wiki.agent.internal");
  assert.equal(await ask(ON_SHOP, "wiki.corp.test"), "forwarded");
});

Deno.test("a single label that the host's server refuses does not exist", async () => {
  const { ask } = start({ code: 2 });
  assert.equal(await ask(ON_SHOP, "nobody"), "NXDOMAIN SOA");
  assert.equal(await ask(ON_SHOP, "com", "DS"), "SERVFAIL");
  assert.equal(await ask(ON_SHOP, "www.example"), "SERVFAIL");
});

Deno.test("before the first projection there is no answer", async () => {
  const ask = () => Promise.reject(new TypeError("not expected"));
  const resolver = { servers: () => [], searchDomains: () => [], ask };
  const server = new NameServer({ clock: new HandClock(), random: counting(), resolver });
  const origin = { networkId: idOf(1), ip: ON_SHOP, transport: "udp" } as const;
  assert.equal(await server.answer(makeQuery("web"), origin), null);
});

/** The workload `both` as a container whose runtime has a resolver, and these containers on its bridge. */
function startContainer(names: Omit<RuntimeNames, "neighbours">, ...bridge: readonly string[][]) {
  const { server, update } = start();
  const neighbours = () => bridge.map((names) => ({ network: "app", ip: "172.30.0.2", names }));
  const { answer } = server.inFrontOf("/run/netns/both", { ...names, neighbours }, {
    servers: () => ["127.0.0.11"],
    ask: ({ query }) =>
      Promise.resolve(
        Uint8Array.from(query, (byte, at) => at === 2 ? 0x81 : at === 3 ? 0x85 : byte),
      ),
  });
  const ask = async (name: string) =>
    describeReply(await answer(makeQuery(name), "udp")).replace("REFUSED", "the runtime's");
  return { server, update, ask };
}

Deno.test("a runtime gets all questions but those for the cluster's names", async () => {
  const { ask, update } = startContainer({}, ["web"], ["files.example.test"]);
  assert.equal(await ask("web"), "NOERROR A 10.64.1.2");
  for (const name of ["web.app", "nas", "www.example"]) {
    assert.equal(await ask(name), "the runtime's", name);
  }
  update(without(4));
  assert.equal(await ask("files.example.test"), "the runtime's");
  assert.equal(await ask("nobody.shop"), "NXDOMAIN SOA");
});

Deno.test("the name of a container that has just started again is the runtime's", async () => {
  const names: string[] = [];
  const refresh = () => Promise.resolve(void names.push("web"));
  const { ask, update } = startContainer({ refresh }, names);
  update(without(2));
  assert.equal(await ask("web"), "the runtime's");
});

Deno.test("at most 256 queries of a container wait for a runtime that is slow", async () => {
  const { promise, resolve } = Promise.withResolvers<void>();
  const { ask } = startContainer({ refresh: () => promise });
  let answered = 0;
  const all = Array.from({ length: 257 }, () => ask("nobody.shop").then(() => answered++));
  await Promise.race(all);
  assert.equal(answered, 1);
  resolve();
  await Promise.all(all);
});

Deno.test("the cluster's names win in Podman's domain, and a closed bridge gets only its own", async () => {
  const { ask } = startContainer({ domain: "dns.podman", isClosed: true }, ["db"]);
  assert.equal(await ask("web.dns.podman"), "NOERROR A 10.64.1.2");
  assert.equal(await ask("db.dns.podman"), "the runtime's");
  assert.equal(await ask("db"), "the runtime's");
  assert.equal(await ask("www.example"), "NOERROR");
});

Deno.test("a name of different workloads on two networks is a clash, and one workload on both is none", () => {
  const { server, update } = startContainer({}, ["blog-db", "vault"], ["cart", "www"]);
  const elsewhere = (endpoint: ProjectedEndpoint) =>
    endpoint.name === "web" ? { ...endpoint, aliases: [], nodeId: idOf(2) } : endpoint;
  const vault = { workload: "cart", name: "vault", network: "bank", hidden: "app" };
  assert.deepEqual(server.clashes(), [vault]);
  update({ ...SHOP, endpoints: SHOP.endpoints.map(elsewhere) });
  assert.deepEqual(server.clashes(), [
    { workload: "cart", name: "web", network: "shop", hidden: "bank" },
    vault,
  ]);
});

Deno.test("two workloads of one name on one host are a clash, too", () => {
  const server = new NameServer({ clock: new HandClock() });
  const clashesWith = (...dbIds) => {
    const networks = dbIds.map((workloadId, at) =>
      networkOf(at, `net${at}`, [
        { ...endpointOf(at, 2, "app"), workloadId: "app" },
        { ...endpointOf(at, 3, "db"), workloadId },
      ])
    );
    server.update(projectionOf(...networks), [localOf("app", 0, 2), localOf("app", 1, 2)]);
    return server.clashes().map(({ name }) => name);
  };
  assert.deepEqual([clashesWith("one", "other"), clashesWith("one", "one")], [["db"], []]);
  clashesWith("one", "other");
  assert.deepEqual(server.clashes((name) => name === "app"), [], "a proxy goes by addresses");
});

Deno.test("on a network with IPv6, a name has both addresses, and each leads back to it", async () => {
  const { ask, update } = start();
  update({ ...SHOP, subnet6: "fd00::/64" });
  const reverse = (last: string, first = "d.f") => `${last}.${"0.".repeat(29)}${first}.ip6.arpa`;
  assert.equal(await ask(ON_SHOP, "web", "A"), "NOERROR A 10.64.1.2");
  assert.equal(await ask(ON_SHOP, "cart.shop", "AAAA"), "NOERROR AAAA fd00::3");
  assert.equal(await ask(ON_BOTH, "vault", "AAAA"), "NOERROR SOA");
  assert.equal(await ask(ON_SHOP, reverse("3"), "PTR"), "NOERROR PTR cart.shop");
  assert.equal(await ask(ON_SHOP, reverse("9"), "PTR"), "NXDOMAIN SOA");
  assert.equal(await ask(ON_SHOP, reverse("3", "c.f"), "PTR"), "forwarded");
});

Deno.test("a service has its virtual IP, an alias its ready replicas, and `tasks.` all", async () => {
  const { ask, server } = start();
  const client = "10.64.1.4";
  const update = (more: Partial<ProjectedNetwork>, lacksVirtualIps = false) =>
    server.update({
      networks: [{ ...SHOP, ...more }],
      absent: [{ id: idOf(1002), reason: "starting" }],
      lacksVirtualIps,
    }, [localOf("client", 1, 4), localOf("web", 1, 2)]);
  const lasts = async (from: string, name: string) =>
    (await ask(from, name)).match(/(?<=10\.64\.1\.)\d+/g)?.sort().join();
  const services = [{ name: "www", ip: "10.64.1.254", ports: [] }];
  for (
    const [more, lacksVirtualIps, wanted] of [[{}, false, "3"], [{ services }, true, "3"], [
      { services },
      false,
      "254",
    ]] as const
  ) {
    update(more, lacksVirtualIps);
    assert.equal(await lasts(client, "www"), wanted);
    assert.equal(await lasts(client, "web"), "2");
    assert.equal(await lasts(client, "tasks.www.shop"), "2,3");
    assert.equal(await lasts(ON_SHOP, "www"), "2,3");
  }
  assert.equal(await ask(client, "254.1.64.10.in-addr.arpa", "PTR"), "NOERROR PTR www.shop");
  assert.equal(await ask(client, "tasks.example"), "forwarded");
  update({ endpoints: [...SHOP.endpoints, endpointOf(1, 5, null, ["www", "tasks.www"])] });
  assert.equal(await lasts(client, "tasks.www"), "5");
  assert.equal(await ask(client, "5.1.64.10.in-addr.arpa", "PTR"), "NOERROR PTR 10-64-1-5.shop");
  assert.equal(await lasts(client, "10-64-1-5.shop"), "5");
});

Deno.test("Swarm's name of a service leads to the containers of that stack alone", async () => {
  const { ask, update } = start();
  const endpoints = [
    endpointOf(1, 2, "client"),
    endpointOf(1, 3, "mail-api-1", ["api"]),
    endpointOf(1, 4, "my_blog_api_1", ["api"]),
    endpointOf(1, 5, "database", ["db"]),
  ];
  update(networkOf(1, "proxy", endpoints));
  const all = (...names) => Promise.all(names.map((name) => ask(ON_SHOP, name)));
  assert.deepEqual(await all("mail_api", "tasks.my_blog_api"), [
    "NOERROR A 10.64.1.3",
    "NOERROR A 10.64.1.4",
  ]);
  assert.equal(await ask(ON_SHOP, "mail_db"), "forwarded");
  update(networkOf(1, "mail_default", endpoints));
  assert.deepEqual(await all("mail_db", "db.mail_default"), Array(2).fill("NOERROR A 10.64.1.5"));
});
