// needs: root vxlan nft
import assert from "node:assert/strict";
import type { NodeView } from "../../src/protocol/schema/mod.ts";
import { Cluster, type ClusterHost, withHosts } from "../lab/cluster/cluster.ts";
import { allReach, arrives, complains, populate } from "../lab/cluster/moves.ts";
import { waitFor } from "../lab/cluster/wait.ts";

/** Runs a test with two hosts that are not members yet. */
function test(name: string, run: (one: ClusterHost, two: ClusterHost) => Promise<void>): void {
  Deno.test(name, () =>
    withHosts(2, (_lab, [one, two]) => {
      assert(one !== undefined && two !== undefined);
      return run(one, two);
    }));
}

/** Without it, a host that the probe misses gets a site of its own: see `e2e/anywhere/places_test.ts`. */
const NEAR = ["--site", "default"];

async function refused(
  host: ClusterHost,
  words: RegExp,
  ...args: readonly string[]
): Promise<void> {
  const { status, stderr } = await host.agent(...args);
  assert.notEqual(status, 0);
  assert.match(stderr, words);
}

test("the choice of a VPN's address is shown, and one command corrects it", async (one, two) => {
  await one.sh(`ip link add tun0 up type veth peer name tun1; ip link set tun1 up
    ip address add 10.8.0.6/24 dev tun0; ip route replace default via 10.8.0.1`);
  await two.sh("ip route add unreachable 10.8.0.0/24");
  assert.match((await one.agent("init")).stderr, /at 10.8.0.6. It also has 192.0.2.1 \(eth0\)/);
  const { token } = await one.createToken();
  await refused(
    two,
    /If other hosts cannot reach 10.8.0.6, run `agent advertise ADDRESS` on host1/,
    "join",
    one.address,
    "--token",
    token,
    ...NEAR,
  );
  await one.must("advertise", one.address);
  await refused(
    two,
    /not a URL: 192.0.2.1:7443\n/,
    "join",
    "https://192.0.2.1:7443",
    "--token",
    token,
  );
  await two.must("join", one.address, "--token", ` ${token} `);
  await allReach(await populate([one, two]));
});

test(
  "a join by a second network is refused when a strict rp_filter would drop its packets",
  async (one, two) => {
    for (const [place, host] of [one, two].entries()) {
      await host.sh(`ip link add eth1 up type vxlan id 1 dstport 4789 remote 192.0.2.${2 - place}
      ip address add 198.51.100.${place + 1}/24 dev eth1; sysctl -w net.ipv4.conf.all.rp_filter=1`);
    }
    await one.must("init");
    const join = ["join", "198.51.100.1", "--token", (await one.createToken()).token];
    await refused(two, /cannot reach 198.51.100.2 .* from its address 192.0.2.1/, ...join, ...NEAR);
    await two.must(...join, "--advertise", two.address);
    await allReach(await populate([one, two]));
  },
);

test("addresses before and behind a NAT are refused in one site", async (one, two) => {
  await refused(
    one,
    /not an address of this host.* NAT.*--public/,
    "init",
    "--advertise",
    "203.0.113.1",
  );
  await one.must("init");
  await one.sh("ip route add unreachable 10.1.1.0/24");
  await two.sh(`ip address add 10.1.1.2/32 dev lo; ip route add 192.0.2.1 dev eth0 src 10.1.1.2
    nft 'table ip n { chain post { type nat hook postrouting priority 100; oif eth0 masquerade; }; }'`);
  await refused(
    two,
    /cannot reach 10.1.1.2/,
    "join",
    one.address,
    "--token",
    (await one.createToken()).token,
    ...NEAR,
  );
});

test("a manager behind a NAT takes no host into its site", async (one, two) => {
  await one.sh(`ip address add 10.1.1.1/32 dev lo
    nft 'table ip n { chain post { type nat hook postrouting priority 100; oif eth0 masquerade; }; }'`);
  await one.must("init", "--advertise", "10.1.1.1");
  await refused(
    two,
    /A NAT hides/,
    "join",
    one.address,
    "--token",
    (await one.createToken()).token,
    ...NEAR,
  );
  assert.equal((await one.list("nodes")).length, 1);
});

test("hosts use the pool and the VXLAN port of their cluster", async (one, two) => {
  await one.sh("ip route add 172.16.0.0/16 dev eth0");
  await two.sh("ip route add 172.17.0.0/16 dev eth0; ip route add 10.200.0.0/24 dev eth0");
  await one.must("init", "--pool", "172.16.0.0/12");
  const set = async (settings: object) => {
    const type = { "content-type": "application/merge-patch+json" };
    assert.equal(
      (await one.socket.request("PATCH", "/v1/cluster", { settings }, type)).status,
      200,
    );
  };
  const reported = (route: string) =>
    waitFor(
      route,
      async () =>
        (await one.list<NodeView>("nodes")).some(({ hostRoutes }) => hostRoutes.includes(route)),
    );
  await set({ plainVxlanPort: 14789 });
  await two.must("join", one.address, "--token", (await one.createToken()).token);
  await reported("172.17.0.0/16");
  assert.equal((await one.createNetwork("first")).subnet, "172.18.0.0/24");
  await set({ addressPool: "10.200.0.0/16" });
  await reported("10.200.0.0/24");
  await allReach(await populate([one, two]));
});

test(
  "a temporary IPv6 address is not chosen, neither at a join nor with a new prefix",
  async (one, two) => {
    const renumber = async (host: ClusterHost, address: string) => {
      await host.sh(`sysctl -w net.ipv6.conf.eth0.use_tempaddr=2 net.ipv6.conf.eth0.accept_dad=0
      ip address flush dev eth0 scope global; ip address add ${address}/64 dev eth0 mngtmpaddr
      ip -6 route replace default dev eth0`);
      await waitFor(
        "a temporary address",
        () => host.sh("ip -6 address show temporary -tentative | grep inet6"),
      );
    };
    await renumber(one, "2001:db8:1::1");
    await renumber(two, "2001:db8:1::2");
    await one.must("init");
    assert.equal((await one.ready()).vtepAddress, "2001:db8:1::1");
    await two.must("join", "2001:db8:1::1", "--token", (await one.createToken()).token);
    assert.equal((await two.ready()).vtepAddress, "2001:db8:1::2");
    const workloads = await populate([one, two]);
    await renumber(two, "2001:db8:2::2");
    await arrives(two, "2001:db8:2::2");
    await allReach(workloads);
  },
);

test(
  "a host that lacks its address does not report the MTU of a different link",
  async (one, two) => {
    await two.sh(
      `ip link add eth1 up type veth peer name eth2; ip address add 198.51.100.2/24 dev eth1
    ip link add tun0 mtu 1300 up type veth peer name tun1`,
    );
    await Cluster.form([one, two]);
    await two.must("advertise", two.address, "--vtep", "198.51.100.2");
    await two.sh("ip address flush dev eth1");
    await complains(two, /no longer has its address/);
    // The new name shows that the host has read its facts again.
    await two.sh("hostname renamed");
    await waitFor("the new name", () => one.must("node", "inspect", "renamed"));
    assert.doesNotMatch(await one.must("events"), /underlay MTU 1500 →/);
  },
);

test("a host that the leader cannot hear is not ready, and names the cause", async (one, two) => {
  await Cluster.form([one, two]);
  const causes = [
    ["ip link set eth0 down", /interface eth0 is down/, "ip link set eth0 up"],
    [
      "echo >/proc/sys/kernel/hostname",
      /rejects this host's reports.*valid name/,
      `hostname ${two.name}`,
    ],
  ] as const;
  for (const [cause, words, remedy] of causes) {
    await two.sh(cause);
    assert.equal((await complains(two, words)).ready, false);
    await two.sh(remedy);
    await waitFor("the host to be well", () => two.must("status"));
  }
});

test("a refusal of reports does not hide that the leader has gone since", async (one, two) => {
  await Cluster.form([one, two]);
  await two.sh("echo >/proc/sys/kernel/hostname");
  await complains(two, /rejects this host's reports/);
  await one.killAgent();
  await complains(two, /connection refused/);
});
