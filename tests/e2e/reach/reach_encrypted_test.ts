// needs: root esp nft
import assert from "node:assert/strict";
import { Cluster, withHosts } from "../../lab/cluster/cluster.ts";
import { assertTablesLoad } from "../../lab/cluster/firewalls.ts";
import { ask, serve } from "../../lab/cluster/greetings.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Capture } from "../../lab/traffic/capture.ts";

Deno.test(
  "a workload of an encrypted network has a way out and a published port, and packets for the network leave only as ESP, also those of hosts",
  { sanitizeOps: true, sanitizeResources: true },
  () =>
    withHosts(3, async (lab, [one, two, outside]) => {
      assert(one !== undefined && two !== undefined && outside !== undefined);
      await Cluster.form([one, two]);
      await one.createNetwork("vault", { encrypted: true });
      const web = await one.addWorkload("web", ["vault"], {
        publish: [{ hostPort: 8080, port: 80 }],
      });
      const peer = await two.addWorkload("peer", ["vault"]);
      await one.createNetwork("shop", { subnet: "172.30.0.0/24" });
      const plain = await one.addWorkload("plain", ["shop"]);
      await Promise.all([serve(outside), serve(web)]);
      await assertTablesLoad(one, "agent_guard", "agent_gateway", "agent_subnets");
      // With a router, a host needs no answer to ARP before it sends.
      for (const host of [one, two]) {
        await host.sh(`ip route replace default via ${outside.address}`);
      }
      await waitFor(
        "the subnet on a host without the network",
        () => two.sh("nft list table ip agent_subnets | grep 172.30"),
      );
      const hostsSend = (...addresses: string[]) => {
        const sends = addresses.map((address) => `echo secret >/dev/udp/${address}/9`);
        return Promise.all(
          [one, two].map((host) => host.sh(`bash -c '${sends.join("; ")}; true'`)),
        );
      };

      const capture = await Capture.start({ host: lab.underlay, device: "underlay" });
      assert(await web.reaches(peer.ip));
      assert.equal(await ask(outside, one.address, 8080), `web sees ${outside.address}`);
      assert.equal(await ask(web, outside.address), `${outside.name} sees ${one.address}`);
      await hostsSend(web.ip, peer.ip, plain.ip, "172.30.1.1");
      // The agent would put the interface up again at once.
      await one.killAgent();
      await web.sh("ip link set eth0 down");
      assert(!await web.reaches(peer.ip));
      await hostsSend(web.ip, peer.ip, plain.ip);
      assert.equal(await ask(web, outside.address), `${outside.name} sees ${one.address}`);
      await capture.end();
      const overlay = "net 10.64.0.0/11 or net 172.30.0.0/24 or udp portrange 20000-28191";
      const between = `host ${one.address} and host ${two.address}`;
      // Without its leader, a host sends statements to UDP 7443, and the dead agent's kernel refuses them.
      const control = "port 7443 or (icmp[icmptype] = icmp-unreach and icmp[30:2] = 7443)";
      assert.deepEqual(
        await capture.packets(`ip and ${between} and not esp and not (${control})`),
        [],
      );
      assert.deepEqual(await capture.packets(overlay), []);
      assert.notDeepEqual(await capture.packets("esp"), []);
      assert.equal(
        (await capture.packets("udp and dst 172.30.1.1")).length,
        2,
        "beside the subnet",
      );
    }),
);
