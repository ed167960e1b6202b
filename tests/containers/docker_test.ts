// needs: root vxlan
import assert from "node:assert/strict";
import type { Cluster, ClusterHost } from "../lab/cluster/cluster.ts";
import { assertTablesLoad } from "../lab/cluster/firewalls.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { FORGED_PORT, forgedVxlan } from "../lab/traffic/forged_frame.ts";
import { UdpSocket } from "../lab/traffic/sockets.ts";
import { addressOf, endpointsOf, onlyLeft, prints, serve, wget } from "./docker_scene.ts";
import { startDocker, withRuntimeCluster } from "./runtimes.ts";

const OUR_NETWORKS = "docker network ls --filter driver=agent --format '{{.Name}}' | xargs";
const CREATE = "docker network create -d agent --ipam-driver agent";

const COMPOSE = `
version: "3"
services:
  api:
    image: busybox
    container_name: api
    command: sh -c 'echo api >/www/index.html; exec httpd -f -h /www'
    networks: [shop]
networks:
  shop: {external: true}
`;

function sceneOf(cluster: Cluster) {
  const [one, two] = [cluster.host(1), cluster.host(2)];
  const inClient = (script: string) => two.lab.exec("docker", "exec", "client", "sh", "-c", script);
  return { cluster, one, two, client: { sh: inClient } };
}

/** A container's network namespace, as a path on the machine. */
async function netnsOf(host: ClusterHost, name: string): Promise<string> {
  const pid = Number(await host.sh(`docker inspect -f '{{.State.Pid}}' ${name}`));
  return host.lab.path(`/proc/${pid}/ns/net`);
}

const STEPS: Record<string, (scene: ReturnType<typeof sceneOf>) => Promise<void>> = {
  async "Docker gets the networks that its host may join, or those that are named"({ one, two }) {
    await one.createNetwork("shop");
    await one.createNetwork("bank", { internal: true });
    await one.createNetwork("own", { allowedNodes: { ids: [(await one.ready()).nodeId] } });
    await assert.rejects(
      two.must("docker", "enable", "own"),
      /no network "own" that this host may join/,
    );
    assert.equal(await two.must("docker", "enable", "shop"), "Networks in Docker: shop\n");
    await Promise.all([one, two].map((host) => host.must("docker", "enable")));
    await one.must("network", "create", "mail");
    await prints(one, OUR_NETWORKS, "bank mail own shop");
    await prints(two, OUR_NETWORKS, "bank mail shop");
    assert.match(await two.sh("docker network inspect shop"), /"Subnet": "10.64.0.0\/24"/);
    await one.must("network", "rm", "own");
    await prints(one, OUR_NETWORKS, "bank mail shop");
  },

  async "a container finds one of a different host by name with its first question"(
    { cluster, one, two },
  ) {
    await serve(
      one,
      "web",
      "--network shop --ip 10.64.0.80 --network-alias My_Site --network-alias www.example.test -p 8080:80",
    );
    await onlyLeft(cluster, "web");
    for (const name of ["web", "my_site", "web.shop", "www.example.test"]) {
      assert.equal(await two.sh(`docker run --rm --network shop busybox ${wget(name)}`), "web\n");
    }
    assert.equal(await two.must("exec", "shop", "--", "dig", "+short", "web"), "10.64.0.80\n");
  },

  async "a container reaches the outside, and a published port there"({ one, two, client }) {
    await serve(two, "client", "--network shop --cap-add NET_ADMIN");
    assert.equal(await client.sh(wget(`${one.address}:8080`)), "web\n");
  },

  async "names of Docker's own networks still resolve, by UDP and TCP"({ two }) {
    await two.sh(
      "docker network create --subnet 172.30.0.0/24 near && docker network connect near client",
    );
    await serve(two, "cache", "--network near --ip 172.30.0.9 --network-alias my_site");
    const dig = "nsenter -n -t $(docker inspect -f '{{.State.Pid}}' client) dig @127.0.0.11 +short";
    for (const transport of ["+notcp", "+tcp"]) {
      assert.equal(await two.sh(`${dig} ${transport} cache web`), "172.30.0.9\n10.64.0.80\n");
    }
    assert.match(await two.sh(`${dig.replace("+short", "")} down.shop`), /status: NXDOMAIN/);
    const hasNotice = async () =>
      /client sees the name my_site on two networks.*on shop.*on near/.test(
        (await two.agent("doctor")).stdout,
      );
    await waitFor("the notice of the clash", hasNotice);
    await two.sh("docker network disconnect near client");
    await waitFor("the end of the notice", async () => !await hasNotice());
  },

  async "a running container is connected to a second network, and disconnected"(
    { cluster, one, two, client },
  ) {
    await serve(one, "smtp", "--network mail --cap-add NET_ADMIN");
    const [smtp] = await endpointsOf(cluster, "mail");
    await assert.rejects(client.sh(wget(`${smtp?.ip}`)), /wget: can't connect.*No route to host/);
    await two.sh("docker network connect mail client");
    await prints(client, wget("smtp"), "smtp");
    await one.sh("docker rename smtp post");
    await prints(client, wget("post"), "smtp");
    await two.sh("docker network disconnect mail client");
    assert.deepEqual((await endpointsOf(cluster, "mail")).map(({ name }) => name), ["post"]);
    assert.equal(await client.sh(wget("web")), "web\n");
  },

  async "an internal network has names and no way out, however Docker's network was made"(
    { one, two },
  ) {
    await serve(one, "safe", "--network bank");
    await two.sh(`${CREATE} --ipam-opt network=bank by-hand`);
    await two.sh(`${CREATE} --ipam-opt network=shop --internal closed`);
    for (
      const [network, name] of [["bank", "safe"], ["by-hand", "safe"], ["closed", "web"]] as const
    ) {
      const script = `ip route | grep default; ${wget(name)}`;
      await prints(two, `docker run --rm --network ${network} busybox sh -c '${script}'`, name);
    }
  },

  async "a network that is made by hand gets its subnet, or is told to name it, and Docker's bridges avoid it again"(
    { two },
  ) {
    await waitFor(
      "the scope of the routes",
      async () => (await two.sh("ip route show type unreachable scope global")) === "",
    );
    await two.sh("ip route add 10.64.0.248/30 dev eth0");
    // Newer versions of dockerd take it all the same.
    assert.match(
      await two.sh(
        `timeout 60 ${CREATE} --ipam-opt network=shop routed 2>&1 && docker network rm routed || true`,
      ),
      /Add --subnet 10.64.0.0\/24|^routed$/m,
    );
    await two.sh("ip route del 10.64.0.248/30");
  },

  async "one compose file on two hosts gives one service, whose containers keep their addresses"(
    { cluster, one, two, client },
  ) {
    const compose = "docker-compose -p app -f /run/app.yml";
    for (const host of [one, two]) {
      await Deno.writeTextFile(host.lab.path("/run/app.yml"), COMPOSE);
      await host.sh(`${compose} up -d`);
    }
    await prints(client, "nslookup -type=a api. | grep -c 10.64.0", "2");
    assert.equal(await client.sh(wget("api")), "api\n");
    await onlyLeft(cluster, "api", "api", "client", "web");
    const addresses = () => Promise.all([one, two].map((host) => addressOf(host, "api")));
    const before = await addresses();
    await Promise.all([one, two].map((host) => host.sh(`${compose} down -t 0`)));
    for (const host of [two, one]) await host.sh(`${compose} up -d`);
    assert.deepEqual(await addresses(), before);
    for (const host of [one, two]) assert.doesNotMatch(await host.must("status"), /cannot use one/);
    await Promise.all([one, two].map((host) => host.sh(`${compose} down -t 0`)));
  },

  async "a container gets its address again, whatever has started meanwhile"({ one }) {
    for (const name of ["left", "right"]) await serve(one, name, "--network shop");
    const addresses = () => Promise.all(["left", "right"].map((name) => addressOf(one, name)));
    const before = await addresses();
    await one.sh("docker restart left && docker stop left right");
    await one.sh("docker network connect shop post && docker start right && docker start left");
    assert.deepEqual(await addresses(), before);
    await one.sh("docker rm -f right");
  },

  async "a copy with the MAC address of its original works, also beside it"({ one, client }) {
    const mac = await one.sh(
      "docker inspect -f '{{.NetworkSettings.Networks.shop.MacAddress}}' left",
    );
    await serve(one, "copy", `--network shop --mac-address ${mac.trim()}`);
    await prints(client, `${wget("copy")} && ${wget("left")}`, "copy\nleft");
    await one.sh("docker rm -f left copy");
  },

  async "status names a container that forwards between two networks, once"({ one }) {
    await one.sh("docker network disconnect shop post");
    await serve(one, "router", "--network shop --sysctl net.ipv4.ip_forward=1");
    await one.sh("docker network connect mail router");
    await waitFor("the status to say it", async () => {
      const warnings = (await one.must("status")).match(/\S+ is forwarding packets between [^:]*/g);
      assert.deepEqual(warnings, ["router is forwarding packets between mail and shop"]);
      return true;
    });
    await one.sh("docker rm -f router");
  },

  async "a prune leaves the networks, and stopped containers keep their settings"(
    { cluster, two },
  ) {
    await serve(two, "job", "--network mail --ip 10.64.3.9 --network-alias nightly");
    // The filter spares the networks that earlier steps have made by hand.
    const prune = "docker network prune -f --filter label=agent.network";
    assert.match(await two.sh(`docker stop job && ${prune} && docker start job`), /^mail$/m);
    await waitFor("its names", async () => {
      const job = (await endpointsOf(cluster, "mail")).find(({ name }) => name === "job");
      return job?.ip === "10.64.3.9" && job.aliases.includes("nightly");
    });
    await two.sh(`docker rm -f job && ${prune} && docker run --rm --network mail busybox true`);
  },

  async "a container keeps its other names when one alias is taken"({ one, client }) {
    await serve(one, "twin", "--network shop --network-alias web --network-alias spare");
    await prints(
      client,
      `${wget("twin")} && ${wget("spare")} && ${wget("web")}`,
      "twin\ntwin\nweb",
    );
    await waitFor(
      "the status to say it",
      async () => /container twin cannot use one of its names/.test(await one.must("status")),
    );
    await one.sh("docker rm -f twin");
  },

  async "a network that is no longer chosen stays while a stopped container needs it"({ one }) {
    await one.sh("docker stop safe");
    await assert.rejects(
      one.must("docker", "enable", "shop", "mail"),
      /bank stays until its containers are removed/,
    );
    await one.must("docker", "enable");
    await one.sh("docker start safe");
  },

  async "a container follows its network's MTU, and gets a deleted interface back"(
    { one, client },
  ) {
    await one.socket.patch("/v1/networks/shop", { mtuBytes: 1300 });
    await prints(client, "cat /sys/class/net/eth0/mtu", "1300");
    await client.sh("ip link delete eth0");
    await prints(client, wget("web"), "web");
  },

  async "no overlay address leaves a host by Docker's own bridge"({ one, two, client }) {
    // The host has a router, and does not check source addresses itself.
    await two.sh(`ip route replace default via ${one.address}
      sysctl -qw net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.docker_gwbridge.rp_filter=0`);
    // The AppArmor profile of tcpdump lets it write only to files that are named like captures.
    const firstPing = two.sh(
      "timeout 60 tcpdump -ni eth0 --immediate-mode -c 1 icmp[0] = 8 2>/run/ping.cap",
    );
    await waitFor("the capture", () => two.sh("grep listening /run/ping.cap"));
    await client.sh(`own=$(ip -o -4 address show eth0 | grep -o '10.64.0.[0-9]*' | head -n 1)
      ping -c 1 -W 1 -I $own 198.51.100.1
      ip link set eth0 down
      ping -c 1 -W 1 10.64.0.80 & ping -c 1 -W 1 10.64.1.9; wait
      ip link set eth0 up
      ping -c 1 ${one.address}`);
    assert.match(await firstPing, / IP 192.0.2.2 > 192.0.2.1: ICMP echo request/);
  },

  "a saved ruleset of a host with containers can be loaded again": ({ two }) =>
    assertTablesLoad(two, "agent_gateway"),

  async "a container cannot pose as a host to VXLAN devices"({ one, two }) {
    const to = { toIp: "10.64.0.80", toMac: "02:00:0a:40:00:50" };
    const forged = forgedVxlan({
      vni: 4096,
      ...to,
      fromIp: "10.64.0.99",
      fromMac: "02:00:0a:40:00:63",
    });
    using web = UdpSocket.open(await netnsOf(one, "web"), { ip: to.toIp, port: FORGED_PORT });
    const delivered = (netns: string, ip: string, expected: number) => {
      using socket = UdpSocket.open(netns, { ip, port: 0 });
      socket.send(forged, one.address, 19_999);
      return web.count(expected);
    };
    await one.sh(`sysctl -qw net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.docker_gwbridge.rp_filter=0
      docker exec post ping -c 1 ${one.address}
      docker exec post ip address add ${two.address}/32 dev lo`);
    assert.deepEqual({
      "with the address that its host gives it": delivered(
        await netnsOf(two, "cache"),
        "0.0.0.0",
        0,
      ),
      "to its own host, with a member's address": delivered(
        await netnsOf(one, "post"),
        two.address,
        0,
      ),
      "the member itself": delivered(two.lab.netns, two.address, 1),
    }, {
      "with the address that its host gives it": 0,
      "to its own host, with a member's address": 0,
      "the member itself": 1,
    });
  },

  async "each mistake is refused with what to do, and leaves nothing"({ cluster, two }) {
    const shop = `${CREATE} --ipam-opt network=shop`;
    const run = "docker run --rm --network shop";
    const mistakes = [
      [
        "docker network create -d agent x",
        /subnet, which comes from its cluster.*--ipam-driver agent/,
      ],
      [`${CREATE} x`, /No cluster network was specified/],
      [`${CREATE} --ipam-opt network=nope x`, /There is no network "nope" that this host may join/],
      [`${shop} -o encrypted x`, /shop is not encrypted/],
      [`${shop} --subnet 10.9.0.0/24 x`, /The subnet of shop is 10.64.0.0\/24/],
      [`${shop} --subnet 10.64.0.0/24 --gateway 10.64.0.9 x`, /Omit --gateway/],
      [`${run} --ip 10.64.0.80 busybox true`, /10.64.0.80 is taken in shop/],
      [`${run} --mac-address 02:01:02:03:04:05 busybox true`, /Omit --mac-address/],
    ] as const;
    for (const [script, words] of mistakes) await assert.rejects(two.sh(script), words);
    await assert.rejects(two.must("docker", "disable"), /Remove them first/);
    await onlyLeft(cluster, "client", "web");
  },

  async "a container is on an encrypted network only if its host can encrypt"({ one }) {
    await one.createNetwork("vault", { encrypted: true });
    await prints(one, OUR_NETWORKS, "bank mail shop vault");
    const { encryption } = await one.ready();
    const run = one.sh("docker run --rm --network vault busybox true");
    await (encryption === "ok"
      ? run
      : assert.rejects(run, /vault, which is encrypted: this kernel cannot/));
  },

  async "containers that start and end at once each have their own address"({ cluster, two }) {
    const run = `docker run --rm --network shop busybox ${wget("web")}`;
    const pages = await two.sh(`seq 12 | xargs -P 6 -I _ ${run}`);
    assert.equal(pages, "web\n".repeat(12));
    await onlyLeft(cluster, "client", "web");
  },

  async "`agent docker disable` and `agent leave` take the networks out of Docker"(
    { one, two, client },
  ) {
    await one.sh("docker rm -f web post safe");
    await one.must("docker", "disable");
    await two.sh("docker network connect near client");
    const { status, stdout, stderr } = await two.agent("leave", "--force");
    assert.equal(status, 0, stderr);
    assert.match(stdout + stderr, /were disconnected from the cluster's networks:\s+client\./);
    for (const host of [one, two]) {
      assert.equal(await host.sh(`${OUR_NETWORKS}; ls /run/docker/plugins`), "\n");
      assert.doesNotMatch(await host.sh("nft list tables"), /agent_gateway/);
    }
    assert.equal(await client.sh(wget("cache")), "cache\n");
  },
};

Deno.test("Docker on two hosts", (t) =>
  withRuntimeCluster(2, async (cluster) => {
    // As with systemd-resolved: dockerd asks this server from the host's namespace.
    for (const host of cluster.hosts) {
      await host.sh("rm -f /etc/resolv.conf; echo nameserver 127.0.0.53 >/etc/resolv.conf");
    }
    await Promise.all(cluster.hosts.map((host) => startDocker(host)));
    for (const [name, step] of Object.entries(STEPS)) {
      assert(await t.step(name, () => step(sceneOf(cluster))), "later steps build on this one");
    }
  }));
