// needs: root vxlan rules all-cpus
import assert from "node:assert/strict";
import type { Browser } from "playwright-core";
import { present } from "../../src/base/mod.ts";
import { Cluster, type ClusterHost, withHosts } from "../lab/cluster/cluster.ts";
import { voters } from "../lab/cluster/managers.ts";
import { User } from "../lab/cluster/operator.ts";
import { launchBrowser, shows, Tab } from "./browser.ts";
import { startDashboard } from "./dashboard.ts";

const FIREWALL = "INPUT -p udp --dport 19999 -j DROP";

Deno.test("the page of a live cluster", (t) =>
  withHosts(3, async (_lab, hosts) => {
    const cluster = await Cluster.form(hosts.slice(0, 2));
    const [one, two, laptop] = [cluster.host(1), cluster.host(2), present(hosts[2], "a laptop")];
    using dashboard = await startDashboard(one);
    await using browser = await launchBrowser();
    const tab = await Tab.open(browser, dashboard.link);
    const notices = tab.find("region", "Needs attention");
    const shop = tab.find("article", "shop");

    await t.step("a new network appears with its workloads, its check and its event", async () => {
      await shows(
        tab.find("main"),
        /^All is well\. 2 of 2 hosts are reachable\..* only one manager.* agent network create/,
      );
      await one.must("network", "create", "shop");
      const web = await one.addWorkload("web", ["shop"], {
        name: "web",
        publish: [{ hostPort: 8080, port: 80 }],
      });
      const db = await two.addWorkload("db", ["shop"], { name: "db" });
      web.spawn(`ping -q -i 0.2 -w 60 -s 1000 ${db.ip}`);
      await shows(
        shop,
        /web \S+ host1 publishes 80\/tcp as 8080 on its host db \S+ host2 .* 2 of 2 directions passed/,
      );
      await shows(tab.find("region", "Who talks to whom"), /host1 and host2 on shop \d+ kB\/s/);
      await shows(tab.find("region", "Recent events"), /created network shop/);
      await tab.assertFlawless();
    });
    await t.step("a network's card offers the rule for what it would refuse", async () => {
      await one.must("network", "update", "shop", "--default", "count");
      const command = "agent rule add shop --from web --to db --protocol icmp";
      await shows(shop, new RegExp(`Would be refused from web to db protocol icmp .* ${command}`));
      await tab.assertFlawless();
      await one.must(...command.split(" ").slice(1));
      await shows(shop, /Allowed from web to db protocol icmp \d+ connections? Checked/);
    });
    await t.step("a closed firewall is shown until it is open again", async () => {
      await two.sh(`iptables-legacy -w -I ${FIREWALL}`);
      await one.agent("network", "check", "shop");
      await shows(shop, /host1 to host2: packets lost \(firewall\)/);
      await shows(notices, /the firewall of host2/);
      await two.sh(`iptables-legacy -w -D ${FIREWALL}`);
      await shows(tab.headline, /All is well/);
    });
    await t.step("a viewer without root sees the cluster until the login is removed", () =>
      viewer(browser, one, laptop));
    await t.step("a worker shows itself, and says when it has no leader", async () => {
      using own = await startDashboard(two);
      await using worker = await Tab.open(browser, own.link);
      await shows(
        worker.find("main"),
        /^All is well\. Showing only the local state of host2.* shop .* db 10\./,
      );
      await one.killAgent();
      await shows(worker.find("main"), /host2 cannot reach the leader/);
      await worker.assertFlawless();
    });
    await t.step("the page outlives its agent, and shows a host that has died", async () => {
      await shows(notices, /The agent is not running/);
      await one.restartAgent();
      await shows(tab.headline, /All is well/);
      await two.killAgent();
      await shows(notices, /host2 is unreachable/);
      await tab.assertFlawless();
    });
    await t.step("a manager without a quorum says so, and shows its own workloads", async () => {
      await two.restartAgent();
      await one.must("node", "promote", "host2");
      await voters([one, two], 2);
      await two.killAgent();
      await shows(tab.find("main"), /when the leader responds.* No leader is known.* web 10\./);
    });
  }));

async function viewer(browser: Browser, manager: ClusterHost, laptop: ClusterHost): Promise<void> {
  await User.prepare(laptop);
  const vera = new User(laptop, "vera");
  await vera.logIn(manager, "viewer");
  using dashboard = await startDashboard(laptop, vera.command("dashboard"));
  await using tab = await Tab.open(browser, dashboard.link);
  await shows(tab.find("main"), /^All is well\. 2 of 2 hosts are reachable\..* publishes .* vera/);
  await manager.must("operator", "rm", "vera");
  await shows(tab.headline, /needs attention/);
  assert.doesNotMatch(await tab.find("main").innerText(), /shop/);
}
