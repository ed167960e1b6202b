/**
 * Control groups belong to the machine and do not end with a host. So each host gets a subtree of its own,
 * which is removed when it has no process.
 *
 * @module
 */
import assert from "node:assert/strict";
import type { ClusterHost } from "../lab/cluster/cluster.ts";

/** Keeps other labs from removing a subtree before its first process is in it. */
const LOCK = "exec 9</sys/fs/cgroup; flock 9";

/** Shows a host a new subtree as its /sys/fs/cgroup. */
export async function addCgroups(host: Pick<ClusterHost, "sh">): Promise<void> {
  await host.sh(`set -e
    ${LOCK}
    own=/sys/fs/cgroup/agent-lab-${crypto.randomUUID()}
    mkdir -p $own/init
    echo 1 >$own/init/cgroup.procs
    mount --bind $own /sys/fs/cgroup`);
}

/** Removes the subtrees of all hosts that have ended, also those of a run that was killed. */
export async function sweepCgroups(): Promise<void> {
  const script = `mount -t tmpfs none /sys/fs/cgroup; mount -t cgroup2 none /sys/fs/cgroup
    ${LOCK}
    for own in /sys/fs/cgroup/agent-lab-*; do
      if grep -qs 'populated 0' $own/cgroup.events; then find $own -depth -type d -delete; fi
    done`;
  const args = ["--mount", "sh", "-ec", script];
  const { success, stderr } = await new Deno.Command("unshare", { args }).output();
  assert(success, new TextDecoder().decode(stderr));
}
