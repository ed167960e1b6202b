// uses: dbus-daemon pkcheck
/**
 * Real firewalls on a host of the lab: Debian's ufw, firewalld and Docker.
 *
 * @module
 */
import assert from "node:assert/strict";
import type { ClusterHost } from "./cluster.ts";
import { addPrograms, startDockerd, stopDocker } from "./programs.ts";
import { waitFor } from "./wait.ts";

/** The agent's tables in the output of `nft list ruleset`. */
export const OWN_TABLES = /^table \w+ agent_\w+ \{[^]*?^\}\n/gm;

/** The table that belongs to the agent's process. It needs Linux 5.13, and each start makes it anew. */
export const NAT_ANCHOR = /^table \w+ agent_nat +\{[^]*?^\}\n/gm;

/** A firewall, as an administrator uses it. */
export interface Firewall {
  readonly name: string;
  start(host: ClusterHost): Promise<void>;
  /** Everything that an administrator may do with it afterwards. The keys are for people. */
  readonly later: Readonly<Record<string, (host: ClusterHost) => Promise<void>>>;
}

const run = (script: string) => async (host: ClusterHost) => {
  await host.sh(script);
};

/** The usual rule of a router, by the `iptables` of today. */
export const IPTABLES: Firewall = {
  name: "iptables-nft with FORWARD DROP",
  start: run("iptables-nft -P FORWARD DROP"),
  later: {
    "saved and restored": run("iptables-nft-save >/run/rules && iptables-nft-restore </run/rules"),
    "flushed": run("iptables-nft -F FORWARD"),
  },
};

export const UFW: Firewall = {
  name: "ufw",
  start: run("ufw allow 7443/tcp && ufw allow 19999/udp && ufw --force enable"),
  later: {
    "reloaded": run("ufw reload"),
    "disabled and enabled": run("ufw disable && ufw --force enable"),
  },
};

export const FIREWALLD: Firewall = {
  name: "firewalld",
  async start(host) {
    await host.sh("mkdir -p /run/dbus && dbus-daemon --system --fork");
    host.start(["firewalld", "--nofork", "--nopid"], { output: "null" });
    await waitFor("firewalld", () => host.sh("firewall-cmd --state"));
    // The zone's chains are made when it gets its first interface.
    await host.sh(`set -e
      firewall-cmd --add-port=7443/tcp --add-port=19999/udp
      firewall-cmd --zone=trusted --add-interface=office0
      firewall-cmd --runtime-to-permanent`);
  },
  later: { "reloaded": run("firewall-cmd --reload") },
};

export const DOCKER: Firewall = {
  name: "Docker",
  start: startDockerd,
  later: {
    "given one more network": run("docker network create more"),
    async "restarted"(host) {
      await stopDocker(host, "TERM");
      await startDockerd(host);
    },
  },
};

/**
 * Administrators save the whole ruleset for the next boot, and `nft` loads all of it or nothing. So the agent's tables
 * must load, and be the same afterwards. `tables` are those that the host must have.
 */
export async function assertTablesLoad(host: ClusterHost, ...tables: string[]): Promise<void> {
  const listed = await host.sh("nft --stateless list ruleset");
  const own = listed.match(OWN_TABLES)?.join("") ?? "";
  for (const table of tables) assert.match(own, new RegExp(`^table \\w+ ${table} `, "m"));
  Deno.writeTextFileSync(host.lab.path("/run/saved.nft"), own);
  const load = "nft -f /run/saved.nft && nft --stateless list ruleset";
  assert.equal(await host.sh(`unshare --net sh -c '${load}'`), own);
}

/** Shows a host the programs. */
export async function addFirewalls(host: ClusterHost): Promise<void> {
  await addPrograms(host);
  // The packages' scripts do this when they are installed.
  await host.sh(`set -e
    cp /usr/share/ufw/ufw.conf /usr/share/ufw/iptables/*.rules /etc/ufw/
    cd /usr/share/polkit-1/actions
    ln -s org.fedoraproject.FirewallD1.server.policy.choice org.fedoraproject.FirewallD1.policy`);
}
