// needs: root vxlan nft by-name
import assert from "node:assert/strict";
import { withHosts } from "../../lab/cluster/cluster.ts";
import { ask, serve } from "../../lab/cluster/greetings.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { addIpv6, carriesLarge, ip6Of, leadsIn } from "./gateway_scene.ts";

Deno.test(
  "hosts with only IPv6 have ports of every host and a way out",
  { sanitizeOps: true, sanitizeResources: true },
  () =>
    withHosts(3, async (_, [entry, host, outside]) => {
      assert(entry !== undefined && host !== undefined && outside !== undefined);
      for (const one of [entry, host, outside]) {
        await one.sh("ip -4 address flush dev eth0; ip -4 route flush dev eth0");
        await addIpv6(one);
      }
      await entry.must("init", "--advertise", ip6Of(entry));
      await host.must("join", ip6Of(entry), "--token", (await entry.createToken()).token);
      await entry.must("network", "create", "shop", "--ipv6");
      await entry.must("network", "create", "legacy");
      const scene = { entry, host, outside };
      await leadsIn(scene, { network: "legacy", first: 9100, isRelayed: true });
      const web = await leadsIn(scene, { network: "shop", first: 9000, isRelayed: false });
      assert.doesNotMatch(host.log(1000), /repaired.*gateway/, "each link is made once");
      await carriesLarge(outside, ip6Of(entry), 9001);
      await serve(outside, "::");
      assert.equal(
        await waitFor("the way out", () => ask(web, ip6Of(outside))),
        `${outside.name} sees ${ip6Of(host)}`,
      );
    }),
);
