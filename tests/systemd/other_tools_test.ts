// needs: root netns vxlan nft by-name
// uses: full-systemd-root
import assert from "node:assert/strict";
import { waitFor } from "../lab/cluster/wait.ts";
import { enableAutolock, formCluster, withSystemdLab } from "../lab/systemd/lab.ts";

const FULL = { system: "full" };

Deno.test("needrestart restarts the agent after an update of glibc, unless that would lock it", () =>
  withSystemdLab(async (lab) => {
    const host = await lab.addHost(1);
    await formCluster(host);
    const isRestarted = async () => {
      const before = await host.property("agent", "InvocationID");
      await host.sh(`cd /usr/lib/$(uname -m)-linux-gnu; cp -a libm.so.6 new; mv new libm.so.6
        needrestart -l -r a`);
      return await host.property("agent", "InvocationID") !== before;
    };
    assert(await isRestarted());

    await waitFor("a leader", () => host.sh("agent network create first"));
    await enableAutolock(host);
    assert(!await isRestarted());
    await host.sh("agent network create second");

    await host.sh("agent autolock disable");
    await waitFor(
      "the exemption to end",
      () => host.sh("test ! -e /etc/needrestart/conf.d/agent.conf"),
    );
    assert(await isRestarted());
  }, FULL));

Deno.test("the agent's interfaces enter and leave firewalld's zone `trusted`, beside NetworkManager", () =>
  withSystemdLab(async (lab) => {
    const options = { networkManager: "NetworkManager", setup: "systemctl enable firewalld" };
    const host = await lab.addHost(1, options);
    const trusted = async () =>
      (await host.sh("firewall-cmd --zone=trusted --list-interfaces")).match(/\S+/g)?.sort()
        .join() ?? "";
    const trusts = (links) =>
      waitFor(`the zone to have ${links}`, async () => await trusted() === links);
    await formCluster(host);
    await host.sh("agent netns add web shop --name web; agent host attach shop");
    await trusts("ag-shop,agent0");
    await host.sh("systemctl restart NetworkManager; firewall-cmd --reload");
    await trusts("ag-shop,agent0");
    await waitFor("a reply", () => host.sh("ping -c 1 -W 2 web.shop"));

    await host.sh("agent host detach shop");
    await trusts("agent0");
    await host.sh("agent host attach shop");
    await trusts("ag-shop,agent0");
    await host.sh("agent leave --force");
    assert.equal(await trusted(), "");
  }, FULL));

Deno.test("the manual's line keeps dhcpcd off the agent's interfaces", () =>
  withSystemdLab(async (lab) => {
    const page = Deno.readTextFileSync(new URL("../../docs/start/install.md", import.meta.url));
    const [line] = /(?<=`)denyinterfaces [^`]+/.exec(page);
    const setup = `sed -i '1i ${line}' /etc/dhcpcd.conf`;
    const host = await lab.addHost(1, { networkManager: "dhcpcd", setup });
    await formCluster(host);
    await host.sh("agent netns add web shop; agent host attach shop");
    // A new dhcpcd looks at all interfaces before it renews its lease.
    await host.sh("systemctl restart dhcpcd");
    const hasLeased = async () =>
      (await host.sh("journalctl -t dhcpcd | grep -c 'eth0: leased'")) >= 2;
    await waitFor("a second lease", hasLeased);
    assert.doesNotMatch(await host.sh("journalctl -t dhcpcd"), /(agent0|ag-shop): /);
  }, FULL));
