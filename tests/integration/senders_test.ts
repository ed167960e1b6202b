// needs: root netns vxlan nft
import assert from "node:assert/strict";
import { buildDesired } from "../../src/kernel/mod.ts";
import { FORGED_PORT, forgedVxlan } from "../lab/traffic/forged_frame.ts";
import { UdpSocket } from "../lab/traffic/sockets.ts";
import { nftChanges } from "./overlay/nft_changes.ts";
import { overlayTest, run, until } from "./overlay/overlay_lab.ts";

const SHOP = {
  name: "shop",
  subnet6: "fd00:1::/64",
  endpoints: [
    { host: 1, number: 2, workload: "web" },
    { host: 2, number: 4 },
    { host: 3, number: 5 },
  ],
  routes: [{ prefix: "192.168.7.0/24", via: 4 }, { prefix: "172.20.0.1/32", via: 5 }],
};

/** Sends one datagram from each source, and returns those that the workload gets. */
async function taken(lab, from: number, sources: readonly string[], to = "192.0.2.1") {
  using web = UdpSocket.open(lab.path("web"), { ip: "10.64.0.2", port: FORGED_PORT });
  const frame = { vni: 4096, toMac: "02:00:0a:40:00:02", fromMac: "02:00:0a:40:00:04" };
  const send = (fromIp: string) => {
    const digits = forgedVxlan({ ...frame, toIp: "10.64.0.2", fromIp }).toHex().toUpperCase();
    return `basenc -d --base16 <<<${digits} >/dev/udp/${to}/19999`;
  };
  const came: string[] = [];
  for (const source of sources) {
    // A free address passes, and shows that the one before it has been judged.
    await lab.in(lab.host(from), `bash -c '${send(source)}; ${send("10.64.0.250")}'`);
    const count = web.count(1);
    assert(count > 0, "the free address passes");
    if (count === 2) came.push(source);
  }
  return came;
}

const SOURCES = ["10.64.0.1", "10.64.0.4", "10.64.0.5", "192.168.7.9", "172.20.0.1", "172.20.0.2"];
const refused = async (lab) =>
  (await lab.in(lab.host(1), "nft list set inet agent_vxlan refused")).match(
    /\S+ \. \w+ counter packets \d+/g,
  )
    ?.sort();

overlayTest("one more endpoint changes only its own elements, and no count", 3, async (lab) => {
  await lab.addWorkload("web");
  await lab.apply([1], [SHOP]);
  assert.deepEqual(await taken(lab, 2, SOURCES), ["10.64.0.4", "192.168.7.9"]);
  assert.deepEqual(await taken(lab, 3, SOURCES), ["10.64.0.5", "172.20.0.1"]);
  assert.deepEqual(await taken(lab, 2, ["10.64.0.6"]), ["10.64.0.6"], "nobody has it yet");

  const endpoints = [...SHOP.endpoints, { host: 3, number: 6 }];
  const changes = await nftChanges(lab.host(1), () => lab.apply([1], [{ ...SHOP, endpoints }]));
  assert.deepEqual(
    changes.map((line) => /^add element inet agent_vxlan (\w+) .*0*6 \}$/.exec(line)?.[1] ?? line),
    ["senders4", "senders6", "senders6", "owned4", "owned6", "owned6"],
  );
  assert.deepEqual(await taken(lab, 2, ["10.64.0.6"]), []);

  // A prefix of a new length needs a new rule.
  const routes = [...SHOP.routes, { prefix: "172.21.0.0/16", via: 4 }];
  await lab.apply([1], [{ ...SHOP, endpoints, routes }]);
  assert.deepEqual(await taken(lab, 2, ["172.21.3.4"]), ["172.21.3.4"]);
  assert.deepEqual(await refused(lab), [
    "192.0.2.2 . 0x1000 counter packets 5",
    "192.0.2.3 . 0x1000 counter packets 4",
  ]);
});

overlayTest("a saved ruleset with the check of senders loads, and holds", 3, async (lab) => {
  await lab.addWorkload("web");
  await lab.apply([1], [SHOP]);
  assert.deepEqual(await taken(lab, 2, ["10.64.0.5"]), []);
  assert.deepEqual(await lab.reconciler(1).plan(), []);
  await lab.reconciler(1).close();
  await run(`ip netns exec ${lab.host(1)} sh -c 'saved=$(nft list ruleset) && nft flush ruleset &&
    echo "$saved" | nft -f -'`);
  assert.deepEqual(await taken(lab, 2, SOURCES), ["10.64.0.4", "192.168.7.9"]);
});

overlayTest("refused frames are not taken for the drops of a firewall", 3, async (lab) => {
  await lab.addWorkload("web");
  await lab.apply([1], [SHOP]);
  const frame = { vni: 4096, toMac: "02:00:0a:40:00:02", fromMac: "02:00:0a:40:00:04" };
  using socket = UdpSocket.open(`/run/netns/${lab.host(2)}`);
  const readings = new Set<number>();
  await until("two readings of the counts, which are some polls apart", () => {
    socket.send(
      forgedVxlan({ ...frame, toIp: "10.64.0.2", fromIp: "10.64.0.5" }),
      "192.0.2.1",
      19_999,
    );
    for (const { frames } of lab.reconciler(1).refusedFrames) readings.add(frames);
    return Promise.resolve(readings.size === 2);
  });
  assert.match(await lab.in(lab.host(1), "nft list table inet agent_vxlan"), /chain untrack_in/);
});

overlayTest("senders are checked on an underlay of IPv6", 3, async (lab) => {
  await lab.addWorkload("web");
  for (const host of [1, 2]) {
    await lab.in(lab.host(host), `ip address add 2001:db8::${host}/64 dev under0 nodad`);
  }
  const [projection, endpoints] = lab.inputs(1, [SHOP]);
  const byIpv6 = JSON.parse(JSON.stringify(projection).replaceAll("192.0.2.", "2001:db8::"));
  lab.reconciler(1).setDesired(buildDesired(byIpv6, endpoints));
  assert.deepEqual((await lab.reconciler(1).settled()).problems, []);
  await lab.in(lab.host(2), "ping -c 1 -W 10 2001:db8::1");
  assert.deepEqual(await taken(lab, 2, SOURCES, "2001:db8::1"), ["10.64.0.4", "192.168.7.9"]);
  assert.deepEqual(await refused(lab), ["2001:db8::2 . 0x1000 counter packets 4"]);
});
