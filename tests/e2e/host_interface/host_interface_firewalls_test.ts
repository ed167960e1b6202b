// needs: root vxlan nft by-name
import assert from "node:assert/strict";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { addFirewalls, type Firewall, FIREWALLD, UFW } from "../../lab/cluster/firewalls.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { answers, attachHost, closed, serveAt, withScene } from "./scene.ts";

async function start(host: ClusterHost, firewall: Firewall): Promise<void> {
  await addFirewalls(host);
  await firewall.start(host);
}

Deno.test(
  "beside ufw and firewalld, exactly the opened ports of a host are open, and only to its network",
  { sanitizeOps: true, sanitizeResources: true },
  (t) =>
    withScene(
      { prepare: (one, two) => Promise.all([start(one, UFW), start(two, FIREWALLD)]) },
      async ({ one, two, outside, near, far }) => {
        const sides = [[one, UFW, far], [two, FIREWALLD, near]] as const;
        for (const [host, firewall, peer] of sides) {
          await Promise.all([serveAt(host, "database", 5432), serveAt(host, "web", 8000)]);
          // What the firewall allows to everybody is still closed to the network.
          await host.sh(
            firewall === UFW
              ? "ufw allow 8000/tcp"
              : "firewall-cmd --add-port=8000/tcp && firewall-cmd --runtime-to-permanent",
          );
          const { ip } = await attachHost(host, "shop", "--open", "5432");
          const holds = async () => {
            await answers(peer, ip, 5432, `database sees ${peer.ip}`);
            await answers(host, peer.ip, 80, `${peer.name} sees ${ip}`);
            await answers(outside, host.address, 8000, `web sees ${outside.address}`);
            await Promise.all([closed(peer, ip, 8000), closed(outside, host.address, 5432)]);
            assert.deepEqual(await host.plan(), []);
          };
          await t.step(`${firewall.name} runs already`, holds);
          for (const [state, change] of Object.entries(firewall.later)) {
            await t.step(`${firewall.name} was ${state}`, () => change(host).then(holds));
          }
          await t.step(`${firewall.name} keeps nothing of the interface`, async () => {
            await host.must("host", "detach", "shop");
            const rules = () => host.sh("nft list ruleset");
            await waitFor("the rules to go", async () => !/"ag-/.test(await rules()), 20_000);
          });
        }
      },
    ),
);
