// uses: runtimes
/**
 * Debian's container runtimes and firewalls on a host of the lab. They are not installed on the machine. The
 * host has mounts of its own that show them, and that take all their writes.
 *
 * @module
 */
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import type { ClusterHost } from "./cluster.ts";
import { waitFor } from "./wait.ts";

/** The release of Debian that `scripts/test --release` names; null for that of the machine. */
export const RELEASE: string | null = Deno.env.get("AGENT_LAB_RELEASE") ?? null;

/** The directory of a host that holds its writes to /usr, /etc, /opt and /var/lib. */
export const DISK = "/run/disk";

/** The tree of programs that `scripts/setup` unpacks with these arguments. */
export async function unpackedTree(...args: string[]): Promise<string> {
  const setup = fileURLToPath(new URL("../../../scripts/setup", import.meta.url));
  const { success, stdout } = await new Deno.Command(setup, { args, stderr: "inherit" }).output();
  assert(success, "scripts/setup has unpacked the programs");
  return new TextDecoder().decode(stdout).trim();
}

/** Looked up once, because a run of `scripts/setup` is slow in the guest. */
let runtimesTree: Promise<string> | undefined;

/** Shows a host the programs of a tree, by default the runtimes, with the changes that its {@linkcode DISK} has already. */
export async function addPrograms(host: Pick<ClusterHost, "sh">, tree?: string): Promise<void> {
  tree ??= await (runtimesTree ??= unpackedTree("--host-programs", RELEASE ?? ""));
  await host.sh(`set -e
    [ -d ${DISK} ] || first_boot=yes
    for name in usr etc opt; do
      mkdir -p ${DISK}/$name /run/work/$name
      layers="lowerdir=${tree}/$name:/$name,upperdir=${DISK}/$name,workdir=/run/work/$name"
      mount -t overlay -o "$layers" overlay /$name
    done
    # Not an overlay, because the runtimes put the upper layers of their own overlays there.
    mkdir -p ${DISK}/lib/agent /run/machine-lib /run/lock
    mount --rbind /var/lib /run/machine-lib
    mount --bind ${DISK}/lib /var/lib
    mount --rbind /run/machine-lib/agent /var/lib/agent
    mount -t tmpfs tmpfs /dev/shm
    mount -t tmpfs tmpfs /var/log
    mkdir /run/cache /run/work/cache
    mount -t overlay -o lowerdir=/var/cache,upperdir=/run/cache,workdir=/run/work/cache overlay /var/cache
    mount -t cgroup2 none /sys/fs/cgroup
    [ -n "$first_boot" ] || exit 0
    ln -s /run/machine-lib/* /var/lib/ 2>/dev/null || true
    # The machine may have runtimes of its own.
    rm -f /var/lib/docker /var/lib/containerd /var/lib/containers /var/lib/cni
    rm -rf /usr/local/bin/docker* /etc/docker/* /etc/cni/net.d/*
    for name in iptables iptables-save iptables-restore ip6tables; do
      ln -sf xtables-nft-multi /usr/sbin/$name
    done`);
}

/** Starts dockerd, and containerd unless it runs. Their logs are in the host's /var/log. */
export async function startDockerd(host: ClusterHost, ...flags: readonly string[]): Promise<void> {
  // With a containerd that it starts itself, dockerd has too little patience for a busy machine.
  await startContainerd(host);
  startDaemon(host, "dockerd", "--containerd", CONTAINERD_SOCKET, ...flags);
  await waitFor(
    "dockerd",
    () =>
      host.sh(
        `test -S /run/docker.sock && docker version || { tail -n 5 /var/log/dockerd.log; false; }`,
      ),
  );
}

/** Sends dockerd a signal and waits for its end. containerd goes on. */
export async function stopDocker(host: ClusterHost, signal: "TERM" | "KILL"): Promise<void> {
  const pid = Number(await host.sh("cat /run/docker.pid"));
  await host.sh(`kill -${signal} ${pid}`);
  await waitFor("dockerd to end", () => !host.processRuns(pid));
}

const CONTAINERD_SOCKET = "/run/containerd/containerd.sock";

/** Starts containerd unless it runs. */
export async function startContainerd(host: ClusterHost): Promise<void> {
  const listens = async () => (await host.sh(`ss -Hlx src ${CONTAINERD_SOCKET}`)) !== "";
  if (await listens()) return;
  startDaemon(host, "containerd");
  await waitFor("containerd", listens);
}

function startDaemon(host: ClusterHost, ...argv: readonly string[]): void {
  host.start(["sh", "-c", 'exec "$0" "$@" >>"/var/log/$0.log" 2>&1', ...argv], { output: "null" });
}
