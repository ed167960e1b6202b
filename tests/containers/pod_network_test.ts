// needs: root vxlan nft bridge-nf
/** `agent kubernetes` without Kubernetes. The suite `orchestrators` has the real programs. */
import assert from "node:assert/strict";
import type { KubernetesStatus } from "../../src/model/mod.ts";
import type { ClusterHost } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { doctorFinds, isWell } from "../lab/sites/doctor.ts";
import { NO_REPLY } from "../lab/traffic/pinger.ts";
import { addPod, deletePod, loadBridgeNetfilter } from "./pods.ts";
import { withRuntimeCluster } from "./runtimes.ts";

const CONFIGURATION = "/etc/cni/net.d/10-agent.conflist";

/** What {@linkcode remains} shows of a node whose pods were cut off. */
const LEASES = "kubernetes\n";

const statusOf = (host: ClusterHost) => host.socket.get<KubernetesStatus>("/v1/self/kubernetes");
const remains = (host: ClusterHost) =>
  host.sh(`ls -A /etc/cni/net.d; ls -A /run/agent /var/lib/agent 2>&- | grep kubernetes
    ls /sys/class/net | grep -E '^(cni|veth|ag-)'; true`);

async function refuses(host: ClusterHost, words: RegExp, ...args: string[]): Promise<void> {
  const { status, stdout, stderr } = await host.agent(...args);
  assert.notEqual(status, 0);
  assert.match(stdout + stderr, words);
}

/** Breaks something, sees it named, mends it, and sees the problem go. */
async function isNamed(host: ClusterHost, words: RegExp, breaks: string, mends: string) {
  await host.sh(breaks);
  assert.match((await statusOf(host)).problems.join("\n"), words);
  await doctorFinds(host, words);
  await host.sh(mends);
  assert.deepEqual((await statusOf(host)).problems, []);
}

Deno.test("a node's pod network, from enable to leave", (t) =>
  withRuntimeCluster(2, async (cluster) => {
    const [one, two] = [cluster.host(1), cluster.host(2)];
    await one.must("network", "create", "pods", "--kubernetes");
    await one.createNetwork("shop");
    loadBridgeNetfilter();
    // The machine may be a node itself. Debian's containerd looks for plugins in /usr/lib/cni.
    for (const host of [one, two]) await host.sh("rm -f /var/lib/kubelet; mkdir -p /etc/cni/net.d");

    await t.step("a request that cannot be met changes nothing", async () => {
      await refuses(one, /nowhere/, "kubernetes", "enable", "nowhere");
      await refuses(one, /--kubernetes/, "kubernetes", "enable", "shop");
      const enable = ["kubernetes", "enable", "pods", "--config-directory"];
      await refuses(one, /absolute path/, ...enable, "net.d");
      await refuses(one, /Cannot write the CNI configuration/, ...enable, "/etc/passwd");
      assert.equal(await remains(one), "");
    });

    await t.step("the doctor names a host with kubelet and no fit network", async () => {
      await two.sh("mkdir /var/lib/kubelet");
      await doctorFinds(two, /has kubelet.*agent kubernetes enable/);
      await two.sh("echo {} >/etc/cni/net.d/agent-shop.conflist");
      await doctorFinds(two, /Services and names fail.*agent cni network shop --remove/);
      await two.sh("rm /etc/cni/net.d/agent-shop.conflist");
    });

    await t.step("a bridge of an earlier pod network is named, and left alone", async () => {
      await two.sh("ip link add cni0 type bridge && ip address add 172.29.0.1/24 dev cni0");
      await refuses(
        two,
        /cni0 has an address in 172\.29\.0\.0\/24/,
        "kubernetes",
        "enable",
        "pods",
      );
      await two.must("kubernetes", "disable");
      assert.equal(await remains(two), "cni0\n");
      await two.sh("ip link delete cni0");
    });

    await t.step("enable refuses beside flannel, and changes nothing", async () => {
      await two.sh(`set -e
        ip link add flannel.1 up type vxlan id 1 dstport 8472
        ip address add 10.244.1.0/32 dev flannel.1
        ip link add cni0 up type bridge
        ip link add old0 master cni0 type veth peer name old1`);
      const enable = ["kubernetes", "enable", "pods"];
      await refuses(two, /earlier pod network .*\(pods on cni0: 1\)/, ...enable, "--force");
      assert.equal(await remains(two), "cni0\n");
      await two.sh("ip link delete old0 && ip link delete cni0");
      await refuses(two, /10\.244\.1\.0\/32 via flannel\.1.*Move from flannel/s, ...enable);
      assert.equal(await remains(two), "");
      await two.sh("ip link delete flannel.1");
    });

    await t.step("one command on each node connects their pods, and may be repeated", async () => {
      await two.must("host", "attach", "pods");
      for (const host of [one, two]) await host.must("kubernetes", "enable", "pods");
      await addPod(one, "a", CONFIGURATION);
      const { ip } = await addPod(two, "b", CONFIGURATION);
      const before = await statusOf(one);
      await one.must("kubernetes", "enable", "pods");
      assert.deepEqual(await statusOf(one), before);
      await waitFor("an answer", () => one.sh(`ip netns exec a ping -c 1 -W 1 ${ip}`));
      await refuses(one, /are on pods/, "kubernetes", "enable", "shop");
      await waitFor("all to be well", () => isWell(one));
    });

    await t.step("the doctor names what a node lacks", async () => {
      const loopback = "/usr/lib/cni/loopback";
      const [hide, show] = [`mv ${loopback} /run/`, `mv /run/loopback ${loopback}`];
      await isNamed(two, /missing in \/usr\/lib\/cni: loopback\./, hide, show);
      const other = "/etc/cni/net.d/05-other.conf";
      await isNamed(two, /05-other.conf comes before/, `echo {} >${other}`, `rm ${other}`);
      const forward = "sysctl -qw net.ipv4.ip_forward";
      await isNamed(two, /IP forwarding is disabled/, `${forward}=0`, `${forward}=1`);
      const dns = (ip: string) => `printf 'clusterDNS:\\n- ${ip}\\n' >/var/lib/kubelet/config.yaml`;
      await isNamed(
        two,
        /outside the network's service range/,
        dns("10.43.0.10"),
        dns("10.96.0.10"),
      );
    });

    await t.step(
      "a firewall is opened for pods to a LAN on a bridge, and not to Docker's bridge",
      async () => {
        await two.sh(`set -e
        ip link add br1 up type bridge && ip address add 172.30.0.1/24 dev br1
        ip netns add db && ip link add eth1 up master br1 type veth peer name eth0 netns db
        ip -n db link set eth0 up && ip -n db address add 172.30.0.5/24 dev eth0
        ip link add docker0 up type bridge && ip address add 172.17.0.1/16 dev docker0
        ip link add veth0 master docker0 type veth peer name container0`);
        await two.sh("iptables -P FORWARD DROP");
        await waitFor("the LAN", () => two.sh("ip netns exec b ping -c 1 -W 1 172.30.0.5"));
        assert.doesNotMatch(await two.sh("iptables -S FORWARD"), /docker0/);
        await two.sh(`iptables -P FORWARD ACCEPT
        for name in br1 eth1 docker0 veth0; do ip link delete $name; done`);
      },
    );

    await t.step("the status says which program enforces NetworkPolicy", async () => {
      assert.match(await two.must("kubernetes", "status"), /NetworkPolicy +not enforced/);
      await two.sh("iptables -N KUBE-ROUTER-FORWARD && iptables -I FORWARD -j KUBE-ROUTER-FORWARD");
      assert.equal((await statusOf(two)).policyProgram, "kube-router");
      await two.sh("nft add table inet kube-network-policies");
      assert.equal((await statusOf(two)).policyProgram, "kube-network-policies");
    });

    await t.step("a policy at the hook of either program holds, and raises no alarm", async () => {
      await addPod(one, "barred", CONFIGURATION);
      const addressOf = async (host: ClusterHost, pod: string) =>
        (await host.sh(`ip netns exec ${pod} hostname -I`)).split(" ")[0];
      const [source, target] = [await addressOf(one, "barred"), await addressOf(two, "b")];
      const ping = (pod: string) => one.sh(`ip netns exec ${pod} ping -c 1 -W 1 ${target}`);
      const table = "table inet kube-network-policies";
      const policies = [
        [`iptables -A KUBE-ROUTER-FORWARD -s ${source} -j DROP`, "iptables -F KUBE-ROUTER-FORWARD"],
        [
          `nft '${table} { chain out { type filter hook postrouting priority 95; ip saddr ${source} drop; }; }'`,
          `nft delete ${table}`,
        ],
      ];
      for (const [add, remove] of policies) {
        await waitFor("an answer without the policy", () => ping("barred"));
        await two.sh(add);
        await assert.rejects(ping("barred"), NO_REPLY);
        await waitFor("an answer to the allowed pod", () => ping("a"));
        assert.deepEqual(await two.plan(), []);
        assert(await isWell(two));
        await two.sh(remove);
      }
      await deletePod(one, "barred", CONFIGURATION);
    });

    await t.step("the link of an earlier release becomes a file, and the leases stay", async () => {
      await two.killAgent();
      await two.sh(`set -e
        cd /run/agent/kubernetes && rm /etc/cni/net.d/agent-ready
        sed "s|/etc/cni/net.d/agent-ready|$PWD/leases|" ${CONFIGURATION} >pods.conflist
        ln -sf $PWD/pods.conflist ${CONFIGURATION}`);
      await two.restartAgent();
      await waitFor("a plain file", () => two.sh(`test ! -L ${CONFIGURATION}`));
      assert.match((await addPod(two, "second", CONFIGURATION)).ip, /\.3$/);
      await deletePod(two, "second", CONFIGURATION);
    });

    await t.step("new pods get a new MTU and a mesh's plugin, and old ones are named", async () => {
      const list = JSON.parse(await two.sh(`cat ${CONFIGURATION}`));
      list.plugins.push({ type: "mesh" });
      Deno.writeTextFileSync(two.lab.path(`${CONFIGURATION}.tmp`), JSON.stringify(list));
      await two.sh(`mv ${CONFIGURATION}.tmp ${CONFIGURATION}`);
      await one.must("network", "update", "pods", "--mtu", "1300");
      await waitFor("the new MTU", () => two.sh(`grep -q '"mtu": 1300' ${CONFIGURATION}`));
      assert.match(await two.sh(`cat ${CONFIGURATION}`), /portmap[^]*bandwidth[^]*mesh/);
      await addPod(two, "c", CONFIGURATION);
      assert.match(await two.sh("ip -n c link show eth0"), /mtu 1300/);
      assert.match(await two.sh("ip link show cni0"), /mtu 1300/);
      const problems = `${(await statusOf(two)).problems}`;
      assert.match(problems, /1 of this node's pods started with/);
      assert.match(problems, /names the plugin mesh, which is missing/);
    });

    await t.step("a configuration that was removed is back after a restart, or moved", async () => {
      await two.sh(`rm ${CONFIGURATION}`);
      await two.killAgent();
      await two.restartAgent();
      await waitFor("the configuration", () => two.sh(`test -f ${CONFIGURATION}`));
      await two.agent("kubernetes", "enable", "pods", "--config-directory", "/run/k3s/net.d");
      assert.equal(await two.sh("ls /etc/cni/net.d"), "");
      await addPod(two, "d", "/run/k3s/net.d/10-agent.conflist");
    });

    await t.step("disable spares running pods unless it is forced", async () => {
      await refuses(one, /still has pods \(1\)/, "kubernetes", "disable");
      await refuses(one, /agent kubernetes disable/, "host", "detach", "pods");
      await one.must("kubernetes", "disable", "--force");
      assert.equal(await remains(one), LEASES);
      await one.must("kubernetes", "disable");
    });

    await t.step("a pod that was cut off keeps its address, and is named", async () => {
      await refuses(
        one,
        /but still hold their addresses: 10\.244\.\d+\.2\./,
        "kubernetes",
        "enable",
        "pods",
      );
      // The plugin would skip the address anyway, until it has given out all others.
      await one.sh("rm /run/agent/kubernetes/leases/agent-pods/last_reserved_ip.0");
      assert.match((await addPod(one, "next", CONFIGURATION)).ip, /\.3$/);
      await deletePod(one, "a", CONFIGURATION);
      assert.deepEqual((await statusOf(one)).problems, []);
      await deletePod(one, "next", CONFIGURATION);
    });

    await t.step("after a reboot, no pod starts before the guard is up", async () => {
      await one.killAgent();
      await one.sh("rm -r /run/agent/kubernetes && ip link delete cni0");
      await assert.rejects(addPod(one, "early", CONFIGURATION), /agent-ready: file exists/);
      assert.equal(await one.sh("ip -n early -4 -o address show scope global"), "");
      await one.sh("ip -n early link delete eth0");
      await one.restartAgent();
      await waitFor("the leases", async () => (await statusOf(one)).configuration);
      await addPod(one, "late", CONFIGURATION);
      await deletePod(one, "late", CONFIGURATION);
      await one.must("kubernetes", "disable");
      assert.equal(await remains(one), "");
    });

    await t.step("pods of an internal network have no way out", async () => {
      const ranges = ["--kubernetes", "--pod-range", "10.245.0.0/16"];
      await one.must("network", "create", "inner", "--internal", ...ranges);
      await one.must("kubernetes", "enable", "inner");
      await addPod(one, "e", CONFIGURATION);
      await one.sh("ip netns exec e ping -c 1 10.245.0.1");
      await assert.rejects(one.sh(`ip netns exec e ping -c 1 -W 1 ${two.address}`), NO_REPLY);
      await two.sh(`ip netns exec b ping -c 1 ${one.address}`);
    });

    await t.step("the bridge of a former prefix goes", async () => {
      const { prefix } = await statusOf(one);
      // As on a node whose cluster was restored from a backup, and has given it a new prefix.
      await one.killAgent();
      await one.sh(`sed -i 's|${prefix}|10.245.9.0/24|' /var/lib/agent/kubernetes.json
        ip -4 address flush cni0 && ip address add 10.245.9.1/24 dev cni0
        cd /run/agent/kubernetes/leases/agent-pods && mv 10.245.0.2 10.245.9.2 && rm last_reserved_ip.0`);
      await one.restartAgent();
      await waitFor("the bridge to go", () => one.sh("! ip link show cni0"));
      assert.equal((await addPod(one, "f", CONFIGURATION)).ip, "10.245.0.2");
      assert.match(
        `${(await statusOf(one)).problems}`,
        /but still hold their addresses: 10\.245\.9\.2\./,
      );
      await deletePod(one, "e", CONFIGURATION);
    });

    await t.step("a damaged setting is named, and the pods keep their network", async () => {
      await one.sh("echo '{' >/var/lib/agent/kubernetes.json");
      await refuses(
        one,
        /kubernetes.json in the state directory is damaged/,
        "kubernetes",
        "status",
      );
      await one.sh("rm /var/lib/agent/kubernetes.json");
      await one.must("kubernetes", "enable", "inner");
      await one.sh("ip netns exec f ping -c 1 10.245.0.1");
    });

    await t.step("the pods go before their guard when a manager deletes the endpoint", async () => {
      // Only the guard keeps a pod from this address.
      await one.sh("ip address add 169.254.9.9/32 dev lo");
      const ping = "ip netns exec f ping -q -i 0.002 -c 10000 169.254.9.9 >/run/ping 2>&1";
      const pinging = one.start(["sh", "-c", `echo $$ >/run/ping.pid; exec ${ping}`]);
      const sent = "ip netns exec f nstat -asz IcmpOutEchos | grep -q 'Echos *[1-9][0-9]'";
      await waitFor("the pings", () => one.sh(sent));
      await assert.rejects(
        one.must("endpoint", "rm", "host1.inner"),
        /Kubernetes node.*--force/s,
      );
      await one.must("endpoint", "rm", "host1.inner", "--force");
      await waitFor("only leases to remain", async () => await remains(one) === LEASES);
      await one.sh("kill -INT $(cat /run/ping.pid) || true");
      await pinging.status;
      assert.match(await one.sh("cat /run/ping"), / 0 received/);
    });

    await t.step("a host that leaves while its agent is dead keeps only leases", async () => {
      for (const host of [one, two]) {
        await host.killAgent();
        await host.must("leave", "--force");
      }
      assert.equal(await remains(one), LEASES);
      assert.equal(await remains(two) + await two.sh("ls -A /run/k3s/net.d"), LEASES);
    });
  }));
