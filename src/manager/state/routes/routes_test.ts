import assert from "node:assert/strict";
import { decodeUtf8, encodeNews, PieceReader } from "../../../base/mod.ts";
import { MAX_ROUTES, MAX_ROUTES_OF_HOST } from "../../../protocol/mod.ts";
import { FORMER_MAX_ROUTES } from "../levels.ts";
import { idOf, StateConversation } from "../testing/conversation.ts";
import { encodeSnapshot, NOTHING_INSTALLED, project, propose } from "../mod.ts";
import { projected } from "../testing/projection.ts";
import { assertDone, assertRefused, routable } from "../testing/routes.ts";
import { sayAll } from "../testing/sites.ts";

const VPN = "172.20.0.0/16";
const LAN = "192.168.7.0/24";

function shop(...lines: readonly string[]): StateConversation {
  return routable("network shop", "endpoint shop/web@host1", ...lines);
}

const VIA_VPN = { prefix: VPN, nodeId: idOf("host2"), via: "vpn" };

function routesOf(talk: StateConversation) {
  return projected(talk, "host1").networks[0]?.routes;
}

Deno.test("a route follows its name on its node, and no other node gets it by taking the name", () => {
  const talk = shop(`route shop ${VPN} vpn@host2`);
  assert.deepEqual(routesOf(talk), [{ ...VIA_VPN, endpointId: null }]);
  assertDone(talk, "endpoint shop/vpn@host2 id=first");
  assert.deepEqual(routesOf(talk), [{ ...VIA_VPN, endpointId: idOf("first") }]);
  assertDone(talk, "drop first", "endpoint shop/vpn@host3 id=thief");
  assert.deepEqual(routesOf(talk), [{ ...VIA_VPN, endpointId: null }]);
  assertDone(talk, "drop thief", "endpoint shop/vpn@host2 id=own isHost=yes");
  assert.deepEqual(routesOf(talk), [{ ...VIA_VPN, endpointId: null }]);
  assertDone(talk, "drop own", "endpoint shop/vpn@host2 id=second");
  assert.deepEqual(routesOf(talk), [{ ...VIA_VPN, endpointId: idOf("second") }]);
});

Deno.test("every host closes routed prefixes, and only members of the network learn their endpoints", () => {
  const talk = shop(
    "endpoint shop/gate@host2 isHost=yes",
    `route shop ${LAN} @host2`,
    `route shop ${VPN} vpn@host2`,
  );
  const { subnets, lans, networks } = projected(talk, "host3");
  assert.deepEqual({ subnets, lans, networks }, {
    subnets: ["10.64.0.0/24", VPN, LAN],
    lans: [LAN],
    networks: [],
  });
  assert.deepEqual(routesOf(talk), [{ ...VIA_VPN, endpointId: null }, {
    prefix: LAN,
    endpointId: idOf("gate"),
  }]);
  const hosts = projected(talk, "host1").networks[0]?.endpoints.filter(({ isHost }) => isHost);
  assert.deepEqual(hosts?.map(({ name }) => name), ["gate"]);
});

Deno.test("adding a route again sets only whether it keeps the source", () => {
  const talk = shop(`route shop ${LAN} @host2`);
  const { revision } = talk.state;
  assertDone(talk, `route shop ${LAN} @host2 keep=no`);
  assert.equal(talk.state.revision, revision);
  assertDone(talk, `route shop ${LAN} @host2 keep=yes`);
  assert.equal(routesOf(talk)?.[0]?.keepsSource, true);
  assertRefused(
    talk,
    `route shop ${LAN} @host3`,
    /is already routed to the host's interface on host2/,
  );
  assertRefused(talk, `route shop ${LAN} vpn@host2`, /agent route rm shop 192\.168\.7\.0\/24/);
  assertRefused(talk, `route shop ${VPN} vpn@host2 keep=yes`, /^invalid-value \/keepsSource/);
});

Deno.test("a route goes with its node, its network or a recovery, and its prefix is free again", () => {
  for (
    const end of [
      `unroute other ${LAN}`,
      "remove host2",
      "delete other",
      "recover again keep=host1",
    ]
  ) {
    const talk = shop("network other", "role host2 to=manager", `route other ${LAN} @host2`, end);
    assert.equal(projected(talk, "host3").lans, undefined, end);
    assertDone(talk, `network lan subnet=${LAN}`);
    assert.ok(!("routes" in JSON.parse(decodeUtf8(encodeSnapshot(talk.state)))));
  }
});

Deno.test("a recovery keeps the routes of workers, also onto a host that stands in one", () => {
  const talk = shop(
    `route shop ${LAN} @host2`,
    "recover again node=host9 level=6 vtep=192.168.7.9",
  );
  const { lans, membersInSubnets } = projected(talk, "host3");
  assert.deepEqual([lans, membersInSubnets], [[LAN], ["192.168.7.9"]]);
});

Deno.test("a route needs its network and an allowed node, and is removed only from its own network", () => {
  const talk = shop("network bank allow=host1", `route shop ${LAN} @host2`);
  assertRefused(talk, `route bank ${VPN} @host2`, /^node-not-allowed/);
  assertRefused(talk, `route none ${VPN} @host2`, /^not-found \/networkId/);
  assertRefused(talk, `route shop ${VPN} @host9`, /^not-found \/nodeId/);
  assertRefused(talk, `unroute bank ${LAN}`, /bank has no route .*`agent route ls`/);
});

Deno.test("a network and a cluster have a limit of routes", () => {
  const talk = routable();
  const fill = (index: number) => {
    sayAll(talk, `network n${index}`);
    for (let one = 0; one < FORMER_MAX_ROUTES; one++) {
      sayAll(talk, `route n${index} 172.20.${index}.${one}/32 @host2`);
    }
  };
  fill(0);
  assertRefused(talk, `route n0 ${LAN} @host2`, /^routes-exhausted: A network has at most 256/);
  assertDone(talk, "route n0 172.20.0.1/32 @host2 keep=yes");
  for (let index = 1; index < MAX_ROUTES.cluster / FORMER_MAX_ROUTES; index++) fill(index);
  sayAll(talk, "network last");
  assertRefused(talk, `route last ${LAN} @host2`, /^routes-exhausted: A cluster has at most 4096/);
});

Deno.test("at level 11 a network has 2,048 routes, of which a host has 256, and no older host", () => {
  const talk = new StateConversation();
  sayAll(
    talk,
    "init host0 level=11",
    "token token uses=20",
    "network shop",
    "join old level=10 vtep=192.0.2.99",
  );
  for (let host = 1; host <= 8; host++) sayAll(talk, `join host${host} level=11`);
  const fill = (host: number) => {
    for (let one = 0; one < MAX_ROUTES_OF_HOST; one++) {
      sayAll(talk, `route shop 172.20.${host}.${one}/32 @host${host}`);
    }
  };
  fill(0);
  assertRefused(
    talk,
    `route shop ${LAN} @host0`,
    /^routes-exhausted: A host can route at most 256/,
  );
  sayAll(talk, "endpoint shop/db@old");
  const upgrade = /^upgrade-needed.* more than 256 routes .*Upgrade old/;
  assertRefused(talk, `route shop ${LAN} @host1`, upgrade);
  sayAll(talk, "drop db");
  for (let host = 1; host < 8; host++) fill(host);
  assertRefused(talk, "endpoint shop/db@old", upgrade);
  assertRefused(
    talk,
    "route shop 172.20.1.1/32 @host0 standby=yes",
    /A host can route at most 256/,
  );
  assertRefused(talk, `route shop ${LAN} @host8`, /^routes-exhausted: A network has at most 2048/);
});

Deno.test("a node has one interface on a network, without published ports", () => {
  const talk = shop("endpoint shop/one@host2 isHost=yes");
  assertRefused(talk, "endpoint shop/two@host2 isHost=yes", /^in-use .*"endpoint":"<one>"/);
  assertRefused(
    talk,
    "endpoint shop/a@host3 isHost=yes shop/b@host3 isHost=yes",
    /^in-use \/endpoints\/1/,
  );
  assertRefused(talk, "endpoint shop/a@host3 isHost=yes ports=80:80", /no published ports/);
  assertDone(talk, "drop one", "endpoint shop/two@host2 isHost=yes");
});

Deno.test("each command about routes needs their level", () => {
  const talk = new StateConversation();
  sayAll(talk, "init host1 level=5", "network shop");
  const envelope = { requestId: "r", principal: "p", bodyHash: "h", from: null, at: 1 };
  for (
    const line of [
      `route shop ${LAN} @host1`,
      `unroute shop ${LAN}`,
      "network pods pods=10.244.0.0/16",
      "endpoint shop/a@host1 isHost=no",
      "endpoint shop/a@host1 hasPods=no",
      "pods a off",
    ]
  ) {
    const [verb = "", ...words] = line.split(" ");
    const proposal = propose(talk.state, talk.command(verb, words), envelope);
    assert.ok("rejection" in proposal, line);
    assert.match(proposal.rejection.message, /needs format level 6.* Upgrade host1$/);
  }
});

Deno.test("a host that knows no routes is on no network that has them", () => {
  const talk = shop(
    "join host4 level=5",
    "endpoint shop/old@host4",
    "network pods pods=10.244.0.0/16",
  );
  const upgrade = /^upgrade-needed.* level 6 .*Upgrade host4/;
  assertRefused(talk, `route shop ${LAN} @host2`, upgrade);
  assertRefused(talk, "endpoint shop/own@host4 isHost=yes", upgrade);
  assertRefused(talk, "endpoint pods/old2@host4", upgrade);
  assertDone(talk, "drop old");
  assertRefused(talk, `route shop ${LAN} @host4`, upgrade);
  assertDone(talk, `route shop ${LAN} @host2`);
  assertRefused(talk, "endpoint shop/old@host4", upgrade);
});

Deno.test("a host that goes back loses a network with routes, even before the leader knows", () => {
  const talk = shop("endpoint shop/db@host3", `route shop ${LAN} @host2`);
  const sent = project(talk.state, idOf("host3"), NOTHING_INSTALLED);
  assert.ok(sent !== null);
  const [content] = new PieceReader().read(encodeNews(sent, null), sent.digest) ?? [];
  const { networks, farNetworks = [] } = Object(content);
  assert.deepEqual([...networks, ...farNetworks], [], "the fields that older programs read");
  assertDone(talk, "describe host3 level=2");
  assert.deepEqual(projected(talk, "host3").networks, []);
  assertDone(talk, `unroute shop ${LAN}`);
  assert.equal(projected(talk, "host3").networks.length, 1);
});
