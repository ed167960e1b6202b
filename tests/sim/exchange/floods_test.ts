/** Strangers who know the ids of two nodes send datagrams with bad signatures, while the two have yet to find each other. */
import assert from "node:assert/strict";
import { decodeUtf8, encodeUtf8 } from "../../../src/base/mod.ts";
import { Shop } from "./shop.ts";

/** Two hosts in different sites have booted without a leader. `sources` gives the addresses of each 100 ms of the flood. */
function flooded(isDropped: "none" | "questions of the first", sources: () => readonly string[]) {
  const shop = new Shop(1, 2);
  const [first, second] = shop.hosts;
  const hosts = shop.hosts.map(({ nodeId, index, address }) => (
    { nodeId, index, site: `site${index}`, vtepAddress: address, publicHosts: [], isRelay: false }
  )).sort((one, other) => one.nodeId < other.nodeId ? -1 : 1);
  for (const host of shop.hosts) {
    const sites = { own: `site${host.index}`, mtuBytes: 1400, hosts, nearOnly: [] };
    host.disk = host.projection = { ...host.projection, sites };
  }
  shop.link();
  shop.run(5_000);
  const recorded = shop.recording.find(({ from }) => from === second.address);
  const forged = encodeUtf8(decodeUtf8(recorded.bytes).replace(/"counter":\d+/, '"counter":999'));
  const flood = () => {
    for (const address of sources()) first.exchange?.receive(forged, { address });
  };

  // The flood is quicker than the peer.
  const deliver = shop.deliver.bind(shop);
  shop.deliver = (datagram) => {
    flood();
    deliver(datagram);
  };

  // The flood has used up all that it can when the second host comes.
  for (const host of shop.hosts) host.reboot();
  second.isOn = false;
  shop.run(20_000, flood);
  second.start();
  second.isOn = true;
  shop.isBlocked = ({ from, bytes }) =>
    isDropped !== "none" && from === first.address && decodeUtf8(bytes).includes('"echo":null');
  shop.run(20_000, flood);
  assert.equal(first.sees(second)?.name, second.name);
}

Deno.test("floods: a stranger does not keep out a cross-site peer behind a NAT", () =>
  flooded("questions of the first", () => Array(4).fill("203.0.113.1")));

Deno.test("floods: strangers at any addresses do not keep out the answers of a cross-site peer", () => {
  let count = 0;
  flooded("none", () => [1, 2, 3, 4].map(() => `2001:db8::${(++count).toString(16)}`));
});
