import assert from "node:assert/strict";
import { chooseWays } from "./ways.ts";

const peerWith = (endpoints: number) => ({
  nodeId: "peer",
  vtepAddress: "192.0.2.2",
  macs: Array.from({ length: endpoints }, (_, place) => `mac ${place}`),
});

Deno.test("every forwarding entry is tried from every processor, while there are not too many", () => {
  const chosen = (endpoints: number, hosts: number, first = 0) => {
    const random = { bytes: () => new Uint8Array(), below: () => first };
    const network = { hosts, peers: [peerWith(endpoints)] };
    const [peer] = chooseWays(network, [0, 1, 5], random);
    return peer?.ways.map(({ mac, processor }) => `${mac} from ${processor}`) ?? [];
  };
  assert.deepEqual(chosen(2, 2), [
    "mac 0 from 0",
    "mac 1 from 0",
    "mac 0 from 1",
    "mac 1 from 1",
    "mac 0 from 5",
    "mac 1 from 5",
  ]);
  assert.equal(new Set(chosen(100, 2)).size, 64);
  // A thousand other hosts check one host at once.
  assert.deepEqual(chosen(100, 1_000, 299), [
    "mac 99 from 5",
    "mac 0 from 0",
    "mac 1 from 0",
    "mac 2 from 0",
    "mac 3 from 0",
  ]);
});
