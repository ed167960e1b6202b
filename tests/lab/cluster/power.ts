import assert from "node:assert/strict";
import type { TestLab } from "../hosts.ts";
import { type ClusterHost, STATE_DIR } from "./cluster.ts";

/**
 * Switches a host off and on, and starts nothing. It keeps only the agent's state and the directories `kept`.
 */
export async function powerCycle(
  lab: TestLab,
  host: ClusterHost,
  kept: readonly string[] = [],
): Promise<void> {
  const copies = [STATE_DIR, ...kept].map((path) => ({ path, copyTo: hold(host.lab.path(path)) }));
  await host.lab.stop();
  const { options } = host.lab;
  const isInSite = options.bridge !== undefined;
  host.lab = await lab.addHost(host.name, isInSite ? options : { address: `${host.address}/24` });
  await Promise.all(copies.map(({ path, copyTo }) => copyTo(host.lab.path(path))));
  await replaceBootId(host);
}

/** Gives a host a new boot id. All hosts of the lab share a kernel, which does not restart. */
export async function replaceBootId(host: ClusterHost): Promise<void> {
  await host.sh(`cat /proc/sys/kernel/random/uuid >/run/boot_id
    mount --bind /run/boot_id /proc/sys/kernel/random/boot_id`);
}

/**
 * Keeps a directory of a tmpfs after the end of its host, as the working directory of a process. So it is
 * copied when nothing writes to it. The copy leaves out the unpacked runtime, which the hosts of a lab share.
 */
function hold(directory: string): (target: string) => Promise<void> {
  const script = `read -r to; mkdir -p "$to"
    for name in *; do case $name in runtime* | '*') ;; *) cp -a "$name" "$to/" ;; esac; done`;
  const holder = new Deno.Command("sh", {
    args: ["-ec", script],
    cwd: directory,
    stdin: "piped",
    stderr: "piped",
  }).spawn();
  return async (target) => {
    await new Blob([`${target}\n`]).stream().pipeTo(holder.stdin);
    const said = await new Response(holder.stderr).text();
    assert((await holder.status).success, said);
  };
}
