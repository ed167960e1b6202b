// needs: root vxlan nft rules gvisor by-name
// uses: sandboxes
/** Debian 12's real gVisor, under Podman's CNI and under Docker. */
import assert from "node:assert/strict";
import { unpackedTree } from "../../lab/cluster/programs.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { PODMAN_BACKEND, startDocker, usePodman, withRuntimeHosts } from "../runtimes.ts";
import {
  assertConfined,
  doctorOf,
  formScene,
  get,
  OUTSIDE_NAME,
  PAGE,
  prints,
  startServer,
  traceOf,
} from "./scene.ts";

/** The container serves a page, and runs the scripts that are posted to it. */
const SERVER =
  `echo sandbox >/www/index.html; mkdir /www/cgi-bin; cp /sh.cgi /www/cgi-bin/sh; exec httpd -f -h /www`;
const CGI = `#!/bin/sh\nprintf '\\r\\n'; sh -c "$(head -c $CONTENT_LENGTH)" </dev/null\n`;

Deno.test("gVisor joins a network", (t) =>
  withRuntimeHosts(2, async (_, [host, outside]) => {
    const runsc = `${await unpackedTree("--sandboxes")}/usr/bin/runsc`;
    const [, version] = /~(\d+)/.exec(await host.sh(`${runsc} --version`));
    assert(
      Deno.readTextFileSync(new URL(`../../../${PAGE}`, import.meta.url)).includes(
        `gVisor ${version}`,
      ),
    );
    // Raw sockets let the sandbox forge its source.
    const wrapper = `#!/bin/sh\nexec ${runsc} --ignore-cgroups --net-raw "$@"\n`;
    Deno.writeTextFileSync(host.lab.path("/usr/local/bin/runsc"), wrapper, { mode: 0o755 });
    Deno.writeTextFileSync(host.lab.path("/opt/sh.cgi"), CGI, { mode: 0o755 });
    await formScene([host], outside);
    await host.createNetwork("shop");
    for (const rule of ["--from web --to any", "--from any --to web --port 80"]) {
      await host.must("rule", "add", "shop", ...rule.split(" "));
    }
    await host.must("network", "update", "shop", "--default", "deny");
    const web = await startServer(host);
    const run = (engine, name, more = "") =>
      host.sh(`${engine} --name ${name} -d --network shop --cap-add NET_ADMIN --cap-add NET_RAW \
        -v /opt/sh.cgi:/sh.cgi:ro ${more} busybox sh -c '${SERVER}'`);
    const shellOf = (name) => (script) =>
      host.lab.exec(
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
        `${name}/cgi-bin/sh`,
      );

    async function assertWorks(name) {
      const sh = shellOf(name);
      await prints(web.sh, `curl -fsS -m 5 ${name}`, "sandbox");
      assert.match(await sh("dmesg"), /Starting gVisor/);
      await prints(sh, get("web"), "web");
      await prints(sh, get(OUTSIDE_NAME), "outside");
      await assertConfined({ sh, host, name }, web, (forged) =>
        `ip address add ${forged}/32 dev eth0; ping -c 2 -W 1 -I ${forged} ${web.ip}`);
      assert.match(await traceOf(host, "web", name, "80"), /^reached/);
      assert.match(await traceOf(host, name, "web", "80"), /^unknown: .*from the guest/);
      assert.match(await traceOf(host, name, "web", "81"), /^failed/);
    }

    const PODMAN = "podman --runtime /usr/local/bin/runsc run --cgroups=enabled";
    const addNetwork = (isSandboxed, name = "shop") =>
      PODMAN_BACKEND === "cni"
        ? host.must("cni", "network", name, ...isSandboxed ? ["--sandboxed"] : [])
        : host.sh(
          `podman network rm -f ${name}; podman network create --driver agent --opt sandboxed=${isSandboxed} ${name}`,
        );
    await usePodman(host);
    await host.must("cni", "install");

    await t.step(
      "without the option, doctor names it, also after a restart of the agent",
      async () => {
        await addNetwork(false);
        await run(PODMAN, "plain");
        const isNamed = async () =>
          /address of plain .*sandboxed/.test(await doctorOf(host));
        await waitFor("the notice", isNamed);
        await host.killAgent();
        await host.restartAgent();
        await waitFor("the notice", isNamed);
        assert.match(await traceOf(host, "plain", "web", "80"), /^unknown/);
        await host.sh("podman rm -f -t 0 plain");
      },
    );
    await t.step(
      "with it, a sandbox of Podman has TCP, names, egress and a published port, within the rules",
      async () => {
        await addNetwork(true);
        await run(PODMAN, "tenant", "-p 8080:80");
        await assertWorks("tenant");
        await prints(
          (script) =>
            outside.sh(script),
          `curl -fsS -m 5 ${host.address}:8080`,
          "sandbox",
        );
        await host.sh("podman rm -f -t 0 tenant");
      },
    );
    await t.step("it can be on a second network, which has IPv6", async () => {
      await host.must("network", "create", "bank", "--ipv6");
      await addNetwork(true, "bank");
      const vault = await host.addWorkload("vault", ["bank"], { name: "vault" });
      await run(PODMAN, "both", "--network bank");
      for (const [script, text] of [[get("web"), "web"], [get(OUTSIDE_NAME), "outside"]]) {
        await prints(shellOf("both"), script, text);
      }
      for (const family of [4, 6]) {
        await prints(
          (script) => vault.sh(script),
          `curl -${family} -fsS -m 5 $(dig +short @${vault.ip.replace(/\d+$/, "1")} both ${
            family === 4 ? "A" : "AAAA"
          } | sed 's/.*:.*/[&]/')`,
          "sandbox",
        );
      }
      await host.sh("podman rm -f -t 0 both");
    });
    await t.step("a sandbox of Docker needs no option", async () => {
      await startDocker(host, "--add-runtime", "runsc=/usr/local/bin/runsc");
      await host.must("docker", "enable");
      await waitFor("the network in Docker", () => host.sh("docker network inspect shop"));
      await run("docker run --runtime runsc", "boxed");
      await assertWorks("boxed");
    });
  }));
