// needs: root vxlan nft
import assert from "node:assert/strict";
import { Cidr } from "../../src/base/mod.ts";
import { hostRoutes } from "../../src/kernel/mod.ts";
import type { Projection } from "../../src/model/mod.ts";
import { attempt, type Lab, overlayTest, run, until } from "./overlay/overlay_lab.ts";

/** Host 2 has no agent here: it is the router of host 1, which has no workload. */
const ROUTER = "192.0.2.2";

const SUBNETS = ["10.64.0.0/23", "10.64.2.0/24", "172.30.0.0/28"];
const INSIDE = ["10.64.0.0", "10.64.1.7", "10.64.2.255", "172.30.0.15"];
const BESIDE = ["10.63.255.255", "10.64.3.0", "10.80.1.5", "172.30.0.16"];

async function close(lab: Lab, more: Partial<Projection> = {}): Promise<void> {
  const reconciler = lab.reconciler(1);
  reconciler.setDesired(lab.desired(1, [], { subnets: SUBNETS, ...more }));
  assert.deepEqual((await reconciler.settled()).problems, []);
}

function guardTest(
  name: string,
  test: (lab: Lab, sh: (script: string) => Promise<string>) => Promise<void>,
): void {
  overlayTest(name, 2, async (lab) => {
    const sh = (script: string) => lab.in(lab.host(1), `sh -ec '${script}'`);
    await sh(`ip route add default via ${ROUTER}; ping -c 1 -W 10 ${ROUTER}`);
    await close(lab);
    await test(lab, sh);
  });
}

/** The host sends a datagram to each address. Returns those that a capture on its underlay shows. */
async function onWire(lab: Lab, addresses = [...INSIDE, ...BESIDE]): Promise<readonly string[]> {
  const sends = [...addresses, ROUTER].map((address) => `echo x >/dev/udp/${address}/9`);
  const packets = await lab.capture(1, "udp", /> 192\.0\.2\.2\.9: /, async () => {
    await attempt(`ip netns exec ${lab.host(1)} bash -c '${sends.join("; ")}'`);
  });
  return addresses.filter((address) => packets.includes(`> ${address}.9: `));
}

const STATE = "ip route; nft list ruleset";

guardTest(
  "a host closes exactly the subnets, by routes and by rules alone, also without its agent",
  async (lab, sh) => {
    assert.deepEqual(await onWire(lab), BESIDE);
    assert.deepEqual(hostRoutes(lab.testHost(1), Cidr.parse("10.64.0.0/11")), []);
    assert.match(await sh("nft list ruleset"), /\{ 10.64.0.0-10.64.2.255,\s+172.30.0.0\/28 \}/);
    await lab.reconciler(1).close();
    // As a VPN client does it: the main table is not asked.
    await sh(`ip route add default via ${ROUTER} table 52; ip rule add lookup 52`);
    assert.deepEqual(await onWire(lab), BESIDE);
    await sh("nft flush ruleset");
    assert.deepEqual(await onWire(lab), [...INSIDE, ...BESIDE]);
    await sh("ip rule delete lookup 52");
    assert.deepEqual(await onWire(lab), BESIDE);
  },
);

guardTest(
  "the guard of subnets is repaired, follows the networks, and goes with the host",
  async (lab, sh) => {
    const right = await sh(STATE);
    for (
      const damage of [
        "ip route flush type unreachable",
        "nft flush ruleset",
        "nft flush set ip agent_subnets closed",
        "nft add element ip agent_subnets closed { 10.80.0.0/16 }",
      ]
    ) {
      await sh(damage);
      await until(`the repair of ${damage}`, async () => await sh(STATE) === right);
    }
    await lab.reconciler(1).close();
    await sh("{ echo flush ruleset; nft list ruleset; } | nft -f -");
    const successor = lab.start(1);
    await close(lab);
    assert.notEqual(successor.stats.lastNoopMs, null, "a restarted agent changes nothing");
    await close(lab, { subnets: ["10.64.1.0/24", "10.80.0.0/16"] });
    assert.deepEqual(await onWire(lab, ["10.64.0.7", "10.64.1.7", "10.80.1.5"]), ["10.64.0.7"]);
    await successor.close();
    assert.deepEqual(await lab.start(1).removeAll(), []);
    assert.doesNotMatch(await sh(STATE), /unreachable|agent/);
  },
);

guardTest(
  "members and the host's own routes stay reachable in a subnet, and a route is a fault",
  async (lab, sh) => {
    const faults = () =>
      lab.reconciler(1).result.faults.map(({ code, subject }) => `${code} ${subject}`);
    const hasFaults = (...wanted: string[]) =>
      until(
        `the faults ${wanted}`,
        async () => (await lab.reconciler(1).settled()) && `${faults()}` === `${wanted}`,
      );
    await sh(`ip route add 10.0.0.0/8 via ${ROUTER}`);
    await close(lab, { membersInSubnets: ["10.64.1.7"] });
    assert.deepEqual(await onWire(lab, [...INSIDE, "10.64.1.6"]), ["10.64.1.7"]);
    await close(lab);
    await sh(`ip route add 10.64.1.0/25 via ${ROUTER}`);
    await hasFaults("route-overlaps 10.64.1.0/25");
    assert.deepEqual(await onWire(lab, [...INSIDE, "10.64.1.128"]), ["10.64.1.7"]);
    await sh("ip route delete 10.64.1.0/25");
    // A LAN that is wider than the subnet.
    await run(`ip -n ${lab.host(2)} address add 172.30.0.2/16 dev under0`);
    await sh("ip address add 172.30.0.1/16 dev under0");
    await hasFaults("route-overlaps 172.30.0.0/16");
    await sh("ping -c 1 -W 10 172.30.0.2");
    await sh("ip address delete 172.30.0.1/16 dev under0");
    await hasFaults();
    assert.deepEqual(await onWire(lab), BESIDE);
  },
);

guardTest("a host closes 8,000 subnets that do not touch", async (lab) => {
  const subnets = Array.from({ length: 8_000 }, (_, n) => `10.${64 + (n >> 8)}.${n & 255}.0/25`);
  await close(lab, { subnets });
  assert.deepEqual(await lab.reconciler(1).plan(), []);
  await lab.reconciler(1).close();
  await lab.in(
    lab.host(1),
    `sh -c 'ip route add default via ${ROUTER} table 52; ip rule add lookup 52'`,
  );
  assert.deepEqual(await onWire(lab, ["10.64.0.1", "10.95.63.127", "10.95.63.128"]), [
    "10.95.63.128",
  ]);
});
