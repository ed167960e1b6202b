import assert from "node:assert/strict";
import { Cidr, IpAddress, SecretBytes } from "../../../src/base/mod.ts";
import { addExpiringNftElements, Connection, createLink, createNftTable, dumpNftElements } from "../../../src/lib/netlink/mod.ts";
import { deletePeer, dumpWireGuard, getWireGuardFamily, joinWireGuardDump, setListener, setPeer } from "../../../src/lib/wireguard/mod.ts";
import { replayDump, replayQuery, testRequests } from "./golden.ts";
import { batch, outline } from "./nft_outline.ts";
import { readRecording, ReplayTransport } from "./replay.ts";

// From RFC 7748, section 6.1.
const PRIVATE = new SecretBytes(Uint8Array.fromBase64("dwdtCnMYpX08FsFyUbJmRd9ML4frwJkqsXf7pR25LCo="));
const PUBLIC = "hSDwCYkwp1R0i33ctD73Wg2/Og0mOBr066SpjqqbTmo=";
const PEER = "3p7bfXt9wbTTW2HC7OQ1Nz+DQ8hbeGdNrfx+FG+IK08=";
const PRESHARED = new SecretBytes(Uint8Array.fromBase64("Sl2dW6TOLeFyjjv0gDUPJeB+IclH0Z4zdvCbPB4WF0I="));

// wg also asks for an ack, which the answer makes unnecessary.
const familyId = replayQuery("wireguard", "wg show wg0 peers", getWireGuardFamily(), (sent) => sent.setUint16(6, 1, true));
const link = { familyId, name: "wg0" };

testRequests("wireguard", [
  {
    command: "ip link add wg0 index 10 mtu 1308 type wireguard",
    request: createLink({ name: "wg0", index: 10, mtuBytes: 1308, kind: { kind: "wireguard" } }),
  },
  { command: "wg set wg0 private-key key listen-port 51820", request: setListener(link, PRIVATE, 51820) },
  { command: `wg set wg0 peer ${PEER} allowed-ips 10.63.1.1/32`, request: setPeer(link, PEER, Cidr.parse("10.63.1.1/32")) },
  {
    command: `wg set wg0 peer ${PEER} preshared-key psk allowed-ips 10.63.1.1/32`,
    request: setPeer(link, PEER, Cidr.parse("10.63.1.1/32"), PRESHARED),
  },
  { command: `wg set wg0 peer ${PEER} remove`, request: deletePeer(link, PEER) },
]);

Deno.test("golden: wg show, without the private key", () => {
  const parts = replayDump("wireguard", "wg show wg0", dumpWireGuard(link));
  const peer = { publicKey: PEER, allowed: ["10.63.1.1/32"], lastHandshakeMs: null, receivedBytes: 0, sentBytes: 0 };
  assert.deepEqual(joinWireGuardDump(parts), { publicKey: PUBLIC, port: 51820, peers: [peer] });
  const continued = { publicKey: null, port: 0, peers: [{ ...peer, allowed: ["10.0.0.0/8"] }] };
  assert.deepEqual(joinWireGuardDump([...parts, continued]).peers, [{ ...peer, allowed: ["10.63.1.1/32", "10.0.0.0/8"] }]);
});

Deno.test("golden: a peer's pre-shared key is decoded, and cannot be printed", () => {
  const [{ presharedKey }] = joinWireGuardDump(replayDump("wireguard", "wg show wg0 preshared-keys", dumpWireGuard(link))).peers;
  assert.ok(presharedKey.equals(PRESHARED));
  assert.equal(JSON.stringify(presharedKey), '"[secret]"');
});

Deno.test("a printed WireGuard request shows no key, and a short key is refused", () => {
  assert.doesNotMatch(Deno.inspect(setListener(link, PRIVATE, 51820)), /payload/);
  assert.throws(() => deletePeer(link, "AAAA"), /has 3 bytes, not 32/);
});

const VALID = { name: "valid", key: ["ipv4_addr"], counting: false, isExpiring: true, elements: [] };
const TABLE = { family: "ip", name: "laptops", sets: [VALID], chains: [] };
const LIFETIME_MS = 90 * 86_400_000;
const add = (remainingMs) => addExpiringNftElements(TABLE, VALID, [{ key: [IpAddress.parse("10.63.1.1")], remainingMs }]);

Deno.test("golden: nft elements with a timeout of more than 32 bits", () => {
  for (
    const [command, requests] of [
      ["nft table ip laptops { set valid { type ipv4_addr; flags timeout; }; }", createNftTable(TABLE)],
      ["nft add element ip laptops valid { 10.63.1.1 timeout 90d }", add(LIFETIME_MS)],
    ]
  ) assert.deepEqual(outline(batch(requests), "ours"), outline(readRecording("wireguard").get(command).datagrams[0].bytes, "nft"));
  const listing = new ReplayTransport(readRecording("wireguard").get("nft list set ip laptops valid"));
  const [{ remainingMs }] = new Connection(listing).dump(dumpNftElements(TABLE, VALID)).flat();
  assert.ok(remainingMs <= LIFETIME_MS && remainingMs > LIFETIME_MS - 60_000, `${remainingMs}`);
});

Deno.test("a timeout is at least one tick of the kernel, because 0 would never expire", () => {
  for (const remainingMs of [-5, 0, 1]) assert.deepEqual(batch(add(remainingMs)), batch(add(10)));
});
