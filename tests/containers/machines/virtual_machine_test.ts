// needs: root vxlan esp nft rules by-name
// uses: qemu-guest systemd-analyze
/** `examples/virtual-machine` with a real guest: Debian's kernel in QEMU, without KVM. The lab's hosts have no systemd. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { withHosts } from "../../lab/cluster/cluster.ts";
import { blocksOf, copyExample, ROOT } from "../../lab/cluster/examples.ts";
import { powerCycle } from "../../lab/cluster/power.ts";
import { unpackedTree } from "../../lab/cluster/programs.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import {
  assertConfined,
  formScene,
  get,
  OUTSIDE_NAME,
  prints,
  startServer,
  traceOf,
  wire,
} from "./scene.ts";

/** How long an emulated guest may take to boot. */
const BOOT_MS = 240_000;
/** The guest serves a page, and runs the scripts that are posted to it. */
const FILES = {
  init: `#!/busybox sh
/busybox mkdir -p /bin /etc /proc /sys /lib/modules; /busybox --install -s /bin; export PATH=/bin
for driver in /drivers/*.ko; do insmod $driver; done
mount -t devtmpfs dev /dev; mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t ext4 -o ro /dev/vda /lib/modules
modprobe virtio_net; ip link set lo up; ip link set eth0 up
udhcpc -q -s /bin/true -x 0x3d:0001; udhcpc -q -s /dhcp
echo page-of-the-guest >/www/index.html; exec httpd -f -h /www`,
  dhcp: `#!/bin/sh
[ $1 = bound ] || exit 0
ip link set eth0 mtu $mtu; ip address add $ip/$mask dev eth0; ip route add default via $router
echo nameserver $dns >/etc/resolv.conf`,
  "www/cgi-bin/sh": `#!/bin/sh
printf '\\r\\n'; sh -c "$(head -c $CONTENT_LENGTH)" </dev/null`,
};

Deno.test("the example of a virtual machine", (t) =>
  withHosts(3, async (lab, [host, other, outside]) => {
    const step = async (name, work) =>
      assert(await t.step(name, work), "later steps build on this one");
    const kernel = await unpackedTree("--stock-kernel", "stable");
    const guest =
      `-accel tcg -m 192 -kernel ${kernel}/vmlinuz -initrd /run/initrd -append mitigations=off ` +
      `-drive file=${kernel}/modules.img,format=raw,if=virtio,readonly=on`;
    await host.sh("test -c /dev/net/tun || modprobe tun");
    await formScene([host, other], outside);

    /** Runs the commands of the README, and starts the unit's command. */
    async function boot() {
      await host.sh(
        "rm -r /run/bin; mkdir -p /run/guest/www/cgi-bin; mount -t tmpfs tmpfs /usr/local/bin; mount -t tmpfs tmpfs /etc/systemd/system",
      );
      for (const [name, text] of Object.entries(FILES)) {
        Deno.writeTextFileSync(host.lab.path(`/run/guest/${name}`), `${text}\n`, { mode: 0o755 });
      }
      await host.sh(`cd /run/guest; cpio --quiet -id --nonmatching init <${kernel}/initrd
        find . | cpio --quiet -o -H newc >/run/initrd`);
      const begin = await copyExample(host, "virtual-machine");
      const [commands] = blocksOf("examples/virtual-machine/README.md");
      await host.sh(`${begin}systemctl() { :; }\n${commands}`);
      const unit = await host.sh("cat /etc/systemd/system/vm1.service");
      const [, command] = /^ExecStart=(.*)$/m.exec(unit.replaceAll("\\\n", ""));
      host.start([
        "sh",
        "-c",
        `${begin}GUEST='${guest}'; ${command} >/run/vm1.log 2>&1 || :; : >/run/vm1.ended`,
      ], {
        output: "null",
      });
    }
    async function hasBooted() {
      const hasEnded = () => existsSync(host.lab.path("/run/vm1.ended"));
      await waitFor("the guest's page", () => hasEnded() || web.sh("curl -fsS -m 5 vm1"), BOOT_MS);
      assert(!hasEnded(), await host.sh("cat /run/vm1.log"));
    }
    const sh = (script) =>
      other.lab.exec(
        "ip",
        "netns",
        "exec",
        "web",
        "curl",
        "-fsS",
        "-m",
        "40",
        "--data-binary",
        script,
        "vm1/cgi-bin/sh",
      );

    await boot();
    const web = await startServer(other);
    const underlay = await Capture.start({ host: other.lab, device: "eth0" });
    await hasBooted();
    const [ip] = (await web.sh("getent hosts vm1")).split(" ");

    await step("the guest has its real address and the MTU by DHCP, names and egress", async () => {
      const [mtu] = /mtu \d+/.exec(await web.sh("ip link show eth0"));
      assert.match(await sh("ip address show eth0"), RegExp(`${mtu} [^]* inet ${ip}/`));
      await prints(sh, get("web"), "web");
      await prints(sh, get(OUTSIDE_NAME), "outside");
      await prints(
        sh,
        `${get("203-0-113-10.example.com:81")} 2>/dev/null || echo closed`,
        "closed",
      );
    });
    await step(
      "a denied port stays closed, and a forged source is dropped",
      () =>
        assertConfined(
          { sh, host, name: "vm1" },
          web,
          (forged) =>
            `ip address add ${forged}/32 dev eth0; ip route add ${web.ip} dev eth0 src ${forged}
        timeout 3 wget -O- http://${web.ip}; ip route del ${web.ip}; ip address del ${forged}/32 dev eth0`,
        ),
    );
    await step("its traffic between the hosts is encrypted", async () => {
      await underlay.sees(/ESP/);
      await underlay.end();
      assert(!await underlay.contains("page-of-the-guest"));
    });
    await step("a trace reaches the guest, and says that it cannot start there", async () => {
      assert.match(await traceOf(host, "web", "vm1", "80"), /^reached: web reaches vm1/);
      assert.match(
        await traceOf(host, "vm1", "web", "80"),
        /^reached: The namespace of vm1 .* not tested/,
      );
    });
    await step("it comes back with its address after a power cut", async () => {
      await powerCycle(lab, host);
      await wire(host, outside);
      await host.restartAgent();
      await boot();
      await hasBooted();
      assert.match(await sh("ip address show eth0"), RegExp(`inet ${ip}/`));
      await prints(sh, get(OUTSIDE_NAME), "outside");
    });
    await step("systemd accepts the unit", async () => {
      const said = await host.sh(
        `ln -s /run/bin/agent /usr/local/bin/; systemd-analyze verify ${ROOT}examples/virtual-machine/vm1.service 2>&1`,
      );
      assert.doesNotMatch(said, /vm1\.service/);
    });
  }));
