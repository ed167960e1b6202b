// needs: root netns esp nft
/** Tests of the second guard alone: the IPsec policies of a host are deleted or bypassed. */
import assert from "node:assert/strict";
import { lastErrorOf } from "../../../src/protocol/mod.ts";
import { Lab, type LabNetwork, run, until } from "./overlay_lab.ts";
import { Wire } from "./overlay_wire.ts";
import { unguarded } from "./unguarded.ts";

const BANK: LabNetwork = {
  name: "bank",
  mtuBytes: 1416,
  encryption: { slot: 1, epochs: [1] },
  endpoints: [{ host: 1, number: 2, workload: "web" }, { host: 2, number: 4, workload: "store" }],
};

/** Ten packets that are small enough for every route, and ten that are not. */
const PINGS =
  "ping -q -c 10 -i 0.01 -W 0.2 10.64.0.4; ping -q -c 10 -i 0.01 -W 0.2 -M dont -s 1380 10.64.0.4";

/** Conditions that are added one after the other. */
const CONDITIONS: readonly (readonly [name: string, script: string])[] = [
  ["nothing special", ":"],
  ["a route with a smaller MTU", "ip -n $HOST route add 192.0.2.2/32 dev under0 mtu 1400"],
  ["an ingress qdisc", "tc -n $HOST qdisc add dev under0 handle ffff: ingress"],
  [
    "a route by a nexthop object that names no device",
    `ip netns exec $HOST sysctl -qw net.ipv4.nexthop_compat_mode=0
    ip -n $HOST nexthop add id 7 dev under0
    ip -n $HOST route replace 192.0.2.2/32 nhid 7`,
  ],
  [
    "a new device on which IPsec is switched off",
    `ip netns exec $HOST sysctl -qw net.ipv4.conf.default.disable_xfrm=1
    ip link add other0 netns $HOST type veth peer name other1 netns $UNDERLAY
    ip -n $UNDERLAY link set other1 master bridge0 up
    ip -n $HOST link set other0 up
    ip -n $HOST route replace 192.0.2.2/32 dev other0 src 192.0.2.1`,
  ],
];

function guardTest(name: string, hosts: number, test: (lab: Lab) => Promise<void>): void {
  Deno.test({
    name: `overlay, guard: ${name}`,
    sanitizeOps: true,
    sanitizeResources: true,
    fn: () =>
      Lab.run(hosts, async (lab) => {
        for (const workload of ["web", "store"]) await lab.addWorkload(workload);
        await lab.apply([1, 2], [BANK]);
        assert.ok(await lab.reaches("web", "10.64.0.4"));
        await test(lab);
      }),
  });
}

/** Number of packets that the guard of a host has dropped. */
async function dropped(
  lab: Lab,
  host: number,
  name: "egress" | "ingress" | "quoted",
): Promise<number> {
  const set = await lab.in(lab.host(host), `nft list set inet agent_guard ${name}`);
  return Number(/counter packets (\d+)/.exec(set)?.[1] ?? assert.fail(set));
}

guardTest(
  "without policies and without an agent nothing leaves in the clear, and nothing comes in",
  3,
  async (lab) => {
    const wire = await Wire.tap(lab);
    await lab.reconciler(1).close();
    await run(`ip -n ${lab.host(1)} xfrm policy flush`);
    for (const [name, script] of CONDITIONS) {
      await run(`HOST=${lab.host(1)} UNDERLAY=${lab.prefix}-underlay; ${script}`);
      const before = await dropped(lab, 1, "egress");
      await run(`ip netns exec ${lab.workload("web")} sh -c '${PINGS}' || true`);
      assert.equal(await dropped(lab, 1, "egress") - before, 20, name);
    }
    assert.deepEqual(await wire.close(), []);
    // A packet of a host that is not on the network, in three fragments.
    await lab.in(lab.host(3), "bash -c 'head -c 4000 /dev/zero >/dev/udp/192.0.2.1/20001'");
    await until("the packet is dropped", async () => await dropped(lab, 1, "ingress") === 1);
  },
);

guardTest("a firewall that rejects decrypted packets quotes none in the clear", 2, async (lab) => {
  const wire = await Wire.tap(lab);
  await lab.reconciler(2).close();
  await run(`ip -n ${lab.host(2)} xfrm policy flush
    ip netns exec ${lab.host(2)} nft 'table inet firewall { chain in {
      type filter hook input priority 0; udp dport 20001 reject with icmp host-prohibited; }; }'`);
  await run(`ip netns exec ${lab.workload("web")} sh -c '${PINGS}' || true`);
  assert.ok(await dropped(lab, 2, "quoted") > 0, "the firewall has tried to answer");
  assert.deepEqual(await wire.close(), []);
});

guardTest(
  "nothing leaves under a policy of a different program, which is reported, and packets flow after its removal",
  2,
  async (lab) => {
    const wire = await Wire.tap(lab);
    const alarm = () => lastErrorOf(lab.reconciler(1).result.faults) ?? "";
    await run(`ip -n ${lab.host(1)} route add 192.0.2.2/32 dev under0 mtu 1400
      ip -n ${lab.host(1)} xfrm policy add src 0.0.0.0/0 dst 0.0.0.0/0 dir out action allow`);
    await until("the policy is reported", async () => {
      assert.ok(!await lab.reaches("web", "10.64.0.4"));
      return /bank.* was about to leave.*another program.*dir out priority 0/.test(alarm());
    });
    await run(`ip -n ${lab.host(1)} xfrm policy delete src 0.0.0.0/0 dst 0.0.0.0/0 dir out`);
    await until("reached again", () => lab.reaches("web", "10.64.0.4"));
    await run(`ip netns exec ${lab.workload("web")} sh -c '${PINGS}'`);
    assert.deepEqual(await lab.reconciler(1).plan(), []);
    assert.deepEqual(await wire.close(), []);
  },
);

Deno.test("overlay, guard: an encrypted network is refused without a guard unless that is allowed", () =>
  Lab.run(2, (lab) => unguarded(lab, BANK, /leave in the clear if another program/)));
