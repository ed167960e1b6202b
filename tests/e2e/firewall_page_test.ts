// needs: root nft by-name
/** Runs the commands of docs/start/firewall.md with the real programs. */
import assert from "node:assert/strict";
import { Cluster, withHosts } from "../lab/cluster/cluster.ts";
import { addFirewalls, FIREWALLD } from "../lab/cluster/firewalls.ts";

const PAGE = Deno.readTextFileSync(new URL("../../docs/start/firewall.md", import.meta.url));
const PARAGRAPHS = [...PAGE.matchAll(/```\n([^]*?)```/g)].flatMap(([, code]) => code.split("\n\n"));

/** Each firewall, closed to everything but replies. */
const FIREWALLS = {
  "iptables": (host) =>
    host.sh(`set -e; iptables -P INPUT DROP; iptables -A INPUT -i lo -j ACCEPT
      iptables -A INPUT -m conntrack --ctstate ESTABLISHED,RELATED -j ACCEPT`),
  "ufw": (host) => host.sh("ufw --force enable"),
  async "firewall-cmd"(host) {
    await FIREWALLD.start(host);
    await host.sh("firewall-cmd --permanent --remove-port=7443/tcp --remove-port=19999/udp");
  },
};

for (const [program, start] of Object.entries(FIREWALLS)) {
  Deno.test(`the commands for ${program} open the ports only to the site`, () =>
    withHosts(3, async (_, [manager, worker, stranger]) => {
      await addFirewalls(manager);
      await start(manager);
      const commands = PARAGRAPHS.find((one) => new RegExp(`^ *${program} `, "m").test(one));
      // This address lies outside the site's prefix.
      await stranger.sh("ip address add 192.0.2.200/24 dev eth0");
      await manager.sh(`set -e; SITE=192.0.2.0/25\n${commands}`);
      await Cluster.form([manager, worker]);
      const connect = (source) =>
        stranger.sh(`python3 -c 'import socket
socket.create_connection(("${manager.address}", 7443), 3, ("${source}", 0))'`);
      await connect(stranger.address);
      await assert.rejects(connect("192.0.2.200"), /timed out|No route to host/);
      for (const rule of commands.split("\n").filter((line) => /ACCEPT|allow|--add/.test(line))) {
        assert.match(rule, /\$SITE/);
      }
    }));
}
