// needs: root netns esp nft rules by-name
import assert from "node:assert/strict";
import { IpsecCounters } from "../../../src/host/counters/mod.ts";
import { systemClock } from "../../../src/lib/sys/mod.ts";
import {
  BANK_ID,
  farOf,
  networksOf,
  projected,
  projectionOf,
  type Scene,
  setPaths,
  show,
  showAll,
  start,
  statusOf,
  talks,
  tapCleartext,
  TRANSIT_ID,
} from "./anywhere_lab.ts";
import { attempt, type Lab, nodeOf, overlayTest, run, until } from "./overlay_lab.ts";
import { Sender } from "./overlay_wire.ts";

const TWO: Scene = { sites: ["cloud", "home"], epochs: [1] };
const BOTH = [true, true];
const NEITHER = [false, false];

function assertNoKeyTwice(lab: Lab): void {
  for (const host of lab.hosts) {
    const contexts = lab.ring(host).recorded.map(({ context }) => context);
    assert.equal(new Set(contexts).size, contexts.length);
  }
}

overlayTest("a restart and a rotation between sites lose no packet", 2, async (lab) => {
  const wire = await tapCleartext(lab);
  await start(lab, TWO);
  assert.deepEqual(await talks(lab, 1, 2), BOTH);
  await lab.in(lab.workload("shop1"), "ping -q -c 1 -W 5 -M do -s 1236 10.64.1.3");
  const senders = [0, 1].map((at) =>
    new Sender(lab, ["bank1", "shop1"][at], `10.64.${at}.3`, 0.02)
  );
  await lab.reconciler(1).close();
  lab.start(1);
  await showAll(lab, TWO);
  assert.deepEqual(await lab.reconciler(1).plan(), []);
  for (const [received, oldestSending] of [[[1], 1], [[1, 2], 2]] as const) {
    await showAll(lab, { ...TWO, epochs: [2, 1], received });
    const expected = { installed: [1, 2], upTo: 1, oldestSending, wantsAfter: null };
    for (const keys of [BANK_ID, TRANSIT_ID]) assert.deepEqual(statusOf(lab, 1, keys), expected);
  }
  await showAll(lab, { ...TWO, epochs: [2] });
  assert.deepEqual(statusOf(lab, 1, TRANSIT_ID)?.installed, [2]);
  for (const sender of senders) assert.equal((await sender.stop()).lost, 0);
  assert.deepEqual(await wire.close(), []);
  assert.equal(await lab.in(lab.host(1), "ip xfrm state"), "");
  const bare = await attempt(`ip netns exec ${lab.host(1)} ip route get 240.65.0.2`);
  assert.match(bare.output, /No route to host/);

  assert.deepEqual(await lab.reconciler(1).removeAll(), []);
  assert.equal(lab.has(farOf(lab, 1)), false);
  assert.doesNotMatch(await lab.in(lab.host(1), "ss -uan; ip route"), /19998|240\.65/);
});

const DAMAGES: readonly string[] = [
  "ip xfrm policy flush",
  "ip xfrm policy update src 0.0.0.0/0 dst 0.0.0.0/0 dir out priority 2000 action allow",
  "nft flush ruleset",
  "nft insert rule inet agent_far egress accept",
  "sysctl -qw net.ipv4.conf.carrier0.disable_xfrm=1",
  "sysctl -qw net.ipv4.ip_forward=1",
  "ip link set carrier0 arp on mtu 1000",
  "ip link set carrier0 down",
  "ip link delete carrier0",
  "ip address flush dev carrier0",
  "ip route flush dev carrier0",
];

overlayTest("damage to the far side is repaired, and shows no cleartext", 2, async (lab) => {
  await start(lab, TWO);
  const wire = await tapCleartext(lab);
  const sender = new Sender(lab, "shop1", "10.64.1.3", 0.02);
  for (const damage of DAMAGES) {
    const { repairs } = lab.reconciler(1).stats;
    await lab.in(farOf(lab, 1), damage);
    await until(damage, () => Promise.resolve(lab.reconciler(1).stats.repairs > repairs));
    await until(`${damage}: all`, async () => (await lab.reconciler(1).plan()).length === 0);
    await setPaths(lab, 1);
    assert.deepEqual(await talks(lab, 1, 2), BOTH, damage);
  }
  await sender.stop();
  assert.deepEqual(await wire.close(), []);
});

overlayTest("lost SAs of the far side are never installed again", 2, async (lab) => {
  await start(lab, TWO);
  const wire = await tapCleartext(lab);
  const far = farOf(lab, 1);
  let epoch = 1;
  for (const loss of [`ip -n ${far} xfrm state flush`, `ip netns delete ${far}`]) {
    await run(loss);
    await until(`a wish for new keys after ${loss}`, () =>
      Promise.resolve(
        [BANK_ID, TRANSIT_ID].every((keys) => statusOf(lab, 1, keys)?.wantsAfter === epoch),
      ));
    await setPaths(lab, 1);
    assert.deepEqual(await talks(lab, 1, 2), NEITHER);
    assert.equal(
      /repaired.*agent_far: netns add/.test(lab.warnings.join("\n")),
      /netns/.test(loss),
    );
    await showAll(lab, { ...TWO, epochs: [++epoch] });
    assert.deepEqual(await talks(lab, 1, 2), BOTH);
  }
  assert.deepEqual(await wire.close(), []);
  assertNoKeyTwice(lab);
});

overlayTest("a peer that changes sides and comes back gets no key twice", 2, async (lab) => {
  const one = { ...TWO, sites: ["cloud", "cloud"] };
  const keysIn = async (namespace: string) =>
    (await lab.in(namespace, "ip xfrm state")).match(/0x[0-9a-f]{72}/g) ?? [];
  for (const name of ["bank1", "bank2", "shop1", "shop2"]) await lab.addWorkload(name);
  await showAll(lab, one);
  assert.equal(lab.has(farOf(lab, 1)), false);
  const near = await keysIn(lab.host(1));
  await showAll(lab, TWO);
  for (const host of lab.hosts) await setPaths(lab, host);
  assert.deepEqual(await talks(lab, 1, 2), BOTH);
  const far = await keysIn(farOf(lab, 1));
  assert.deepEqual([near.length, far.length, new Set([...near, ...far]).size], [2, 4, 6]);
  await showAll(lab, one);
  assert.equal(lab.has(farOf(lab, 1)), false);
  assert.deepEqual(await keysIn(lab.host(1)), []);
  assert.equal(statusOf(lab, 1, BANK_ID)?.wantsAfter, 1);
  await showAll(lab, { ...one, epochs: [2] });
  assert.deepEqual(await talks(lab, 1, 2), BOTH);
  assertNoKeyTwice(lab);
});

overlayTest("only a relay passes on ESP of others", 3, async (lab) => {
  const three: Scene = { sites: ["home", "office", "cloud"], relay: 3, epochs: [1] };
  await start(lab, three);
  for (const host of [1, 2]) await setPaths(lab, host, 3);
  const wire = await tapCleartext(lab);
  assert.deepEqual(await talks(lab, 1, 2), BOTH);
  await showAll(lab, { ...three, relay: 1 });
  assert.deepEqual(await talks(lab, 1, 2), NEITHER);
  assert.deepEqual(await talks(lab, 1, 3), BOTH);
  assert.deepEqual(await wire.close(), []);
});

overlayTest("a far side that cannot be made is named, and stops no near peer", 3, async (lab) => {
  const mixed: Scene = { sites: ["office", "office", "cloud"], epochs: [1] };
  await run(`ip netns add ${farOf(lab, 1)}`);
  await lab.in(lab.host(2), "ip link add other up type vxlan id 9 dstport 19998 gbp");
  for (const host of lab.hosts) {
    for (const name of ["bank", "shop"]) await lab.addWorkload(`${name}${host}`);
  }
  assert.match(
    `${await show(lab, 1, mixed)}`,
    /namespace agent_far exists but does not belong to the agent/,
  );
  assert.match(
    `${await show(lab, 2, mixed)}`,
    /UDP port 19998 is in use by the VXLAN device other/,
  );
  assert.deepEqual(await show(lab, 3, mixed), []);
  assert.deepEqual(await talks(lab, 1, 2), BOTH);
  for (const keys of [BANK_ID, TRANSIT_ID]) {
    assert.deepEqual(statusOf(lab, 1, keys)?.installed, [1]);
  }

  await run(`ip netns delete ${farOf(lab, 1)}; ip -n ${lab.host(2)} link delete other`);
  for (const host of lab.hosts) {
    await until(
      "a retry",
      () => Promise.resolve(lab.reconciler(host).result.problems.length === 0),
    );
    await setPaths(lab, host);
  }
  for (const host of [1, 2]) assert.deepEqual(await talks(lab, host, 3), BOTH);
});

overlayTest(
  "a plain network has no far device while the kernel refuses its filter",
  2,
  async (lab) => {
    await start(lab, TWO);
    const hasDevice = async () => /vxlan1/.test(await lab.in(lab.sandbox(1, "shop"), "ip link"));
    // The kernel lets no other program change a table that has an owner.
    const owner = new Deno.Command("ip", {
      args: ["netns", "exec", farOf(lab, 1), "nft", "--interactive"],
      stdin: "piped",
      stdout: "null",
    }).spawn();
    const input = owner.stdin.getWriter();
    try {
      const theft = "delete table inet agent_vxlan; add table inet agent_vxlan { flags owner; }\n";
      await input.write(new TextEncoder().encode(theft));
      await until("the device is gone", async () => !await hasDevice());
      assert.match(
        `${await show(lab, 1, TWO)}`,
        /filter for packets from other sites/,
      );
      assert.deepEqual(await talks(lab, 1, 2), [true, false]);
    } finally {
      await input.close();
      await owner.status;
    }
    await until("the device is back", hasDevice);
    assert.deepEqual(await talks(lab, 1, 2), BOTH);
  },
);

overlayTest(
  "a new rule holds and a removed member's SAs go, while changes keep coming",
  3,
  async (lab) => {
    const three: Scene = { sites: ["cloud", "home", "shop"], epochs: [1] };
    await start(lab, three);
    const hasSas = async () => /240\.65\.0\.3/.test(await lab.in(farOf(lab, 1), "ip xfrm state"));
    assert(await hasSas());
    const two = Object.create(lab, {
      hosts: { value: [1, 2] },
      ring: { value: lab.ring.bind(lab) },
    });
    const rules = { defaultAction: "deny", rules: [] } as const;
    const networks = networksOf(two, three).map((network) => ({ ...network, rules }));
    const desired = lab.desired(1, networks, projected(two, 1, three));
    const reconciler = lab.reconciler(1);
    let isBusy = true;
    // Each round reads the networks, so a newer state arrives during each.
    const restless = () => ({
      ...desired,
      get networks() {
        if (isBusy) queueMicrotask(() => reconciler.setDesired(restless()));
        return desired.networks;
      },
    });
    reconciler.setDesired(restless());
    try {
      await until(
        "the rule",
        async () => /agent_rules/.test(await lab.in(lab.sandbox(1, "shop"), "nft list tables")),
      );
      await until("the end of the SAs", async () => !await hasSas());
    } finally {
      isBusy = false;
    }
  },
);

overlayTest("the counters have the packets and refusals of the far side", 2, async (lab) => {
  await start(lab, TWO);
  const counters = new IpsecCounters(lab.testHost(1), systemClock);
  await lab.in(lab.workload("shop1"), "ping -q -c 3 -i 0.01 -W 5 10.64.1.3");
  await attempt(`ip netns exec ${farOf(lab, 1)} bash -c 'echo x >/dev/udp/240.65.0.2/9'`);
  const { summary, peers } = await counters.count(projectionOf(lab, 1, TWO));
  assert.deepEqual(
    peers.map((one) => [one.networkName, one.nodeId, one.sentPackets, one.receivedPackets]),
    [["transit keys", nodeOf(2), 3, 3]],
  );
  assert.deepEqual(summary?.refused.map(({ name }) => name), ["XfrmOutPolBlock"]);
});

overlayTest(
  "the guard stops what a foreign policy lets out, and the fault names it",
  2,
  async (lab) => {
    await start(lab, TWO);
    const wire = await tapCleartext(lab);
    const bypass = "ip xfrm policy add src 240.65.0.0/16 dst 240.65.0.0/16 dir out priority 1";
    await lab.in(farOf(lab, 1), bypass);
    await until("a fault", async () => {
      assert.deepEqual(await talks(lab, 1, 2), NEITHER);
      const faults = JSON.stringify(lab.reconciler(1).result.faults);
      return /cleartext-dropped.*agent_far.*transit keys.*another program's IPsec policy/.test(
        faults,
      );
    });
    assert.deepEqual(await wire.close(), []);

    // The control: without the guard, this capture does see cleartext.
    await lab.reconciler(1).close();
    const control = await tapCleartext(lab);
    await lab.in(farOf(lab, 1), "nft flush ruleset");
    assert.deepEqual(await talks(lab, 1, 2), NEITHER);
    assert.match(`${await control.close()}`, /19998/);
  },
);

overlayTest("a far peer's new boot key is reported at once", 2, async (lab) => {
  await start(lab, TWO);
  lab.ring(2).renew("after a move");
  await showAll(lab, TWO);
  assert.equal(statusOf(lab, 1, BANK_ID)?.upTo, lab.ring(2).revision);
  assert.deepEqual(await talks(lab, 1, 2), BOTH);
});
