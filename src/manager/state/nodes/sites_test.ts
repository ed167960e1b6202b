import assert from "node:assert/strict";
import { decodeUtf8 } from "../../../base/mod.ts";
import { idOf, StateConversation } from "../testing/conversation.ts";
import { encodeSnapshot, propose } from "../mod.ts";
import { oneSite, sayAll, twoSites } from "../testing/sites.ts";

function nodeOf({ state }: StateConversation, hostname: string) {
  const node = state.nodes.get(idOf(hostname));
  assert.ok(node !== undefined);
  return node;
}

function assertRefused(talk: StateConversation, line: string, why: RegExp): void {
  const { revision } = talk.state;
  assert.match(talk.say(line), why, line);
  assert.equal(talk.state.revision, revision);
}

Deno.test("a cluster of one site has no field of sites in its snapshot, also after it had two", () => {
  const talk = twoSites("place host2 relay=yes public=a.example:1");
  sayAll(talk, "place host3 site=default", "place host2 relay=default public=");
  sayAll(talk, "transit close transit");
  const { events: _, generated: __, ...rest } = JSON.parse(decodeUtf8(encodeSnapshot(talk.state)));
  assert.doesNotMatch(JSON.stringify(rest), /site|publicAddresses|relay|transit/i);
});

Deno.test("each command that names a site, a relay or their MTU needs their level", () => {
  const talk = new StateConversation();
  sayAll(talk, "init host1 level=4", "token token");
  const envelope = { requestId: "r", principal: "p", bodyHash: "h", from: null, at: 1 };
  for (
    const line of [
      "init host1 level=4 site=cloud",
      "init host1 level=4 siteMtuBytes=1400",
      "join host2 site=home",
      "join host2 public=a.example:1",
      "place host1 site=home",
      "place host1 public=a.example:1",
      "place host1 relay=no",
      "recover again node=host9 site=home",
      "set siteMtuBytes=1400",
      "transit open transit",
      "transit close transit",
      "transit rotate transit 2",
      "transit retire transit 1",
    ]
  ) {
    const [verb = "", ...words] = line.split(" ");
    const proposal = propose(talk.state, talk.command(verb, words), envelope);
    assert.ok("rejection" in proposal, line);
    assert.match(proposal.rejection.message, /needs format level 5.* Upgrade host1$/);
  }
});

Deno.test("a site's name and public addresses are checked, and kept in canonical text", () => {
  const talk = oneSite("place host1 public=Manager.Example.com:7443,192.0.2.9:1,[2001:DB8::1]:2");
  assert.deepEqual(nodeOf(talk, "host1").publicAddresses, [
    "manager.example.com:7443",
    "192.0.2.9:1",
    "[2001:db8::1]:2",
  ]);
  for (const site of ["", "Home", "-a", "a.b", "a".repeat(64)]) {
    assertRefused(talk, `place host2 site=${site}`, /^invalid-value \/site: /);
  }
  for (const address of ["a.example", "a:0", "a:65536", "1.2.3:1", "0.0.0.0:1", "224.0.0.1:1"]) {
    assertRefused(talk, `place host2 public=${address}`, /^invalid-value \/publicAddresses\/0: /);
  }
  assertRefused(talk, "place host2 public=a:1,a:2,a:3,a:4,a:5", /5 items, not 0 to 4/);
  assertRefused(talk, "place host2 public=192.0.2.9:1", /^address-taken.*public address of host1/);
  assertRefused(talk, "join host4 public=192.0.2.9:1", /^address-taken.*public address of host1/);
  sayAll(talk, "place host2 public=192.0.2.9:2", "place host1 public=192.0.2.9:1");
});

Deno.test("a VTEP address has one holder and one family in a site, and may repeat in others", () => {
  const talk = twoSites("join host4 level=5 site=shop vtep=192.0.2.2");
  sayAll(talk, "describe host3 level=5 vtep=192.0.2.1");
  assertRefused(talk, "join host5 level=5 site=shop vtep=192.0.2.2", /^node-exists.*member host4/);
  assertRefused(talk, "place host4 site=default", /^node-exists.*member host2/);
  assertRefused(talk, "describe host1 level=5 vtep=192.0.2.2", /^node-exists.*member host2/);
  sayAll(talk, "describe host4 level=5 vtep=2001:db8::4");
  assertRefused(talk, "describe host2 level=5 vtep=2001:db8::2", /over IPv4/);
});

Deno.test("no member has a far address as its VTEP address", () => {
  const talk = twoSites();
  assertRefused(talk, "join host4 vtep=240.65.0.2", /not an address that a host can have/);
  assertRefused(talk, "describe host3 vtep=240.65.0.1", /not an address that a host can have/);
});

Deno.test("members of different sites do not exchange their addresses", () => {
  const talk = twoSites("join host4 level=5 site=home vtep=192.0.2.2");
  const { facts } = nodeOf(talk, "host3");
  const exchange = talk.apply({
    kind: "node.describe",
    body: {
      id: idOf("host3"),
      facts: { ...facts, vtepAddress: "192.0.2.2" },
      partners: [{ id: idOf("host2"), controlAddress: "192.0.2.3:1", vtepAddress: "192.0.2.3" }],
    },
  });
  assert.match(talk.format(exchange), /^invalid-value \/partners/);
});

Deno.test("nothing that a host says or repeats changes its site", () => {
  const talk = twoSites("describe host3 level=4 vtep=192.0.2.77 encryption=no");
  sayAll(talk, "certify host3 key=next", "publish host3", "join host3 level=5 site=default");
  sayAll(talk, "label host3 labels=site:default");
  const facts = { ...nodeOf(talk, "host3").facts, site: "default" };
  const told = talk.apply({ kind: "node.describe", body: { id: idOf("host3"), facts } });
  assert.match(talk.format(told), /^invalid-value \/facts\/site/);
  assert.equal(nodeOf(talk, "host3").site, "home");
});

Deno.test("a host that can have no far peers is refused, except in the site of a manager", () => {
  for (
    const [facts, why] of [
      ["level=4", /^upgrade-needed.*host4 has an agent below format level 5/],
      ["level=5 encryption=no-esp", /^encryption-unavailable.*host4 cannot encrypt: no-esp/],
    ] as const
  ) {
    const talk = twoSites();
    assertRefused(talk, `join host4 site=shop ${facts}`, why);
    assertRefused(talk, `join host4 site=home ${facts}`, why);
    sayAll(talk, `join host4 ${facts}`);
    assertRefused(talk, "place host4 site=home", why);
  }
  sayAll(oneSite(), "join host4 site=shop level=5 vtep=2001:db8::4");
});

Deno.test("a new site is refused while no other host could talk to it", () => {
  const talk = oneSite("describe host1 level=5 encryption=no-esp", "describe host2 level=4");
  assertRefused(talk, "join host3 level=5 site=home", /host1 cannot encrypt: no-esp.*: host2 \|/);
  sayAll(talk, "describe host2 level=5", "join host3 level=5 site=home");
});

Deno.test("no setting and no published port has the carrier's port beside a second site", () => {
  for (const setting of ["plainVxlanPort=19998", "plainVxlanPort=1 encryptedVxlanPortBase=19000"]) {
    assertRefused(oneSite(`set ${setting}`), "join host3 level=5 site=home", /^port-taken.*19998/);
    assertRefused(oneSite("place host2 site=home"), `set ${setting}`, /^port-taken.*19998/);
  }
  const talk = oneSite("network shop", "endpoint shop/dns@host1 ports=19998:53/udp");
  assertRefused(talk, "place host2 site=home", /^port-taken.*endpoint dns/);
});

Deno.test("a network does not come into several sites while one of its hosts cannot follow", () => {
  for (const facts of ["level=4", "level=5 encryption=no-esp"]) {
    const talk = twoSites(`join host4 ${facts}`, "network near", "network far");
    sayAll(talk, "endpoint near/a@host4 near/b@host2", "endpoint far/c@host1 far/d@host3");
    assertRefused(talk, "endpoint near/e@host3", /network near would have hosts.* host4 /);
    assertRefused(talk, "place host2 site=home", /network near would have hosts.* host4 /);
    assertRefused(talk, "endpoint far/e@host4", /network far would have hosts.* host4 /);
    sayAll(talk, "network new");
    assertRefused(talk, "endpoint new/e@host3 new/f@host4", /network new would have hosts/);
    // A host that has lost its far peers later keeps nobody out.
    sayAll(talk, `describe host1 ${facts}`, "endpoint far/e@host2");
  }
});

Deno.test("events name the site, the public addresses and the relay", () => {
  const talk = twoSites("place host3 site=shop public=a.example:1 relay=yes");
  assert.deepEqual(talk.state.events().at(-1)?.changes, [
    { field: "site", from: "home", to: "shop" },
    { field: "publicAddresses", from: null, to: "a.example:1" },
    { field: "relay", from: null, to: "true" },
  ]);
});
