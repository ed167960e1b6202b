// needs: root netns vxlan nft by-name
// uses: avahi
import assert from "node:assert/strict";
import { preparePodman } from "../../containers/podman.ts";
import { startDocker, withRuntimeCluster } from "../../containers/runtimes.ts";
import type { ClusterHost, Workload } from "../../lab/cluster/cluster.ts";
import { unpackedTree } from "../../lab/cluster/programs.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Member } from "./member.ts";

/** Runs Debian's mDNS responder in a workload, as `NAME.local`. A host has room for one. */
async function startAvahi({ host, name }: Workload): Promise<void> {
  const program = await unpackedTree("--avahi");
  await host.sh(`set -e
    echo avahi:x:990:990::/run:/bin/false >>/etc/passwd; echo avahi:x:990: >>/etc/group
    printf '[server]\\nhost-name=${name}\\nenable-dbus=no\\n' >/run/avahi.conf`);
  const script = `LD_LIBRARY_PATH=$(echo "$(dirname "$0")"/../lib/*-linux-gnu) \
    exec "$0" --no-drop-root --no-chroot --no-rlimits -f /run/avahi.conf >/var/log/avahi.log 2>&1`;
  host.start(["ip", "netns", "exec", name, "sh", "-c", script, program], { output: "null" });
}

/** Asks a host's avahi as `libnss-mdns` does. Null: no responder has answered. */
async function resolve({ lab }: ClusterHost, family: 4 | 6, name: string): Promise<string | null> {
  const socket = await Deno.connect({
    transport: "unix",
    path: lab.path("/run/avahi-daemon/socket"),
  });
  await socket.write(new TextEncoder().encode(`RESOLVE-HOSTNAME-IPV${family} ${name}\n`));
  return /^\+ .* (\S+)\n/.exec(await new Response(socket.readable).text())?.[1] ?? null;
}

/** Starts a container; returns its network namespace. */
async function run(host: ClusterHost, runtime: "docker" | "podman"): Promise<{ netns: string }> {
  await host.sh(`${runtime} run -d --name in-${runtime} --network lab busybox sleep 600`);
  const pid = Number(await host.sh(`${runtime} inspect -f '{{.State.Pid}}' in-${runtime}`));
  return { netns: host.lab.path(`/proc/${pid}/ns/net`) };
}

Deno.test("multicast of real programs", (t) =>
  withRuntimeCluster(2, async (cluster) => {
    const [one, two] = [cluster.host(1), cluster.host(2)];
    await one.createNetwork("lab", { ipv6: true, multicast: {} });
    await one.createNetwork("second", { multicast: {} });

    await t.step("avahi is found from a different host, with both addresses", async () => {
      const printer = await one.addWorkload("printer", ["lab"]);
      const laptop = await two.addWorkload("laptop", ["lab"]);
      await Promise.all([printer, laptop].map(startAvahi));
      const found = (family: 4 | 6) =>
        waitFor("an answer", () => resolve(two, family, "printer.local"));
      assert.equal(await found(4), printer.ip);
      assert.equal(await found(6), printer.attachment.interfaces[0].ip6);
    });

    await startDocker(one);
    await one.must("docker", "enable");
    await preparePodman(two, "lab");

    await t.step("containers of Docker and Podman hear each other", async () => {
      const [docker, podman] = [await run(one, "docker"), await run(two, "podman")];
      for (const group of ["239.1.2.3", "255.255.255.255", "ff05::1:3"]) {
        using here = new Member(docker, group), there = new Member(podman, group);
        await here.reachesOnce([there]);
        await there.reachesOnce([here]);
      }
    });

    await t.step(
      "a container of Docker has its route from the start, and can join a second such network",
      async () => {
        // A route without a metric is dockerd's, which adds it before the program runs.
        const routes = await one.sh("docker run --rm --network lab busybox ip route");
        assert.match(routes, /^224\.0\.0\.0\/4 dev eth0 scope link *$/m);
        await one.sh("docker network connect second in-docker");
        await waitFor("an empty plan", async () => (await one.plan()).length === 0);
        assert.match(await one.sh("docker exec in-docker ip route get 239.1.2.3"), / dev eth0 /);
      },
    );
  }));
