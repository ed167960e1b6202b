// needs: root vxlan nft by-name
// uses: sandboxes
/** The recipes of docs/attach/machines.md for LXC and systemd-nspawn, and the part of libvirt's that runs on the host. */
import assert from "node:assert/strict";
import { withHosts } from "../../lab/cluster/cluster.ts";
import { blocksOf, ROOT } from "../../lab/cluster/examples.ts";
import { addPrograms, unpackedTree } from "../../lab/cluster/programs.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { addCgroups, sweepCgroups } from "../cgroups.ts";
import { formScene, get, OUTSIDE_NAME, PAGE, prints, startServer, traceOf } from "./scene.ts";

const recipe = (word, language = "sh") =>
  blocksOf(PAGE, language).find((one) => one.includes(word));
/** What each container does. It serves the results. */
const JOB = `{ ${get("web")}; ${
  get(OUTSIDE_NAME)
}; cat /proc/self/uid_map; } >/www/index.html 2>&1; exec httpd -f -h /www`;

Deno.test("system containers join a network by the recipes of the manual", (t) =>
  withHosts(3, async (_, [host, other, outside]) => {
    await addPrograms(host, await unpackedTree("--sandboxes"));
    await addCgroups(host);
    await formScene([host, other], outside);
    await host.createNetwork("shop", { subnet: "10.64.0.0/24" });
    const web = await startServer(other);
    const busybox = `${await unpackedTree("--host-programs", "")}/usr/bin/busybox`;
    await host.sh(
      `cp -P /run/bin/agent ${ROOT}examples/virtual-machine/route-guest /usr/local/bin/`,
    );
    const makeRoot = (path) =>
      host.sh(`set -e; rm -f /var/lib/machines /var/lib/lxc; mkdir -p ${path}; cd ${path}
        mkdir -p dev etc proc run sys tmp usr/bin usr/lib www; ln -s usr/bin bin; touch etc/os-release etc/resolv.conf
        cp ${busybox} bin/; chroot . /bin/busybox --install -s /bin
        echo '${JOB}' >job; chown -hR 100000:100000 .`);
    const start = (script) =>
      host.start(["sh", "-c", `exec >/run/box.log 2>&1; ${script}`], { output: "null" });
    const serves = async (name) => {
      const page = await waitFor(
        `the page of ${name}`,
        () =>
          web.sh(`curl -fsS -m 5 ${name}`).catch(async () =>
            assert.fail(await host.sh("cat /run/box.log"))
          ),
      );
      assert.match(page, /^web\noutside\n +0 +100000 +65536\s*$/);
    };

    await t.step("an unprivileged container of LXC", async () => {
      await makeRoot("/opt/lxc/guest/rootfs");
      await host.sh(`echo nameserver 10.64.0.1 >/opt/lxc/guest/rootfs/etc/resolv.conf
        echo root:100000:65536 | tee /etc/subuid >/etc/subgid\n${recipe("join-shop")}`);
      Deno.writeTextFileSync(
        host.lab.path("/opt/lxc/guest/config"),
        `lxc.rootfs.path = /opt/lxc/guest/rootfs\nlxc.idmap = u 0 100000 65536\nlxc.idmap = g 0 100000 65536\n` +
          `lxc.mount.auto = proc\nlxc.init.cmd = /bin/sh /job\n${recipe("lxc.net", "ini")}`,
      );
      start("exec lxc-start -P /opt/lxc -n guest -F");
      await serves("guest");
      assert.match(await traceOf(host, "guest", "web", "80"), /^reached: guest reaches web/);
    });
    await t.step("a container of systemd-nspawn with private users", async () => {
      await makeRoot("/var/lib/machines/box");
      // The lab's hosts have no systemd, which would register the container and give it a control group.
      const command = recipe("systemd-nspawn").replace(
        "COMMAND",
        "--register=no --keep-unit --console=pipe sh /job",
      );
      Deno.writeTextFileSync(host.lab.path("/run/recipe"), command);
      start(`mkdir /sys/fs/cgroup/box; echo $$ >/sys/fs/cgroup/cgroup.procs
        exec unshare --cgroup --mount sh -c 'mount -t tmpfs none /sys/fs/cgroup; mount -t cgroup2 none /sys/fs/cgroup
          echo $$ >/sys/fs/cgroup/box/cgroup.procs; exec sh /run/recipe'`);
      await serves("box");
    });
    await t.step("a guest behind the veth of libvirt's recipe", async () => {
      await host.sh(`set -e\n${recipe("cable-vm1").trim()} >/dev/null 2>&1`);
      await host.sh(
        `set -e; ip netns add domain; ip link add nic link cable-vm1 netns domain type macvlan mode passthru
        ip -n domain link set nic up
        printf '#!/bin/sh\\n[ $1 = bound ] || exit 0\\nip address add $ip/$mask dev nic; ip route add default via $router\\n' >/opt/dhcp
        chmod +x /opt/dhcp; ip netns exec domain ${busybox} udhcpc -nq -i nic -s /opt/dhcp`,
      );
      const sh = (script) => host.lab.exec("ip", "netns", "exec", "domain", "sh", "-c", script);
      await prints(sh, `curl -fsS -m 5 ${web.ip}`, "web");
      assert.match(await traceOf(host, "vm1", "web", "80"), /^reached: The namespace of vm1/);
      await host.sh("kill $(ip netns pids vm1); agent netns rm vm1");
    });
    await t.step("the DHCP server of route-guest ends with its command", async () => {
      await host.sh(`test -c /dev/net/tun || modprobe tun
        agent exec shop --name vm2 -- route-guest vm0 timeout 30 sh -c 'until ss -Hlun | grep -q :67; do sleep .1; done'`);
      await waitFor(
        "its attachment to end",
        async () => !/vm2/.test(await host.must("attachment", "ls")),
      );
    });
    await t.step("route-guest leaves a namespace alone that is on no network", async () => {
      await assert.rejects(host.sh("route-guest vm0 true"), /eth0 is not on a network/);
    });
  }).finally(sweepCgroups));
