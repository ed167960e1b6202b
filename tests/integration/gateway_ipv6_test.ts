// needs: root vxlan nft
import assert from "node:assert/strict";
import { IPV6 } from "../../src/kernel/gateway/families/family.ts";
import { withoutIpv6Addresses } from "../../src/kernel/gateway/desired.ts";
import { gatewayShare } from "../../src/kernel/gateway/rules/host_share.ts";
import { ALL_LINKS } from "../../src/kernel/host_namespace/plan_ipv6_forwarding.ts";
import { planTable } from "../../src/kernel/host_namespace/plan_table.ts";
import { KeptTables } from "../../src/kernel/access/mod.ts";
import { holdPort } from "../../src/lib/sys/mod.ts";
import { attempt, id, overlayTest, run, until } from "./overlay/overlay_lab.ts";

overlayTest(
  "a host that forwards at all interfaces bridges IPv6, and routes none",
  1,
  async (lab) => {
    const host = lab.testHost(1);
    using namespace = host.openHostNamespace();
    const tables = new KeptTables([IPV6.table], { host, namespace, onNews: () => {} });
    try {
      const gateway = gatewayShare(withoutIpv6Addresses([]));
      await tables.set([planTable(6, { gateway }, [ALL_LINKS])]);
    } finally {
      tables.close();
    }
    const inHost = (script: string) => lab.in(lab.host(1), `sh -ec '${script}'`);
    // The bridge is younger than the table.
    await inHost(`sysctl -qw net.ipv6.conf.all.forwarding=1 net.ipv6.conf.default.accept_dad=0
    ip link add br0 up type bridge mcast_snooping 0 nf_call_ip6tables 1`);
    for (const [number, name] of [[1, "near"], [2, "far"]] as const) {
      await lab.addWorkload(name);
      await inHost(
        `ip link add ${name} up master br0 type veth peer name eth0 netns ${lab.workload(name)}
      ip address add 2001:db8:${number}::1/64 dev br0 nodad`,
      );
      await run(`ip -n ${lab.workload(name)} -batch - <<END
      link set eth0 up
      address add 2001:db8::${number}/64 dev eth0 nodad
      address add 2001:db8:${number}::2/64 dev eth0 nodad
      route add default via 2001:db8:${number}::1\nEND`);
      await lab.in(lab.workload(name), "sysctl -qw net.ipv6.conf.eth0.accept_redirects=0");
    }
    await until("a bridged answer", () => lab.reaches("near", "2001:db8::2"));
    await until("the host's own answer", () => lab.reaches("near", "2001:db8:1::1"));
    await inHost("ip neigh flush dev br0; ping -c 1 -W 30 2001:db8:2::2");
    const routed = `ip netns exec ${lab.workload("near")} ping -c 1 -W 0.5 2001:db8:2::2`;
    assert(!(await attempt(routed)).success);
    await inHost("nft list ruleset | nft -c -f -; nft delete chain ip6 agent_gateway only_bridged");
    await until("a routed answer without the chain", async () => (await attempt(routed)).success);
  },
);

overlayTest(
  "a port for IPv6 clients fails only the replicas that have asked for it",
  1,
  async (lab) => {
    const port = { protocol: "tcp", hostPort: 8080 } as const;
    using namespace = lab.testHost(1).openHostNamespace();
    const held = holdPort({ namespace, protocol: "tcp", address: "::", port: port.hostPort });
    assert(typeof held !== "string");
    try {
      const endpoints = [null, "::"].map((hostAddress, at) => ({
        host: 1,
        number: 2 + at,
        workload: `web${at}`,
        ports: [{ ...port, mode: "ingress", hostAddress, port: 80 } as const],
      }));
      for (const { workload } of endpoints) await lab.addWorkload(workload);
      lab.reconciler(1).setDesired(lab.desired(1, [{ name: "shop", endpoints }], {
        ingress: [{ ...port, vtepAddresses: [], standby: [], ipv6: "relayed" }],
      }));
      const { problems, faults } = await lab.reconciler(1).settled();
      assert.deepEqual(problems.map(({ endpointId }) => endpointId), [id("shop 3")]);
      assert.deepEqual(faults.map(({ code }) => code), ["port-unpublished"]);
    } finally {
      held.close();
    }
  },
);

overlayTest("a host's first IPv6 address is no damage, and a deleted table is", 1, async (lab) => {
  await lab.addWorkload("web");
  const ports = [
    { mode: "host", protocol: "tcp", hostAddress: "::", hostPort: 8080, port: 80 } as const,
  ];
  const endpoints = [{ host: 1, number: 2, workload: "web", ports }];
  const shop = { name: "shop", internal: false, subnet6: "fd00:64::/64", endpoints };
  const reconciler = lab.reconciler(1);
  reconciler.setDesired(lab.desired(1, [shop], { subnets6: [shop.subnet6] }));
  assert.deepEqual((await reconciler.settled()).problems, []);
  const { repairs } = reconciler.stats;
  await lab.in(lab.host(1), "ip address add 2001:db8::1/64 dev under0 nodad");
  const isRight = async () => (await reconciler.plan()).length === 0;
  await until("the gateway to follow", isRight);
  assert.equal(reconciler.stats.repairs, repairs);
  await lab.in(lab.host(1), "nft delete table ip6 agent_gateway");
  await until("a repair", async () => await isRight() && reconciler.stats.repairs > repairs);
});

overlayTest(
  "before Linux 6.17, a runtime's later bridge reaches the outside by IPv6, and is not reached",
  2,
  async (lab) => {
    const host = lab.testHost(1);
    const read = host.readSysctls.bind(host);
    host.readSysctls = (namespace, names) =>
      read(namespace, names.filter((name) => !name.endsWith("force_forwarding")));
    await lab.reconciler(1).close();
    lab.start(1, host);
    const sh = (where: string, script: string) => lab.in(where, `sh -ec '${script}'`);
    for (const number of [1, 2]) {
      await sh(
        lab.host(number),
        `sysctl -qw net.ipv6.conf.all.disable_ipv6=0 net.ipv6.conf.default.accept_dad=0
      ip address add 2001:db8::${number}/64 dev under0 nodad`,
      );
    }
    for (const name of ["web", "box"]) await lab.addWorkload(name);
    const subnet6 = "fd00:1::/64";
    const shop = {
      name: "shop",
      internal: false,
      subnet6,
      endpoints: [{ host: 1, number: 2, workload: "web" }],
    };
    lab.reconciler(1).setDesired(lab.desired(1, [shop], { subnets6: [subnet6] }));
    assert.deepEqual((await lab.reconciler(1).settled()).problems, []);
    await sh(
      lab.host(1),
      `nft list chain ip6 agent_gateway only_bridged
    ip link add br-own up type bridge; ip address add 2001:db8:1::1/64 dev br-own nodad
    ip link add veth1 up master br-own type veth peer name eth0 netns ${lab.workload("box")}`,
    );
    await sh(
      lab.workload("box"),
      "ip link set eth0 up; ip address add 2001:db8:1::2/64 dev eth0 nodad; ip route add default via 2001:db8:1::1",
    );
    await sh(lab.host(2), "ip route add 2001:db8:1::/64 via 2001:db8::1");
    await until("an answer from outside", () => lab.reaches("box", "2001:db8::2"));
    assert(!(await attempt(`ip netns exec ${lab.host(2)} ping -c 1 -W 0.5 2001:db8:1::2`)).success);
    await sh(lab.host(1), "ip link add lan1 master br-own type veth peer name lan2");
    await until("the limit for a LAN", async () => !await lab.reaches("box", "2001:db8::2"));
  },
);
