// needs: root vxlan nft
import assert from "node:assert/strict";
import { Cidr } from "../../../src/base/mod.ts";
import { deleteUnguardedLinks, hostInterfaces, hostRoutes } from "../../../src/kernel/mod.ts";
import type { OpenPorts } from "../../../src/model/mod.ts";
import { type LabNetwork, until } from "../overlay/overlay_lab.ts";
import { CLOSED, ofHost, type Scene, sceneTest } from "./scene.ts";

const [IN_SHOP, IN_BANK, FAR] = ["10.64.0.101", "10.64.1.101", "10.64.0.3"];

function networks(openPorts: readonly OpenPorts[], mtuBytes = 1450): LabNetwork[] {
  return [
    {
      name: "shop",
      mtuBytes,
      endpoints: [ofHost("shop", 1, { openPorts }), { host: 2, number: 3, workload: "far" }],
    },
    { name: "bank", endpoints: [ofHost("bank", 1), { host: 1, number: 2, workload: "teller" }] },
  ];
}

const BOTH = networks([{ protocol: "tcp", first: 5432, last: 5433 }]);

async function start(scene: Scene): Promise<void> {
  await scene.add("far", "teller");
  scene.serve(1, 5431, 5432, 5433, 5434);
  await scene.lab.apply([1, 2], BOTH);
}

sceneTest(
  "a host's link lets in only ping and the opened ports of its own address",
  async (scene, lab) => {
    await start(scene);
    await scene.sh(1, "echo 1 >/proc/sys/net/ipv4/ip_forward");
    assert.equal(await scene.ask(1, FAR), IN_SHOP);
    assert.ok(await lab.reaches("far", IN_SHOP));
    const answers = await Promise.all(
      [5431, 5432, 5433, 5434].map((port) => scene.ask("far", IN_SHOP, port)),
    );
    assert.deepEqual(answers, [CLOSED, FAR, FAR, CLOSED]);
    await scene.sh("far", `ip route add default via ${IN_SHOP}`);
    await scene.sh("teller", `ip route add default via ${IN_BANK}`);
    await scene.sh(3, "ip route add 10.64.0.0/16 via 192.0.2.1");
    assert.deepEqual(
      await Promise.all([
        scene.knock("far", "192.0.2.1", 5432),
        scene.knock("far", IN_BANK, 5432),
        scene.knock("far", "10.64.1.2"),
        scene.knock("teller", IN_SHOP, 5432),
        scene.knock(3, IN_SHOP, 5432),
        scene.knock(3, FAR),
      ]),
      Array(6).fill(CLOSED),
    );
    // A datagram needs no way back.
    await scene.send(3, `${IN_SHOP}/9`);
    assert.deepEqual(
      await scene.leaving(() => scene.send("far", "192.0.2.3/9", `${IN_SHOP}/9`)),
      [],
    );
    assert.equal(await scene.strays(1), 0);

    await scene.sh(3, `ip route add ${IN_SHOP} dev under0; ping -c 1 -W 0.3 ${IN_SHOP} || true`);
    assert.doesNotMatch(await scene.sh(3, `ip neighbour show ${IN_SHOP}`), /lladdr/);
    assert.equal(await scene.sh(1, "ip -6 address show dev ag-shop"), "");
    assert.deepEqual(hostInterfaces(lab.testHost(1)).map(({ name }) => name), ["lo", "under0"]);
    assert.deepEqual(hostRoutes(lab.testHost(1), Cidr.parse("10.64.0.0/11")), []);
    assert.deepEqual(lab.reconciler(1).result.faults, []);

    await lab.apply([1, 2], networks([], 1300));
    assert.equal(await scene.ask("far", IN_SHOP, 5432), CLOSED);
    assert.match(await scene.sh(1, "ip link show ag-shop"), /mtu 1300/);
    assert.deepEqual(await lab.reconciler(1).plan(), []);
  },
);

sceneTest(
  "a host's link and its guard are repaired, and go without a trace",
  async (scene, lab) => {
    const bare = await scene.state(1);
    await start(scene);
    const sorted = async () => (await scene.state(1)).split("\n").sort().join("\n");
    const right = await sorted();
    for (
      const damage of [
        "nft flush ruleset",
        "nft flush chain ip agent_gateway from_ag-shop",
        "ip link delete ag-shop",
        "ip link set ag-shop down; ip link set ag-shop name other || true",
        "ip address flush dev ag-shop",
        "echo 1 >/proc/sys/net/ipv4/conf/ag-shop/forwarding",
      ]
    ) {
      await scene.sh(1, damage);
      await until(damage, async () => await sorted().catch(() => "") === right);
    }
    await scene.sh(1, "ip route delete 10.64.0.0/24 dev ag-shop");
    assert.equal(await scene.ask("far", IN_SHOP, 5432), FAR);
    await scene.sh(1, "ip link delete ag-shop");
    await until("the link is back", async () => await sorted().catch(() => "") === right);

    await lab.reconciler(1).close();
    deleteUnguardedLinks(lab.testHost(1));
    assert.equal(await sorted(), right);
    await scene.sh(1, "nft flush ruleset; echo 1 >/proc/sys/net/ipv4/ip_forward");
    await scene.sh("teller", `ip route add default via ${IN_BANK}`);
    assert.equal(await scene.knock("teller", FAR), CLOSED);
    await scene.sh(1, "ip link set ag-shop down; echo 0 >/proc/sys/net/ipv4/ip_forward");
    assert.deepEqual(await scene.leaving(() => scene.send(1, `${FAR}/9`)), []);

    deleteUnguardedLinks(lab.testHost(1));
    assert.doesNotMatch(await scene.sh(1, "ip link"), /ag-/);
    lab.start(1);
    await lab.apply([1], BOTH);
    assert.equal(await scene.ask("far", IN_SHOP, 5431), CLOSED);
    assert.deepEqual(await lab.reconciler(1).removeAll(), []);
    assert.equal(await scene.state(1), bare);
  },
);

sceneTest("a host whose table cannot be made has no link", async (scene, lab) => {
  await start(scene);
  // Only the program that has made such a table may change it.
  const owner = new Deno.Command("ip", {
    args: ["netns", "exec", lab.host(1), "nft", "-i"],
    stdin: "piped",
    stdout: "null",
  }).spawn();
  const input = owner.stdin.getWriter();
  try {
    const line = "delete table ip agent_gateway; add table ip agent_gateway { flags owner; }\n";
    await input.write(new TextEncoder().encode(line));
    await until("the links are gone", async () => !/ag-/.test(await scene.sh(1, "ip link")));
    lab.reconciler(1).setDesired(lab.desired(1, BOTH));
    const { problems, attached } = await lab.reconciler(1).settled();
    assert.match(
      problems.map(({ message }) => message).join(),
      /rejected the guard for the host's interfaces/,
    );
    assert.equal(attached.length, 1);
    assert.doesNotMatch(await scene.sh(1, "ip link"), /ag-/);
  } finally {
    await input.close();
    await owner.status;
  }
  await lab.apply([1], BOTH);
  assert.equal(await scene.ask("far", IN_SHOP, 5432), FAR);
});
