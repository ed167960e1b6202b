// needs: root vxlan nft by-name
// uses: resolved dbus-daemon
import assert from "node:assert/strict";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { addPrograms, unpackedTree } from "../../lab/cluster/programs.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import type { TestProcess } from "../../lab/hosts.ts";
import { attachHost, type Place, withScene } from "./scene.ts";

/** What the lab's name server says to every question. */
const PUBLIC = "203.0.113.5";

/** Does what Debian's package does when it is installed. */
async function installResolved(host: ClusterHost): Promise<void> {
  await addPrograms(host, await unpackedTree("--resolved"));
  await host.sh(`set -e
    systemd-sysusers systemd-resolve.conf
    mkdir -p /run/systemd /run/dbus && dbus-daemon --system --fork`);
}

async function startResolved(host: ClusterHost, ...settings: string[]): Promise<TestProcess> {
  const lines = [
    "[Resolve]",
    "FallbackDNS=",
    "Cache=yes",
    "LLMNR=no",
    "MulticastDNS=no",
    ...settings,
  ];
  await host.sh(`printf '%s\\n' ${lines.join(" ")} >/etc/systemd/resolved.conf
    echo nameserver 127.0.0.53 >/etc/resolv.conf`);
  const resolved = host.start(["/usr/lib/systemd/systemd-resolved"], { output: "null" });
  await waitFor("systemd-resolved", () => host.sh("resolvectl dns eth0 192.0.2.3"));
  return resolved;
}

async function stop(process: TestProcess): Promise<void> {
  await process.kill("SIGTERM");
  await process.status;
}

/** The address that the C library finds, or nothing. */
const lookUp = async (host: ClusterHost, name: string) =>
  (await host.sh(`getent ahostsv4 ${name} | head -n 1 | cut -d' ' -f1`)).trim();

const dig = async (from: Place, words: string) => (await from.sh(`dig +short ${words}`)).trim();

Deno.test(
  "a host finds the names of its networks through systemd-resolved, and all others as before",
  { sanitizeOps: true, sanitizeResources: true },
  (t) =>
    withScene({ prepare: installResolved }, async ({ one, outside, near, far }) => {
      await outside.sh(
        `dnsmasq --conf-file=/dev/null --no-resolv --no-hosts --user=root --pid-file= \
        --address=/#/${PUBLIC} --local-ttl=3600 --log-queries --log-facility=/run/questions`,
      );
      const finds = (name: string) =>
        waitFor(name, async () => await lookUp(one, name) === far.ip, 20_000);
      let resolved: TestProcess;

      await t.step(
        "without resolved, the command says what to do, and changes no file",
        async () => {
          const files = () => one.sh("cat /etc/resolv.conf /etc/hosts; find /run/disk/etc -type f");
          const before = await files();
          const { status, stderr } = await one.agent("host", "attach", "shop");
          assert.match(
            stderr,
            /resolved is not running.*server=\/shop\.agent\.internal\/10\.64\.0\.1/,
          );
          assert.deepEqual([status, await files()], [0, before]);
        },
      );
      await t.step("the socket by which systemd would start resolved is left alone", async () => {
        await one.sh("mkdir -p /run/systemd/units /run/systemd/resolve");
        const path = one.lab.path("/run/systemd/resolve/io.systemd.Resolve");
        const listener = Deno.listen({ transport: "unix", path });
        const wasAsked = listener.accept().then((one) => (one.close(), true), () => false);
        assert.match((await attachHost(one, "shop")).names, /resolved is not running/);
        listener.close();
        assert.equal(await wasAsked, false);
        await one.sh("rm -rf /run/systemd/resolve");
      });
      await t.step("a resolved that starts later is told", async () => {
        resolved = await startResolved(one);
        await one.sh("ln -s 1 /run/systemd/units/invocation:systemd-resolved.service");
        await finds("far.shop.agent.internal");
        assert.equal((await attachHost(one, "shop")).names, "ok");
        assert.equal(await lookUp(one, "far.shop"), far.ip);
        assert.equal(await dig(one, `-x ${far.ip}`), "far.shop.");
        assert.match(await one.sh("resolvectl default-route ag-shop"), /: no$/m);
      });
      await t.step("public names stay, also those that end in the network's name", async () => {
        for (const name of ["example.org", "example.shop", "www.example.shop"]) {
          assert.equal(await lookUp(one, name), PUBLIC, name);
        }
        assert.equal(await dig(near, "@10.64.0.1 a.b.shop"), PUBLIC);
        assert.equal(await lookUp(one, "nobody.shop.agent.internal"), "");
        const questions = await outside.sh("cat /run/questions");
        assert.equal(questions.match(/query\[A\] a\.b\.shop /g)?.length, 1);
        assert.doesNotMatch(questions, /far\.shop |nobody/);
      });
      await t.step(
        "a workload of a different network does not get them through the host",
        async () => {
          await one.createNetwork("bank");
          const teller = await one.addWorkload("teller", ["bank"]);
          assert.equal(await dig(teller, "@10.64.1.1 example.shop"), PUBLIC);
          assert.equal(await dig(teller, "@10.64.1.1 far.shop"), "");
        },
      );
      await t.step(
        "a workload is found at once, also if its name was a public one before",
        async () => {
          assert.equal(await lookUp(one, "late.shop"), PUBLIC);
          const late = await one.addWorkload("late", ["shop"], { name: "late" });
          assert.equal(await lookUp(one, "late.shop"), late.ip);
        },
      );
      await t.step("the settings come back when they or the link were lost", async () => {
        for (const loss of ["resolvectl revert ag-shop", "ip link del ag-shop"]) {
          await one.sh(loss);
          await finds("far.shop.agent.internal");
        }
        await stop(resolved);
        await one.sh("rm -r /run/systemd/resolve");
        resolved = await startResolved(one);
        await finds("far.shop");
      });
      await t.step(
        "where resolved demands DNS over TLS, only the long form is routed",
        async () => {
          await stop(resolved);
          resolved = await startResolved(one, "DNSOverTLS=yes");
          assert.match((await attachHost(one, "shop")).names, /^Use NAME\.shop\.agent\.internal/);
          await finds("far.shop.agent.internal");
          assert.match(await one.sh("resolvectl domain ag-shop"), /: ~agent\.internal$/m);
        },
      );
      await t.step("`agent doctor` says when resolved cannot be told", async () => {
        await one.sh("rm /run/dbus/system_bus_socket && ip link del ag-shop");
        await waitFor(
          "the notice",
          async () =>
            /cannot resolve names through interface ag-shop/.test(
              (await one.agent("doctor")).stdout,
            ),
        );
      });
    }),
);
