import assert from "node:assert/strict";
import { encodeNews, PieceReader } from "../../../base/mod.ts";
import { reachIn } from "../../../protocol/mod.ts";
import { hashOf, idOf, StateConversation } from "../testing/conversation.ts";
import { NOTHING_INSTALLED, project } from "../mod.ts";
import { projected } from "../testing/projection.ts";
import { oneSite, sayAll, twoSites } from "../testing/sites.ts";

function mtuOf(talk: StateConversation, name: string): number | undefined {
  return projected(talk, "host1").networks.find((one) => one.name === name)?.mtuBytes;
}

Deno.test("a projection of one site has neither sites nor transit keys", () => {
  const projection = projected(oneSite("place host1 public=a.example:1"), "host2");
  assert.doesNotMatch(JSON.stringify(projection), /site|transit|far/i);
});

Deno.test("a host learns where the others are, and which of them relay", () => {
  const talk = twoSites("place host1 public=a.example:1,a.example:2", "publish host1");
  sayAll(talk, "place host3 relay=yes", "join host4 level=5 encryption=no");
  const { sites, node } = projected(talk, "host3");
  assert.deepEqual([node.site, sites?.own, sites?.mtuBytes, sites?.nearOnly], [
    "home",
    "home",
    1400,
    [],
  ]);
  assert.deepEqual(
    sites?.hosts.toSorted((one, other) => one.index - other.index)
      .map(({ site, publicHosts, isRelay, bootKey }) => [site, publicHosts, isRelay, bootKey]),
    [
      ["default", ["a.example"], true, hashOf("key host1")],
      ["default", [], false, null],
      ["home", [], true, null],
    ],
  );
  const side = (from: string, to: string) =>
    reachIn(projected(talk, from))({ nodeId: idOf(to), vtepAddress: "192.0.2.99" })?.side;
  assert.deepEqual(
    [side("host2", "host3"), side("host2", "host4"), side("host4", "host2")],
    ["far", "near", "near"],
  );
  assert.deepEqual([side("host3", "host4"), side("host4", "host3")], [undefined, undefined]);
});

Deno.test("a network has the MTU of the way between sites while its hosts are in several", () => {
  const talk = twoSites("network shop", "network bank encrypted=x", "network small mtu=1000");
  sayAll(talk, "endpoint shop/a@host1 bank/b@host1 small/c@host1 shop/d@host2");
  const mtus = () => ["shop", "bank", "small"].map((name) => mtuOf(talk, name));
  assert.deepEqual(mtus(), [1450, 1416, 1000]);
  sayAll(talk, "endpoint shop/e@host3 bank/f@host3 small/g@host3", "change shop mtu=1450");
  assert.deepEqual(mtus(), [1264, 1264, 1000]);
  sayAll(talk, "set siteMtuBytes=1460");
  assert.deepEqual(mtus(), [1324, 1324, 1000]);
  sayAll(talk, "set siteMtuBytes=9000");
  assert.deepEqual(mtus(), [1364, 1364, 1000]);
  sayAll(talk, "set siteMtuBytes=712");
  assert.deepEqual(mtus(), [576, 576, 576]);
  assert.match(talk.say("set siteMtuBytes=711"), /^invalid-value/);
  sayAll(talk, "place host3 site=default");
  assert.deepEqual(mtus(), [1450, 1416, 1000]);
});

Deno.test("a network between sites has room for QUIC while all its hosts can send in pieces", () => {
  const talk = twoSites("network shop", "network bank encrypted=x", "network small mtu=1000");
  sayAll(talk, "endpoint shop/a@host1 bank/b@host1 small/c@host1");
  sayAll(talk, "endpoint shop/e@host3 bank/f@host3 small/g@host3", "describe host1 level=9");
  const mtus = () => ["shop", "bank", "small"].map((name) => mtuOf(talk, name));
  assert.deepEqual(mtus(), [1264, 1264, 1000]);
  sayAll(talk, "describe host3 level=9");
  assert.deepEqual(mtus(), [1308, 1308, 1000]);
  sayAll(talk, "set siteMtuBytes=1460");
  assert.deepEqual(mtus(), [1324, 1324, 1000]);
  // The link is narrower than a piece.
  sayAll(talk, "set siteMtuBytes=1400", "describe host3 level=9 mtu=1380");
  assert.deepEqual(mtus(), [1244, 1244, 1000]);
  // It is too narrow for ESP within its site.
  sayAll(talk, "set siteMtuBytes=1380");
  assert.deepEqual(mtus(), [1308, 1244, 1000]);
});

Deno.test("all networks between sites leave room for IPv6 while any member has such an underlay", () => {
  const talk = twoSites("network shop", "endpoint shop/a@host1 shop/b@host3");
  const seen = () => [mtuOf(talk, "shop"), projected(talk, "host1").sites?.hasIpv6];
  assert.deepEqual(seen(), [1264, undefined]);
  sayAll(talk, "join host4 level=5 site=six vtep=2001:db8::4");
  assert.deepEqual(seen(), [1244, true]);
  sayAll(talk, "remove host4");
  assert.deepEqual(seen(), [1264, undefined]);
});

Deno.test("a program below the level of sites gets no network with a host in a different site", () => {
  const talk = twoSites("network near", "network far");
  sayAll(talk, "endpoint near/a@host2 near/b@host1 far/c@host2 far/d@host3");
  const names = (networks: readonly { name: string }[]) => networks.map(({ name }) => name).sort();
  assert.deepEqual(names(projected(talk, "host2").networks), ["far", "near"]);

  // It has gone back, and the leader does not know that yet. It reads only this field.
  const sent = project(talk.state, idOf("host2"), NOTHING_INSTALLED);
  assert.ok(sent !== null);
  const [content] = new PieceReader().read(encodeNews(sent, null), sent.digest) ?? [];
  assert.deepEqual(names(Object(content).networks), ["near"]);

  sayAll(talk, "describe host2 level=4");
  const { networks, sites, transit } = projected(talk, "host2");
  assert.deepEqual([names(networks), sites, transit], [["near"], undefined, undefined]);
});

Deno.test("the address of a far worker opens nothing in a subnet", () => {
  const talk = twoSites("network shop subnet=10.9.0.0/24", "describe host3 level=5 vtep=10.9.0.7");
  assert.deepEqual(projected(talk, "host3").membersInSubnets, ["10.9.0.7"]);
  assert.deepEqual(projected(talk, "host2").membersInSubnets, []);
});

Deno.test("hosts copy the DSCP from the level at which the setting can turn that off", () => {
  const talk = new StateConversation();
  const copies = () => projected(talk, "host1").copiesDscp;
  assert.equal(projected(oneSite(), "host1").copiesDscp, undefined);
  assert.match(oneSite().say("set copyDscp=off"), /not valid at the level/);
  sayAll(talk, "init host1 level=13");
  assert.equal(copies(), true);
  sayAll(talk, "set copyDscp=off");
  assert.equal(copies(), undefined);
});
