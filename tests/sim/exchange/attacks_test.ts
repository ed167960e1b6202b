/** Single scenes of the exchange of boot keys: what it costs, and what an attacker or an unlucky order achieves. */
import assert from "node:assert/strict";
import { decodeUtf8, encodeBase64url, encodeUtf8, present } from "../../../src/base/mod.ts";
import {
  decodeMessage,
  encodeMessage,
  type KeyMessage,
} from "../../../src/host/offline/keys/message.ts";
import { nodeSigner, signNextKey } from "../../../src/lib/ca/mod.ts";
import { Journal } from "../../../src/lib/esp/mod.ts";
import { type Host, newNodeKey } from "./host.ts";
import { type Datagram, Site } from "./site.ts";

function siteOfThree() {
  const site = new Site(1, 3);
  const [a, b, c] = site.hosts as [Host, Host, Host];
  return { site, a, b, c };
}

/** All three have booted without a leader, and talk. */
function afterPowerCut() {
  const scene = siteOfThree();
  const { site, a, b, c } = scene;
  site.cut(a, b, c);
  site.reboot(a, b, c);
  site.run(3_500);
  assert(site.talk(a, b) && site.talk(a, c) && site.talk(b, c));
  return scene;
}

const between = ({ recording }: Site, from: Host, to: Host): readonly Datagram[] =>
  recording.filter((one) => one.from === from.vtepAddress && one.to === to.vtepAddress);
const messageOf = (datagram: Datagram | undefined): KeyMessage =>
  present(datagram && decodeMessage(datagram.bytes), "a message").message;
const reasonsOf = ({ exchange }: Host) => exchange?.closedPairs().map(({ reason }) => reason);

/** A message of `from` that `to` would take, if `from` had signed it. */
function freshMessage(site: Site, from: Host, to: Host, bootKey: string): KeyMessage {
  const echo = messageOf(between(site, to, from).at(-1)).nonce;
  return {
    ...messageOf(between(site, from, to).at(-1)),
    bootKey,
    echo,
    isPaired: false,
    asks: true,
  };
}

Deno.test("exchange: hosts that have all they need send nothing, with or without a leader", () => {
  const { site, a, b, c } = siteOfThree();
  site.leader.rotate();
  site.reboot(a);
  site.run(10_000);
  site.cut(c);
  site.isBlocked = () => true;
  site.leader.change();
  site.run(10_000);
  site.cut(a, b);
  site.run(1_000);
  assert.equal(site.recording.filter(({ from }) => from !== c.vtepAddress).length, 0);

  const { site: shop } = afterPowerCut();
  shop.run(1_000);
  const sent = shop.recording.length;
  shop.run(120_000);
  assert.equal(shop.recording.length, sent);
});

Deno.test("exchange: a host that boots with a leader tells a peer that has none", () => {
  const { site, a, b } = siteOfThree();
  site.cut(b);
  site.reboot(a);
  site.run(4_000);
  assert(site.talk(a, b));
});

Deno.test("exchange: recordings move nothing, also after a restart or a boot", () => {
  const { site, a, b, c } = afterPowerCut();
  for (const event of [() => site.reboot(a), () => site.restartAgent(b), () => site.reboot(b)]) {
    event();
    site.run(4_000);
    const installations = site.installations;
    for (const datagram of site.recording.slice(0, 60)) {
      site.deliver(datagram);
      site.run(100);
    }
    assert.equal(site.installations, installations);
    assert(site.talk(a, b) && site.talk(a, c));
  }
});

Deno.test("exchange: an answer that is held back until its sender has booted again is not taken", () => {
  for (const how of ["by the peer", "by the leader"]) {
    const { site, a, b, c } = siteOfThree();
    site.cut(a, c);
    site.reboot(a);
    site.isBlocked = (one) => one.from === a.vtepAddress && messageOf(one).echo !== null;
    site.run(3_200);
    const held = between(site, a, b).filter(site.isBlocked);
    assert(held.length > 0);
    site.isBlocked = () => false;
    site.reboot(a);
    if (how === "by the leader") site.linked.add(a);
    site.run(how === "by the leader" ? 1_000 : 4_000);
    assert(site.talk(a, b), how);
    for (const datagram of held) site.deliver(datagram);
    site.run(1_000);
    assert(site.talk(a, b), how);
  }
});

Deno.test("exchange: forged, reflected and misdirected messages get no answer", () => {
  const { site, a, b, c } = afterPowerCut();
  const realm = present(b.projection, "a projection");
  const message = freshMessage(site, a, b, encodeBase64url(site.random.bytes(32)));
  const stranger = newNodeKey();
  const withLink = (signer: string) =>
    nodeSigner({
      current: stranger.privateKey,
      pending: null,
      links: [signNextKey(signer, stranger.hash)],
    });
  const genuine = decodeUtf8(
    encodeMessage({ ...message, bootKey: a.memory.bootKey }, realm, a.signer),
  );
  const forgeries = {
    "of a different member": encodeMessage(message, realm, c.signer),
    "with a link of a different member": encodeMessage(
      message,
      realm,
      withLink(c.nodeKey.privateKey),
    ),
    "of a different incarnation": encodeMessage(
      message,
      { ...realm, incarnation: a.nodeId },
      a.signer,
    ),
    "of a different cluster": encodeMessage(message, { ...realm, clusterId: a.nodeId }, a.signer),
    "for a different host": encodeMessage({ ...message, to: c.nodeId }, realm, a.signer),
    "with the receiver's key": encodeMessage(
      { ...message, bootKey: b.memory.bootKey },
      realm,
      a.signer,
    ),
    "with a key of low order": encodeMessage(
      { ...message, bootKey: "A".repeat(43) },
      realm,
      a.signer,
    ),
    "with a second spelling of a key": encodeMessage(
      { ...message, bootKey: "B".repeat(43) },
      realm,
      a.signer,
    ),
    "changed on its way": encodeUtf8(genuine.replace(a.memory.bootKey, message.bootKey)),
    "reflected": present(between(site, b, a).at(0), "a question").bytes,
    "cut off": encodeUtf8(genuine.slice(0, genuine.indexOf("\n"))),
    "of nothing": new Uint8Array([0xff]),
  };
  const [sent, amended] = [site.recording.length, b.merged];
  for (const [what, bytes] of Object.entries(forgeries)) {
    b.receive(bytes, a.vtepAddress);
    assert.deepEqual([site.recording.length, b.merged === amended], [sent, true], what);
  }
  const successor = encodeMessage(message, realm, withLink(a.nodeKey.privateKey));
  b.receive(successor, c.vtepAddress);
  assert.equal(site.recording.length, sent, "from a different address");
  b.receive(successor, a.vtepAddress);
  assert.equal(
    b.memory.statements.get(a.nodeId)?.bootKey,
    message.bootKey,
    "only the signer was wrong",
  );
});

Deno.test("exchange: a host whose renewal has got no answer is known by either key", () => {
  const { site, a, b, c } = siteOfThree();
  const pending = newNodeKey();
  a.signer = nodeSigner({ current: a.nodeKey.privateKey, pending: pending.privateKey, links: [] });
  site.cut(a, c);
  present(site.leader.members.get(a.nodeId), "a member").nodeKey = pending.hash;
  site.reboot(a);
  site.run(4_000);
  assert(site.talk(a, b) && site.talk(a, c));
});

Deno.test("exchange: a removed member gets no answer, also after a boot", () => {
  const { site, a, b, c } = siteOfThree();
  site.cut(c);
  site.leader.members.delete(c.nodeId);
  site.excuse(c);
  site.run(200);
  site.cut(a, b);
  site.reboot(a, b, c);
  site.run(10_000);
  assert(site.talk(a, b) && between(site, c, a).length > 0);
  assert.deepEqual(site.recording.filter(({ to }) => to === c.vtepAddress), []);
  assert.deepEqual(reasonsOf(c), ["silent", "silent"]);
});

Deno.test("exchange: a key that only the leader has seen does not replace a newer one", () => {
  const { site, a, b, c } = siteOfThree();
  site.cut(b, c);
  site.isBlocked = () => true;
  site.reboot(a);
  site.run(1_000);
  site.isBlocked = () => false;
  site.cut(a);
  site.reboot(a);
  site.run(4_000);
  assert(site.talk(a, b));
  site.linked.add(b);
  site.run(30_000);
  assert(site.talk(a, b));
});

Deno.test("exchange: the leader's key counts when a peer no longer answers", () => {
  const { site, a, b } = afterPowerCut();
  site.isBlocked = () => true;
  site.reboot(a);
  site.linked.add(a).add(b);
  site.run(11_000);
  assert(site.talk(a, b));
});

Deno.test("exchange: hosts that lose their last common epoch stay closed, say so, and ask slowly", () => {
  const { site, a, b, c } = siteOfThree();
  site.cut(a, c);
  site.reboot(a);
  site.run(4_000);
  site.leader.rotate();
  site.retire({ isTimeUp: true });
  site.run(500);
  site.cut(b);
  site.run(15_000);
  assert.deepEqual([reasonsOf(b), b.memory.sending.size], [["no-common-epoch"], 0]);
  const sent = between(site, b, a).length;
  site.run(40_000);
  assert(between(site, b, a).length - sent <= 20);
});

Deno.test("exchange: a host that loses its leader in the middle of a rotation moves to the new epoch", () => {
  const { site, a, b } = siteOfThree();
  site.leader.rotate();
  site.run(50);
  site.cut(a);
  site.run(4_000);
  assert.equal(a.memory.sending.get(b.nodeId)?.epoch, 2);
});

Deno.test("exchange: a machine that was set back takes no key that it has used since", () => {
  const { site, a, b } = afterPowerCut();
  const { sas, sending } = a.memory;
  const snapshot = {
    ...a.memory,
    journal: new Journal(),
    sas: new Map(sas),
    sending: new Map(sending),
  };
  for (const sa of sas.values()) snapshot.journal.add(sa);
  site.reboot(b);
  site.run(4_000);
  assert(site.talk(a, b));
  site.excuse(a);
  // The snapshot was made while the host still had a question.
  const statements = new Map(
    [...snapshot.statements].map(([id, one]) => [id, { ...one, receives: {} }]),
  );
  a.memory = { ...snapshot, statements };
  site.restartAgent(a);
  site.run(8_000);
  assert.deepEqual(reasonsOf(a), ["set-back"]);
});

Deno.test("exchange: a machine that was set back is told so, also after a change of leader", () => {
  const site = new Site(1, 2);
  const [a, b] = site.hosts;
  const { sas, sending } = a.memory;
  const snapshot = {
    ...a.memory,
    journal: new Journal(),
    sas: new Map(sas),
    sending: new Map(sending),
  };
  for (const sa of sas.values()) snapshot.journal.add(sa);
  site.reboot(b);
  site.run(2_000);
  assert(site.talk(a, b));
  site.isBlocked = () => true;
  site.cut(a);
  site.leader.change();
  site.run(500);
  site.cut(b);
  site.excuse(a);
  a.memory = snapshot;
  for (const host of [a, b]) site.restartAgent(host);
  site.isBlocked = () => false;
  site.run(12_000);
  assert.deepEqual(reasonsOf(a), ["set-back"]);
});

Deno.test("exchange: a member that makes key after key costs its peers a bounded number of SAs", () => {
  const { site, a, b } = afterPowerCut();
  const realm = present(b.projection, "a projection");
  const taken = new Set<string | undefined>();
  site.isBlocked = () => true;
  for (let tries = 0; tries < 60; tries++) {
    const message = freshMessage(site, a, b, encodeBase64url(site.random.bytes(32)));
    b.receive(encodeMessage(message, realm, a.signer), a.vtepAddress);
    taken.add(b.memory.statements.get(a.nodeId)?.bootKey);
    site.wait(100);
  }
  assert(taken.size >= 25 && taken.size <= 32, `${taken.size} keys`);
});

Deno.test("exchange: a key that cannot be written down is not taken", () => {
  const { site, a, b } = afterPowerCut();
  b.isFull = true;
  site.reboot(a);
  site.run(8_000);
  assert(!site.reaches(a, b));
  b.isFull = false;
  site.run(4_500);
  assert(site.talk(a, b));
});
