// needs: root netns vxlan nft
import assert from "node:assert/strict";
import { waitFor } from "../lab/cluster/wait.ts";
import { formCluster, withSystemdLab } from "../lab/systemd/lab.ts";

/** As Yocto ships it: it spares Docker's interfaces, but not the agent's. */
const WIRED = String.raw`printf '[Match]\nType=ether\nName=!veth*\n[Network]\nDHCP=yes\n' \
  >/etc/systemd/network/80-wired.network`;
const NETWORK_FILE = "/etc/systemd/network/05-agent.network";

/** Everything that the agent could leave behind. Other programs share the empty directories. */
const TRACES = `find /etc /run /usr/local /var/lib /var/cache /root \\
    \\( -path '/run/systemd/[!n]*' -o -path /run/systemd/netif -o -path /run/udev/data -o -path /run/udev/tags \\
    -o -path /run/log -o -path /var/lib/systemd -o -path /run/mount \\) -prune -o \\( ! -type d -o -name '*agent*' \\) -print | sort
  ps -eo comm | sed -n /agent/p; ip -brief link; ip rule; ip netns; nft list ruleset`;

Deno.test("the agent works beside networkd, resolved and journald", (t) =>
  withSystemdLab(async (lab) => {
    const host = await lab.addHost(1, { setup: WIRED });
    const untouched = await host.sh(TRACES);
    const resolves = () => waitFor("a name", () => host.sh("getent hosts web.shop.agent.internal"));
    const setupOf = async (link) =>
      JSON.parse(await host.sh(`networkctl --json=short status ${link}`)).AdministrativeState;

    await t.step("the lab's host cannot change the machine", async () => {
      const writable = await host.sh(
        `find /proc/sys /sys -path /proc/sys/net -prune -o -path /sys/fs/cgroup -prune \\
        -o -path /sys/devices/virtual/net -prune -o -mindepth 1 -maxdepth 3 ! -type l -writable -print`,
      );
      assert.equal(writable, "");
      assert.equal(await host.sh("cat /proc/1/cgroup | grep ^0::"), "0::/init.scope\n");
      for (const pid of [1, "$$"]) {
        const bounds = await host.sh(
          `capsh --decode=$(awk '/^CapBnd/ { print $2 }' /proc/${pid}/status)`,
        );
        assert.match(bounds, /cap_net_admin/);
        assert.doesNotMatch(bounds, /cap_sys_(module|time|rawio)/);
      }
    });

    await formCluster(host);

    await t.step(
      "`ip netns exec` resolves workloads although nsswitch.conf has `resolve`",
      async () => {
        assert.match(await host.sh("grep ^hosts /etc/nsswitch.conf"), /resolve/);
        await host.sh("agent netns add web shop --name web; agent netns add db shop --name db");
        await waitFor("a reply", () => host.sh("ip netns exec web ping -c 1 -W 2 db"));
        await host.sh("agent netns rm db");
        assert.equal(await host.sh("ls /etc/netns"), "web\n");
      },
    );

    await t.step(
      "networkd leaves the agent's interfaces alone, also after its restart",
      async () => {
        await host.sh("agent host attach shop");
        for (const command of ["true", "systemctl restart systemd-networkd"]) {
          await host.sh(`${command}; /usr/lib/systemd/systemd-networkd-wait-online --timeout 30`);
          for (const link of ["agent0", "ag-shop"]) {
            await waitFor(
              `networkd to skip ${link}`,
              async () => await setupOf(link) === "unmanaged",
            );
          }
          await resolves();
        }
      },
    );

    await t.step(
      "the .network file suffices without udev's rule, as before systemd 255",
      async () => {
        await host.sh(`rm /run/udev/rules.d/90-agent.rules; udevadm control --reload
        udevadm trigger --settle --action=add --subsystem-match=net
        systemctl restart systemd-networkd; /usr/lib/systemd/systemd-networkd-wait-online --timeout 30`);
        assert.doesNotMatch(await host.sh("udevadm info /sys/class/net/ag-shop"), /MANAGED_BY/);
        assert.equal(await setupOf("ag-shop"), "unmanaged");
      },
    );

    await t.step(
      "names return after a restart of a networkd that manages the interface",
      async () => {
        await host.sh(`mv ${NETWORK_FILE} /tmp`);
        for (let restarts = 0; restarts < 2; restarts++) {
          await host.sh("systemctl restart systemd-networkd");
          await waitFor("networkd", async () => await setupOf("ag-shop") === "configuring");
          await waitFor(
            "its settings",
            () => host.sh("networkctl status ag-shop | grep 'DNS: 10.64'"),
          );
          await resolves();
        }
        await host.sh(`mv /tmp/05-agent.network ${NETWORK_FILE}`);
      },
    );

    await t.step(
      "a command of `agent exec` keeps its names when the host replaces its link to resolved",
      async () => {
        await host.sh("systemd-run --unit sleeper agent exec shop -- sleep infinity");
        const inside = "nsenter -t $(systemctl show -P MainPID sleeper) -m -n";
        const hasNames = () => waitFor("a name", () => host.sh(`${inside} getent hosts web`));
        await hasNames();
        for (
          const make of [
            "ln -s /run/systemd/resolve/resolv.conf",
            "cp /etc/resolv.conf",
            "ln -s ../run/systemd/resolve/stub-resolv.conf",
          ]
        ) {
          await host.sh(`${make} /etc/new; mv /etc/new /etc/resolv.conf`);
          await hasNames();
        }
        await host.sh("systemctl stop sleeper");
      },
    );

    await t.step(
      "the journal has the priority of each line, and the line itself is JSON",
      async () => {
        const linesAt = async (priority) =>
          (await host.sh(
            `journalctl --sync; journalctl -q -t agent -o cat -p ${priority}..${priority}`,
          ))
            .match(/.+/g) ?? [];
        // The agent warns of a state directory that others can replace, and refuses to run twice.
        await host.sh("chmod o+w /var/lib; systemctl restart agent; chmod o-w /var/lib");
        await host.output("systemd-run --wait agent run");
        for (const [priority, level] of [["info", "info"], ["warning", "warn"]]) {
          const levels = (await linesAt(priority)).map((line) => JSON.parse(line).level);
          assert.deepEqual([...new Set(levels)], [level]);
        }
        assert.match((await linesAt("err")).join("\n"), /^agent: Another agent is already running/);
        assert.match(await host.sh(`agent node logs ${host.name}`), /The agent starts/);
      },
    );

    await t.step("`agent leave` and `agent uninstall` leave nothing behind", async () => {
      await host.sh("agent netns rm web; agent leave --force; agent uninstall");
      assert.equal(await host.sh(TRACES), untouched);
    });
  }));
