import assert from "node:assert/strict";
import { Cidr } from "../../../src/base/mod.ts";
import {
  buildDesired,
  hostRoutes,
  sourceAddressFor,
  underlayMtu,
} from "../../../src/kernel/mod.ts";
import { identifyProcess } from "../../../src/lib/sys/mod.ts";
import {
  attempt,
  id,
  type LabNetwork,
  overlayTest,
  run,
  SHOP,
  startShop,
  until,
} from "./overlay_lab.ts";

overlayTest("workloads reach each other on one host and across hosts", 2, async (lab) => {
  await startShop(lab);
  assert.ok(await lab.reaches("web", "10.64.0.3"));
  assert.ok(await lab.reaches("web", "10.64.0.4"));
  assert.ok(await lab.reaches("store", "10.64.0.3"));
  // The UDP socket of the VXLAN device is the host's, not the sandbox's: port 19999 is 4E1F.
  assert.match(await lab.in(lab.host(1), "cat /proc/net/udp"), /:4E1F /);
  assert.doesNotMatch(await lab.in(lab.sandbox(1, "shop"), "cat /proc/net/udp"), /:4E1F /);
  // No way out but the network itself.
  assert.equal((await lab.in(lab.workload("web"), "ip route")).trim().split("\n").length, 1);
});

overlayTest(
  "a bridge has no forward delay, because its end would cause a notification",
  2,
  async (lab) => {
    await startShop(lab);
    assert.match(
      await lab.in(lab.sandbox(1, "shop"), "ip -d link show bridge0"),
      / forward_delay 0 /,
    );
  },
);

overlayTest(
  "a workload that has asked for an address too early learns it as soon as it exists",
  2,
  async (lab) => {
    for (const workload of ["web", "cart", "store"]) await lab.addWorkload(workload);
    const [web, cart, store] = SHOP.endpoints;
    assert.ok(web && cart && store);
    await lab.apply([1], [{ ...SHOP, endpoints: [web] }]);
    // Like an unanswered ARP request, but the kernel never repeats it by itself.
    const ask = (ip: string) =>
      lab.in(lab.workload("web"), `ip neigh replace ${ip} dev eth0 nud incomplete`);
    const knows = (ip: string, mac: string) =>
      until(`the MAC address of ${ip}`, async () => {
        const entry = await lab.in(lab.workload("web"), `ip neigh show ${ip}`);
        return entry.includes(`lladdr ${mac}`);
      });
    await ask("10.64.0.4");
    await lab.apply([2, 1], [{ ...SHOP, endpoints: [web, store] }]);
    await knows("10.64.0.4", "02:00:0a:40:00:04");
    await ask("10.64.0.3");
    await lab.apply([1, 2], [SHOP]);
    await knows("10.64.0.3", "02:00:0a:40:00:03");
    // Entries that a workload has set itself must stay.
    await lab.apply([1, 2], [{ ...SHOP, endpoints: [web, cart] }]);
    const byHand = "10.64.0.4 lladdr 02:11:11:11:11:11 dev eth0";
    await lab.in(lab.workload("web"), `ip neigh replace ${byHand} nud permanent`);
    await ask("10.64.0.5");
    const later = { ...store, number: 5 };
    await lab.apply([2, 1], [{
      ...SHOP,
      endpoints: [web, cart, { ...store, workload: "none" }, later],
    }]);
    await knows("10.64.0.5", "02:00:0a:40:00:05");
    assert.match(await lab.in(lab.workload("web"), "ip neigh show 10.64.0.4"), /02:11:11:11:11:11/);
  },
);

overlayTest(
  "a packet of the MTU passes, and one byte more is refused by the workload's own kernel",
  2,
  async (lab) => {
    await startShop(lab);
    const web = lab.workload("web");
    await lab.in(web, "ping -q -c 1 -W 5 -M do -s 1422 10.64.0.4");
    const { success, output } = await attempt(
      `ip netns exec ${web} ping -c 1 -W 1 -M do -s 1423 10.64.0.4`,
    );
    assert.ok(!success);
    assert.match(output, /message too long/i);
    // A network's MTU can change while it is used.
    await lab.apply([1, 2], [{ ...SHOP, mtuBytes: 1400 }]);
    await lab.in(web, "ping -q -c 1 -W 5 -M do -s 1372 10.64.0.4");
    const after = await attempt(`ip netns exec ${web} ping -c 1 -W 1 -M do -s 1373 10.64.0.4`);
    assert.match(after.output, /message too long/i);
    assert.deepEqual(await lab.reconciler(1).plan(), []);
  },
);

overlayTest(
  "networks are isolated, and ARP for foreign addresses is not answered",
  2,
  async (lab) => {
    await lab.addWorkload("spy");
    await startShop(lab);
    const bank: LabNetwork = { name: "bank", endpoints: [{ host: 1, number: 9, workload: "spy" }] };
    await lab.apply([1, 2], [SHOP, bank]);
    const spy = lab.workload("spy");
    // An address of the other network, and routes that make foreign addresses appear to be on the link.
    await lab.in(spy, "ip address add 10.64.0.77/24 dev eth0");
    for (const address of ["10.64.0.2", "10.64.0.4", "192.0.2.1", "192.0.2.2"]) {
      await lab.in(spy, `ip route replace ${address}/32 dev eth0`);
      assert.ok(!await lab.reaches("spy", address), address);
    }
    // The name server of its own network is known from the beginning.
    const ownServer = "10.64.1.1 dev eth0 lladdr 02:01:0a:40:01:01 PERMANENT";
    const neighbours = (await lab.in(spy, "ip neigh show")).replace(ownServer, "");
    assert.doesNotMatch(neighbours, /REACHABLE|STALE|DELAY|PERMANENT/);
  },
);

overlayTest("broadcasts and frames to unknown addresses do not leave the host", 2, async (lab) => {
  await startShop(lab);
  assert.ok(await lab.reaches("web", "10.64.0.4"));
  const web = lab.workload("web");
  const last = /10\.64\.0\.4 > 10\.64\.0\.2: ICMP echo reply/;
  const packets = await lab.capture(1, "udp port 19999", last, async () => {
    await attempt(`ip netns exec ${web} ping -q -b -c 3 -i 0.01 -W 1 10.64.0.255`);
    await lab.in(web, "ip neigh replace 10.64.0.50 lladdr 02:11:11:11:11:11 dev eth0");
    await attempt(`ip netns exec ${web} ping -q -c 3 -i 0.01 -W 1 10.64.0.50`);
    await attempt(`ip netns exec ${web} ping -q -c 2 -i 0.01 -W 1 10.64.0.51`);
    await lab.in(web, "ip neigh flush dev eth0");
    assert.ok(await lab.reaches("web", "10.64.0.4"));
  });
  assert.equal(packets.match(/VXLAN/g)?.length, 2, packets);
});

overlayTest("a restarted agent has nothing to change and loses no packet", 2, async (lab) => {
  await startShop(lab);
  const ping = attempt(
    `ip netns exec ${lab.workload("web")} ping -q -i 0.002 -c 500 10.64.0.4`,
  );
  for (let restart = 0; restart < 3; restart++) {
    await lab.reconciler(1).close();
    const successor = lab.start(1);
    successor.setDesired(lab.desired(1, [SHOP]));
    const { problems, attached } = await successor.settled();
    assert.deepEqual([problems, attached.length], [[], 2]);
    assert.notEqual(successor.stats.lastNoopMs, null);
    assert.deepEqual(await successor.plan(), []);
  }
  assert.match((await ping).output, / 0% packet loss/);
});

overlayTest("a host with many links of its own", 2, async (lab) => {
  // The links of a network have their own range of numbers, so the host's links do not matter.
  await run(`for n in $(seq 1 20); do ip -n ${lab.host(1)} link add other$n type bridge; done`);
  await startShop(lab);
  assert.ok(await lab.reaches("web", "10.64.0.4"));
});

overlayTest("removal leaves nothing behind", 2, async (lab) => {
  for (const workload of ["web", "cart", "store"]) await lab.addWorkload(workload);
  const picture = () =>
    run(
      `ip netns | grep '^${lab.prefix}' | cut -d ' ' -f 1 | sort
      for name in ${lab.host(1)} ${lab.workload("web")} ${lab.workload("cart")}; do
        ip -n $name -br link; ip -n $name -br address; ip -n $name neigh; ip -n $name route
      done`,
    );
  const before = await picture();
  await lab.apply([1], [SHOP]);
  await lab.apply([1], []);
  assert.equal(await picture(), before);
  await lab.apply([1], [SHOP]);
  await lab.reconciler(1).close();
  // This agent has never known of the network.
  assert.deepEqual(await lab.start(1).removeAll(), []);
  assert.equal(await picture(), before);
});

overlayTest(
  "interfaces are made in the requested order, with the requested names",
  1,
  async (lab) => {
    await lab.addWorkload("web");
    const endpoint = { host: 1, number: 2, workload: "web" };
    const networks = [
      { name: "zebra", endpoints: [{ ...endpoint, interfaceName: "eth0" }] },
      { name: "bank", endpoints: [{ ...endpoint, interfaceName: "money" }] },
      { name: "ant", endpoints: [{ ...endpoint, interfaceName: "eth1" }] },
    ];
    await lab.apply([1], networks);
    const web = lab.workload("web");
    const links: Shown[] = JSON.parse(await lab.in(web, "ip -4 -j address show scope global"));
    const shown = links.flatMap(({ ifname, addr_info }) =>
      (addr_info ?? []).map(({ local }) => `${ifname} ${local}`)
    );
    assert.deepEqual(shown, ["eth0 10.64.0.2", "money 10.64.1.2", "eth1 10.64.2.2"]);
  },
);

overlayTest(
  "an interface name that is in use is refused, and nothing remains",
  1,
  async (lab) => {
    await lab.addWorkload("web");
    await lab.in(lab.workload("web"), "ip link add mine type bridge");
    const endpoints = [{ host: 1, number: 2, workload: "web", interfaceName: "mine" }];
    const reconciler = lab.reconciler(1);
    reconciler.setDesired(lab.desired(1, [{ name: "shop", endpoints }]));
    const { problems, attached } = await reconciler.settled();
    assert.deepEqual(attached, []);
    assert.match(problems[0]?.message ?? "", /an interface mine already exists in .*web/);
    assert.equal(problems[0]?.endpointId, id("shop 2"));
    assert.doesNotMatch(await run(`ip -n ${lab.sandbox(1, "shop")} link`), /: ep/);
  },
);

overlayTest(
  "the agent waits for a path that does not exist yet, and reports a workload that has ended",
  1,
  async (lab) => {
    const endpoints = [{ host: 1, number: 2, workload: "web" }];
    const reconciler = lab.reconciler(1);
    reconciler.setDesired(lab.desired(1, [{ name: "shop", endpoints }]));
    const first = await reconciler.settled();
    assert.deepEqual([first.problems, first.waiting], [[], [id("shop 2")]]);
    await lab.addWorkload("web");
    await until("it is attached", () => Promise.resolve(reconciler.result.attached.length === 1));
    await run(`ip netns delete ${lab.workload("web")}`);
    await until("it is reported", () => Promise.resolve(reconciler.result.gone.length === 1));
    assert.deepEqual([reconciler.result.problems, reconciler.result.attached], [[], []]);
    await lab.addWorkload("web");
    await until(
      "it is attached again",
      () => Promise.resolve(reconciler.result.attached.length === 1),
    );
  },
);

overlayTest("a workload that is given by a process ends with it", 1, async (lab) => {
  const workload = new Deno.Command("unshare", { args: ["--net", "sleep", "1000"] }).spawn();
  const reconciler = lab.reconciler(1);
  try {
    await until("it is in its own namespace", async () => {
      const { output } = await attempt(`readlink /proc/${workload.pid}/ns/net /proc/self/ns/net`);
      return new Set(output.trim().split("\n")).size === 2;
    });
    const target = { kind: "pid" as const, pid: workload.pid, startTicks: 0 };
    const identity = identifyProcess(workload.pid);
    assert.ok(identity);
    const desired = (startTicks: number) => {
      const endpoints = [{ host: 1, number: 2, target: { ...target, startTicks } }];
      return lab.desired(1, [{ name: "shop", endpoints }]);
    };
    reconciler.setDesired(desired(identity.startTicks));
    assert.deepEqual((await reconciler.settled()).attached, [id("shop 2")]);
    workload.kill("SIGKILL");
    await workload.status;
    await until("it is reported", () => Promise.resolve(reconciler.result.gone.length === 1));
    // A later process with the same pid is not the workload.
    reconciler.setDesired(desired(identity.startTicks + 1));
    assert.deepEqual((await reconciler.settled()).gone, [id("shop 2")]);
  } finally {
    try {
      workload.kill("SIGKILL");
    } catch {
      // It has ended.
    }
    await workload.status;
  }
});

overlayTest("a changed VTEP address takes effect, also that of a remote host", 2, async (lab) => {
  await startShop(lab);
  await run(`ip -n ${lab.host(2)} address add 192.0.2.22/24 dev under0`);
  const moved = (host: number) => {
    const [projection, endpoints] = lab.inputs(host, [SHOP]);
    const text = JSON.stringify(projection).replaceAll('"192.0.2.2"', '"192.0.2.22"');
    return buildDesired(JSON.parse(text), endpoints);
  };
  for (const host of [1, 2]) {
    lab.reconciler(host).setDesired(moved(host));
    assert.deepEqual((await lab.reconciler(host).settled()).problems, []);
  }
  await run(`ip -n ${lab.host(2)} address delete 192.0.2.2/24 dev under0
    ip -n ${lab.host(2)} address show dev under0 | grep -q 192.0.2.22 ||
      ip -n ${lab.host(2)} address add 192.0.2.22/24 dev under0`);
  assert.ok(await lab.reaches("web", "10.64.0.4"));
});

overlayTest(
  "an endpoint is attached completely or not at all",
  1,
  async (lab) => {
    await lab.addWorkload("web");
    const endpoints = [{ host: 1, number: 2, workload: "web" }];
    const reconciler = lab.reconciler(1);
    const desired = lab.desired(1, [{ name: "shop", endpoints }]);
    // The veth is made before its address is refused.
    const impossible = desired.endpoints.map((endpoint) => ({ ...endpoint, prefixLength: 33 }));
    reconciler.setDesired({ ...desired, endpoints: impossible });
    const { problems, attached } = await reconciler.settled();
    assert.deepEqual(attached, []);
    assert.match(problems[0]?.message ?? "", /attach .* failed: .*33/);
    // Otherwise the look may meet the veth of its next try.
    await reconciler.close();
    assert.doesNotMatch(await run(`ip -n ${lab.sandbox(1, "shop")} link`), /: ep/);
    assert.doesNotMatch(await lab.in(lab.workload("web"), "ip link"), /eth0/);
    const next = lab.start(1);
    next.setDesired(desired);
    assert.deepEqual((await next.settled()).attached, [id("shop 2")]);
  },
);

overlayTest(
  "a different program that undoes the agent's changes does not cause a high load",
  1,
  async (lab) => {
    await lab.addWorkload("web");
    const shop = { name: "shop", endpoints: [{ host: 1, number: 2, workload: "web" }] };
    await lab.apply([1], [shop]);
    const first = lab.reconciler(1);
    const other = lab.start(1);
    try {
      const startedMs = performance.now();
      other.setDesired(lab.desired(1, [{ ...shop, mtuBytes: 1400 }]));
      // At most 50 rounds in the rest of this second, and 50 in the next.
      const before = first.stats.rounds;
      await until("110 rounds are over", () => Promise.resolve(first.stats.rounds >= before + 110));
      assert.ok(performance.now() - startedMs > 1_000);
    } finally {
      await first.close();
    }
  },
);

overlayTest("the newest desired state wins, also during a round", 1, async (lab) => {
  await lab.addWorkload("web");
  const reconciler = lab.reconciler(1);
  const networks = Array.from({ length: 24 }, (_, place): LabNetwork => ({
    name: `net${place}`,
    endpoints: [{ host: 1, number: 2, workload: "web" }],
  }));
  reconciler.setDesired(lab.desired(1, networks));
  const first = reconciler.settled();
  // Does not start a program, because all of them may exist before it runs.
  await until("some of them exist", () => Promise.resolve(lab.has(lab.sandbox(1, "net1"))));
  const newest = lab.desired(1, networks.slice(0, 1));
  reconciler.setDesired(newest);
  assert.equal((await reconciler.settled()).desired, newest);
  assert.equal((await first).desired, newest);
  assert.deepEqual(await reconciler.plan(), []);
  const names = (await run("ip netns")).split("\n").map((line) => line.split(" ")[0] ?? "");
  const sandboxes = names.filter((name) => name.startsWith(lab.sandbox(1, "")));
  assert.deepEqual(sandboxes, [lab.sandbox(1, "net0")]);
});

overlayTest(
  "a caller that waits for a settled state gets an answer, also right after the last one",
  1,
  async (lab) => {
    await lab.addWorkload("web");
    const reconciler = lab.reconciler(1);
    const desired = lab.desired(1, [{
      name: "red",
      endpoints: [{ host: 1, number: 2, workload: "web" }],
    }]);
    reconciler.setDesired(desired);
    await reconciler.settled();
    // Notifications about these changes cause further rounds.
    await until("there are no more rounds", async () => {
      const { rounds } = reconciler.stats;
      await new Promise((resolve) => setTimeout(resolve, 200));
      return rounds === reconciler.stats.rounds;
    });
    reconciler.setDesired(desired);
    await reconciler.settled();
    const again = reconciler.settled();
    const never = Promise.withResolvers<null>();
    const timer = setTimeout(() => never.resolve(null), 10_000);
    const result = await Promise.race([again, never.promise]);
    clearTimeout(timer);
    assert.equal(result?.desired, desired);
  },
);

overlayTest("a host never chooses a link-local address as its own", 1, async (lab) => {
  const ip = (command: string) => run(`ip -n ${lab.host(1)} ${command}`);
  const chosen = () => sourceAddressFor(lab.testHost(1), null);
  await ip("address flush dev under0");
  await ip("address add fe80::2/64 dev under0 nodad");
  await ip("route add default via fe80::1 dev under0");
  assert.deepEqual(chosen(), { kind: "ambiguous", choices: [] });
  await ip("address add 2001:db8:1::2/64 dev under0 nodad");
  assert.deepEqual(chosen(), { kind: "found", address: "2001:db8:1::2" });
  // An IPv6-only server may still get a link-local IPv4 address, with a default route.
  await ip("address add 169.254.77.2/24 dev under0");
  await ip("route add default via 169.254.77.1");
  assert.deepEqual(chosen(), { kind: "found", address: "2001:db8:1::2" });
  await ip("address add 192.0.2.1/32 dev under0");
  await ip("route replace default via 169.254.77.1 src 192.0.2.1");
  assert.deepEqual(chosen(), { kind: "found", address: "192.0.2.1" });
});

overlayTest("the facts about a host: source address, routes, MTU", 2, async (lab) => {
  const host = lab.testHost(1);
  const ip = (command: string) => run(`ip -n ${lab.host(1)} ${command}`);
  const pool = Cidr.parse("10.64.0.0/11");
  assert.deepEqual(sourceAddressFor(host, "192.0.2.2"), { kind: "found", address: "192.0.2.1" });
  // Without a default route, a single address is used. Two addresses are ambiguous.
  assert.deepEqual(sourceAddressFor(host, null), { kind: "found", address: "192.0.2.1" });
  await ip("link add other0 type bridge");
  await ip("link set other0 mtu 1400 up");
  await ip("address add 198.51.100.7/24 dev other0");
  const ambiguous = {
    kind: "ambiguous",
    choices: [
      { address: "192.0.2.1", interfaceName: "under0" },
      { address: "198.51.100.7", interfaceName: "other0" },
    ],
  };
  assert.deepEqual(sourceAddressFor(host, null), ambiguous);
  assert.deepEqual(sourceAddressFor(host, "203.0.113.9"), ambiguous);
  await ip("route add default via 192.0.2.2");
  await ip("route add default via 198.51.100.1 metric 100");
  assert.deepEqual(sourceAddressFor(host, null), { kind: "found", address: "192.0.2.1" });
  // As routing daemons add it.
  await lab.in(lab.host(1), "sysctl -qw net.ipv4.nexthop_compat_mode=0");
  await ip("nexthop add id 5 via 192.0.2.2 dev under0");
  await ip("route replace default nhid 5");
  assert.deepEqual(sourceAddressFor(host, null), { kind: "found", address: "192.0.2.1" });
  await ip("route replace default via 192.0.2.2");
  await ip("route add default via 198.51.100.1 metric 0 table 77");
  await ip("route append default via 198.51.100.1");
  assert.deepEqual(sourceAddressFor(host, null), ambiguous);

  assert.deepEqual(hostRoutes(host, pool), []);
  await ip("route add 10.64.2.0/24 dev other0; ip -n $0 route add 10.64.3.0/24 dev other0"
    .replace("$0", lab.host(1)));
  await ip("route add blackhole 10.0.0.0/10");
  await ip("route add 10.0.0.0/8 dev other0");
  await ip("route add 10.96.0.0/16 dev other0");
  await ip("address add 10.70.0.1/32 dev other0");
  await lab.addWorkload("web");
  // Our own endpoint in the host's namespace does not count as a route.
  await lab.apply([1], [{
    name: "shop",
    endpoints: [{
      host: 1,
      number: 2,
      target: { kind: "path", path: `/run/netns/${lab.host(1)}` },
    }],
  }]);
  assert.deepEqual(hostRoutes(host, pool), ["10.64.2.0/23", "10.70.0.1/32"]);

  assert.equal(underlayMtu(host, "192.0.2.1", []), 1500);
  assert.equal(underlayMtu(host, "192.0.2.1", ["192.0.2.2", "192.0.2.1"]), 1500);
  await ip("route add 203.0.113.1/32 via 198.51.100.1");
  assert.equal(underlayMtu(host, "192.0.2.1", ["192.0.2.2", "203.0.113.1"]), 1400);
  await ip("route add 203.0.113.2/32 via 192.0.2.2 mtu 1300");
  assert.equal(underlayMtu(host, "192.0.2.1", ["192.0.2.2", "203.0.113.2"]), 1300);
});

/** An interface in the output of `ip -j address`. */
interface Shown {
  readonly ifname: string;
  readonly addr_info?: readonly { readonly local: string }[];
}
