// needs: root vxlan nft by-name
/** Docker sets up a container's interface itself, and gives it a way out that the gateway never sees. */
import assert from "node:assert/strict";
import { assertTablesLoad } from "../lab/cluster/firewalls.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { Capture } from "../lab/traffic/capture.ts";
import { NO_REPLY } from "../lab/traffic/pinger.ts";
import { prints, serve } from "./docker_scene.ts";
import { startDocker, withRuntimeCluster } from "./runtimes.ts";

const REMOTE = "172.30.0.0/24";
const IN_REMOTE = "172.30.0.9";
const LAN = "192.168.7.0/24";
const ROUTER = "192.168.7.1";
const OUTSIDE = "192.0.2.53";
const PRINTER = "192.168.7.50";

Deno.test("containers of Docker and the routes of their network", (test) =>
  withRuntimeCluster(1, async (cluster, lab) => {
    const host = cluster.manager;
    await host.createNetwork("shop");
    await startDocker(host);
    await host.must("docker", "enable");
    await waitFor("Docker to have the network", () => host.sh("docker network inspect shop"));
    await serve(host, "web", "--network shop --cap-add NET_ADMIN -p 8080:80");
    const inWeb = (script: string) => host.lab.exec("docker", "exec", "web", "sh", "-c", script);
    const reaches = (ip: string) => waitFor(`${ip} to answer`, () => inWeb(`ping -c 1 -W 1 ${ip}`));
    const startVpn = async () => {
      await serve(host, "vpn", "--network shop --cap-add NET_ADMIN");
      await host.sh(`docker exec vpn ip address add ${IN_REMOTE}/32 dev lo`);
    };

    await test.step("a container routes a prefix, also when it is made again", async () => {
      await startVpn();
      await waitFor("the route", () => host.must("route", "add", "shop", REMOTE, "--via", "vpn"));
      await reaches(IN_REMOTE);
      await host.sh("docker rm -f vpn");
      await prints({ sh: inWeb }, `ip route show ${REMOTE}`, "");
      await startVpn();
      await reaches(IN_REMOTE);
    });

    await test.step("a new container gets the route", async () => {
      await serve(host, "late", "--network shop");
      await waitFor("an answer", () => host.sh(`docker exec late ping -c 1 -W 1 ${IN_REMOTE}`));
    });

    await test.step("a port that Docker publishes answers a client in a routed LAN", async () => {
      await host.sh(`set -e
        ip netns add printer
        ip link add lan0 up type veth peer name eth0 netns printer
        ip address add ${ROUTER}/24 dev lan0
        ip -n printer address add ${PRINTER}/24 dev eth0
        ip -n printer link set eth0 up`);
      await host.must("host", "attach", "shop");
      await host.must("route", "add", "shop", LAN, "--via", "host1");
      await waitFor("the route", async () => await inWeb(`ip route show ${LAN}`) !== "");
      await reaches(PRINTER);
      assert.equal(
        await host.sh(`ip netns exec printer curl -sS -m 5 http://${ROUTER}:8080/`),
        "web\n",
      );
      assert.deepEqual(await host.plan(), []);
    });

    await test.step("without its routes, a container sends nothing by Docker's way out", async () => {
      const filter = `icmp or host ${IN_REMOTE}`;
      const captures = await Promise.all(
        ["eth0", "lan0"].map((device) => Capture.start({ host: host.lab, device, filter })),
      );
      await host.sh(`kill -STOP ${host.agentPid()}`);
      await inWeb(`ip route delete ${REMOTE} && ip route delete ${LAN}`);
      for (const ip of [IN_REMOTE, PRINTER]) {
        await assert.rejects(inWeb(`ping -c 1 -W 1 ${ip}`), NO_REPLY);
      }
      await host.sh(`kill -CONT ${host.agentPid()}`);
      // Each capture gets one broadcast of the host itself, after all that the container has sent.
      await host.sh(
        "for link in eth0 lan0; do ping -b -c 1 -W 0.1 -I $link 255.255.255.255; done; :",
      );
      for (const capture of captures) {
        await capture.sees(/> 255\.255\.255\.255: ICMP/);
        assert.deepEqual(await capture.stop("not dst 255.255.255.255"), []);
      }
      await reaches(IN_REMOTE);
    });

    await test.step("a route blocks no container of another network, and a trace agrees", async () => {
      const outside = await lab.addHost("outside", { address: `${OUTSIDE}/24` });
      await outside.exec("ip", "address", "add", `${IN_REMOTE}/32`, "dev", "lo");
      await host.sh(`ip route replace default via ${OUTSIDE}`);
      await host.createNetwork("blog");
      await waitFor("Docker to have the network", () => host.sh("docker network inspect blog"));
      await host.must("host", "detach", "shop");
      await serve(host, "blog", "--network blog");
      await serve(host, "plain", "");
      const capture = await Capture.start({ host: outside, device: "eth0", filter: "icmp" });
      const ping = (name: string, bytes: number) =>
        host.sh(`docker exec ${name} ping -c 1 -W 1 -s ${bytes} ${IN_REMOTE}`);
      await waitFor("an answer from outside", () => ping("blog", 100));
      await host.must("trace", "blog.blog", IN_REMOTE);
      await assertTablesLoad(host, "agent_gateway", "agent_docker");
      await assert.rejects(ping("plain", 200), NO_REPLY);

      // Once it is on the network, it no longer has that way, even without its route.
      await host.sh("docker network connect shop blog");
      await waitFor("the route", () => host.sh(`docker exec blog ip route | grep ${REMOTE}`));
      await host.sh(`kill -STOP ${host.agentPid()}`);
      await host.sh(
        `nsenter -n -t $(docker inspect -f '{{.State.Pid}}' blog) ip route delete ${REMOTE}`,
      );
      await assert.rejects(ping("blog", 200), NO_REPLY);
      await host.sh(`kill -CONT ${host.agentPid()}`);
      await host.sh("docker network disconnect shop blog");
      await waitFor("an answer from outside", () => ping("blog", 300));
      await capture.sees(/length 308/);
      assert.deepEqual((await capture.stop()).filter((line) => line.includes("length 208")), []);
    });
  }));
