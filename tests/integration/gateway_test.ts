// needs: root vxlan nft
import assert from "node:assert/strict";
import type { PublishedPort } from "../../src/model/mod.ts";
import { lastErrorOf } from "../../src/protocol/mod.ts";
import { Scene } from "./gateway_scene.ts";
import {
  attempt,
  type Lab,
  type LabNetwork,
  overlayTest,
  run,
  until,
} from "./overlay/overlay_lab.ts";

/** Host 2 has no agent here: it is the outside. */
const HOST = "192.0.2.1";
const OUTSIDE = "192.0.2.2";

const publish = (hostPort: number, more: Partial<PublishedPort> = {}): PublishedPort => ({
  mode: "host",
  protocol: "tcp",
  hostAddress: null,
  hostPort,
  port: 80,
  ...more,
});

const WEB = { host: 1, number: 2, workload: "web" } as const;
const VAULT = { host: 1, number: 2, workload: "vault" } as const;
const SHOP: LabNetwork = { name: "shop", internal: false, endpoints: [WEB] };
const BANK: LabNetwork = { name: "bank", endpoints: [VAULT] };

/** Runs a test on host 1 with these networks and their workloads, each with a server on port 80. */
function gatewayTest(
  name: string,
  networks: readonly LabNetwork[],
  test: (lab: Lab, scene: Scene) => Promise<void>,
): void {
  overlayTest(name, 2, async (lab) => {
    const scene = new Scene();
    try {
      await scene.serve(lab.host(2), "outside");
      for (const { workload = "" } of networks.flatMap(({ endpoints }) => endpoints)) {
        await lab.addWorkload(workload);
        await scene.serve(lab.workload(workload), workload);
      }
      await lab.apply([1], networks);
      await test(lab, scene);
    } finally {
      await scene.close();
    }
  });
}

gatewayTest(
  "a workload reaches the outside with its host's address",
  [SHOP],
  async (lab, scene) => {
    assert.equal(await scene.ask(lab.workload("web"), OUTSIDE), `outside sees ${HOST}`);
    // udev replaces a MAC address of type 1 (random), and leaves one of type 3 (set).
    assert.equal(await lab.in(lab.host(1), "cat /sys/class/net/agent0/addr_assign_type"), "3\n");
    // Addresses of the pool that no network has belong to the outside.
    await lab.in(lab.host(2), "ip address add 10.64.1.5/32 dev lo");
    await lab.in(lab.host(1), `ip route add default via ${OUTSIDE}`);
    assert.equal(await scene.ask(lab.workload("web"), "10.64.1.5"), `outside sees ${HOST}`);
    assert.deepEqual(await lab.reconciler(1).plan(), []);
  },
);

gatewayTest(
  "a published port answers from everywhere, and keeps the client's address",
  [{
    ...SHOP,
    endpoints: [{ ...WEB, ports: [publish(8080), publish(5300, { protocol: "udp" })] }],
  }],
  async (lab, scene) => {
    const [host, outside] = [lab.host(1), lab.host(2)];
    assert.equal(await scene.ask(outside, HOST, 8080), `web sees ${OUTSIDE}`);
    assert.equal(await scene.ask(outside, HOST, 5300, "udp"), `web sees ${OUTSIDE}`);
    assert.equal(await scene.ask(host, HOST, 8080), `web sees ${HOST}`);
    assert.equal(await scene.ask(host, "127.0.0.1", 8080), `web sees ${HOST}`);
    assert.equal(await scene.ask(host, "127.0.0.1", 5300, "udp"), `web sees ${HOST}`);
    assert.ok(await scene.ask(lab.workload("web"), HOST, 8080));
    assert.deepEqual(await lab.reconciler(1).plan(), []);
  },
);
gatewayTest(
  "workloads of different networks, the host and the outside reach no port that is not published",
  [SHOP, { ...BANK, endpoints: [{ ...VAULT, ports: [publish(9090)] }] }],
  async (lab, scene) => {
    const [web, vault, host, outside] = [
      ...["web", "vault"].map((name) => lab.workload(name)),
      lab.host(1),
      lab.host(2),
    ] as [string, string, string, string];
    await scene.serve(host, "host");
    await run(
      `ip -n ${outside} route add 10.64.0.0/16 via ${HOST}
      ip -n ${outside} route add 169.254.71.0/30 via ${HOST}`,
    );
    assert.equal(await scene.ask(outside, HOST, 9090), `vault sees ${OUTSIDE}`);
    const refused = [
      [web, "10.64.1.2", 80],
      [vault, "10.64.0.2", 80],
      [host, "10.64.0.2", 80],
      [outside, "10.64.0.2", 80],
      [outside, "169.254.71.2", 9090],
      // Its network is internal.
      [vault, OUTSIDE, 80],
      [vault, HOST, 9090],
      // The host's own services.
      [web, HOST, 80],
      [web, "169.254.71.1", 80],
      // A link-local address that no cloud uses.
      [web, "169.254.77.8", 80],
    ] as const;
    for (const [from, address, port] of refused) {
      assert.equal(await scene.ask(from, address, port), null, `${from} ${address} ${port}`);
    }
  },
);

gatewayTest(
  "no packet for an overlay address leaves by the gateway when a workload loses its interface",
  [{ ...SHOP, endpoints: [WEB, { host: 2, number: 4, workload: "store" }] }],
  async (lab, scene) => {
    const web = lab.workload("web");
    await lab.in(lab.host(1), `ip route add default via ${OUTSIDE}`);
    // Otherwise it would put the interface up again.
    await lab.reconciler(1).close();
    await lab.in(web, "ip link set eth0 down");
    const ping = () =>
      lab.capture(1, "not udp port 19999", /192.0.2.1.\d+ > 192.0.2.2.80: Flags/, async () => {
        assert.ok(!await lab.reaches("web", "10.64.0.4"));
        assert.ok(await scene.ask(web, OUTSIDE));
      });
    assert.doesNotMatch(await ping(), /> 10\./);
    // The gateway's route alone keeps them here.
    await lab.in(lab.host(1), "ip route flush type unreachable");
    await lab.in(lab.host(1), "nft delete table ip agent_subnets");
    assert.doesNotMatch(await ping(), /> 10\./);
    const gateway = `${lab.prefix}-1-agent_gateway`;
    await lab.in(gateway, "ip route del unreachable 10.64.0.0/24");
    assert.match(await ping(), /> 10\.64\.0\.4: ICMP echo request/);
  },
);

gatewayTest(
  "a port that a program has is refused, and its program is named",
  [],
  async (lab, scene) => {
    await lab.addWorkload("web");
    await scene.serve(lab.host(1), "host");
    const reconciler = lab.reconciler(1);
    reconciler.setDesired(
      lab.desired(1, [{ ...SHOP, endpoints: [{ ...WEB, ports: [publish(80)] }] }]),
    );
    const { problems: [problem] } = await reconciler.settled();
    assert.match(problem?.message ?? "", /port 80 is in use by deno \(pid \d+\)/);
    assert.notEqual(problem?.endpointId, null);
    assert.equal(await scene.ask(lab.host(2), HOST), `host sees ${OUTSIDE}`);
    assert.deepEqual(await reconciler.plan(), []);
  },
);

for (const flushed of ["host", "gateway"]) {
  gatewayTest(
    `no overlay address leaves after a port is unpublished, even without the rules of the ${flushed}`,
    [{ ...SHOP, endpoints: [{ ...WEB, ports: [publish(7000, { port: 7 })] }] }],
    async (lab, scene) => {
      const endServer = await scene.ready(lab.workload("web"), "echo", 7);
      await scene.ready(lab.host(2), "hold", HOST, 7000);
      await lab.apply([1], [SHOP]);
      await lab.reconciler(1).close();
      await lab.in(
        flushed === "host" ? lab.host(1) : `${lab.prefix}-1-agent_gateway`,
        "nft flush ruleset",
      );
      const packets = await lab.capture(1, "tcp", /> 192.0.2.2.80: Flags/, async () => {
        await endServer();
        assert.ok(await scene.ask(lab.host(1), OUTSIDE));
      });
      assert.doesNotMatch(packets, /10\.64\.0\.2/);
    },
  );
}

gatewayTest("the gateway is gone when no workload needs it", [SHOP], async (lab) => {
  const host = lab.host(1);
  const forwarding = () => lab.in(host, "sysctl -n net.ipv4.conf.under0.forwarding");
  assert.equal(await forwarding(), "1\n");
  await lab.apply([1], [{ ...SHOP, internal: true }]);
  assert.equal(await forwarding(), "0\n");
  assert.doesNotMatch(await lab.in(host, "ip link"), /agent0/);
  assert.doesNotMatch(await lab.in(host, "nft list ruleset"), /agent_gateway/);
  assert.ok(!lab.has(`${lab.prefix}-1-agent_gateway`));
  assert.doesNotMatch(await lab.in(lab.workload("web"), "ip link"), /gw0/);
  assert.deepEqual(await lab.reconciler(1).plan(), []);
});

gatewayTest(
  "a UDP client that goes on sending reaches the workload that a port leads to now",
  [{ ...SHOP, endpoints: [WEB, { ...WEB, number: 3, workload: "cart" }] }],
  async (lab, scene) => {
    const cart = { ...WEB, number: 3, workload: "cart" };
    const ports = [publish(5300, { protocol: "udp" })];
    await lab.apply([1], [{ ...SHOP, endpoints: [{ ...WEB, ports }, cart] }]);
    const client = scene.start(lab.host(2), "flow", HOST, 5300);
    const answers = client.stdout.pipeThrough(new TextDecoderStream()).getReader();
    const hears = async (wanted: string) => {
      for (let text = ""; !text.includes(wanted);) text = (await answers.read()).value ?? wanted;
    };
    await hears("web sees");
    await lab.apply([1], [{ ...SHOP, endpoints: [WEB, { ...cart, ports }] }]);
    await hears("cart sees");
    await lab.apply([1], [{ ...SHOP, endpoints: [WEB, cart] }]);
    await hears("-");
    // Its flow now has no translation.
    const flows = () => lab.in(lab.host(1), "cat /proc/net/nf_conntrack");
    await until(
      "a new flow",
      async () => /dport=5300 .UNREPLIED. src=192.0.2.1 /.test(await flows()),
    );
    await lab.apply([1], [{ ...SHOP, endpoints: [{ ...WEB, ports }, cart] }]);
    await hears("web sees");
    await answers.cancel();
  },
);

gatewayTest(
  "a UDP client follows a port's new rules, although their agent died before it ended any flow",
  [{ ...SHOP, endpoints: [WEB, { ...WEB, number: 3, workload: "cart" }] }],
  async (lab, scene) => {
    const endpoints = [WEB, { ...WEB, number: 3, workload: "cart" }];
    const ports = [publish(5300, { protocol: "udp" })];
    const publishAt = (name: string) =>
      lab.apply([1], [{
        ...SHOP,
        endpoints: endpoints.map((one) => one.workload === name ? { ...one, ports } : one),
      }]);
    const gateway = `${lab.prefix}-1-agent_gateway`;
    const elements = new Map<string, string>();
    for (const { workload } of endpoints) {
      await publishAt(workload);
      const listed = await lab.in(gateway, "nft list map ip agent_gateway published");
      elements.set(workload, /elements = (.*)/.exec(listed)?.[1] ?? assert.fail(listed));
    }
    await publishAt("none");
    const client = scene.start(lab.host(2), "flow", HOST, 5300);
    const answers = client.stdout.pipeThrough(new TextDecoderStream()).getReader();
    await answers.read();
    // First the port is new, and then it leads elsewhere.
    for (const [name, element] of elements) {
      await lab.reconciler(1).close();
      const set = "ip agent_gateway published";
      await lab.in(gateway, `nft 'flush map ${set}; add element ${set} ${element}'`);
      await lab.in(lab.host(1), `nft 'add element ${set} { udp . 5300 }'`);
      lab.start(1);
      await publishAt(name);
      let text = "";
      await until(
        name,
        async () => (text += (await answers.read()).value).includes(`${name} sees`),
      );
    }
    await answers.cancel();
  },
);

gatewayTest(
  "UDP flows that began while the host's rules were missing follow them, in both directions",
  [{ ...SHOP, endpoints: [{ ...WEB, ports: [publish(5300, { protocol: "udp" })] }] }],
  async (lab, scene) => {
    const host = lab.host(1);
    await lab.reconciler(1).close();
    // A different program keeps conntrack at work.
    await lab.in(
      host,
      `nft 'flush ruleset; table ip office { chain in { type filter hook input priority 0; ct state invalid drop; }; }'`,
    );
    const clients = [
      scene.start(lab.host(2), "flow", HOST, 5300),
      scene.start(lab.workload("web"), "flow", OUTSIDE, 80),
    ];
    await until("both flows", async () => {
      const flows = await lab.in(host, "cat /proc/net/nf_conntrack");
      return /dport=5300 /.test(flows) && /src=169.254.71.2 .*dport=80 /.test(flows);
    });
    lab.start(1);
    await lab.apply([1], [{
      ...SHOP,
      endpoints: [{ ...WEB, ports: [publish(5300, { protocol: "udp" })] }],
    }]);
    for (const { stdout } of clients) {
      const answers = stdout.pipeThrough(new TextDecoderStream()).getReader();
      let text = "";
      await until(
        "an answer",
        async () => (text += (await answers.read()).value).includes(" sees "),
      );
      await answers.cancel();
    }
  },
);

gatewayTest(
  "rules that a different program has flushed are back within a second",
  [{ ...SHOP, endpoints: [{ ...WEB, ports: [publish(8080)] }] }],
  async (lab, scene) => {
    for (const namespace of [lab.host(1), `${lab.prefix}-1-agent_gateway`]) {
      // The tables come back in any order.
      const tables = async () =>
        (await lab.in(namespace, "nft list ruleset")).split(/^(?=table )/m).sort().join("");
      const before = await tables();
      await lab.in(namespace, "nft flush ruleset");
      const flushedMs = performance.now();
      await until("the rules", async () => await tables() === before);
      assert.ok(performance.now() - flushedMs < 1_000);
    }
    assert.ok(await scene.ask(lab.host(2), HOST, 8080));
  },
);

gatewayTest(
  "a restarted agent has nothing to change and loses no connection",
  [{ ...SHOP, endpoints: [{ ...WEB, ports: [publish(8080)] }] }],
  async (lab, scene) => {
    const client = scene.start(lab.host(2), "load", HOST, 8080);
    const said = client.stdout.pipeThrough(new TextDecoderStream()).getReader();
    assert.equal((await said.read()).value, "ready\n");
    for (let restart = 0; restart < 3; restart++) {
      await lab.reconciler(1).close();
      const successor = lab.start(1);
      successor.setDesired(
        lab.desired(1, [{ ...SHOP, endpoints: [{ ...WEB, ports: [publish(8080)] }] }]),
      );
      assert.deepEqual((await successor.settled()).problems, []);
      assert.notEqual(successor.stats.lastNoopMs, null);
      assert.deepEqual(await successor.plan(), []);
    }
    client.kill("SIGTERM");
    assert.match((await said.read()).value ?? "", /^[1-9]\d* asked, 0 failed/);
  },
);

gatewayTest(
  "a firewall that drops forwarded packets by default lets those of the gateway pass",
  [{ ...SHOP, endpoints: [{ ...WEB, ports: [publish(8080)] }] }],
  async (lab, scene) => {
    const host = lab.host(1);
    const both = async () =>
      await scene.ask(lab.host(2), HOST, 8080) !== null &&
      await scene.ask(lab.workload("web"), OUTSIDE) !== null;
    await lab.in(host, "iptables-nft -P FORWARD DROP");
    await until("connections to pass", both);
    const rules = [
      "-P FORWARD DROP",
      "-A FORWARD -i agent0 -o under0 -j ACCEPT",
      "-A FORWARD -o agent0 -j ACCEPT",
    ];
    assert.deepEqual(
      (await lab.in(host, "iptables-nft -S FORWARD")).trim().split("\n").sort(),
      rules.sort(),
    );
    assert.deepEqual(await lab.reconciler(1).plan(), []);
    assert.deepEqual(lab.reconciler(1).result.faults, []);
    await lab.in(host, "iptables-nft -D FORWARD -o agent0 -j ACCEPT");
    await until("connections to pass again", both);
    await lab.apply([1], [{ ...SHOP, internal: true }]);
    assert.equal(await lab.in(host, "iptables-nft -S FORWARD"), "-P FORWARD DROP\n");
  },
);

gatewayTest(
  "before a rule that denies everything, the agent admits only egress, and prints the command for published ports",
  [{ ...SHOP, endpoints: [{ ...WEB, ports: [publish(8080)] }] }],
  async (lab, scene) => {
    const host = lab.host(1);
    const hasEgress = async () => await scene.ask(lab.workload("web"), OUTSIDE) !== null;
    const printedCommand = () =>
      /`(.*)`/.exec(lastErrorOf(lab.reconciler(1).result.faults) ?? "")?.[1];
    const publishByHand = async () => {
      await until("the command", async () => {
        assert.equal(await scene.ask(lab.host(2), HOST, 8080), null);
        return printedCommand() !== undefined;
      });
      await lab.in(host, `${printedCommand()}`.replace("iptables", "iptables-nft"));
      assert.ok(await scene.ask(lab.host(2), HOST, 8080));
      assert.deepEqual(await lab.reconciler(1).plan(), []);
    };
    const ownRules = [
      "-A FORWARD -d 203.0.113.9/32 -j REJECT --reject-with icmp-port-unreachable",
      "-A FORWARD -j REJECT --reject-with icmp-host-prohibited",
      "-A FORWARD -i wg0 -j ACCEPT",
    ];
    for (const rule of ownRules) await lab.in(host, `iptables-nft ${rule}`);
    await until("egress", hasEgress);
    const replies = "FORWARD -o agent0 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT";
    assert.deepEqual(
      (await lab.in(host, "iptables-nft -S FORWARD")).trim().split("\n").slice(1),
      ownRules.toSpliced(1, 0, "-A FORWARD -i agent0 -o under0 -j ACCEPT", `-A ${replies}`),
    );
    await lab.in(host, `iptables-nft -C ${replies}`);
    await publishByHand();
    // A denial at the top closes the chain on purpose.
    await lab.in(host, "iptables-nft -I FORWARD -j REJECT");
    assert.deepEqual(await lab.reconciler(1).plan(), []);
    assert.equal(await hasEgress(), false);
    await lab.in(host, "iptables-nft -F FORWARD");

    const chain = "chain last { type filter hook forward priority 5; counter reject; }";
    await lab.in(host, `nft "table inet own { ${chain}; }"`);
    await until("egress", hasEgress);
    assert.match(await lab.in(host, "nft list table inet own"), /ct state established,related/);
    await until("the command of nft", async () => {
      await scene.ask(lab.host(2), HOST, 8080);
      return printedCommand()?.startsWith("nft") ?? false;
    });
    await publishByHand();
    await lab.apply([1], [{ ...SHOP, internal: true }]);
    assert.doesNotMatch(await lab.in(host, "nft list table inet own"), /under0|established/);
  },
);

gatewayTest(
  "the agent names a firewall that drops connections all the same",
  [SHOP],
  async (lab, scene) => {
    await run(
      `ip netns exec ${lab.host(1)} nft -f - <<'NFT'
table inet strict {
  chain closed { type filter hook forward priority 5; iifname "agent0" drop; }
}
NFT`,
    );
    assert.equal(await scene.ask(lab.workload("web"), OUTSIDE), null);
    await until("the alarm", () => Promise.resolve(lab.reconciler(1).result.faults.length > 0));
    assert.match(
      lastErrorOf(lab.reconciler(1).result.faults) ?? "",
      /chain closed of table inet strict/,
    );
  },
);

gatewayTest(
  "a container that has a default route keeps it, and its published port answers",
  [],
  async (lab, scene) => {
    await lab.addWorkload("web");
    const web = lab.workload("web");
    await scene.serve(web, "web");
    await run(
      `ip -n ${web} link add other0 up type veth peer name other1; ip -n ${web} link set other1 up
      ip -n ${web} address add 172.31.9.2/24 dev other0
      ip -n ${web} route add default via 172.31.9.1`,
    );
    await lab.apply([1], [{ ...SHOP, endpoints: [{ ...WEB, ports: [publish(8080)] }] }]);
    assert.equal(await scene.ask(lab.host(2), HOST, 8080), "web sees 169.254.1.1");
    assert.match(
      await lab.in(web, "ip route show default"),
      /^default via 172.31.9.1 dev other0 *\n$/,
    );
    assert.deepEqual(await lab.reconciler(1).plan(), []);
    // As `podman network disconnect` does it.
    await run(`ip -n ${web} link delete other0`);
    await until("the way out", async () => await scene.ask(web, OUTSIDE) !== null);
  },
);

gatewayTest(
  "a workload manages its own routes: what it has deleted stays deleted",
  [SHOP],
  async (lab, scene) => {
    const web = lab.workload("web");
    const sh = (script: string) => lab.in(web, `sh -ec '${script}'`);
    /** The routes by `gw0` after a new agent has looked. */
    const routes = async () => {
      await lab.reconciler(1).close();
      lab.start(1);
      await lab.apply([1], [SHOP]);
      assert.deepEqual(await lab.reconciler(1).plan(), []);
      return (await sh("ip route show dev gw0")).match(/^\S+/gm) ?? [];
    };
    const reset = async () => {
      await sh("ip link set gw0 down");
      assert.deepEqual(await routes(), ["default", "169.254.1.1"]);
    };
    await sh(`ip route add ${OUTSIDE} via 169.254.1.1; ip route delete default`);
    assert.deepEqual(await routes(), ["169.254.1.1", OUTSIDE]);
    assert.equal(await scene.ask(web, OUTSIDE), `outside sees ${HOST}`);
    await sh("ip link set eth0 down");
    assert.deepEqual(await routes(), ["169.254.1.1", OUTSIDE]);
    await sh("ip route flush dev gw0");
    assert.deepEqual(await routes(), []);
    await reset();
    await sh("ip link add vpn0 up type bridge; ip route replace default dev vpn0");
    assert.deepEqual(await routes(), ["169.254.1.1"]);
    await sh("ip link delete vpn0");
    assert.deepEqual(await routes(), ["169.254.1.1"]);
    // As an earlier release has left it.
    await lab.reconciler(1).close();
    await sh(`ip route add default via 169.254.1.1 dev gw0 src 10.64.0.2 metric 4278094 onlink
    ip route delete 169.254.1.1; ip route flush table 4278094`);
    assert.deepEqual(await routes(), ["default", "169.254.1.1"]);
  },
);

gatewayTest(
  "a workload cannot send with the address of a different one",
  [{ ...SHOP, endpoints: [WEB, { ...WEB, number: 3, workload: "cart" }] }],
  async (lab) => {
    const cart = lab.workload("cart");
    await lab.in(cart, "ip address add 10.64.0.2/32 dev lo");
    const packets = await lab.capture(2, "icmp", /length 108/, async () => {
      await attempt(`ip netns exec ${cart} ping -c 1 -W 1 -s 50 -I 10.64.0.2 ${OUTSIDE}`);
      await lab.in(cart, `ping -c 1 -W 2 -s 100 ${OUTSIDE}`);
    });
    assert.doesNotMatch(packets, /length 58/);
  },
);

/** Manual changes on host 1. `$GW` is the gateway's namespace. */
const DAMAGES: readonly (readonly [name: string, script: string])[] = [
  ["host's link down", "ip -n $HOST link set agent0 down"],
  ["host's link deleted", "ip -n $HOST link delete agent0"],
  ["host's address deleted", "ip -n $HOST address flush dev agent0"],
  ["gateway's name deleted", "ip netns delete $GW"],
  ["gateway's routes deleted", "ip -n $GW route flush proto boot"],
  ["gateway's neighbours deleted", "ip -n $GW neigh flush nud permanent || true"],
  ["gateway forwards nothing", "ip netns exec $GW sysctl -qw net.ipv4.ip_forward=0"],
  ["workload's link down", "ip -n $WEB link set gw0 down"],
  ["workload's link deleted", "ip -n $WEB link delete gw0"],
  ["workload's address deleted for a moment", "ip -n $WEB address flush dev eth0"],
  // Docker does this when it starts, and an administrator may take it back.
  ["host becomes a router", "ip netns exec $HOST sysctl -qw net.ipv4.ip_forward=1"],
  ["host is no router any more", "ip netns exec $HOST sysctl -qw net.ipv4.ip_forward=0"],
];

gatewayTest(
  "manual changes to the gateway are repaired within seconds",
  [{ ...SHOP, endpoints: [{ ...WEB, ports: [publish(8080)] }] }],
  async (lab, scene) => {
    const names = `HOST=${lab.host(1)} GW=${lab.prefix}-1-agent_gateway WEB=${lab.workload("web")}`;
    for (const [name, script] of DAMAGES) {
      await run(`${names}; ${script}`);
      await until(`${name} is repaired`, async () => {
        const { problems } = lab.reconciler(1).result;
        return problems.length === 0 && (await lab.reconciler(1).plan()).length === 0;
      });
      assert.equal(await scene.ask(lab.workload("web"), OUTSIDE), `outside sees ${HOST}`, name);
      assert.equal(await scene.ask(lab.host(2), HOST, 8080), `web sees ${OUTSIDE}`, name);
    }
  },
);

gatewayTest("a manual change right after one of the agent is repaired", [SHOP], async (lab) => {
  const route = (verb: string) =>
    run(`ip -n ${lab.prefix}-1-agent_gateway route ${verb} 10.64.0.0/24`);
  // Several times, and without `plan`: that and the first tick read everything again anyway.
  for (const port of [8080, 8081, 8082]) {
    await lab.apply([1], [{ ...SHOP, endpoints: [{ ...WEB, ports: [publish(port)] }] }]);
    await route("del unreachable");
    await until("the route is back", async () => (await route("show")).includes("unreachable"));
  }
});

gatewayTest(
  "a workload sends no VXLAN packets to other hosts, which would take them for its host's",
  [SHOP],
  async (lab) => {
    const script = "for port in 19999 9; do echo forged >/dev/udp/192.0.2.2/$port; done";
    const packets = await lab.capture(2, "udp", /192\.0\.2\.2\.9: /, async () => {
      await run(`ip netns exec ${lab.workload("web")} bash -c '${script}'`);
    });
    assert.doesNotMatch(packets, /192\.0\.2\.2\.19999: /);
  },
);
