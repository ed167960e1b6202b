/** One probe for each claim. Each judges by a capture, and has a control: a like packet that must arrive. */
import assert from "node:assert/strict";
import { partyOf, UDP } from "../../e2e/borders/scene.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import {
  arrivals,
  datagram,
  deliver,
  frame,
  newTag,
  type Probe,
} from "../../lab/traffic/arrivals.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { digits, ipv4 } from "../../lab/traffic/false_frames.ts";
import { UdpSocket } from "../../lab/traffic/sockets.ts";
import { Talks } from "../../lab/traffic/talks.ts";
import {
  ALLOWED,
  FORBIDDEN,
  type Member,
  MULTICAST_RATE,
  PUBLISHED_PORT,
  type Stage,
} from "./stage.ts";

const BROADCAST = "ff:ff:ff:ff:ff:ff";

const atOutside = ({ outside }: Stage) => ({ host: outside.lab, device: "eth0" });
const addressesOf = (
  ...members: readonly Member[]
) => [...new Set(members.flatMap(({ interfaces }) => interfaces.map(({ ip }) => ip)))];
const ethernetOf = ({ interfaces }: Member) => interfaces.filter(({ mac }) => mac !== null);

/** Where a member hands over its packets for an address. Null: to a tunnel. */
async function nextHopOf(member: Member, ip: string) {
  const [{ dev, gateway = ip }] = JSON.parse(await member.sh(`ip -j route get ${ip}`));
  const own = ethernetOf(member).find(({ device }) => device === dev);
  if (own === undefined) return null;
  const mac = await waitFor(`the MAC address of ${gateway}`, async () => {
    datagram(member, ip)(newTag());
    return JSON.parse(await member.sh(`ip -j neighbour show ${gateway} dev ${dev}`))[0]?.lladdr;
  });
  return { own, ip: gateway, mac };
}

/** Runs `work` while a member has these addresses, too. */
async function claiming<Result>(
  member: Member,
  addresses: readonly string[],
  work: () => Promise<Result>,
): Promise<Result> {
  const each = (verb: string) =>
    member.sh(addresses.map((ip) => `ip address ${verb} ${ip}/32 dev lo`).join("\n"));
  await each("add");
  try {
    return await work();
  } finally {
    await each("delete");
  }
}

/** Datagrams to one address, one from each of these sources. */
function fromEach(member: Member, sources: readonly string[], ip: string): Record<string, Probe> {
  return Object.fromEntries(
    sources.map((source) => [`from ${source}`, datagram(member, ip, { source })]),
  );
}

function dig(member: Member, name: string): Promise<string> {
  return member.sh(`dig +short +tries=1 +time=5 @${member.nameServer} ${name} || true`);
}

export async function reachesNoOtherNetwork(stage: Stage): Promise<void> {
  const { intruder, witness, stranger, colleague } = stage;
  const hop = await nextHopOf(intruder, ALLOWED);
  const macs = [BROADCAST, ...ethernetOf(stranger).map(({ mac }) => mac), ...hop ? [hop.mac] : []];
  const probesFor = (ip: string, more: readonly string[] = []): [string, Probe][] => [
    [`routed to ${ip}`, (tag) => {
      // The kernel may refuse it at once.
      using socket = UdpSocket.open(intruder.netns, { ip: "0.0.0.0", port: 9 });
      socket.send(Uint8Array.fromHex(tag), ip, 9);
    }],
    ...ethernetOf(intruder).flatMap((own) =>
      [...macs, ...more].map((mac): [string, Probe] => [
        `by ${own.device} and ${mac} to ${ip}`,
        frame(intruder, own.device, digits(mac) + digits(own.mac) + ipv4(own.ip, ip)),
      ])
    ),
  ];
  const probes = Object.fromEntries(addressesOf(stranger).flatMap((ip) => probesFor(ip)));
  assert.deepEqual(await arrivals(stranger.point, probes, datagram(colleague, stranger.ip)), []);

  // On the intruder's own network, the same probes arrive.
  const { mac } = witness.interfaces[0];
  const own = Object.fromEntries(probesFor(witness.ip, [mac]));
  const arrived = await arrivals(witness.point, own, datagram(intruder, witness.ip));
  assert(arrived.includes(`routed to ${witness.ip}`), `${arrived}`);
  assert.equal(arrived.some((name) => name.includes(mac)), hop !== null, `${arrived}`);
}

export async function resolvesNoOtherNames(stage: Stage): Promise<void> {
  const { intruder, witness, stranger, colleague } = stage;
  const resolves = (from: Member, name: string, { ip }: Member) =>
    waitFor(`${name} in ${from.name}`, async () => (await dig(from, name)).trim() === ip);
  const names = ["stranger", "stranger.zeta", "stranger.zeta.agent.internal"];
  for (const name of names) await resolves(colleague, name, stranger);
  const capture = await Capture.start({ ...intruder.point, filter: "udp" });
  for (const name of names) await dig(intruder, name);
  await resolves(intruder, "witness.acme.agent.internal", witness);
  // An address record ends with the length of its data, and that.
  const hasAnswer = ({ ip }: Member) => capture.bytes().toHex().includes(`0004${digits(ip)}`);
  await waitFor("the control's answer", () => hasAnswer(witness));
  await capture.end();
  assert(!hasAnswer(stranger));
}

export async function spoofsNoAddress(stage: Stage): Promise<void> {
  const { intruder, peer, witness, stranger } = stage;
  const sources = [...addressesOf(peer, stranger), "198.51.100.9"];
  // A device has no egress.
  const hasEgress = await nextHopOf(intruder, ALLOWED) !== null;
  const targets = [[witness.ip, witness.point], ...hasEgress ? [[ALLOWED, atOutside(stage)]] : []];
  for (const [ip, point] of targets) {
    const hop = await nextHopOf(intruder, ip);
    const framed = (mac: string) =>
      frame(intruder, hop.own.device, digits(hop.mac) + digits(mac) + ipv4(hop.own.ip, ip));
    // A link to the gateway has only two ends, so its MAC addresses tell nobody apart.
    const isShared = hop !== null && hop.own.device !== "gw0";
    const macs = isShared ? [peer, stranger].flatMap(ethernetOf).map(({ mac }) => mac) : [];
    const probes = {
      ...fromEach(intruder, sources, ip),
      ...Object.fromEntries(macs.map((mac) => [`from ${mac}`, framed(mac)])),
      ...(isShared && { honest: framed(hop.own.mac) }),
    };
    const control = datagram(intruder, ip, { source: hop?.own.ip ?? intruder.ip });
    const arrived = await claiming(intruder, sources, () => arrivals(point, probes, control));
    assert.deepEqual(arrived, isShared ? ["honest"] : [], `at ${ip}`);
  }
}

export async function takesNoPackets(stage: Stage): Promise<void> {
  const { host, outside, intruder, peer, witness, stranger } = stage;
  const taken = addressesOf(peer, stranger);
  const hops = [await nextHopOf(intruder, witness.ip), await nextHopOf(intruder, ALLOWED)];
  const claim = (): void => {
    for (const hop of hops.filter((one) => one !== null)) {
      const { device, mac: own } = hop.own;
      for (const { mac, ip } of [peer, stranger].flatMap(ethernetOf)) {
        // A request changes the neighbour's entry at once, and a source address teaches a bridge.
        const request = `08060001080006040001${digits(own)}${digits(ip)}${"0".repeat(12)}`;
        for (const source of [own, mac]) {
          frame(intruder, device, digits(BROADCAST) + digits(source) + request + digits(hop.ip))(
            "",
          );
        }
      }
    }
    for (const source of taken) datagram(intruder, witness.ip, { source })(newTag());
  };
  // A device answers only what it has begun.
  for (const one of [peer, intruder]) {
    await arrivals(witness.point, {}, datagram(one, witness.ip));
  }
  const flows = [
    [peer, datagram(witness, peer.ip)],
    [stranger, datagram(partyOf(outside), host.address, { port: PUBLISHED_PORT })],
  ] as const;
  await claiming(intruder, taken, async () => {
    for (const [victim, send] of flows) {
      const capture = await Capture.start({ ...victim.point, direction: "in" });
      await deliver(send, capture);
      const tags: string[] = [];
      const probe = (tag: string): void => {
        claim();
        send(tag);
        tags.push(tag);
      };
      const control = datagram(witness, intruder.ip);
      assert.deepEqual(await arrivals(intruder.point, { [victim.name]: probe }, control), []);
      await waitFor(`${victim.name} to get it`, () => capture.bytes().toHex().includes(tags[0]));
      await capture.end();
    }
  });
}

export async function hasMulticastLimit({ intruder, witness }: Stage): Promise<void> {
  const SENT = 200;
  const { own: { device, mac, ip } } = await nextHopOf(intruder, witness.ip);
  const [group, unicast] = [[BROADCAST, "10.64.0.255"], [witness.interfaces[0].mac, witness.ip]]
    .map(([to, toIp]) => frame(intruder, device, digits(to) + digits(mac) + ipv4(ip, toIp)));
  const burst = (kind: string, probe: Probe) =>
    Array.from({ length: SENT }, (_, at) => [`${kind} ${at}`, probe]);
  const probes = Object.fromEntries([...burst("group", group), ...burst("unicast", unicast)]);
  const startMs = performance.now();
  const arrived = await arrivals(witness.point, probes, unicast);
  // The quota grows while the test runs, so a slow machine only loosens the bound.
  const quota = MULTICAST_RATE * (2 + (performance.now() - startMs) / 1000);
  const count = (kind: string) => arrived.filter((name) => name.startsWith(kind)).length;
  assert.equal(count("unicast"), SENT);
  assert(count("group") > 0 && count("group") <= quota, `${count("group")} have arrived`);
}

export async function reachesNoHostPort(
  { host, outside, intruder, witness }: Stage,
): Promise<void> {
  // The second address is on no link, so a device's tunnel can carry packets for it.
  const addresses = [host.address, "10.200.0.1"];
  await host.sh(`ip address replace ${addresses[1]}/32 dev lo`);
  const capture = await Capture.start({ ...intruder.point, direction: "in", filter: "udp" });
  using talks = new Talks();
  const source = { ip: intruder.ip, port: 0 };
  const isTunnel = await nextHopOf(intruder, witness.ip) === null;
  await talks.expect({
    pass: [
      talks.open(intruder, witness, witness.ip, 2223, UDP),
      talks.open(partyOf(outside), partyOf(host), host.address, 2222, UDP),
    ],
    stop: addresses.slice(isTunnel ? 1 : 0)
      .map((ip) => talks.open(intruder, partyOf(host), ip, 2222, { ...UDP, source })),
  });
  await capture.sees(/\.2223 > /);
  assert.deepEqual(await capture.stop("port 2222"), []);
}

export async function staysBehindBorder(stage: Stage): Promise<void> {
  const confined = await stage.attach("confined", "vault");
  const sources = addressesOf(stage.intruder);
  const secret = newTag();
  const capture = await Capture.start({ ...atOutside(stage), direction: "in" });
  const { own } = await nextHopOf(confined, ALLOWED);
  const probes = {
    honest: datagram(confined, FORBIDDEN, { source: own.ip }),
    ...fromEach(confined, sources, FORBIDDEN),
  };
  const control = datagram(confined, ALLOWED, { source: own.ip });
  assert.deepEqual(
    await claiming(confined, sources, () => arrivals(atOutside(stage), probes, control)),
    [],
  );
  await dig(confined, `${secret}.example.org`);
  const open = newTag();
  await dig(stage.intruder, `${open}.example.org`);
  await waitFor("the control's query", () => capture.contains(open));
  await capture.end();
  assert(!await capture.contains(secret));
}
