// needs: root vxlan nft by-name
/** The life of a member on hosts that are not a plain Debian. Mounts imitate each system. */
import "../new_runtimes.ts";
import assert from "node:assert/strict";
import { AGENT } from "../../lab/cluster/cluster.ts";
import { DISK } from "../../lab/cluster/programs.ts";
import { reboot, withRuntimeHosts } from "../runtimes.ts";
import { container } from "./container.ts";
import { makeSmallRoot } from "./small_root.ts";

const JOIN = 'join "$MANAGER" --token "$TOKEN"';
const remount = (option, paths) => (box) =>
  box.sh(`set -e; for path in ${paths}; do mount -o remount,bind,${option} $path; done`);

/** `image` runs before the first boot, `boot` at each one, and `install` after the first. /srv is a data partition. */
const LAYOUTS = {
  "linked state": {
    state: "/var/lib/data",
    image: (box) => box.sh("cd /var/lib && mv agent data && ln -s data agent"),
    afterLeave: (box) => box.sh("test -L /var/lib/agent"),
  },
  "a noexec /var": {
    state: "/srv/agent",
    boot: remount("noexec", "/var/lib"),
    join: `${AGENT} ${JOIN} --state-dir /srv/agent`,
  },
  "a read-only root": {
    state: "/srv/agent",
    agent: "/usr/local/bin/agent",
    image: (box) => box.must("install", "--state-dir", "/srv/agent"),
    boot: remount("ro", "/ /usr /etc /opt /var/lib"),
  },
  "a minimal BusyBox": {
    state: "/srv/root/var/lib/agent",
    agent: "chroot /srv/root /usr/bin/agent",
    image: (box) => makeSmallRoot(box, "/srv/root"),
    boot: (box) =>
      box.sh(`set -e; mount --bind /srv/root /srv/root; mount --bind /run /srv/root/run
        for name in proc sys dev; do mount --rbind /$name /srv/root/$name; done`),
    install: (box) => box.sh(`cp ${AGENT} /srv/root/usr/bin/agent`),
    async afterJoin(box) {
      const given = String.raw`env -i a.b="$(printf '1\n\377 *')" NODE_OPTIONS=${"x".repeat(99)}`;
      const show = "/bin/cat /proc/self/environ | od -c";
      assert.equal(
        await box.sh(`${given} /usr/sbin/${this.agent} exec shop -- ${show}`),
        await box.sh(`${given} ${show}`),
      );
    },
  },
  "a container": container,
};

for (const [name, layout] of Object.entries(LAYOUTS)) {
  const { state, agent = AGENT } = layout;
  const { join = `${agent} ${JOIN}`, start = `${agent} run`, leave = `${agent} leave` } = layout;

  Deno.test(`a host with ${name} joins, attaches a workload, reboots and leaves`, () =>
    withRuntimeHosts(2, async (lab, [manager, box]) => {
      await manager.must("init");
      await manager.createNetwork("shop");
      const web = await manager.addWorkload("web", ["shop"], { name: "web" });
      const { token } = await manager.createToken({ uses: 1 });
      const mountDisks = () =>
        box.sh(
          `set -e; umount -R "$(realpath /var/lib/agent)"; mkdir -p ${DISK}/srv; mount --bind ${DISK}/srv /srv
          rm -f /etc/resolv.conf; echo nameserver ${manager.address} >/etc/resolv.conf`,
        );
      const works = async () => {
        const { hostFaults } = await box.ready();
        assert.deepEqual(hostFaults.filter(({ code }) => code === "container-option"), []);
        await box.sh(`test -e ${state}/node.json && ${agent} exec shop -- ping -c 1 -W 20 web`);
      };

      await mountDisks();
      await layout.image?.(box);
      await layout.boot?.(box);
      await layout.install?.(box);
      await box.sh(`MANAGER=${manager.address} TOKEN=${token}\n${join}`);
      await works();
      await layout.afterJoin?.(box, web);

      await reboot(lab, box);
      await mountDisks();
      await layout.boot?.(box);
      if (start) box.start(["sh", "-c", `exec ${start}`], { output: "null" });
      await works();
      await layout.afterReboot?.(box);

      await box.sh(leave);
      assert.equal((await manager.list("nodes")).length, 1);
      assert.equal(await box.sh(`ls /run/netns; [ ! -e ${state} ] || ls -A ${state}`), "");
      await layout.afterLeave?.(box);
    }));
}
