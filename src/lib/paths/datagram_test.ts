import assert from "node:assert/strict";
import { decodeHex, encodeHex, SecretBytes } from "../../base/mod.ts";
import { bootKeyPair } from "../esp/mod.ts";
import { decodeDatagram, encodeDatagram, isAuthentic, isRemote } from "./datagram.ts";
import { derivePathKey } from "./key.ts";
import { Session } from "./session.ts";

const KEY = new SecretBytes(Uint8Array.from({ length: 32 }, (_, index) => index));
const PING = { kind: "ping", flags: 0, via: null } as const;

Deno.test("a pong has the bytes that Python's struct and hmac make", () => {
  const expected = "0061670102080102000300030000010000000005000000000000004dc00002099c41" +
    "8ac97fed5c0c754d6dc591f499481085";
  const message = { kind: "pong", flags: 8, via: null, echo: 77, seen: "192.0.2.9:40001" } as const;
  const datagram = { sender: 258, receiver: 3, counter: 2 ** 40 + 5, message };
  assert.equal(encodeHex(encodeDatagram(datagram, KEY)), expected);
  assert.deepEqual(decodeDatagram(decodeHex(expected)), datagram);
  assert.ok(isAuthentic(decodeHex(expected), KEY));
});

Deno.test("a pong from an IPv6 address has Python's bytes too, and a relay passes it on to either family", () => {
  const expected = "0061670102880102000300030000010000000005000000000000004d" +
    "20010db80000000000000000000000099c41cd15a232c214aec6922bfa9b5d05707a";
  const message = {
    kind: "pong",
    flags: 8,
    via: null,
    echo: 77,
    seen: "[2001:db8::9]:40001",
  } as const;
  const datagram = { sender: 258, receiver: 3, counter: 2 ** 40 + 5, message };
  assert.equal(encodeHex(encodeDatagram(datagram, KEY)), expected);
  assert.deepEqual(decodeDatagram(decodeHex(expected)), datagram);
  for (const seen of ["192.0.2.9:1", "[2001:db8::9]:1"]) {
    const passed = {
      ...datagram,
      message: { kind: "forwarded", seen, inner: decodeHex(expected) },
    } as const;
    assert.deepEqual(decodeDatagram(encodeDatagram(passed, KEY)), passed);
  }
});

Deno.test("both ends derive the key that Python's hmac makes of the secret in RFC 7748 section 6.1", () => {
  const [one, other] = Object.entries({
    a: "77076d0a7318a57d3c16c17251b26645df4c2f87ebc0992ab177fba51db92c2a",
    b: "5dab087e624a8a4b79e17f8b83800ee66f3bb1292618b6fd1c2f8b27ff88e0eb",
  }).map(([letter, hex]) => {
    const pair = bootKeyPair(new SecretBytes(decodeHex(hex)));
    return { nodeId: letter.repeat(26), pair, publicKey: pair.publicKey };
  });
  const cluster = { clusterId: "c".repeat(26), incarnation: "i".repeat(26) };
  for (const [own, peer] of [[one, other], [other, one]]) {
    assert.equal(
      encodeHex(derivePathKey({ ...cluster, own, peer })?.reveal() ?? new Uint8Array()),
      "7f7ba9a8097942e9021049f69dd116797b2e8a7d595ec13b1c5fd6389939acda",
    );
  }
  for (const publicKey of [new Uint8Array(32), new Uint8Array(5)]) {
    assert.equal(derivePathKey({ ...cluster, own: one, peer: { ...other, publicKey } }), null);
  }
});

Deno.test("a session accepts a datagram that 64 others have overtaken, none that is older, and none twice", () => {
  const session = (floor: number) => new Session({ id: "key", derive: () => KEY }, floor);
  const [sender, receiver] = [session(0), session(0)];
  const sealed = Array.from({ length: 67 }, () => {
    const one = sender.seal({ sender: 1, receiver: 2 }, PING, 1_000);
    assert.ok(one !== null);
    return one;
  });
  const accepts = (at: number, by = receiver) => by.accept(sealed[at].bytes, sealed[at].counter);
  for (let at = 2; at < 66; at++) assert.ok(accepts(at));
  assert.deepEqual([accepts(1), accepts(0)], [true, false]);
  for (let at = 0; at < 66; at++) assert.ok(!accepts(at));
  const later = session(receiver.highest);
  assert.deepEqual([accepts(65, later), accepts(66, later)], [false, true]);
});

Deno.test("no ping goes to this host itself, to a group, or to port 0", () => {
  const places = [
    "0.0.0.0:1",
    "127.0.0.1:53",
    "224.0.0.1:1",
    "240.65.0.1:1",
    "192.0.2.1:0",
    "192.0.2.1:10",
    ...["::", "::1", "::ffff:7f00:1", "fe80::1", "ff02::1", "2001:db8::1"].map((ip) =>
      `[${ip}]:10`
    ),
  ];
  assert.deepEqual(places.filter(isRemote), ["192.0.2.1:10", "[2001:db8::1]:10"]);
});

Deno.test("a session refuses a datagram that was sent 5 s before one that it has accepted", () => {
  const [sender, receiver] = [0, 0].map((floor) =>
    new Session({ id: "key", derive: () => KEY }, floor)
  );
  const sealed = [1_000, 2_000, 6_500].map((nowMs) =>
    sender.seal({ sender: 1, receiver: 2 }, PING, nowMs)
  );
  assert.deepEqual(sealed.reverse().map((one) => one && receiver.accept(one.bytes, one.counter)), [
    true,
    true,
    false,
  ]);
});
