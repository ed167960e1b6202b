// needs: root vxlan nft by-name
/** What the routes that block the subnets leave to the rest of the host. */
import assert from "node:assert/strict";
import { Cluster, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";

Deno.test("blocked prefixes harm nothing else on the host", (t) =>
  withHosts(2, async (_, [host, other]) => {
    await Cluster.form([host, other]);
    const must = (line) => host.must(...line.split(" "));
    await must("network create pos --subnet 10.80.0.0/16");
    const blocked = async (selector = "") =>
      (await host.sh(`ip route show type unreachable ${selector}`)).match(/[\d.]+\/\d+/g) ?? [];
    const settled = () => waitFor("an empty plan", async () => (await host.plan()).length === 0);

    for (
      const [own, gateway] of [["10.80.9.100/24", "10.80.9.1"], ["10.80.9.100/15", "10.80.0.9"]]
    ) {
      await t.step(`a link with ${own} gets its gateway as soon as it is up`, async () => {
        await host.sh(`ip link add wwan0 type veth peer name air; ip link set air up
          ip address add ${own} dev wwan0`);
        await waitFor(
          "the agent to open the address",
          async () => !/10\.80\.0\.0\/16/.test(await host.sh("nft list table ip agent_subnets")),
        );
        await settled();
        const send = `import socket; socket.socket(type=2).sendto(b"", ("${gateway}", 9))`;
        assert.match(await host.sh(`python3 -S -c '${send}' 2>&1; true`), /No route|not permitted/);
        await host.sh(
          `printf 'link set wwan0 up\\nroute add 198.18.0.0/24 via ${gateway}\\n' | ip -batch -`,
        );
        await host.sh("ip link delete wwan0");
        await waitFor("the subnet", async () => `${await blocked()}` === "10.80.0.0/16");
      });
    }

    // Docker avoids exactly the routes with this scope: moby, `InferReservedNetworks`.
    await t.step("only subnets have the scope of a link, so Docker keeps its pools", async () => {
      await other.addWorkload("vpn", ["pos"], { name: "vpn" });
      await must("host attach pos");
      const routes = ["172.16.0.0/12", "192.168.0.0/16"];
      for (const prefix of routes) await must(`route add pos ${prefix} --via vpn`);
      await waitFor("the routes", async () => (await blocked()).length === 3);
      await settled();
      assert.deepEqual(await blocked("scope link"), ["10.80.0.0/16"]);
      assert.deepEqual(await blocked("scope global"), routes);
    });
  }));
