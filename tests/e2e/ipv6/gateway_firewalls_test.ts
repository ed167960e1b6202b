// needs: root vxlan nft by-name
import assert from "node:assert/strict";
import { Cluster, withHosts } from "../../lab/cluster/cluster.ts";
import { addFirewalls, type Firewall, FIREWALLD, UFW } from "../../lab/cluster/firewalls.ts";
import { ask, serve } from "../../lab/cluster/greetings.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { addIpv6, ip6Of, isSettled } from "./gateway_scene.ts";

/** What Docker does since its release 27, when it switches forwarding on for a network with IPv6. */
const ROUTER: Firewall = {
  name: "ip6tables with FORWARD DROP on a host that forwards",
  async start(host) {
    await host.sh("ip6tables-nft -P FORWARD DROP && sysctl -qw net.ipv6.conf.all.forwarding=1");
  },
  later: {
    async flushed(host) {
      await host.sh("ip6tables-nft -F FORWARD");
    },
  },
};

for (const firewall of [ROUTER, UFW, FIREWALLD]) {
  Deno.test(
    `IPv6 passes the gateway beside ${firewall.name}`,
    { sanitizeOps: true, sanitizeResources: true },
    () =>
      withHosts(2, async (_, [host, outside]) => {
        assert(host !== undefined && outside !== undefined);
        await addFirewalls(host);
        await firewall.start(host);
        await Cluster.form([host]);
        await Promise.all([host, outside].map(addIpv6));
        const forwarding = () => host.sh("cat /proc/sys/net/ipv6/conf/all/forwarding");
        const before = await forwarding();
        await host.must("network", "create", "shop", "--ipv6");
        await host.createNetwork("legacy");
        const at = (hostPort: number) => ({ publish: [{ hostAddress: "::", hostPort, port: 80 }] });
        const web = await host.addWorkload("web", ["shop"], at(8080));
        const old = await host.addWorkload("old", ["legacy"], at(8000));
        await Promise.all([serve(web, "::"), serve(old), serve(outside, "::")]);
        for (const change of [() => {}, ...Object.values(firewall.later)]) {
          await change(host);
          await waitFor("all ways to be open", async () =>
            await ask(web, ip6Of(outside)) === `${outside.name} sees ${ip6Of(host)}` &&
            await ask(outside, ip6Of(host), 8080) === `web sees ${ip6Of(outside)}` &&
            await ask(outside, ip6Of(host), 8000) === "old sees 169.254.71.1");
          await isSettled(host);
          assert.doesNotMatch(await host.must("status"), /firewall/);
        }
        assert.doesNotMatch(await host.sh("ip6tables -S && ip6tables-save"), /incompatible/);

        await host.sh(`nft 'table ip6 office {
          chain forward { type filter hook forward priority 0; iifname "agent0" drop; }; }'`);
        await waitFor("the alarm", async () => {
          await web.tries(`ping -c1 -W0.2 ${ip6Of(outside)}`);
          return /firewall drops .*(table ip6 office|firewall-cmd)/.test(await host.must("status"));
        });
        await host.sh("nft delete table ip6 office");
        for (const one of [web, old]) {
          await one.detach();
        }
        await waitFor("the agent's rules to go", async () =>
          !/agent0/.test(await host.sh("nft list ruleset")));
        assert.equal(await forwarding(), before);
      }),
  );
}
