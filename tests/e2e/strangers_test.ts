// needs: root vxlan
import assert from "node:assert/strict";
import { type ClusterHost, STATE_DIR, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";

const IDENTITY = `${STATE_DIR}/tls/identity.pem`;

/** `setUp` runs on each host, with its number in `$n`. The strangers are on host 4. */
const UNDERLAYS = {
  "ten IPv4 addresses": {
    manager: "192.0.2.1",
    sources: "192.0.2.",
    setUp: "[ $n != 4 ] || for i in $(seq 100 109); do ip address add 192.0.2.$i/24 dev eth0; done",
  },
  // The member is in the strangers' /64, and the host that joins is not.
  "one IPv6 /64": {
    manager: "2001:db8::1",
    sources: "2001:db8::1:",
    setUp: `ip address add 2001:db8:$((n == 3))::$n/32 dev eth0 nodad
      [ $n != 1 ] || ip route add 2001:db8::1:0/112 via 2001:db8::4
      [ $n != 4 ] || ip route add local 2001:db8::1:0/112 dev lo
      echo 1 >/proc/sys/net/ipv6/ip_nonlocal_bind`,
  },
};

Deno.test("strangers keep out no member, no expired member and no host that joins", async (t) => {
  for (const [name, underlay] of Object.entries(UNDERLAYS)) {
    await t.step(
      `1,000 connections a second from ${name}`,
      () =>
        withHosts(4, async (_lab, hosts) => {
          const [manager, member, joiner, strangers] = hosts;
          assert.ok(manager && member && joiner && strangers);
          for (const [at, host] of hosts.entries()) {
            await host.sh(`set -e; n=${at + 1}; ${underlay.setUp}`);
          }
          await manager.must("init", "--advertise", underlay.manager);
          const { token } = await manager.createToken({ uses: 2 });
          await member.must("join", underlay.manager, "--token", token);
          await member.sh(
            `openssl x509 -in ${IDENTITY} -signkey ${IDENTITY} -days -1 -out /run/expired.pem`,
          );
          startScript(member, "long_path", underlay.manager);
          await waitFor("the long path", async () => await askFromAfar(member, IDENTITY) === "200");

          startScript(strangers, "strangers", underlay.manager, underlay.sources);
          await waitFor("the flood", () => progressOf(strangers).count > 1000);
          const before = progressOf(strangers);
          const certificates = [IDENTITY, "/run/expired.pem"].flatMap((path) =>
            Array(5).fill(path)
          );
          const [statuses] = await Promise.all([
            Promise.all(certificates.map((path) => askFromAfar(member, path))),
            joiner.must("join", underlay.manager, "--token", token),
          ]);
          assert.deepEqual(statuses, certificates.map(() => "200"));
          await waitFor(
            "the flood to go on",
            () => progressOf(strangers).count > before.count + 1000,
          );
          const { count, elapsedMs } = progressOf(strangers);
          console.log(`${count} connections in ${elapsedMs} ms`);
          assert.ok(manager.log(1000).split("\n").length < 300, "the flood does not fill the log");
        }),
    );
  }
});

/** Starts an impostor, with its output in `/run`. */
function startScript(host: ClusterHost, name: string, ...args: readonly string[]): void {
  const command = [
    Deno.execPath(),
    "run",
    "-A",
    "--no-check",
    "--no-config",
    `${import.meta.dirname}/../lab/impostors/${name}.ts`,
  ];
  host.start(["sh", "-c", `NO_COLOR=1 exec "$@" >/run/${name}`, "sh", ...command, ...args], {
    output: "null",
  });
}

function progressOf(strangers: ClusterHost) {
  const line = Deno.readTextFileSync(strangers.lab.path("/run/strangers")).trim().split("\n").at(
    -1,
  );
  const [count = 0, elapsedMs = 0] = line?.split(" ").map(Number) ?? [];
  return { count, elapsedMs };
}

/** One try on a new connection. A certificate that the manager refuses gets no 200. Returns the status. */
async function askFromAfar(host: ClusterHost, certificate: string): Promise<string> {
  return await host.sh(
    `curl -sk -m 30 -o /dev/null -w '%{http_code}' --cert ${certificate} --key ${IDENTITY} ` +
      "https://127.0.0.1:7000/readyz || true",
  );
}
