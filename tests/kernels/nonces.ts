/** Finds out by a capture whether an SA repeats a nonce. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { waitFor } from "../lab/cluster/wait.ts";
import { outboundSas, setSent } from "../lab/esp/esp_positions.ts";
import { Capture } from "../lab/traffic/capture.ts";
import { parsePcap } from "../lab/traffic/frames.ts";
import type { Scene } from "./scene.ts";

/** Where ESP begins in a frame: after Ethernet and IPv4. It has the SPI, the low half of the number, and the IV. */
const ESP_AT = 34;
/** The pings have a size that no other packet of the scene has. */
const PING_BYTES = 777;
/** Number of packets around each wrap of the low half. */
const AROUND = 4;

/**
 * Lets the manager's SA for its neighbour on `vault` pass the numbers 2³² and 2³³, while the agent stands still. That ends the pair,
 * so the network then gets a new key.
 *
 * @param meanwhile runs before the agent goes on
 */
export async function tryNonces(
  { vault: { first, near }, world }: Scene,
  meanwhile = async () => {},
) {
  const { manager } = world;
  const place = [manager.lab.netns, manager.address] as const;
  const filter = `esp and dst ${near.host.address} and greater ${PING_BYTES} and less ${
    PING_BYTES + 200
  }`;
  const wire = await Capture.start({ host: manager.lab, device: "eth0", direction: "out", filter });
  const packets = () => parsePcap(wire.bytes()).map((frame) => Buffer.from(frame).subarray(ESP_AT));
  const send = async (count: number) => {
    const total = packets().length + count;
    await first.tries(`ping -n -q -c ${count} -i 0.01 -W 0.1 -s ${PING_BYTES} ${near.ip}`);
    await waitFor("the packets", () => packets().length === total);
  };
  const pid = manager.agentPid();
  await manager.sh(`kill -STOP ${pid}`);
  let spi, hasHardLimit;
  try {
    await send(1);
    spi = packets()[0].readUint32BE();
    const { lifetimes } = outboundSas(...place).find((sa) => sa.spi === spi);
    hasHardLimit = lifetimes.hardPackets !== null;
    for (const wrap of [2n ** 32n, 2n ** 33n]) {
      setSent(...place, { sequence: wrap - BigInt(AROUND) + 1n }, spi);
      await send(AROUND);
    }
    await meanwhile();
  } finally {
    await manager.sh(`kill -CONT ${pid}`);
  }
  await wire.end();
  const sent = packets();
  assert.equal(sent.filter((one) => one.readUint32BE(4) === 2 ** 32 - 1).length, 2, "both wraps");
  const repeats = new Set(sent.map((one) => one.readBigUint64BE(8))).size < sent.length;
  console.log(`the SA ${repeats ? "repeats a" : "repeats no"} nonce; hard limit: ${hasHardLimit}`);

  await manager.socket.post("/v1/networks/vault/rotate", undefined);
  await waitFor("the SA to go", () => outboundSas(...place).every((sa) => sa.spi !== spi));
  await waitFor("the pair", () => first.reaches(near.ip));
  return { repeats, hasHardLimit };
}
