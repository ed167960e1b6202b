// uses: orchestrators
/**
 * The lab of Nomad and Kubernetes: a cluster whose hosts have the container runtimes, and the host `outside`. That is
 * their default router, their name server and a stranger. It forwards nothing, so no packet leaves the lab.
 *
 * ```ts
 * import { askFromHost, OUTSIDE, withOrchestratorLab } from "./lab.ts";
 *
 * await withOrchestratorLab(2, async ({ cluster }) => {
 *   await cluster.host(1).sh(askFromHost(OUTSIDE)); // "outside 192.0.2.1\n"
 * });
 * ```
 *
 * @module
 */
import { dirname } from "node:path";
import { sweepCgroups } from "../containers/cgroups.ts";
import { addRuntimes, IMAGE_ROOT } from "../containers/runtimes.ts";
import { Cluster, ClusterHost, withHosts } from "../lab/cluster/cluster.ts";
import { powerCycle } from "../lab/cluster/power.ts";
import { DISK, unpackedTree } from "../lab/cluster/programs.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import type { TestLab, TestProcess } from "../lab/hosts.ts";

export { IMAGE_ROOT };

/** The address of the host `outside`. */
export const OUTSIDE = "192.0.2.9";

/** The home directory for the programs on a host. That of root is the machine's. */
export const HOME = "/run/home";

/** The image's web server. It answers with its `$WHO` and the address of the client: `web 10.64.0.3`. */
export const SERVE = ["httpd", "-f", "-p", "0.0.0.0:80", "-h", "/www"] as const;
/** The path at which it does so. */
export const WHO_PATH = "/cgi-bin/who";

/** A shell line for a container that asks the server at `ADDRESS[:PORT]`. */
export const askFromImage = (address: string) => `timeout 4 wget -qO- http://${address}${WHO_PATH}`;
/** The same for a host, or for a namespace on it. */
export const askFromHost = (address: string) => `curl -sSf -m 4 http://${address}${WHO_PATH}`;

/** The directory with `nomad`, `etcd`, `coredns`, `kubectl`, `kubelet` and `kube-*`. Run them only on hosts of the lab. */
export const programs = (): Promise<string> => unpackedTree("--orchestrators");

/** What a test gets. */
export interface OrchestratorLab {
  readonly lab: TestLab;
  readonly cluster: Cluster;
  /** No member of the cluster. It runs the image's web server as `outside`. */
  readonly outside: ClusterHost;
}

/** Runs a test with a cluster of this many hosts. They forward packets, as Docker and kubeadm want. */
export async function withOrchestratorLab(
  count: number,
  test: (scene: OrchestratorLab) => Promise<void>,
): Promise<void> {
  let outside: ClusterHost | undefined;
  try {
    await withHosts(count, async (lab, hosts) => {
      outside = new ClusterHost(await lab.addHost("outside", { address: `${OUTSIDE}/24` }));
      await Promise.all([...hosts, outside].map(boot));
      await serveOutside(outside);
      await test({ lab, cluster: await Cluster.form(hosts), outside });
    });
  } finally {
    await outside?.ended();
    await sweepCgroups();
  }
}

/** Cuts a host's power and switches it on again. /etc, /opt and all of /var/lib stay. Nothing is started. */
export async function reboot(lab: TestLab, host: ClusterHost): Promise<void> {
  await powerCycle(lab, host, [DISK]);
  await boot(host);
}

/** Writes a file of a host, and makes its directory. What is no text is written as JSON. */
export function writeFile(host: ClusterHost, path: string, content: unknown, mode = 0o644): void {
  const file = host.lab.path(path);
  Deno.mkdirSync(dirname(file), { recursive: true });
  const text = typeof content === "string" ? content : JSON.stringify(content);
  Deno.writeTextFileSync(file, text, { mode });
}

/**
 * Starts a daemon, whose log is the host's /var/log/NAME.log. It gets a cgroup namespace with the host's subtree as
 * its root, so the cgroups that it makes are the host's.
 */
export function startDaemon(host: ClusterHost, name: string, argv: readonly string[]): TestProcess {
  const inner = 'echo $$ >/sys/fs/cgroup/init/cgroup.procs && exec "$@"';
  const outer = `exec >>/var/log/${name}.log 2>&1 </dev/null
    cd / && echo $$ >/sys/fs/cgroup/cgroup.procs && exec unshare --cgroup sh -c '${inner}' sh "$@"`;
  return host.start(["sh", "-c", outer, "sh", ...argv], { output: "null", env: { HOME } });
}

async function boot(host: ClusterHost): Promise<void> {
  // Nomad takes the first /sys/fs/cgroup in mountinfo, even if a later mount hides it. So the inherited ones go.
  // A shared mount would pass the unmounting on to the machine.
  await host.sh(`set -e
    if grep -q ' /sys.* shared:' /proc/self/mountinfo; then echo '/sys is shared' >&2; exit 1; fi
    while umount --lazy /sys 2>/dev/null; do :; done
    mount -t sysfs sysfs /sys`);
  await addRuntimes(host);
  const isOutside = host.address === OUTSIDE;
  await host.sh(`set -e
    # Of the kernel's settings only those of the network belong to a host. The others are the machine's.
    for part in /proc/sys/*; do
      [ $part = /proc/sys/net ] || { mount --bind $part $part && mount -o remount,bind,ro $part; }
    done
    mount -o remount,bind,ro /sys
    [ ! -w /proc/sys/vm/overcommit_memory ]
    mkdir ${HOME}
    # These would be links to the machine's own.
    for name in kubelet etcd nomad; do [ ! -L /var/lib/$name ] || rm /var/lib/$name; done
    rm -f /etc/resolv.conf
    echo 'nameserver ${OUTSIDE}' >/etc/resolv.conf
    ip route delete default
    ${isOutside ? "" : `ip route add default via ${OUTSIDE}`}
    sysctl -qw net.ipv4.ip_forward=${isOutside ? 0 : 1}`);
  const who = `#!/bin/sh\necho Content-Type: text/plain\necho\necho "$WHO $REMOTE_ADDR"\n`;
  writeFile(host, `${IMAGE_ROOT}/www${WHO_PATH}`, who, 0o755);
}

/** Starts the web server, and a name server that knows no name. */
async function serveOutside(outside: ClusterHost): Promise<void> {
  outside.start(["env", "WHO=outside", "chroot", IMAGE_ROOT, ...SERVE], { output: "null" });
  outside.start([
    ...["dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--pid-file=", "--no-resolv"],
    ...["--no-hosts", "--address=/#/", "--bind-interfaces", `--listen-address=${OUTSIDE}`],
  ], { output: "null" });
  await waitFor(
    "the servers of outside",
    () => outside.sh(`${askFromHost(OUTSIDE)} && ss -Hlun src ${OUTSIDE}:53 | grep -q .`),
  );
}
