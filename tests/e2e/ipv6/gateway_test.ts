// needs: root vxlan nft
import assert from "node:assert/strict";
import { assertTablesLoad } from "../../lab/cluster/firewalls.ts";
import { ask, serve } from "../../lab/cluster/greetings.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { BEYOND, ip6Of, isSettled, leadsIn, leadsOut, withScene } from "./gateway_scene.ts";

Deno.test(
  "the gateway serves IPv6",
  { sanitizeOps: true, sanitizeResources: true },
  (t) =>
    withScene(async (scene) => {
      const { entry, host, outside } = scene;
      const state = () =>
        host.sh(`nft list tables | grep gateway; ip netns exec agent_gateway nft list tables
        ip -n agent_gateway -6 route; ip -n agent_gateway -6 rule; ip -n old -6 route show default
        grep . /proc/sys/net/ipv6/conf/*/*forwarding /proc/sys/net/ipv6/conf/eth0/accept_ra`);
      await entry.createNetwork("shop");
      await entry.createNetwork("legacy");
      const old = await host.addWorkload("old", ["legacy"]);
      const web = await host.addWorkload("web", ["shop"], {
        publish: [{ hostPort: 8080, port: 80 }],
      });
      await serve(web, "::");
      const before = await state();
      assert.doesNotMatch(before, /ip6/);
      const workloads = [web];

      await t.step(
        "a network that gets IPv6 has a way out, and opens no port by that",
        async () => {
          await entry.must("network", "update", "shop", "--ipv6");
          await leadsOut(scene, web);
          assert.equal(
            await waitFor("the port for IPv4", () => ask(outside, host.address, 8080)),
            `web sees ${outside.address}`,
          );
          assert.equal(await ask(outside, ip6Of(host), 8080), null);
          assert.equal(await old.sh("ip -6 route show default"), "");
        },
      );
      await t.step(
        "a port of every host leads to a dual-stack network with the client's address",
        async () => {
          workloads.push(await leadsIn(scene, { network: "shop", first: 9000, isRelayed: false }));
        },
      );
      await t.step("and to a program that knows only IPv4, on a network without IPv6", async () => {
        workloads.push(await leadsIn(scene, { network: "legacy", first: 9100, isRelayed: true }));
        await assertTablesLoad(host, "agent_gateway");
      });
      await t.step("when nothing needs IPv6 any more, nothing is left of it", async () => {
        for (const one of workloads) await one.detach();
        await waitFor("the former state", async () => {
          assert.equal(await state(), before);
          return true;
        });
        await host.sh(`ping -c1 -W30 ${BEYOND}`);
        await isSettled(entry, host);
      });
    }),
);
