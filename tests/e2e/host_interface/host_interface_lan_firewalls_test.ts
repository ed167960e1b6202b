// needs: root vxlan nft by-name
import assert from "node:assert/strict";
import { ClusterHost } from "../../lab/cluster/cluster.ts";
import { addFirewalls, FIREWALLD, UFW } from "../../lab/cluster/firewalls.ts";
import { serve } from "../../lab/cluster/greetings.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import type { TestLab } from "../../lab/hosts.ts";
import { answers, attachHost, greeting, withScene } from "./scene.ts";

/** Makes a machine at `PREFIX.50`, whose router is the host at `PREFIX.1`. */
async function addLan(lab: TestLab, host: ClusterHost, name: string, prefix: string) {
  await lab.underlay.exec(
    "sh",
    "-ec",
    `ip link add ${name} up type bridge forward_delay 0
    ip link add to-${name} master ${name} up type veth peer name lan0 netns ${host.lab.netns}`,
  );
  await host.sh(`ip address add ${prefix}.1/24 dev lan0 && ip link set lan0 up`);
  const machine = new ClusterHost(
    await lab.addHost(name, { address: `${prefix}.50/24`, bridge: name, routes: [] }),
  );
  await machine.sh(`ip route replace default via ${prefix}.1`);
  await serve(machine);
  await attachHost(host, "shop");
  return machine;
}

async function prepare(one: ClusterHost, two: ClusterHost): Promise<void> {
  await Promise.all([addFirewalls(one), addFirewalls(two)]);
  await Promise.all([UFW.start(one), FIREWALLD.start(two)]);
}

Deno.test(
  "a LAN is routed beside ufw, and beside firewalld after the command that doctor names",
  { sanitizeOps: true, sanitizeResources: true },
  () =>
    withScene({ prepare }, async ({ lab, one, two, near, far }) => {
      const till = await addLan(lab, one, "till", "192.168.7");
      const scales = await addLan(lab, two, "scales", "192.168.8");
      await one.must("route", "add", "shop", "192.168.7.0/24", "--via", one.name);
      await one.must("route", "add", "shop", "192.168.8.0/24", "--via", two.name);
      await answers(far, "192.168.7.50", 80, "till sees 192.168.7.1");
      await answers(till, far.ip, 80, "far sees 192.168.7.50");
      await answers(near, "192.168.8.50", 80, "scales sees 192.168.8.1");

      const command = await waitFor("the command", async () => {
        assert.equal(await greeting(scales, near.ip), null);
        const { hostFaults } = await two.socket.get("/v1/self");
        const drops = hostFaults.find(({ code }: { code: string }) => code === "firewall-drops");
        return drops?.arguments.reason.match(/run: (.*)/)?.[1];
      });
      await two.sh(command);
      await answers(scales, near.ip, 80, "near sees 192.168.8.50");
    }),
);
