// needs: root vxlan nft bridge-nf by-name
import { addUserChain } from "../../containers/docker_firewall.ts";
import { serve } from "../../containers/docker_scene.ts";
import { addPod, loadBridgeNetfilter } from "../../containers/pods.ts";
import { startDocker, withRuntimeCluster } from "../../containers/runtimes.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { serveAt } from "../host_interface/scene.ts";
import { isBlamed, isHealthy, nftRule, planted } from "./traces.ts";

const CONFIGURATION = "/etc/cni/net.d/10-agent.conflist";

Deno.test("a trace starts and ends in Docker's containers and in pods", (t) =>
  withRuntimeCluster(2, async ({ hosts: [one, two] }) => {
    await one.createNetwork("shop");
    await startDocker(one);
    await addUserChain(one);
    await one.must("docker", "enable");
    await serve(one, "web", "--network shop --security-opt seccomp=unconfined");
    const db = await two.addWorkload("db", ["shop"], { name: "db" });
    await serveAt(two, "outside", 8000);
    await waitFor(
      "the container to have its name",
      async () => /\bweb\b/.test(await one.must("endpoint", "ls", "shop")),
    );
    await waitFor(
      "the container to reach db",
      () => one.sh(`docker exec web ping -c 1 -W 1 ${db.ip}`),
    );

    await t.step("healthy: to a container, from it, and by Docker's way out", async () => {
      await isHealthy(one, "db web 80", /delivered to web/, /ok size/);
      await isHealthy(one, "web db");
      await isHealthy(one, `web ${two.address} 8000`, /via eth1/);
    });
    await t.step(
      "nothing listens in a container",
      async () => void await isBlamed(one, "db web 81", "listener"),
    );
    await t.step(
      "a rule in Docker's chain closes a container's way out",
      () =>
        planted(one, [
          "iptables-nft -I DOCKER-USER -p tcp --dport 8000 -j DROP",
          "iptables-nft -D DOCKER-USER 1",
        ], () =>
          isBlamed(one, `web ${two.address} 8000`, "host-firewall", /chain DOCKER-USER, rule 1/)),
    );

    await t.step("a container's own files decide what a name leads to", async () => {
      await one.sh(
        "docker run -d --name pinned --user 1000 --network shop --add-host db:10.64.0.77 busybox sleep 600",
      );
      await waitFor(
        "its name",
        async () => /pinned/.test(await one.must("endpoint", "ls", "shop")),
      );
      await waitFor("its resolver", () => one.sh("docker exec pinned nslookup -type=a db.shop"));
      await isBlamed(one, "pinned db", "name", /its \/etc\/hosts returns 10\.64\.0\.77/);
      await isHealthy(one, "pinned db.shop", /ok lookup: .* 127\.0\.0\.11 returns/);
      await one.sh("docker exec -u 0 pinned chmod 600 /etc/resolv.conf");
      await isBlamed(one, "pinned db.shop", "name", /is not permitted to read its resolv\.conf/);
      await one.sh(
        "docker exec -u 0 pinned sh -c 'rm -f /etc/nsswitch.conf; busybox mkfifo /etc/nsswitch.conf'",
      );
      await isHealthy(one, "pinned db.shop", /unknown lookup: .*not a regular file/);
    });

    await one.must("network", "create", "pods", "--kubernetes");
    loadBridgeNetfilter();
    for (const host of [one, two]) {
      await host.sh("rm -f /var/lib/kubelet; mkdir -p /etc/cni/net.d");
      await host.must("kubernetes", "enable", "pods");
    }
    const [a, b, c] = [
      await addPod(one, "a", CONFIGURATION),
      await addPod(two, "b", CONFIGURATION),
      await addPod(two, "c", CONFIGURATION),
    ];
    await waitFor(
      "the pods to reach each other",
      () => one.sh(`ip netns exec a ping -c 1 -W 1 ${b.ip}`),
    );

    await t.step("healthy: pods on two nodes and on one, and a node", async () => {
      await isHealthy(one, `${a.ip} ${b.ip}`, /a pod's address on pods, on host2/, /ok size/);
      await isHealthy(one, `${c.ip} ${b.ip}`);
      await isHealthy(one, `host:host1 ${b.ip}`);
      await isHealthy(one, `${a.ip} ${two.address} 8000`);
    });
    await t.step(
      "nothing listens in a pod",
      async () => void await isBlamed(one, `${a.ip} ${b.ip} 80`, "listener"),
    );
    await t.step(
      "a node's filter drops what goes to a pod",
      () =>
        planted(
          two,
          nftRule("forward", `ip daddr ${b.ip} drop`),
          () =>
            isBlamed(one, `${a.ip} ${b.ip}`, "host-firewall", /bad host2: .*chain mine, rule 1/),
        ),
    );
    await t.step("a Service: translated as kube-proxy does it, and not", async () => {
      const chain =
        `chain mine { type nat hook prerouting priority -100; ip daddr 10.96.0.50 dnat to ${b.ip}; }`;
      await planted(
        one,
        [`nft 'table ip planted { ${chain}; }'`, "nft delete table ip planted"],
        async () => {
          await isHealthy(one, `${a.ip} 10.96.0.50`, /address of a Service/);
          await isBlamed(one, `${a.ip} 10.96.0.50 80`, "refused");
          await isBlamed(one, `${a.ip} 10.96.0.51 80`, "route", /nothing has translated/);
        },
      );
    });
    await t.step(
      "a pod that is gone",
      async () =>
        void await isBlamed(
          one,
          `${a.ip} ${b.ip.replace(/\d+$/, "99")}`,
          "neighbour",
          /does not answer on cni0/,
        ),
    );
  }));
