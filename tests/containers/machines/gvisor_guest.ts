/** Sandboxes of the real `runsc`, attached by CNI as containerd does it. The guest has busybox, and no container engine. */
import assert from "node:assert/strict";
import { Cluster, withHosts } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { cni, container } from "../plugin_calls.ts";
import {
  assertConfined,
  doctorOf,
  get,
  OUTSIDE,
  OUTSIDE_NAME,
  prints,
  traceOf,
  wire,
} from "./scene.ts";

// Raw sockets let a sandbox forge its source.
const RUNSC = "/opt/runsc --root /run/runsc --platform ptrace --ignore-cgroups --net-raw";
const BUSYBOX = "/usr/bin/busybox";
const RIGHTS = ["CAP_NET_ADMIN", "CAP_NET_RAW", "CAP_NET_BIND_SERVICE"];

/** A sandbox serves a page, and runs the scripts that are posted to it. */
const specOf = (name) => ({
  ociVersion: "1.0.0",
  root: { path: "/run/box/root" },
  process: {
    args: ["/bin/httpd", "-f", "-h", "/www"],
    env: ["PATH=/bin"],
    cwd: "/",
    user: { uid: 0, gid: 0 },
    capabilities: { bounding: RIGHTS, effective: RIGHTS, permitted: RIGHTS },
  },
  mounts: [{ destination: "/proc", type: "proc", source: "proc" }],
  linux: {
    namespaces: [
      ...["pid", "ipc", "uts", "mount"].map((type) => ({ type })),
      { type: "network", path: `/run/netns/${name}` },
    ],
  },
});

Deno.test("gVisor joins a network by CNI", (t) =>
  withHosts(2, async (_, [host, outside]) => {
    const serve = (text, port) =>
      `mkdir -p /run/www-${text}; echo ${text} >/run/www-${text}/index.html; exec ${BUSYBOX} httpd -f -p ${port} -h /run/www-${text}`;
    await outside.sh(`ip address add ${OUTSIDE}/32 dev lo`);
    const names =
      `exec dnsmasq -d -C /dev/null -R -z -a ${outside.address} --local=/example.org/ --host-record=${OUTSIDE_NAME},${OUTSIDE}`;
    for (const script of [names, serve("outside", 80)]) {
      outside.start(["sh", "-c", script], { output: "null" });
    }
    await wire(host, outside);
    await Cluster.form([host]);
    await host.createNetwork("shop", { subnet: "10.64.0.0/24" });
    await host.createNetwork("bank", { ipv6: true });
    for (const rule of ["--from web --to any", "--from any --to web --port 80"]) {
      await host.must("rule", "add", "shop", ...rule.split(" "));
    }
    await host.must("network", "update", "shop", "--default", "deny");
    await host.sh(
      `set -e; mkdir /run/box; mount -t tmpfs tmpfs /run/box; mkdir /run/box/root; cd /run/box/root
      mkdir -p bin etc proc www/cgi-bin; cp ${BUSYBOX} bin/; chroot . /bin/busybox --install -s /bin
      echo nameserver 10.64.0.1 >etc/resolv.conf; echo sandbox >www/index.html
      printf '#!/bin/sh\\necho; sh -c "$(head -c $CONTENT_LENGTH)" </dev/null\\n' >www/cgi-bin/sh; chmod +x www/cgi-bin/sh`,
    );
    await host.must("cni", "install", "--directory", "/run/box/cni");
    const web = await host.addWorkload("web", ["shop"], { name: "web" });
    await web.sh("ip link set lo up");
    for (const port of [80, 81]) {
      host.start(["ip", "netns", "exec", "web", "sh", "-c", serve("web", port)], {
        output: "null",
      });
    }
    const fetch = (url, more = "") => `timeout 20 ${BUSYBOX} wget -qO- ${more} http://${url}`;
    await prints(
      (script) => web.sh(script),
      fetch("127.0.0.1:81"),
      "web",
    );

    /** Starts a sandbox, and returns its addresses. */
    async function start(name, ...configs) {
      await host.sh(`ip netns add ${name}; mkdir /run/box/${name}`);
      const addresses = [];
      for (const [at, config] of configs.entries()) {
        const env = {
          ...container(name),
          CNI_IFNAME: `eth${at}`,
          CNI_ARGS: `K8S_POD_NAME=${name}`,
        };
        const { ips } = await cni(host, "ADD", config, env, "/run/box/cni/agent");
        addresses.push(...ips.map(({ address }) => address.split("/")[0]));
      }
      Deno.writeTextFileSync(
        host.lab.path(`/run/box/${name}/config.json`),
        JSON.stringify(specOf(name)),
      );
      await host.sh(
        `${RUNSC} run --detach --bundle /run/box/${name} ${name} </dev/null >/run/box/log 2>&1 || { cat /run/box/log >&2; false; }`,
      );
      return addresses;
    }

    const portMappings = [{ hostPort: 8080, containerPort: 80 }];
    const [ip, ...ofBank] = await start(
      "tenant",
      { sandboxed: true, runtimeConfig: { portMappings } },
      { sandboxed: true, name: "bank" },
    );
    const sh = (script) =>
      host.lab.exec(
        "ip",
        "netns",
        "exec",
        "web",
        BUSYBOX,
        "wget",
        "-qO-",
        "--post-data",
        script,
        `http://${ip}/cgi-bin/sh`,
      );

    await t.step("with the option, it has TCP, names, egress and a published port", async () => {
      await prints((script) => web.sh(script), fetch(ip), "sandbox");
      assert.match(await sh("dmesg"), /Starting gVisor/);
      assert.equal(await host.sh("ip -n tenant -o address show scope global"), "");
      await prints(sh, get("web"), "web");
      await prints(sh, get(OUTSIDE_NAME), "outside");
      await prints((script) => outside.sh(script), fetch(`${host.address}:8080`), "sandbox");
    });
    await t.step("its second network works in both families", async () => {
      const vault = await host.addWorkload("vault", ["bank"], { name: "vault" });
      assert.equal(ofBank.length, 2);
      for (const one of ofBank) {
        await prints(
          (script) => vault.sh(script),
          fetch(one.includes(":") ? `[${one}]` : one),
          "sandbox",
        );
      }
    });
    await t.step("a denied port stays closed, and a forged source is dropped", () =>
      assertConfined({ sh, host, name: "tenant" }, web, (forged) =>
        `ip address add ${forged}/32 dev eth0; ping -c 2 -W 1 -I ${forged} ${web.ip}
        traceroute -n -m 1 -q 2 -w 1 -s ${forged} ${web.ip}; ip address del ${forged}/32 dev eth0`));
    await t.step("a trace reaches it, and gives no verdict from it", async () => {
      assert.match(await traceOf(host, "web", "tenant", "80"), /^reached/);
      assert.match(await traceOf(host, "tenant", "web", "80"), /^unknown: .*from the guest/);
    });
    await t.step(
      "without the option, doctor names it, also after a restart of the agent",
      async () => {
        await start("plain", {});
        const isNamed = async () =>
          /address of plain .*sandboxed/.test(await doctorOf(host));
        await waitFor("the notice", isNamed);
        await host.killAgent();
        await host.restartAgent();
        await waitFor("the notice", isNamed);
        assert.match(await traceOf(host, "plain", "web", "80"), /^unknown/);
        await prints(sh, get("web"), "web");
      },
    );
  }));
