import { assert, IpAddress, type MacText, messageOf, SecretBytes } from "../../base/mod.ts";
import { encodeSpi, SA_KEY_BYTES } from "../../lib/esp/mod.ts";
import {
  addAddress,
  Connection,
  createLink,
  getSa,
  replaceNeighbour,
  type Request,
  setLink,
  throwIfRefused,
} from "../../lib/netlink/mod.ts";
import type { Host, Namespace } from "../access/mod.ts";
import { blocksOf, type SaToMake } from "./operation.ts";
import { saRequest, xfrmRequest } from "./requests.ts";

const SLOT = 0;
const PORT = 20_000;
/** Far above the indexes of links that the kernel itself adds to a new namespace. */
const UNDERLAY_INDEX = 0x41474e54;
const VXLAN_INDEX = UNDERLAY_INDEX + 1;

/**
 * Maximum number of looks at the SA's packet counter. The packet arrives before the first look, except with
 * asynchronous ciphers.
 */
const LOOKS = 200;

type ProbeEnd = { readonly address: IpAddress; readonly mac: MacText };

const ENDS: readonly [ProbeEnd, ProbeEnd] = [
  { address: IpAddress.parse("192.0.2.1"), mac: "02:00:00:00:00:01" },
  { address: IpAddress.parse("192.0.2.2"), mac: "02:00:00:00:00:02" },
];

/**
 * Tests whether the kernel can carry encrypted networks. It makes the exact SAs and policies in two temporary
 * namespaces, sends a packet through them, and removes everything again. `GuardSupport` tests whether the
 * kernel can also guard them.
 *
 * It takes a few ms, or a few hundred when modules have to be loaded, off the thread.
 *
 * @returns `ok`, or why it cannot and what to do about it
 */
export async function probeEncryption(host: Host): Promise<string> {
  const own = host.openHostNamespace();
  const { device, inode } = own.identity;
  own.close();
  // The names identify this host's namespace, so that agents that share a machine do not collide.
  const names = [1, 2].map((end) => `agentprobe-${device}-${inode}-${end}`);
  // A killed probe may have left these.
  for (const name of names) host.deleteNamed(name);
  const ends: End[] = [];
  try {
    const [one, two] = names.map((name) => {
      const end = new End(host, name);
      ends.push(end);
      return end;
    });
    assert(one !== undefined && two !== undefined, "there are two names");
    return await probe(host, [one, two]);
  } catch (error) {
    const reason = messageOf(error);
    return `this kernel cannot encrypt networks: ${reason}. Install its modules xfrm_user, esp4, gcm, ` +
      "ctr, ghash-generic and seqiv (on Ubuntu: the package linux-modules-extra of this kernel), or create networks " +
      "without encryption";
  } finally {
    for (const end of ends) end.close();
    for (const name of names) host.deleteNamed(name);
  }
}

/** One of two hosts. */
class End {
  readonly namespace: Namespace;
  readonly route: Connection;
  readonly xfrm: Connection;

  constructor(host: Host, name: string) {
    this.namespace = host.createNamed(name, () => {});
    this.route = new Connection(host.openTransport(this.namespace));
    this.xfrm = new Connection(host.openXfrmTransport(this.namespace));
  }

  close(): void {
    this.route.close();
    this.xfrm.close();
    this.namespace.close();
  }
}

async function probe(host: Host, [one, two]: readonly [End, End]): Promise<string> {
  await joinUnderlay(one, two);
  for (const [place, end] of [one, two].entries()) {
    throwIfRefused(await end.xfrm.batchOffThread([...blockRequests(), ...pairRequests(place)]));
  }
  await addVxlan(two, 1);
  // The kernel itself sends the test packet: an ARP announcement of the address, when the device goes up.
  await addVxlan(one, 0, () => {
    host.writeSysctl(one.namespace, "net/ipv4/conf/vxlan0/arp_notify", "1");
  });
  for (let look = 0; look < LOOKS; look++) {
    if (two.xfrm.get(getSa(saFrom(0))).use.packets > 0n) return "ok";
  }
  throw new Error("a packet in ESP did not come through");
}

async function joinUnderlay(one: End, two: End): Promise<void> {
  const [left, right] = ENDS;
  const peer = {
    name: "under0",
    index: UNDERLAY_INDEX,
    address: right.mac,
    namespaceFd: two.namespace.fd,
  };
  throwIfRefused(
    await one.route.batchOffThread([
      createLink({
        name: "under0",
        index: UNDERLAY_INDEX,
        address: left.mac,
        kind: { kind: "veth", peer },
      }),
    ]),
  );
  for (const [place, end] of [one, two].entries()) {
    const [own, other] = place === 0 ? [left, right] : [right, left];
    const index = UNDERLAY_INDEX;
    throwIfRefused(
      await end.route.batchOffThread([
        setLink(index, { up: true }),
        addAddress({ index, address: own.address, prefixLength: 24 }),
        replaceNeighbour({ index, address: other.address, mac: other.mac, state: "permanent" }),
      ]),
    );
  }
}

/** A VXLAN device like those of encrypted networks, except that it floods. */
async function addVxlan({ route }: End, place: 0 | 1, beforeUp = () => {}): Promise<void> {
  const [own, other] = place === 0 ? ENDS : [ENDS[1], ENDS[0]];
  const index = VXLAN_INDEX;
  throwIfRefused(
    await route.batchOffThread([
      createLink({
        name: "vxlan0",
        index,
        mtuBytes: 1416,
        kind: {
          kind: "vxlan",
          vni: 4096,
          port: PORT,
          sourcePorts: { low: PORT, high: PORT + 1 },
          local: own.address,
          remote: other.address,
          learning: false,
          udpChecksum: false,
        },
      }),
      addAddress({ index, address: IpAddress.parse("198.51.100.1"), prefixLength: 24 }),
    ]),
  );
  beforeUp();
  throwIfRefused(await route.batchOffThread([setLink(index, { up: true })]));
}

function blockRequests(): readonly Request[] {
  return blocksOf(4, SLOT, PORT).map((block) => xfrmRequest({ kind: "set-block", block }));
}

/** SAs and policies of one end, for both ways. */
function pairRequests(place: number): readonly Request[] {
  return ([0, 1] as const).flatMap((sender) => {
    const sa = saFrom(sender);
    const { source, destination } = sa;
    const direction = sender === place ? "out" : "in";
    const spi = direction === "out" ? sa.spi : null;
    return [
      saRequest(sa, STAND_IN_KEY, "add"),
      xfrmRequest({
        kind: "set-policy",
        policy: { slot: SLOT, port: PORT, direction, source, destination, spi },
      }),
    ];
  });
}

function saFrom(sender: 0 | 1): SaToMake {
  const [source, destination] = sender === 0 ? ENDS : [ENDS[1], ENDS[0]];
  return {
    slot: SLOT,
    port: PORT,
    epoch: 1,
    peer: "",
    direction: "out",
    source: source.address,
    destination: destination.address,
    spi: encodeSpi({ epoch: 1, slot: SLOT, sender: sender + 1 }),
  };
}

/** It need not be secret: it only protects one ARP announcement between two temporary namespaces. */
const STAND_IN_KEY = new SecretBytes(new Uint8Array(SA_KEY_BYTES));
