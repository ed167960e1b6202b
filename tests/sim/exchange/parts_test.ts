/** Messages that are too large for one packet. */
import assert from "node:assert/strict";
import { decodeUtf8, encodeUtf8, newId } from "../../../src/base/mod.ts";
import { decodeMessage, encodeMessage } from "../../../src/host/offline/keys/message.ts";
import { MessageParts } from "../../../src/host/offline/message_parts.ts";
import { decodeStatement, encodeStatement } from "../../../src/host/offline/statement/message.ts";
import { nodeSigner } from "../../../src/lib/ca/mod.ts";
import { Prng } from "../esp/prng.ts";
import { newNodeKey } from "./host.ts";
import { Shop } from "./shop.ts";
import { Site } from "./site.ts";

const isLarge = ({ bytes }) => bytes.length > 1_200;
const isPart = ({ bytes }) => /^agent-(\w+-)?parts?\//.test(decodeUtf8(bytes));
const signerOf = ({ privateKey }, links = []) =>
  nodeSigner({ current: privateKey, pending: null, links });

/** Two hosts that have lost the leader and have talked. The first has that many kept endpoints. */
function crowded(count: number) {
  const shop = new Shop(1, 2);
  const [a, b] = shop.hosts;
  const ids = Array.from({ length: count }, () => newId(shop.random));
  shop.amend = (projection) => {
    const { endpoints } = projection.networks[0];
    const own = endpoints.find(({ id }) => id === a.nodeId);
    const kept = { ...own, name: null, isKept: true };
    endpoints.push(...ids.map((id, at) => ({ ...kept, id, ip: `10.64.1.${at}` })));
    endpoints.sort((one, other) => one.id < other.id ? -1 : 1);
    return projection;
  };
  shop.run(200);
  shop.link();
  shop.run(4_500);
  const start = () =>
    a.uses = new Map(ids.map((id, at) => [id, { name: `work9-${at}`, aliases: [], ports: [] }]));
  const known = () =>
    b.merged.networks[0].endpoints.filter(({ name }) => name?.startsWith("work9-")).length;
  return { shop, a, b, start, known };
}

Deno.test("parts: the names of many workloads arrive at once, in small datagrams", () => {
  const { shop, start, known } = crowded(100);
  start();
  shop.run(500);
  assert.equal(known(), 100);
  assert.deepEqual(shop.recording.filter(isLarge), []);
});

Deno.test("parts: repeats fill the gaps on a path that loses a part of each message", () => {
  const { shop, start, known } = crowded(100);
  let untilLoss = 0;
  shop.isBlocked = (datagram) => {
    if (decodeUtf8(datagram.bytes).includes('"first":')) untilLoss = 1 + shop.random.below(10);
    return isLarge(datagram) || (isPart(datagram) && untilLoss-- === 0);
  };
  start();
  for (let seconds = 0; seconds < 30 && known() === 0; seconds++) shop.run(1_000);
  assert.equal(known(), 100);
});

Deno.test("parts: a peer that has gone back to release 0.4.0 is told in one datagram", () => {
  const { shop, b, start, known } = crowded(20);
  // That release neither takes parts nor says so.
  const deliver = shop.deliver.bind(shop);
  shop.deliver = (datagram) => {
    if (isPart(datagram)) return;
    const { parts: _, ...message } = decodeStatement(datagram.bytes).message;
    const { projection, nodeKey } = shop.hosts.find(({ nodeId }) => nodeId === message.from);
    deliver({ ...datagram, bytes: encodeStatement(message, projection, signerOf(nodeKey)) });
  };
  b.restartAgent();
  start();
  shop.run(4_000);
  assert.equal(known(), 20);
  shop.recording.length = 0;
  shop.hosts[0].uses = new Map([...shop.hosts[0].uses].slice(1));
  shop.run(300);
  assert.deepEqual([known(), shop.recording.filter(isPart)], [19, []]);
});

Deno.test("parts: hosts exchange their boot keys in large messages", () => {
  const site = new Site(1, 2);
  // This site has only one network. A link that leads nowhere takes the room of further ones.
  for (const host of site.hosts) host.signer = signerOf(host.nodeKey, ["A".repeat(760)]);
  site.isBlocked = isLarge;
  site.cut(...site.hosts);
  site.reboot(...site.hosts);
  site.run(5_000);
  assert(site.talk(...site.hosts));
  assert(site.recording.some(isPart));
});

/** Two ends of the exchange of keys. The receiver knows only the sender's key. */
function ends() {
  const random = new Prng(1);
  const [from, to, key] = [newId(random), newId(random), newNodeKey()];
  const realm = { clusterId: newId(random), incarnation: newId(random) };
  const end = () =>
    new MessageParts({
      ...{ kind: "keys", clock: { monotonicMs: () => 0 } },
      ...{ encode: encodeMessage, decode: decodeMessage },
      isOfPeer: ({ message, isSignedBy }) => message.from === from && isSignedBy(key.hash, realm),
    });
  const [sender, receiver] = [end(), end()];
  const messageOf = (networks: number) => ({
    ...{ from, to, bootKey: "A".repeat(43), peerKey: null, isPaired: false },
    receives: Object.fromEntries(Array.from({ length: networks }, () => [newId(random), [1, 2]])),
    ...{ nonce: newId(random), echo: null, asks: true },
  });
  const partsOf = (message, signer = key) =>
    sender.encode(message, realm, signerOf(signer))().filter((bytes) => !isLarge({ bytes }));
  const receive = (datagrams) =>
    datagrams.flatMap((one) => receiver.decode(one, "192.0.2.1") ?? [])
      .filter(({ isSignedBy }) => isSignedBy(key.hash, realm)).map(({ message }) => message);
  return { sender, realm, key, messageOf, partsOf, receive };
}

Deno.test("parts: a stranger neither adds a part nor disturbs those of a peer", () => {
  const { messageOf, partsOf, receive } = ends();
  const message = messageOf(100);
  const forged = partsOf(messageOf(100), newNodeKey());
  const changed = (part) => encodeUtf8(decodeUtf8(part).replace("[1,2]", "[1,3]"));
  const [announcement, ...parts] = partsOf(message);
  assert.deepEqual(receive([...forged, ...parts]), []);
  assert.deepEqual(receive([announcement, ...forged, ...parts.map(changed)]), []);
  assert.deepEqual(receive(parts), [{ parts: true, ...message }]);
});

Deno.test("parts: a host keeps few parts of messages that a peer never completes", () => {
  const { messageOf, partsOf, receive } = ends();
  const completesAfter = (others: number): boolean => {
    const [announcement, ...parts] = partsOf(messageOf(100));
    receive([announcement, ...parts.slice(0, -1)]);
    for (let count = 0; count < others; count++) receive(partsOf(messageOf(1_000)).slice(0, -1));
    return receive([announcement, parts.at(-1)]).length === 1;
  };
  assert.deepEqual([completesAfter(1), completesAfter(3)], [true, false]);
});

Deno.test("parts: a peer that has not been heard also gets the whole datagram", () => {
  const { sender, realm, key, messageOf } = ends();
  const message = messageOf(100);
  const whole = sender.encode(message, realm, signerOf(key))().map(decodeMessage).filter(Boolean);
  assert.deepEqual(whole.map((one) => one.message), [{ parts: true, ...message }]);
  assert(whole[0].isSignedBy(key.hash, realm));
});
