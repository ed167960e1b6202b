// needs: root netns vxlan nft by-name
import assert from "node:assert/strict";
import { prints, serve, wget } from "../../containers/docker_scene.ts";
import { cni, netavark } from "../../containers/plugin_calls.ts";
import { preparePodman, serving } from "../../containers/podman.ts";
import { startDocker, withRuntimeCluster } from "../../containers/runtimes.ts";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";

/** What a runtime shows as the IPv6 address of a container. */
async function shown(host: ClusterHost, runtime: string, name: string): Promise<string> {
  const format =
    "{{range .NetworkSettings.Networks}}{{.GlobalIPv6Address}}/{{.GlobalIPv6PrefixLen}}{{end}}";
  return (await host.sh(`${runtime} inspect -f '${format}' ${name}`)).trim();
}

Deno.test("IPv6 in container runtimes", (t) =>
  withRuntimeCluster(2, async (cluster) => {
    const [one, two] = [cluster.host(1), cluster.host(2)];
    await one.createNetwork("shop", { subnet: "10.64.0.0/24", subnet6: "fd00:64::/64" });
    await one.createNetwork("old", { subnet: "10.64.1.0/24" });
    await startDocker(one);
    await one.must("docker", "enable");
    await preparePodman(two, "shop", "old");

    await t.step(
      "Docker and Podman show the address, and their containers use it from the first moment",
      async () => {
        await serve(one, "web", "--network shop --ip 10.64.0.10");
        await two.sh(`podman run -d --name db --network shop --ip6 fd00:64::b ${serving("db")}`);
        assert.equal(await shown(one, "docker", "web"), "fd00:64::a/64");
        assert.equal(await shown(two, "podman", "db"), "fd00:64::b/64");
        assert.match(await two.sh("podman exec db ip address show eth0"), /inet 10\.64\.0\.11\//);
        await prints(one, `docker exec web ${wget("[fd00:64::b]")}`, "db");
        await prints(two, `podman exec db ${wget("[fd00:64::a]")}`, "web");
        for (const [host, runtime] of [[one, "docker"], [two, "podman"]] as const) {
          const addresses = await host.sh(
            `${runtime} run --rm --network shop busybox ip address show eth0`,
          );
          assert.match(addresses, /inet6 fd00:64::\w+\/64 scope global (?!.*tentative)/);
        }
        await one.sh("docker exec web ping -6 -c 1 -W 30 db");
        assert.match(await two.sh("podman exec db nslookup -type=AAAA web."), /fd00:64::a$/m);
      },
    );

    await t.step(
      "containers that Docker starts at once each get the address that goes with their IPv4 address",
      async () => {
        const script = `busybox sh -c 'echo $(ip -o address show eth0 | grep global)'`;
        const starts = [1, 2, 3, 4].map(() => one.sh(`docker run --rm --network shop ${script}`));
        for (const said of await Promise.all(starts)) {
          const [, four, six] = /10\.64\.0\.(\d+)\/.*fd00:64::(\w+)\//.exec(said) ??
            assert.fail(said);
          assert.equal(parseInt(six, 16), Number(four));
        }
      },
    );

    await t.step("a copy of a container keeps no link-local address of its original", async () => {
      const format = "{{.NetworkSettings.Networks.shop.MacAddress}}";
      const mac = (await one.sh(`docker inspect -f '${format}' web`)).trim();
      await serve(one, "copy", `--network shop --mac-address ${mac}`);
      await prints(one, `docker exec copy ${wget("[fd00:64::b]")}`, "db");
      const linkLocal = async (name: string) =>
        (await one.sh(`docker exec ${name} ip address show eth0`)).match(/fe80:\S+/g);
      const own = await linkLocal("copy");
      assert.equal(own?.length, 1, `${own}`);
      assert.notDeepEqual(own, await linkLocal("web"));
    });

    await t.step(
      "running containers follow a network that gets IPv6, and show it after their next start",
      async () => {
        await serve(one, "early", "--network old --ip 10.64.1.5");
        await two.sh(
          `podman run -d --name first --stop-signal KILL --network old --ip 10.64.1.6 ${
            serving("first")
          }`,
        );
        await assert.rejects(
          two.sh("podman run --rm --network old --ip6 fd00:65::7 busybox true"),
          /old has no IPv6/,
        );
        await one.must("network", "update", "old", "--ipv6-subnet", "fd00:65::/64");
        await prints(one, `docker exec early ${wget("[fd00:65::6]")}`, "first");
        await prints(two, `podman exec first ${wget("[fd00:65::5]")}`, "early");
        await one.sh("docker restart early");
        await two.sh("podman stop first && podman start first");
        assert.equal(await shown(one, "docker", "early"), "fd00:65::5/64");
        assert.equal(await shown(two, "podman", "first"), "fd00:65::6/64");
        await prints(one, `docker exec early ${wget("[fd00:65::6]")}`, "first");
      },
    );

    await t.step(
      "Docker takes only the IPv6 that the network has, and has no IPv6 way out to wait for",
      async () => {
        await one.createNetwork("four");
        await assert.rejects(
          one.sh(
            "docker network create -d agent --ipam-driver agent --ipam-opt network=four --ipv6 mine",
          ),
          /four has no IPv6/,
        );
        const run = (ip) =>
          one.sh(`docker run --rm --network shop --ip ${ip} --ip6 fd00:64::63 busybox ip address`);
        await assert.rejects(run("10.64.0.98"), /10\.64\.0\.98 has fd00:64::62, not fd00:64::63/);
        assert.match(await run("10.64.0.99"), /inet6 fd00:64::63\/64/);
        await assert.rejects(one.sh("docker exec web ip route get 2001:db8::1"), /unreachable/);
      },
    );

    await t.step("the results of CNI and netavark have both addresses", async () => {
      await two.sh("ip netns add a && ip netns add b");
      const config = {
        cniVersion: "0.4.0",
        runtimeConfig: { ips: ["10.64.0.32/24", "fd00:64::20/64"] },
      };
      const prevResult = await cni(two, "ADD", config);
      assert.deepEqual(prevResult.ips, [
        { address: "10.64.0.32/24", interface: 0, version: "4" },
        { address: "fd00:64::20/64", interface: 0, version: "6" },
      ]);
      // As if it had been added before the network got IPv6.
      await cni(two, "CHECK", {
        ...config,
        prevResult: { ...prevResult, ips: prevResult.ips.slice(0, 1) },
      });
      const network = await netavark(two, "create", { name: "shop", ipv6_enabled: true });
      assert.deepEqual(network.subnets, [{ subnet: "10.64.0.0/24" }, { subnet: "fd00:64::/64" }]);
      const network_options = { interface_name: "eth0", static_ips: ["fd00:64::21"] };
      const { interfaces } = await netavark(two, "setup /run/netns/b", {
        container_id: "b",
        network,
        network_options,
      });
      assert.deepEqual(interfaces.eth0.subnets, [{ ipnet: "10.64.0.33/24" }, {
        ipnet: "fd00:64::21/64",
      }]);
    });

    for (const host of cluster.hosts) {
      await waitFor(`an empty plan on ${host.name}`, async () => (await host.plan()).length === 0);
      assert.doesNotMatch((await host.agent("doctor")).stdout, /address that is not its own/);
    }
  }));
