// needs: root netns vxlan
import assert from "node:assert/strict";
import { forgedUdp } from "../lab/traffic/forged_frame.ts";
import { FrameSocket } from "../lab/traffic/sockets.ts";
import { attempt, type Lab, overlayTest, SHOP, startShop, until } from "./overlay/overlay_lab.ts";

/** A workload of {@linkcode SHOP}. */
interface End {
  readonly name: string;
  readonly mac: string;
  readonly ip: string;
}

const end = (name: string, number: number): End => ({
  name,
  mac: `02:00:0a:40:00:0${number}`,
  ip: `10.64.0.${number}`,
});
const WEB = end("web", 2);
const CART = end("cart", 3);
const STORE = end("store", 4);
/** The bridge of a sandbox. */
const BRIDGE = end("bridge0", 1);
const FRAMES = 5;

/** A UDP packet, from the MAC address of one workload and the IP address of the same or a different one. */
function udp(to: End, mac: End, ip: End = mac): Uint8Array<ArrayBuffer> {
  return forgedUdp(
    { fromMac: mac.mac, toMac: to.mac, fromIp: ip.ip, toIp: to.ip, fromPort: 1000, toPort: 2000 },
    new Uint8Array(4),
  );
}

const bytesOf = (mac: string) => mac.split(":").map((pair) => Number.parseInt(pair, 16));

/** An unrequested ARP reply: `ip` is at `mac` (RFC 826). */
function arpReply(to: End, from: End, { mac, ip }: End): Uint8Array<ArrayBuffer> {
  const address = (text: string) => text.split(".").map(Number);
  return Uint8Array.from([
    ...[...bytesOf(to.mac), ...bytesOf(from.mac), 0x08, 0x06],
    ...[0, 1, 0x08, 0, 6, 4, 0, 2],
    ...[...bytesOf(mac), ...address(ip), ...bytesOf(to.mac), ...address(to.ip)],
  ]);
}

/** The same frame with a different EtherType, or with a VLAN tag. */
function typed(frame: Uint8Array<ArrayBuffer>, etherType: number): Uint8Array<ArrayBuffer> {
  const changed = frame.slice();
  new DataView(changed.buffer).setUint16(12, etherType);
  return changed;
}
function tagged(frame: Uint8Array<ArrayBuffer>): Uint8Array<ArrayBuffer> {
  return Uint8Array.from([...frame.subarray(0, 12), 0x81, 0, 0, 0, ...frame.subarray(12)]);
}

/** Has `WEB` send a frame some times. Returns how many of them `to` has received, which should be `expected`. */
async function delivered(
  lab: Lab,
  to: End,
  frame: Uint8Array<ArrayBuffer>,
  expected: number,
): Promise<number> {
  const received = async () =>
    Number(await lab.in(lab.workload(to.name), "cat /sys/class/net/eth0/statistics/rx_packets"));
  const before = await received();
  using socket = FrameSocket.open(lab.path(WEB.name), "eth0");
  for (let sent = 0; sent < FRAMES; sent++) socket.send(frame);
  // Everything that was sent before an honest packet arrives before it.
  socket.send(udp(to, WEB));
  await until("an honest packet arrives", async () => await received() > before + expected);
  return await received() - before - 1;
}

overlayTest("a workload can send only with its own addresses", 2, async (lab) => {
  await startShop(lab);
  for (const to of [CART, STORE]) {
    const other = to === CART ? STORE : CART;
    // The receiver answers with an ICMP error, and must not need an ARP request for that.
    const known = `${WEB.ip} lladdr ${WEB.mac} dev eth0 nud permanent`;
    await lab.in(lab.workload(to.name), `ip neigh replace ${known}`);
    const frames = {
      "its own address": [FRAMES, udp(to, WEB)],
      "a different MAC address": [0, udp(to, other, WEB)],
      "a different IP address": [0, udp(to, WEB, other)],
      "both of a neighbour": [0, udp(to, other)],
      "the IP address of the bridge": [0, udp(to, WEB, BRIDGE)],
      // VXLAN devices answer ARP themselves, and forward none of it.
      "an ARP reply of its own": [to === CART ? FRAMES : 0, arpReply(to, WEB, WEB)],
      "an ARP reply for a neighbour": [0, arpReply(to, WEB, { ...other, mac: WEB.mac })],
      "an ARP reply in a neighbour's name": [0, arpReply(to, WEB, other)],
      "an ARP reply for the bridge": [0, arpReply(to, WEB, { ...BRIDGE, mac: WEB.mac })],
      "IPv6, as router advertisements are": [0, typed(udp(to, WEB), 0x86dd)],
      "an EtherType for experiments": [0, typed(udp(to, WEB), 0x88b5)],
      "a VLAN tag of 0": [0, tagged(udp(to, WEB))],
    } as const;
    for (const [what, [expected, frame]] of Object.entries(frames)) {
      assert.equal(await delivered(lab, to, frame, expected), expected, `${what}, to ${to.name}`);
    }
  }
});

overlayTest("port security is adopted, and restored at once after a change", 2, async (lab) => {
  await startShop(lab);
  const sandbox = lab.sandbox(1, "shop");
  // A table that was replaced is listed last.
  const tables = async () =>
    (await lab.in(sandbox, "nft list ruleset")).split(/^(?=table)/m).toSorted().join("");
  const before = await tables();
  await lab.reconciler(1).close();
  const successor = lab.start(1);
  successor.setDesired(lab.desired(1, [SHOP]));
  await successor.settled();
  assert.deepEqual(await successor.plan(), []);
  const port = before.match(/table netdev (\w+)/)?.[1];
  const changes = [
    "nft flush ruleset",
    `nft flush chain netdev ${port} ingress`,
    `nft insert rule netdev ${port} ingress accept`,
  ];
  for (const change of changes) {
    await lab.in(sandbox, change);
    await until(`"${change}" is undone`, async () => await tables() === before);
  }
});

overlayTest("a workload reaches the address of its bridge", 2, async (lab) => {
  await startShop(lab);
  // It answers no ping. But a closed port refuses a connection, and an address that is not reached does not.
  const connect = `timeout 5 bash -c "exec 3<>/dev/tcp/${BRIDGE.ip}/1"`;
  const { output } = await attempt(`ip netns exec ${lab.workload("web")} ${connect}`);
  assert.match(output, /Connection refused/);
});
