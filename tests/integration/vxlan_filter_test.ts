// needs: root netns vxlan
import assert from "node:assert/strict";
import { FORGED_PORT, forgedVxlan } from "../lab/traffic/forged_frame.ts";
import { UdpSocket } from "../lab/traffic/sockets.ts";
import {
  attempt,
  type Lab,
  type LabNetwork,
  overlayTest,
  run,
  SHOP,
  startShop,
  until,
} from "./overlay/overlay_lab.ts";

const SHOTS = 5;
const VNIS = { shop: 4096, bank: 4097 } as const;

/** A second network. One of its hosts is on {@linkcode SHOP}, too. */
const BANK: LabNetwork = {
  name: "bank",
  vni: VNIS.bank,
  endpoints: [
    { host: 1, number: 9, workload: "safe" },
    { host: 3, number: 8, workload: "till" },
  ],
};

/**
 * Sends VXLAN packets to a workload on the first host. Returns how many of them come through, which should be
 * `expected`.
 */
function delivered(
  lab: Lab,
  fromHost: number,
  network: keyof typeof VNIS,
  expected: number,
): number {
  using web = UdpSocket.open(lab.path("web"), { ip: "10.64.0.2", port: FORGED_PORT });
  using safe = UdpSocket.open(lab.path("safe"), { ip: "10.64.1.9", port: FORGED_PORT });
  const payload = forgedVxlan({
    vni: VNIS[network],
    ...(network === "shop"
      ? {
        toMac: "02:00:0a:40:00:02",
        toIp: "10.64.0.2",
        fromMac: "02:00:0a:40:00:04",
        fromIp: "10.64.0.4",
      }
      : {
        toMac: "02:00:0a:40:01:09",
        toIp: "10.64.1.9",
        fromMac: "02:00:0a:40:01:08",
        fromIp: "10.64.1.8",
      }),
  });
  using socket = UdpSocket.open(`/run/netns/${lab.host(fromHost)}`);
  for (let shot = 0; shot < SHOTS; shot++) socket.send(payload, "192.0.2.1", 19_999);
  return network === "shop"
    ? web.count(expected) + safe.count()
    : safe.count(expected) + web.count();
}

overlayTest("a plain network accepts packets only from its own members", 3, async (lab) => {
  for (const workload of ["safe", "till"]) await lab.addWorkload(workload);
  await startShop(lab);
  await lab.apply([1, 2, 3], [SHOP, BANK]);
  for (
    const [host, network, expected, sender] of [
      [2, "shop", SHOTS, "a member"],
      [3, "bank", SHOTS, "a member of the other network"],
      [3, "shop", 0, "a host of a different network"],
      [2, "bank", 0, "the same the other way round"],
    ] as const
  ) assert.equal(delivered(lab, host, network, expected), expected, sender);
  const host = lab.host(1);
  // The tables come back in any order.
  const table = async () =>
    (await lab.in(host, "nft --stateless list ruleset")).split(/^(?=table )/m).sort().join("");
  const right = await table();
  assert.deepEqual(await lab.reconciler(1).plan(), []);
  // Users save the whole ruleset and load it at the next boot. Our tables must not prevent that.
  await lab.in(
    host,
    "sh -c 'nft list ruleset >/run/saved && nft flush ruleset && nft -f /run/saved'",
  );
  assert.deepEqual(await lab.reconciler(1).plan(), []);
  await lab.in(host, "nft flush ruleset");
  await until("the table is repaired", async () => await table() === right);
  await lab.apply([1], [BANK]);
  assert.doesNotMatch(await table(), / 0x1000\b/);
  await lab.apply([1], []);
  assert.equal(await table(), "");
  await run("rm /run/saved");
});

for (const table of ["inet agent_vxlan", "ip agent_gateway"]) {
  overlayTest(`no workload is attached while the kernel refuses ${table}`, 1, async (lab) => {
    // The kernel lets no other program change a table that has an owner.
    const owner = new Deno.Command("ip", {
      args: ["netns", "exec", lab.host(1), "nft", "--interactive"],
      stdin: "piped",
      stdout: "null",
    }).spawn();
    const input = owner.stdin.getWriter();
    await input.write(new TextEncoder().encode(`add table ${table} { flags owner; }\n`));
    const isTaken = async () => (await lab.in(lab.host(1), "nft list tables")).includes(table);
    await until("the table is taken", isTaken);
    await lab.addWorkload("web");
    const endpoints = [{ host: 1, number: 2, workload: "web", isContainer: true }];
    const reconciler = lab.reconciler(1);
    reconciler.setDesired(lab.desired(1, [{ name: "shop", endpoints }]));
    const { attached, problems } = await reconciler.settled();
    await input.close();
    await owner.status;
    assert.deepEqual(attached, []);
    const refusal = problems.find(({ endpointId }) => endpointId !== null);
    assert.match(refusal?.message ?? "", /rejected the filter .*EPERM/);
    await until("it is attached", () => Promise.resolve(reconciler.result.attached.length === 1));
  });
}

overlayTest(
  "packets of a plain network take no room in conntrack, unless the host's firewall needs that",
  2,
  async (lab) => {
    const host = lab.host(1);
    const firewall = (rule: string) =>
      lab.in(
        host,
        `nft 'table inet office; flush table inet office; table inet office {
      chain input { type filter hook input priority 0; policy drop; ct state invalid drop; ${rule}; }
    }'`,
      );
    const flows = async () =>
      (await lab.in(host, "cat /proc/net/nf_conntrack")).match(/dport=19999/g) ?? [];
    await firewall("udp dport 19999 accept; icmp type destination-unreachable counter accept");
    await startShop(lab);
    assert.ok(await lab.reaches("web", "10.64.0.4"));
    assert.deepEqual(await flows(), []);
    // An error about such a packet is not invalid: it may teach the path's MTU.
    await lab.in(
      lab.host(2),
      "nft 'table ip office { chain input { type filter hook input priority -1; udp dport 19999 reject; }; }'",
    );
    await attempt(`ip netns exec ${lab.workload("web")} ping -c 1 -W 0.1 10.64.0.4`);
    await until(
      "the error",
      async () =>
        /unreachable counter packets [1-9]/.test(await lab.in(host, "nft list table inet office")),
    );
    await lab.in(lab.host(2), "nft delete table ip office");

    await firewall("udp dport 19999 ct state new accept");
    await until("the network works again", () => lab.reaches("web", "10.64.0.4"));
    assert.notDeepEqual(await flows(), []);
    await lab.reconciler(1).close();
    const successor = lab.start(1);
    await lab.apply([1], [SHOP]);
    assert.notEqual(successor.stats.lastNoopMs, null, "a restarted agent does not try it again");
  },
);
