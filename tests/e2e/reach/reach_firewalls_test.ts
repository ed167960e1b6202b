// needs: root vxlan nft by-name
import assert from "node:assert/strict";
import { Cluster, type ClusterHost, withHosts, type Workload } from "../../lab/cluster/cluster.ts";
import {
  addFirewalls,
  DOCKER,
  type Firewall,
  FIREWALLD,
  IPTABLES,
  NAT_ANCHOR,
  OWN_TABLES,
  UFW,
} from "../../lab/cluster/firewalls.ts";
import { ask, serve } from "../../lab/cluster/greetings.ts";
import { waitFor } from "../../lab/cluster/wait.ts";

/** How soon all is well again after a firewall was reloaded. firewalld itself takes most of it. */
const REPAIR_MS = 10_000;

/** A workload with a published port beside a running firewall, and a host outside of the cluster. */
interface Scene {
  readonly host: ClusterHost;
  readonly outside: ClusterHost;
  readonly web: Workload;
  /** The rules of other programs before there was a gateway. */
  readonly rulesBefore: string;
}

function withFirewall(firewall: Firewall, test: (scene: Scene) => Promise<void>): Promise<void> {
  return withHosts(2, async (_, [host, outside]) => {
    assert(host !== undefined && outside !== undefined);
    await addFirewalls(host);
    await firewall.start(host);
    const rulesBefore = await foreignRules(host);
    await Cluster.form([host]);
    await host.createNetwork("shop");
    const publish = [{ hostPort: 8080, port: 80 }];
    const web = await host.addWorkload("web", ["shop"], { publish });
    await Promise.all([serve(web), serve(outside)]);
    await test({ host, outside, web, rulesBefore });
  });
}

for (const firewall of [IPTABLES, UFW, FIREWALLD, DOCKER]) {
  Deno.test(
    `published ports and the way out work beside ${firewall.name}`,
    { sanitizeOps: true, sanitizeResources: true },
    (t) =>
      withFirewall(firewall, async (scene) => {
        const { host, web, rulesBefore } = scene;
        await t.step("when it runs already", () => passes(scene));
        await t.step("and its rules stay as they are, for iptables too", async () => {
          assert.equal(await foreignRules(host), rulesBefore);
          // Beside a rule that it cannot read, iptables-save only has a comment.
          const listed = await host.sh("iptables -L && iptables -S && iptables-save");
          assert.doesNotMatch(listed, /incompatible/);
        });
        for (const [state, change] of Object.entries(firewall.later)) {
          await t.step(`after it was ${state}`, async () => {
            await change(host);
            await passes(scene);
          });
        }
        await t.step("which keeps nothing of the agent", async () => {
          const rulesOfOthers = await foreignRules(host);
          await web.detach();
          await waitFor("the agent's rules to go", async () => !/agent0/.test(await rules(host)));
          assert.equal(await foreignRules(host), rulesOfOthers);
        });
      }),
  );
}

Deno.test(
  "a plain network works between ufw and firewalld, and takes no room in conntrack",
  { sanitizeOps: true, sanitizeResources: true },
  () =>
    withHosts(2, async (_, [one, two]) => {
      assert(one !== undefined && two !== undefined);
      await Promise.all(
        [[one, UFW] as const, [two, FIREWALLD] as const].map(async ([host, firewall]) => {
          await addFirewalls(host);
          await firewall.start(host);
        }),
      );
      await Cluster.form([one, two]);
      await one.createNetwork("shop", { internal: true });
      const near = await one.addWorkload("near", ["shop"]);
      const far = await two.addWorkload("far", ["shop"]);
      await serve(far);
      await waitFor("the peer", () => near.reaches(far.ip));
      assert.equal(await ask(near, far.ip), `far sees ${near.ip}`);
      for (const host of [one, two]) {
        const flows = await host.sh("cat /proc/net/nf_conntrack");
        assert.match(flows, /dport=7443/);
        // Joining tests the port with a datagram.
        assert.doesNotMatch(flows, /dport=19999 .UNREPLIED/);
      }
    }),
);

Deno.test(
  "`agent status` and `agent network check` name the rules that still drop packets, and say what to do",
  { sanitizeOps: true, sanitizeResources: true },
  () =>
    withFirewall(IPTABLES, async ({ host, outside, web }) => {
      await host.sh(`nft '
        table inet office {
          chain forward { type filter hook forward priority 0; iifname "agent0" drop; }
        }'`);
      assert.equal(await ask(web, outside.address), null);
      const status = await waitFor("the alarm", async () => {
        const text = await host.must("status");
        return text.includes("firewall") && text;
      });
      assert.match(
        status,
        /^.*firewall drops .*: configure chain forward of table inet office to accept .*$/m,
      );
      await waitFor("the check to name them", async () =>
        /table inet office/.test(await host.must("network", "check", "shop")), REPAIR_MS);
    }),
);

/** Both ways are open soon, and stay so. */
async function passes({ host, outside, web }: Scene): Promise<void> {
  const waysOpen = async () =>
    await ask(web, outside.address) === `${outside.name} sees ${host.address}` &&
    await ask(outside, host.address, 8080) === `${web.name} sees ${outside.address}`;
  await waitFor("both ways to be open", waysOpen, REPAIR_MS);
  assert(await waysOpen());
  assert.deepEqual(await host.plan(), []);
  assert.doesNotMatch(await host.must("status"), /firewall/);
}

const rules = (host: ClusterHost) => host.sh("nft --stateless list ruleset");

/** The rules of other programs. */
async function foreignRules(host: ClusterHost): Promise<string> {
  const text = (await rules(host)).replaceAll(OWN_TABLES, "").replaceAll(NAT_ANCHOR, "");
  return text.split("\n").filter((line) => !line.includes('"agent0"')).join("\n");
}
