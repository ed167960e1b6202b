// needs: root vxlan nft by-name
import assert from "node:assert/strict";
import type { ClusterHost } from "../lab/cluster/cluster.ts";
import { CNI_CLAIMS } from "./cni_claims.ts";
import { attachmentsOf, nothingLeft } from "./leftovers.ts";
import { type Claims, netavark } from "./plugin_calls.ts";
import { preparePodman } from "./podman.ts";
import { withRuntimeCluster } from "./runtimes.ts";

const network = { name: "shop", id: "c9df", driver: "agent", internal: false, options: null };

const NETAVARK_CLAIMS: Claims = {
  async "netavark: info names the protocol, and create adds the cluster's subnet"({ host }) {
    assert.equal((await netavark(host, "info")).api_version, "1.0.0");
    assert.deepEqual(await netavark(host, "create", network), {
      ...network,
      subnets: [{ subnet: "10.64.0.0/24" }],
      ipam_options: { driver: "none" },
    });
  },
  async "netavark: create refuses what the cluster's network is not"({ host }) {
    const cases = [
      [{ options: { network: "none" } }, /no network "none"/],
      [{ options: { mtu: "9000" } }, /no option "mtu"/],
      [{ internal: true }, /--internal/],
      [{ subnets: [{ subnet: "10.1.0.0/24" }] }, /--subnet/],
    ] as const;
    for (const [change, error] of cases) {
      await assert.rejects(netavark(host, "create", { ...network, ...change }), { error });
    }
  },
  async "netavark: setup attaches with names and ranges of ports, and teardown can be repeated"(
    { host },
  ) {
    const mac = "02:11:22:33:44:55";
    const request = {
      container_id: "a0c1",
      container_name: "dazzling_gates",
      port_mappings: [{
        container_port: 80,
        host_ip: "",
        host_port: 90,
        protocol: "tcp,udp",
        range: 2,
      }],
      network,
      network_options: {
        aliases: ["www"],
        interface_name: "eth3",
        static_ips: ["10.64.0.9"],
        static_mac: mac,
      },
    };
    assert.deepEqual(await netavark(host, "setup /run/netns/a", request), {
      interfaces: { eth3: { mac_address: mac, subnets: [{ ipnet: "10.64.0.9/24" }] } },
      dns_server_ips: ["10.64.0.1"],
      dns_search_domains: ["agent.internal"],
    });
    assert.equal(
      await host.sh("ip netns exec a dig +short @10.64.0.1 dazzling_gates www"),
      "10.64.0.9\n10.64.0.9\n",
    );
    const [made] = await attachmentsOf(host);
    const ports = made?.ports.map(({ hostPort, port, protocol }) =>
      `${hostPort}:${port}/${protocol}`
    );
    assert.deepEqual(ports?.sort(), ["90:80/tcp", "90:80/udp", "91:81/tcp", "91:81/udp"]);
    for (const _ of [1, 2]) {
      assert.equal(await netavark(host, "teardown /run/netns/a", request), null);
    }
    assert.doesNotMatch(await host.sh("ip -n a link"), /eth3/);
  },
};

const FILE_CLAIMS: Claims = {
  async "no configuration is written that Kubernetes would take for its pods"({ host }) {
    await host.sh("mkdir -p /etc/kubernetes; touch /etc/cni/net.d/zz.conflist");
    await assert.rejects(host.must("cni", "network", "shop"), /the network for all pods/);
    await host.sh("cd /etc/cni/net.d; mv zz.conflist 10-pods.conflist");
    await host.must("cni", "network", "shop");
    await host.sh("rm -r /etc/kubernetes /etc/cni/net.d/10-pods.conflist");
  },
  async "a configuration that runtimes share lets none of them collect garbage"({ host }) {
    const text = await host.sh("cat /etc/cni/net.d/agent-shop.conflist");
    assert.equal(JSON.parse(text).disableGC, true);
  },
  async "a file of a different program is not replaced"({ host }) {
    await host.sh("mkdir /run/plugins; touch /run/plugins/agent");
    await assert.rejects(
      host.must("cni", "install", "--directory", "/run/plugins"),
      /Remove it first/,
    );
  },
};

const filesOf = (host: ClusterHost) =>
  host.sh(
    "find /opt/cni /etc/cni /usr/lib/cni /usr/local/libexec /var/lib/agent/cni* ! -name '*.lock' | sort",
  );

Deno.test(
  "the plugin keeps to its protocols",
  { sanitizeOps: true, sanitizeResources: true },
  (t) =>
    withRuntimeCluster(2, async (cluster) => {
      const host = cluster.host(2);
      await cluster.manager.createNetwork("shop");
      await host.sh("mkdir -p /etc/cni/net.d");
      // Results have the search list and the options of this file.
      await host.sh("rm -f /etc/resolv.conf; echo nameserver 127.0.0.1 >/etc/resolv.conf");
      const filesBefore = await filesOf(host);
      await host.must("cni", "install");
      assert.equal(await host.sh("ls /etc/cni/net.d"), "", "no configuration is written unasked");
      for (
        const [name, claim] of Object.entries({ ...CNI_CLAIMS, ...NETAVARK_CLAIMS, ...FILE_CLAIMS })
      ) {
        await host.sh("for name in a b; do ip netns delete $name; ip netns add $name; done");
        await t.step(name, () => claim({ cluster, host }));
        for (const { id } of await attachmentsOf(host)) {
          await host.socket.delete(`/v1/attachments/${id}`);
        }
      }
      await t.step("`agent cni uninstall` leaves no file", async () => {
        await host.must("cni", "uninstall");
        assert.equal(await filesOf(host), filesBefore);
      });
      await t.step(
        "50 containers that start at once get 50 addresses, and leave nothing",
        async () => {
          await preparePodman(host, "shop");
          // Compiling the filter of system calls would take much of the time.
          const run =
            "podman run -d --security-opt seccomp=unconfined --network shop busybox sleep 600";
          await Promise.all(Array.from({ length: 50 }, () => host.sh(run)));
          const shown = await host.sh(
            "cd /run/netns; for name in netns-*; do ip -n $name -4 address show eth0; done",
          );
          assert.equal(new Set(shown.match(/inet \S+/g)).size, 50);
          await host.sh("podman rm --all -f -t 0");
          await nothingLeft(cluster, host);
        },
      );
      await t.step("`agent leave` leaves no file", async () => {
        await host.must("cni", "network", "shop", "--directory", "/opt/cni/config");
        await host.must("leave");
        assert.equal(await filesOf(host), filesBefore);
      });
    }),
);
