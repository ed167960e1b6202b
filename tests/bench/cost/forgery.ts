/**
 * Shows why the agent does not use `esp4_offload`. With it, GRO joins packets after their decryption and before the check
 * of their SA. The joined packet has the SA of its first part, so the others pass unchecked.
 *
 * @module
 */
import assert from "node:assert/strict";
import { createCipheriv } from "node:crypto";
import type { Workload } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { type KeyedSa, readKeyedSas } from "../../lab/esp/key_ledger.ts";
import type { TestLab } from "../../lab/hosts.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { digits } from "../../lab/traffic/false_frames.ts";
import { FrameSocket } from "../../lab/traffic/sockets.ts";

const PROTOCOLS = { tcp: 6, udp: 17, esp: 50 } as const;
/** The UDP ports and the VXLAN header of a cluster's first network, around the length. */
const [PORTS, VXLAN] = ["4e204e20", "0800000000100000"];

const hex = (value: number, bytes = 2): string => value.toString(16).padStart(2 * bytes, "0");
const sizeOf = (text: string): number => text.length / 2;
const bytesOf = (text: string): string => new TextEncoder().encode(text).toHex();

function checksum(text: string): string {
  const sum = (text.match(/..../g) ?? []).reduce((all, word) => all + parseInt(word, 16), 0);
  return hex(0xffff - sum % 0xffff);
}

/** From the EtherType on. */
function ipv4(addresses: string, protocol: number, id: number, body: string): string {
  const header = (sum: string) =>
    `4500${hex(20 + sizeOf(body))}${hex(id)}400040${hex(protocol, 1)}${sum}${addresses}`;
  return `0800${header(checksum(header("0000")))}${body}`;
}

/** The frame of a flow's packet with this number. All have the same size. */
function inner(
  from: Workload,
  to: Workload,
  kind: "tcp" | "udp",
  number: number,
  text: string,
): string {
  const [addresses, data] = [digits(from.ip) + digits(to.ip), bytesOf(text)];
  const body = (sum: string) =>
    kind === "tcp"
      ? `7a690009${hex(sizeOf(data) * number, 4)}000000015010ffff${sum}0000${data}`
      : `7a690009${hex(8 + sizeOf(data))}${sum}${data}`;
  const sum = checksum(addresses + hex(PROTOCOLS[kind]) + hex(sizeOf(body("0000"))) + body("0000"));
  return digits(to.mac) + digits(from.mac) + ipv4(addresses, PROTOCOLS[kind], number, body(sum));
}

/** RFC 4106, with a sequence number of 64 bits. */
function sealed({ key, spi, sequence }: KeyedSa, ahead: number, frame: string): string {
  const datagram = `${PORTS}${hex(16 + sizeOf(frame))}0000${VXLAN}${frame}`;
  const padding = (6 - sizeOf(datagram) % 4) % 4;
  const number = hex(Number(sequence) + ahead, 8);
  const { fromHex } = Uint8Array;
  const cipher = createCipheriv(
    "aes-256-gcm",
    fromHex(key.slice(0, 64)),
    fromHex(key.slice(64) + number),
  );
  cipher.setAAD(fromHex(hex(spi, 4) + number));
  const trailer = "010203".slice(0, 2 * padding) + hex(padding, 1) + hex(PROTOCOLS.udp, 1);
  const text = cipher.update(fromHex(datagram + trailer)).toHex() + cipher.final().toHex();
  return hex(spi, 4) + number.slice(8) + number + text + cipher.getAuthTag().toHex();
}

/**
 * Puts two packets of one flow on the receiver's cable, both with the addresses of the sender's host. The first has the
 * key of that host. The second has the key of the forger's, which is a member, too.
 *
 * @returns whether tcpdump sees the second one in the receiving workload
 */
export async function forgeryArrives(
  lab: TestLab,
  [sender, receiver, forger]: readonly Workload[],
  kind: "tcp" | "udp",
): Promise<boolean> {
  const { host } = receiver;
  const mac = digits((await host.sh("cat /sys/class/net/eth0/address")).trim());
  const capture = await Capture.start({
    host: host.lab,
    netns: receiver.name,
    device: "eth0",
    direction: "in",
  });
  const sas = readKeyedSas(host.lab.netns);
  const texts = [[sender, "GENUINE!"], [forger, "FORGERY!"], [sender, "THE END."]] as const;
  const frames = texts.map(([owner, text], number) => {
    const sa = sas.find(({ from }) => from === owner.host.address) ?? assert.fail("no SA");
    const packet = sealed(sa, 1 + number, inner(sender, receiver, kind, number, text));
    const addresses = digits(sender.host.address) + digits(host.address);
    return Uint8Array.fromHex(
      `${mac}020000000001${ipv4(addresses, PROTOCOLS.esp, number, packet)}`,
    );
  });
  using cable = FrameSocket.open(lab.underlay.netns, host.lab.port);
  for (const frame of frames) cable.send(frame);
  const sees = (text: string): boolean => capture.bytes().toHex().includes(bytesOf(text));
  await waitFor("the last packet", () => sees("THE END."));
  await capture.end();
  // The sender's next packets have the numbers that were taken here.
  await sender.tries(`ping -c 4 -i 0.01 -W 0.1 ${receiver.ip}`);
  return sees("FORGERY!");
}
