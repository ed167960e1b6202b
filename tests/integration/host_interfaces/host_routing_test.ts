// needs: root vxlan nft bridge-nf
import assert from "node:assert/strict";
import { type Lab, type LabNetwork, until } from "../overlay/overlay_lab.ts";
import { CLOSED, ofHost, OUTSIDE, type Scene, sceneTest } from "./scene.ts";

const [LAN, ROUTER, PRINTER, FAR] = ["192.168.7.0/24", "192.168.7.1", "192.168.7.9", "10.64.0.3"];

function shop(more: { keepsSource?: boolean; prefix?: string } = {}): LabNetwork {
  const openPorts = [{ protocol: "tcp", first: 5432, last: 5432 }] as const;
  return {
    name: "shop",
    endpoints: [
      ofHost("shop", 1, { openPorts }),
      ofHost("shop", 2),
      { host: 2, number: 3, workload: "far" },
      { host: 1, number: 4, workload: "near", isContainer: true },
    ],
    routes: [{ prefix: LAN, via: 101, ...more }],
  };
}

/** Its workload needs the gateway. */
const BANK: LabNetwork = {
  name: "bank",
  internal: false,
  endpoints: [{ host: 1, number: 2, workload: "teller" }],
};

async function startLan(scene: Scene): Promise<void> {
  await scene.add("far", "near", "teller");
  await scene.plug("printer", 1, "lan0", PRINTER, ROUTER);
  await scene.sh(1, `ip address add ${ROUTER}/24 dev lan0`);
  scene.serve(1, 5432);
}

function faultsOf(lab: Lab, host: number): readonly string[] {
  return lab.reconciler(host).result.faults.map(({ code, subject }) => `${code} ${subject}`);
}

sceneTest("a host routes a LAN, and forwards no more than that needs", async (scene, lab) => {
  await startLan(scene);
  const bare = await scene.state(1);
  const forwarding = () =>
    scene.sh(1, "cd /proc/sys/net/ipv4/conf; grep -l 1 */forwarding | cut -d/ -f1 | xargs");
  await lab.apply([1, 2], [shop()]);
  assert.equal(await forwarding(), "ag-shop lan0\n");
  assert.equal(await scene.ask("far", PRINTER), ROUTER);
  assert.equal(await scene.ask(2, PRINTER), ROUTER);
  assert.equal(await scene.ask("printer", FAR), PRINTER);
  assert.equal(await scene.ask("printer", "10.64.0.4"), PRINTER);
  assert.deepEqual([faultsOf(lab, 1), faultsOf(lab, 2)], [[], []]);
  assert.deepEqual(await scene.leaving(() => scene.send("printer", `${OUTSIDE}/9`)), []);

  // The gateway opens the same interface. The last of the two closes it.
  await lab.apply([1], [shop({ keepsSource: true }), BANK]);
  assert.equal(await scene.ask("far", PRINTER), FAR);
  assert.equal(await scene.ask("printer", FAR), PRINTER);
  assert.equal(await scene.ask("teller", OUTSIDE), "192.0.2.1");
  await lab.apply([1], [{ ...shop(), routes: [] }, BANK]);
  assert.equal(await forwarding(), "agent0 lan0 under0\n");
  await lab.apply([1], [shop(), BANK]);
  assert.equal(await scene.ask("printer", FAR), PRINTER);
  await lab.apply([1], [shop()]);
  assert.equal(await forwarding(), "ag-shop lan0\n");
  assert.deepEqual(await lab.reconciler(1).plan(), []);

  await scene.sh(1, "ip link set lan0 down");
  await until(
    "the fault",
    () => Promise.resolve(faultsOf(lab, 1).includes(`lan-unreachable ${LAN}`)),
  );
  assert.deepEqual(await scene.leaving(() => scene.send("far", `${PRINTER}/9`)), []);
  await scene.sh(1, "ip link set lan0 up");
  await until("the LAN is back", async () => await scene.knock("far", PRINTER) === ROUTER);
  assert.deepEqual(await lab.reconciler(1).removeAll(), []);
  assert.equal(await scene.state(1), bare);
});

sceneTest(
  "the LAN on which the hosts stand is routed, but not to their VXLAN ports",
  async (scene, lab) => {
    await scene.add("far", "near");
    await lab.apply([1, 2], [shop({ prefix: "192.0.2.0/24" })]);
    assert.equal(await scene.ask("far", OUTSIDE), "192.0.2.1");
    assert.equal(await scene.ask(2, OUTSIDE), "192.0.2.2");
    assert.deepEqual([faultsOf(lab, 1), faultsOf(lab, 2)], [[], []]);
    assert.deepEqual(
      await scene.leaving(() => scene.send("near", `${OUTSIDE}/19999`, `${OUTSIDE}/9`)),
      [`192.0.2.1 > ${OUTSIDE}:9`],
    );
  },
);

const [POD1, POD2, NEIGHBOUR, SERVICE, API] = [
  "10.244.1.2",
  "10.244.2.2",
  "10.244.2.3",
  "10.96.0.20",
  "10.96.0.1",
];

function pods(more: Partial<LabNetwork> = {}): LabNetwork {
  return {
    name: "pods",
    internal: false,
    kubernetes: { podRange: "10.244.0.0/16", serviceRange: "10.96.0.0/12" },
    endpoints: [1, 2].map((host) => ofHost("pods", host, { hasPods: true })),
    routes: [1, 2].map((host) => ({
      prefix: `10.244.${host}.0/24`,
      via: 100 + host,
      isPods: true,
    })),
    ...more,
  };
}

/** Does what the plugin `bridge` and kube-proxy do. */
async function startPods(scene: Scene): Promise<void> {
  await scene.add("teller");
  await scene.lab.apply([1, 2], [pods(), BANK]);
  for (const host of [1, 2]) {
    await scene.sh(
      host,
      `ip link add cni0 up type bridge; ip address add 10.244.${host}.1/24 dev cni0
      echo 1 >/proc/sys/net/ipv4/ip_forward
      nft "table ip proxy {
        chain services { ip daddr ${SERVICE} dnat to ${POD2}; ip daddr ${API} dnat to ${OUTSIDE}
          fib daddr type local tcp dport 30080 dnat to ${POD2}:80; }
        chain in { type nat hook prerouting priority -100; jump services; }
        chain out { type nat hook output priority -100; jump services; }
      }"`,
    );
  }
  for (
    const [name, host, ip] of [["pod1", 1, POD1], ["pod2", 2, POD2], [
      "neighbour",
      2,
      NEIGHBOUR,
    ]] as const
  ) {
    await scene.plug(name, host, name, ip, `10.244.${host}.1`);
    await scene.sh(host, `ip link set ${name} master cni0`);
  }
  scene.serve(1, 10250);
}

sceneTest(
  "pods keep their addresses, and reach their node, Services and the outside",
  async (scene, lab) => {
    await startPods(scene);
    const asked = [
      ["pod1", POD2, 80, POD1],
      ["pod1", SERVICE, 80, POD1],
      ["neighbour", SERVICE, 80, NEIGHBOUR],
      ["pod1", "192.0.2.1", 10250, POD1],
      ["pod1", OUTSIDE, 80, "192.0.2.1"],
      ["pod1", API, 80, "192.0.2.1"],
      [1, POD1, 80, "10.244.1.1"],
      [1, SERVICE, 80, "10.64.0.101"],
      [1, API, 80, "192.0.2.1"],
      [3, "192.0.2.2", 30080, OUTSIDE],
      [3, "192.0.2.1", 30080, "10.64.0.101"],
    ] as const;
    for (const [place, address, port, seen] of asked) {
      assert.equal(await scene.ask(place, address, port), seen, `${place} to ${address}:${port}`);
    }
    await lab.apply([1], [pods({ internal: true }), BANK]);
    assert.equal(await scene.ask("pod1", OUTSIDE), CLOSED);
    assert.equal(await scene.ask("pod1", API), "192.0.2.1");
    assert.deepEqual(faultsOf(lab, 1), []);
    assert.deepEqual(await lab.reconciler(1).plan(), []);
  },
);

sceneTest(
  "pods reach no link-local address and no VXLAN port, and no stranger reaches them",
  async (scene) => {
    await startPods(scene);
    await scene.plug("docker", 1, "docker0", "172.17.0.2", "172.17.0.1");
    await scene.sh(
      1,
      "ip address add 172.17.0.1/24 dev docker0; ip address add 169.254.9.9/32 dev lo",
    );
    await scene.sh(3, "ip route add 10.0.0.0/8 via 192.0.2.1");
    assert.deepEqual(
      await Promise.all([
        ...["docker", "teller", 3].flatMap((
          place,
        ) => [scene.knock(place, SERVICE), scene.knock(place, POD1)]),
        scene.knock("pod1", "169.254.9.9", 10250),
        scene.knock("pod1", "10.64.1.2"),
      ]),
      Array(8).fill(CLOSED),
    );
    // A datagram needs no way back. Only the last one may arrive.
    for (const place of ["docker", "teller", 3, "pod1"]) await scene.send(place, `${SERVICE}/9`);
    assert.equal(await scene.ask("pod1", SERVICE), POD1);
    assert.equal(await scene.strays("pod2"), 1);
    const unknown = ["10.96.7.7/9", "10.244.9.9/9"];
    const leaving = await scene.leaving(async () => {
      await scene.send("pod1", "169.254.7.7/9", `${OUTSIDE}/19999`, ...unknown, `${OUTSIDE}/9`);
      await scene.send(1, ...unknown);
      await scene.sh(
        "pod1",
        `ip address add 192.0.2.77/32 dev eth0; ip route add ${OUTSIDE} via 10.244.1.1 src 192.0.2.77`,
      );
      await scene.send("pod1", `${OUTSIDE}/9`);
    });
    assert.deepEqual(leaving, [`192.0.2.1 > ${OUTSIDE}:9`]);

    // The node's own VXLAN port gets nothing, either.
    await scene.sh(
      1,
      `nft "table ip seen { chain late { type filter hook input priority -205; iifname cni0 udp dport { 9, 19999 } counter; }; }"`,
    );
    await scene.send("pod1", "10.244.1.1/19999", "10.244.1.1/9");
    assert.match(await scene.sh(1, "nft list table ip seen"), /packets 1 /);

    await scene.lab.reconciler(1).close();
    await scene.sh(1, "nft flush ruleset");
    assert.deepEqual(
      await scene.leaving(() =>
        Promise.all([scene.send("pod1", ...unknown), scene.send(1, ...unknown)]).then()
      ),
      [],
    );
  },
);

sceneTest("a node takes no IPv6 from its pods", async (scene, lab) => {
  await startPods(scene);
  await scene.plug("printer", 1, "lan0", PRINTER);
  const [node, member] = ["2001:db8::1", "2001:db8::2"];
  await scene.sh(1, `ip address add ${node}/128 dev lo`);
  for (const [place, link] of [["pod1", "cni0"], ["printer", "lan0"]] as const) {
    const mac = (await scene.sh(1, `cat /sys/class/net/${link}/address`)).trim();
    await scene.sh(
      place,
      `ip address add ${member}/64 dev eth0 nodad; ip neighbour add ${node} lladdr ${mac} dev eth0
      echo x >/dev/udp/${node}/9`,
    );
  }
  // The node has handled both datagrams when it answers.
  assert.equal(await scene.ask("pod1", "192.0.2.1", 10250), POD1);
  assert.match(await scene.sh(1, "nstat -asz Udp6NoPorts"), /Udp6NoPorts +1 /);
  await lab.apply([1], [BANK]);
  assert.doesNotMatch(await scene.sh(1, "nft list ruleset"), /agent_host|ip6 agent_gateway|fenced/);
});

sceneTest(
  "a firewall that drops by default lets the links pass, and one that drops by a rule is named",
  async (scene, lab) => {
    await startLan(scene);
    await scene.sh(
      1,
      `nft "table ip wall {
    chain in { type filter hook input priority 0; policy drop; iifname under0 accept; }
    chain through { type filter hook forward priority 0; policy drop; }
  }"`,
    );
    const bare = await scene.state(1);
    await lab.apply([1, 2], [shop()]);
    assert.equal(await scene.ask("far", "10.64.0.101", 5432), FAR);
    assert.equal(await scene.ask("far", PRINTER), ROUTER);
    assert.equal(await scene.ask("printer", FAR), PRINTER);
    await scene.sh(
      1,
      `nft "table ip strict { chain through { type filter hook forward priority 5; drop; }; }"`,
    );
    await until("the fault", async () => {
      assert.equal(await scene.knock("far", PRINTER), CLOSED);
      return /chain through of table ip strict to accept traffic to and from ag-shop/
        .test(JSON.stringify(lab.reconciler(1).result.faults));
    });
    await scene.sh(1, "nft delete table ip strict");
    // A newer state ends a round early, also the one that has deleted the table.
    const { endpoints: [, ...others] } = shop();
    await lab.apply([1], [{ ...shop(), routes: [] }]);
    const detached = lab.desired(1, [{ name: "shop", endpoints: others }]);
    const hurry = setInterval(() => lab.reconciler(1).setDesired(detached), 1);
    await until(
      "the table is gone",
      async () => !/agent_host/.test(await scene.sh(1, "nft list tables")),
    )
      .finally(() => clearInterval(hurry));
    await lab.reconciler(1).settled();
    assert.doesNotMatch(await scene.state(1), /ag-shop/);
    assert.deepEqual(await lab.reconciler(1).removeAll(), []);
    assert.equal(await scene.state(1), bare);
  },
);

sceneTest("a firewall that comes later is opened for pods, or named", async (scene, lab) => {
  await startPods(scene);
  await scene.sh(1, "iptables-nft -A FORWARD -j REJECT");
  await until("the fault", async () => {
    assert.equal(await scene.knock("pod1", POD2), CLOSED);
    return /FORWARD of table ip filter to accept traffic to and from ag-pods and cni0/
      .test(JSON.stringify(lab.reconciler(1).result.faults));
  });
  const [{ arguments: { reason } }] = lab.reconciler(1).result.faults;
  for (const [, command] of reason.matchAll(/`iptables (.*?)`/g)) {
    await scene.sh(1, `iptables-nft ${command}`);
  }
  assert.deepEqual(await lab.reconciler(1).plan(), []);
  assert.equal(await scene.ask("pod1", POD2), POD1);
  await scene.sh(1, "iptables-nft -F FORWARD; iptables-nft -P FORWARD DROP");
  assert.equal(await scene.ask("pod1", POD2), POD1);
  assert.equal(await scene.ask("pod2", POD1), POD2);
  assert.equal(await scene.ask("pod1", OUTSIDE), "192.0.2.1");
  assert.equal(await scene.ask(3, "192.0.2.1", 30080), "10.64.0.101");
  assert.doesNotMatch(await scene.sh(1, "iptables-nft-save"), /incompatible/);
});

sceneTest("a saved ruleset with the tables of a host's links loads again", async (scene, lab) => {
  await startPods(scene);
  await scene.add("near");
  await scene.plug("printer", 1, "lan0", PRINTER, ROUTER);
  await scene.sh(1, `ip address add ${ROUTER}/24 dev lan0`);
  await lab.apply([1], [pods(), BANK, shop()]);
  await lab.reconciler(1).close();
  const before = await scene.state(1);
  await scene.sh(1, "{ echo flush ruleset; nft list ruleset; } | nft -f -");
  assert.equal(await scene.state(1), before);
  assert.equal(await scene.ask("pod1", SERVICE), POD1);
});
