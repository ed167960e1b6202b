// needs: root vxlan esp nft by-name
import assert from "node:assert/strict";
import { ask, echo, serve } from "../../lab/cluster/greetings.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { withWorldCluster } from "../../lab/sites/world.ts";
import { carriesLarge, ingressAt, isSettled } from "./gateway_scene.ts";

Deno.test(
  "IPv6 clients reach a workload in a different site, although the way there is narrower than IPv6 allows",
  { sanitizeOps: true, sanitizeResources: true },
  () =>
    withWorldCluster(
      { cloud: { nat: "one-to-one" }, office: { nat: "masquerade" } },
      async (world) => {
        const [entry, target] = [world.site("cloud").host(1), world.site("office").host(1)];
        const client = await world.site("cloud").addHost();
        await entry.sh("ip address add 2001:db8::1/64 dev eth0 nodad");
        await client.sh("ip address add 2001:db8::9/64 dev eth0 nodad");
        await entry.must("network", "create", "shop", "--ipv6");
        // Its host has no IPv6 address.
        const web = await target.addWorkload("web", ["shop"], { publish: ingressAt(9000) });
        await Promise.all([serve(web, "::"), echo(web, "::")]);
        assert.equal(
          await waitFor("an answer", () => ask(client, "2001:db8::1", 9000)),
          "web sees 2001:db8::9",
        );
        await carriesLarge(client, "2001:db8::1", 9001);
        await isSettled(entry, target);
      },
    ),
);
