// needs: root netns vxlan nft by-name
/** Honest traffic with unusual sources, which checks of senders are known to drop. */
import assert from "node:assert/strict";
import { withCluster } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { refusedFrames } from "../../lab/traffic/false_frames.ts";

/** Behind `gate`, a router with an address outside of the route leads to 172.20.0.9, by a narrow link. */
const BEHIND_GATE = `set -e; ip netns add hop; ip netns add till
  ip -n gate link add lower0 up type veth peer name upper0 netns hop
  ip -n hop link add lower0 up mtu 1200 type veth peer name upper0 netns till mtu 1200
  ip -n gate address add 198.51.100.1/30 dev lower0; ip -n gate route add 172.20.0.0/16 via 198.51.100.2
  ip -n hop link set upper0 up; ip -n hop address add 198.51.100.2/30 dev upper0
  ip -n hop address add 172.20.0.1/16 dev lower0; ip -n hop route add default via 198.51.100.1
  ip -n till link set upper0 up; ip -n till address add 172.20.0.9/16 dev upper0
  ip -n till route add default via 172.20.0.1
  for name in gate hop; do ip netns exec $name sysctl -q net.ipv4.ip_forward=1; done`;

const tunnel = (vni: number, port: number, remote: string, own: string) =>
  `ip link add own0 up type vxlan id ${vni} dstport ${port} remote ${remote}; ip address add ${own}/24 dev own0`;

Deno.test("the check of senders lets honest traffic pass", (t) =>
  withCluster(2, async (cluster) => {
    const [one, two] = [cluster.host(1), cluster.host(2)];
    const { vni } = await one.createNetwork("shop", { ipv6: true, multicast: {} });
    const gate = await one.addWorkload("gate", ["shop"], { name: "gate" });
    const client = await two.addWorkload("client", ["shop"], { name: "client" });
    await one.sh(BEHIND_GATE);
    await one.must("route", "add", "shop", "172.20.0.0/16", "--via", "gate");
    await one.must("route", "add", "shop", "172.21.0.0/24", "--via", "client");
    await client.sh("ip link set lo up; ip address add 172.21.0.9/32 dev lo");
    await waitFor("the route", () => client.reaches("172.20.0.9"));
    await waitFor("the route back", () => gate.reaches("172.21.0.9"));
    const says = async (ping: string) => (await client.tries(`ping -n -c 1 -W 10 ${ping}`)).stdout;

    await t.step("a different VXLAN of the hosts, with the network's VNI", async () => {
      await one.sh(tunnel(vni, 4789, two.address, "172.30.0.1"));
      await two.sh(`${tunnel(vni, 4789, one.address, "172.30.0.2")}; ping -c 1 -W 10 172.30.0.1`);
    });
    await t.step("a VXLAN between two workloads, with the network's VNI and port", async () => {
      await gate.sh(tunnel(vni, 19_999, client.ip, "172.31.0.1"));
      await client.sh(tunnel(vni, 19_999, gate.ip, "172.31.0.2"));
      assert.match(await says("172.31.0.1"), /bytes from 172\.31\.0\.1/);
    });
    await t.step("multicast from a link-local address, with a hop limit of 255", async () => {
      assert.match(await says("-L -t 255 -M dont -s 3000 ff02::1%eth0"), /bytes from fe80::/);
    });
    await t.step("packets from one routed prefix to a different one", async () => {
      assert.match(await says("-I 172.21.0.9 172.20.0.9"), /bytes from 172\.20\.0\.9/);
    });
    await t.step("ICMP errors of a router whose address is in no prefix", async () => {
      assert.match(await says("-t 2 172.20.0.9"), /Time to live exceeded/);
      assert.match(await says("-M do -s 1300 172.20.0.9"), /Frag needed.*mtu = 1200/);
    });
    await t.step("what the links of a new balancer send", async () => {
      const { ip } = await one.socket.post("/v1/networks/shop/services", {
        name: "gate",
        ports: [{ port: 80 }],
      });
      for (const workload of [gate, client]) {
        await waitFor("the balancer", () => workload.reaches(ip));
      }
    });
    for (const host of [one, two]) assert.deepEqual(await refusedFrames(host), {}, host.name);
  }));
