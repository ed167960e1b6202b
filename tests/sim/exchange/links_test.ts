/** A host boots without a leader, after its neighbour has renewed its certificate more often than a datagram shows. */
import assert from "node:assert/strict";
import { decodeUtf8, encodeUtf8 } from "../../../src/base/mod.ts";
import { exchangeFaults } from "../../../src/host/offline/keys/exchange_faults.ts";
import { encodeReply, encodeRequest } from "../../../src/host/offline/links/link_message.ts";
import { MAX_KEY_LINKS, nodeSigner, signNextKey } from "../../../src/lib/ca/mod.ts";
import { newNodeKey } from "./host.ts";
import { CALM, Site } from "./site.ts";

/** The till is off while the office renews. `meanwhile` still has the leader. Then the till boots, and no host has one. */
function afterRenewals(renewals, meanwhile = () => {}) {
  const site = new Site(1, 3);
  const [till, office, other] = site.hosts;
  const scene = { site, till, office, other };
  site.cut(till);
  site.excuse(till);
  for (let left = renewals; left > 0; left--) {
    site.leader.members.get(office.nodeId).nodeKey = office.renew();
  }
  meanwhile(scene);
  site.run(200);
  site.cut(office, other);
  site.reboot(till);
  return scene;
}

const sent = ({ recording }, head) =>
  recording.filter(({ bytes }) => decodeUtf8(bytes).startsWith(`${head} `));
const [REQUEST, REPLY] = ["agent-links-wanted/1", "agent-links/1"];

for (const renewals of [2, 3, 7, MAX_KEY_LINKS]) {
  Deno.test(`links: a neighbour is recognized after ${renewals} renewals`, () => {
    const { site, till, office } = afterRenewals(renewals);
    site.run(15_000);
    assert(site.talk(till, office));
    assert.equal(sent(site, REQUEST).length > 0, renewals > 2);
    assert(
      [...sent(site, REQUEST), ...sent(site, REPLY)].every(({ bytes }) => bytes.length <= 1200),
    );
  });
}

Deno.test("links: losses, delays and recordings do not keep two hosts apart", () => {
  const { site, till, office } = afterRenewals(20);
  site.weather = { ...CALM, loss: 0.3, delay: 0.2, replay: 0.3 };
  site.run(120_000);
  assert(site.talk(till, office));
});

Deno.test("links: a removed host gets none", () => {
  const { site, till, office } = afterRenewals(3, ({ site, till }) => {
    site.leader.members.delete(till.nodeId);
  });
  site.run(5_000);
  const [from, to, address] = [till.nodeId, office.nodeId, till.vtepAddress];
  const request = { from, to, address, after: office.nodeKey.hash };
  office.receive(encodeRequest(request, office.projection, till.signer), address);
  site.run(5_000);
  assert(site.recording.some(({ from }) => from === address));
  assert.deepEqual(site.recording.filter(({ to }) => to === address), []);
});

Deno.test("links: a request in a member's name needs that member's key and address", () => {
  const { site, till, office, other } = afterRenewals(3);
  const [from, to, address] = [till.nodeId, office.nodeId, till.vtepAddress];
  const request = { from, to, address, after: office.nodeKey.hash };
  const genuine = encodeRequest(request, office.projection, till.signer);
  office.receive(encodeRequest(request, office.projection, other.signer), address);
  office.receive(genuine, "192.0.2.99");
  assert.equal(sent(site, REPLY).length, 0);
  office.receive(genuine, address);
  assert.equal(sent(site, REPLY).length, 1);
});

Deno.test("links: no key counts unless the projection's key has signed the way to it", () => {
  const { site, till, office } = afterRenewals(0);
  const keys = [newNodeKey(), newNodeKey(), newNodeKey(), newNodeKey()];
  const links = keys.slice(1).map(({ hash }, at) => signNextKey(keys[at].privateKey, hash));
  office.signer = nodeSigner({ current: keys[3].privateKey, pending: null, links });
  site.run(5_000);
  assert(sent(site, REQUEST).length > 0);
  const [realKey] = signNextKey(office.nodeKey.privateKey, "none").split(".");
  const forged = links[0].replace(/^[^.]+/, realKey);
  for (const offered of [links, [forged, ...links.slice(1)], ["", ".", "a.b.c"]]) {
    const reply = encodeReply({ from: office.nodeId, to: till.nodeId, links: offered });
    till.receive(reply, office.vtepAddress);
  }
  for (const text of ["{", "null", '{"links":[1]}']) {
    till.receive(encodeUtf8(`${REPLY} ${text}`), office.vtepAddress);
  }
  site.run(10_000);
  assert(!site.reaches(till, office));
  // The same keys count once the real one has signed the first.
  const real = signNextKey(office.nodeKey.privateKey, keys[1].hash);
  office.identity = { ...office.identity, links: [real, ...links.slice(1)] };
  site.run(10_000);
  assert(site.talk(till, office));
});

Deno.test("links: learned keys end when the leader names a different one", () => {
  const { site, till, office } = afterRenewals(5);
  site.run(10_000);
  const peer = till.exchange.peers.get(office.nodeId);
  const shown = { shownKeys: () => [office.identity.links[2].split(".")[1]] };
  assert.equal(till.links.keyFor(peer, shown), shown.shownKeys()[0]);
  assert.equal(till.links.keyFor({ ...peer, nodeKey: "another" }, shown), "another");
});

Deno.test("links: a neighbour of release 0.7.0 goes on as before, and the fault names the cause", () => {
  const { site, till, office, other } = afterRenewals(3, ({ office }) => office.links = null);
  site.run(30_000);
  assert(site.talk(office, other) && site.talk(till, other) && !site.reaches(till, office));
  assert(sent(site, REQUEST).length < 30);
  const [fault] = exchangeFaults(till.merged, till.exchange.closedPairs(), {
    peers: till.exchange.peers,
    isKeyCommitted: false,
    isUnrecognized: (peer) => till.links.isUnrecognized(peer),
  });
  assert.match(fault.arguments.reason, /does not recognize.*before 0\.8\.0/);
});
