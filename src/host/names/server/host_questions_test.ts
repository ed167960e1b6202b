import assert from "node:assert/strict";
import { HandClock } from "../../../base/testing/clock.ts";
import type { LocalEndpoint, ProjectedNetwork } from "../../../model/mod.ts";
import {
  describeReply,
  endpointOf,
  idOf,
  localOf,
  makeQuery,
  networkOf,
  projectionOf,
  type TYPES,
} from "../testing/messages.ts";
import { readQuery, withoutTtls } from "./message.ts";
import { NameServer } from "./name_server.ts";

const [HOST, WEB, TELLER] = ["10.64.1.9", "10.64.1.2", "10.64.2.2"];
const [STUB, UPLINK] = ["127.0.0.53", "192.0.2.53"];
const ownEndpoints = [endpointOf(1, 9, "host1"), endpointOf(1, 4, "db", ["updates.example.com"])];
const SHOP = networkOf(1, "shop", [endpointOf(1, 2, "web"), ...ownEndpoints.toReversed()]);
const BANK = networkOf(2, "bank", [endpointOf(2, 2, "teller")]);
const LOG = networkOf(3, "log", [endpointOf(3, 2, "db"), endpointOf(3, 9, "host1")], true);

function hostOn(network: number): LocalEndpoint {
  return { ...localOf("", network, 9), target: { kind: "host", openPorts: [], hasPods: false } };
}

/** A host on `shop` and `log`, with a workload on `shop` and one on `bank`. */
function start(uplinks: readonly string[] = [UPLINK]) {
  let asked: string | null = null;
  const server = new NameServer({
    clock: new HandClock(),
    random: { bytes: (length) => new Uint8Array(length), below: () => 0 },
    resolver: {
      servers: () => [STUB],
      uplinkServers: () => uplinks,
      searchDomains: () => [],
      ask: ({ server, query }) => {
        asked = server;
        const reply = query.slice();
        reply.set([0x81, 0x80], 2);
        return Promise.resolve(reply);
      },
    },
  });
  const local = [hostOn(1), hostOn(3), localOf("web", 1, 2), localOf("teller", 2, 2)];
  const update = (shop: ProjectedNetwork) => server.update(projectionOf(shop, BANK, LOG), local);
  update(SHOP);
  /** The reply, or the server to which the question went. */
  const ask = async (ip: string, name: string, type: keyof typeof TYPES = "A") => {
    asked = null;
    const source = { networkId: idOf(Number(ip.split(".")[2])), ip, transport: "udp" } as const;
    const reply = describeReply(await server.answer(makeQuery(name, type), source));
    return asked ?? reply;
  };
  return { ask, update, server };
}

Deno.test("a host gets the names of its networks, and loses no other name", async () => {
  const { ask, server } = start();
  for (
    const [name, wanted] of [
      ["web.shop", `NOERROR A ${WEB}`],
      ["web.shop.agent.internal", `NOERROR A ${WEB}`],
      ["db.log", "NOERROR A 10.64.3.2"],
      ["nobody.shop.agent.internal", "NXDOMAIN SOA"],
      ["teller.bank.agent.internal", "NXDOMAIN SOA"],
      ["example.shop", UPLINK],
      ["www.example.shop", UPLINK],
      ["shop", UPLINK],
      ["updates.example.com", "REFUSED"],
      ["web", "REFUSED"],
    ]
  ) assert.equal(await ask(HOST, name), wanted, name);
  assert.equal(await ask(HOST, "2.1.64.10.in-addr.arpa", "PTR"), "NOERROR PTR web.shop");
  assert.deepEqual(server.clashes(), []);
});

Deno.test("the name of a workload that has ended is not asked outside for the host", async () => {
  const { ask, update } = start();
  update({ ...SHOP, endpoints: ownEndpoints.toReversed() });
  assert.equal(await ask(HOST, "web.shop"), "NXDOMAIN SOA");
});

const BOX = {
  ...endpointOf(1, 20, null),
  spoke: "site7",
  givenNames: { name: "box", aliases: [] },
};
const shopWith = (...more) => ({
  ...SHOP,
  endpoints: [...SHOP.endpoints, ...more].sort((a, b) => a.id < b.id ? -1 : 1),
});

Deno.test("a name in a spoke never goes to public DNS, even while the spoke has no workload", async () => {
  const { ask, update } = start();
  for (
    const [endpoints, wanted] of [[[BOX], `NOERROR A ${BOX.ip}`], [[], "NXDOMAIN SOA"], [
      [BOX],
      `NOERROR A ${BOX.ip}`,
    ]]
  ) {
    update(shopWith(...endpoints));
    for (const client of [HOST, WEB]) {
      assert.equal(await ask(client, "box.site7.shop"), wanted);
      assert.equal(await ask(client, "typo.site7.shop"), "NXDOMAIN SOA");
    }
    assert.equal(await ask(TELLER, "box.site7.shop"), "NXDOMAIN SOA");
    assert.equal(await ask(HOST, "site7.shop"), UPLINK);
    assert.equal(await ask(HOST, "www.example.shop"), UPLINK);
  }
});

Deno.test("a host resolves each derived name that a workload resolves", async () => {
  const { ask, update } = start();
  update({ ...shopWith(endpointOf(1, 21, "mail-api-1", ["api"])), name: "mail_default" });
  for (const name of ["mail_api", "tasks.api", "tasks.mail_api", "10-64-1-21"]) {
    for (const client of [WEB, HOST]) {
      assert.equal(await ask(client, `${name}.mail_default`), "NOERROR A 10.64.1.21", name);
    }
  }
});

Deno.test("no question of the host goes to a server that would ask the agent again", async () => {
  for (const uplinks of [[], ["10.64.1.1"], ["10.64.3.1"]]) {
    assert.equal(await start(uplinks).ask(HOST, "example.shop"), "REFUSED");
  }
});

Deno.test("a workload learns no name of a different network through the host's resolver", async () => {
  const { ask } = start();
  assert.equal(await ask(TELLER, "web.shop"), "NXDOMAIN SOA");
  assert.equal(await ask(TELLER, "2.1.64.10.in-addr.arpa", "PTR"), "NXDOMAIN SOA");
  assert.equal(await ask(TELLER, "example.shop"), STUB);
});

Deno.test("host.containers.internal is the host's address on the workload's own network", async () => {
  const { ask } = start();
  assert.equal(await ask(WEB, "host.containers.internal"), `NOERROR A ${HOST}`);
  assert.equal(await ask(WEB, "host.docker.internal"), `NOERROR A ${HOST}`);
  assert.equal(await ask(WEB, "host.containers.internal", "AAAA"), "NOERROR SOA");
  assert.equal(await ask(TELLER, "host.containers.internal"), STUB);
});

Deno.test("a public reply loses the TTL of each record, and nothing else, however short it is", () => {
  const question = makeQuery("example.shop", "A");
  const query = readQuery(question);
  assert(query !== null);
  const reply = (ttl: number) =>
    Uint8Array.of(
      ...question.subarray(0, query.questionEnd),
      ...[0xc0, 12, 0, 5, 0, 1, 0, 0, ttl, ttl, 0, 4, 1, 97, 0xc0, 12],
      ...[1, 97, 0xc0, 12, 0, 1, 0, 1, 0, 0, 0, ttl, 0, 4, 203, 0, 113, 5],
      ...[4, 115, 104, 111, 112, 0, 0, 2, 0, 1, ttl, 0, 0, 0, 0, 2, 0xc0, 12],
      ...[0, 0, 41, 4, 208, 0, 0, 0x80, 0, 0, 0],
    );
  for (let length = 0; length <= reply(9).length; length++) {
    assert.deepEqual(withoutTtls(reply(9).slice(0, length), query), reply(0).slice(0, length));
  }
});

Deno.test("a device gets its network's names over IPv4, and keeps all others whatever the network's egress", async () => {
  for (const options of [{}, { internal: true }, { egress: "deny" }]) {
    const { ask, server } = start();
    const shop = { ...SHOP, subnet6: "fd00:1::/64", ...options };
    const ofDevices = { ...localOf("devices", 1, 9), servesDevices: true };
    server.update(projectionOf(shop, LOG), [ofDevices, hostOn(3), localOf("web", 1, 2)]);
    for (
      const [name, wanted] of [
        ["web.shop", `NOERROR A ${WEB}`],
        ["web.shop.agent.internal", `NOERROR A ${WEB}`],
        ["nobody.shop.agent.internal", "NXDOMAIN SOA"],
        ["db.log", "NXDOMAIN SOA"],
        ["example.shop", STUB],
        ["updates.example.com", STUB],
      ]
    ) assert.equal(await ask(HOST, name), wanted, name);
    assert.match(await ask(WEB, "web.shop", "AAAA"), /AAAA/);
    assert.equal(await ask(HOST, "web.shop", "AAAA"), "NOERROR SOA");
    assert.deepEqual([HOST, WEB].map((ip) => server.isSharedClient(shop.id, ip)), [true, false]);
  }
});
