/**
 * The common parts of tests in which hosts get new addresses, or are copied.
 *
 * @module
 */
import assert from "node:assert/strict";
import type { HostStatus } from "../../../src/model/mod.ts";
import { type ClusterHost, STATE_DIR, type Workload } from "./cluster.ts";
import { waitFor } from "./wait.ts";

/** Replaces all addresses of a host, as a DHCP client does. */
export async function setAddresses(
  host: ClusterHost,
  ...addresses: readonly string[]
): Promise<void> {
  const added = addresses.map((address) => `address add ${address}/24 dev eth0`);
  await host.sh(`printf '%s\\n' 'address flush dev eth0' '${added.join("' '")}' | ip -batch -`);
}

/** Waits until a host is ready at this address. */
export async function arrives(host: ClusterHost, address: string): Promise<void> {
  await waitFor(
    `${host.name} to be at ${address}`,
    async () => (await host.ready()).vtepAddress === address,
  );
}

/** Waits until a host's last error is this one. */
export function complains(host: ClusterHost, words: RegExp): Promise<HostStatus> {
  return waitFor(`${host.name} to say ${words}`, async () => {
    const status = await host.socket.get<HostStatus>("/v1/self");
    assert.match(status.lastError ?? "", words);
    return status;
  });
}

/** Waits until each workload reaches each other one. */
export async function allReach(workloads: readonly Workload[]): Promise<void> {
  for (const [place, near] of workloads.entries()) {
    for (const far of workloads.slice(place + 1)) {
      await waitFor(`${near.host.name} to reach ${far.host.name}`, () => near.reaches(far.ip));
    }
  }
}

/** Makes the network `red` with a workload on each host. The first host is a manager. */
export async function populate(hosts: readonly ClusterHost[]): Promise<readonly Workload[]> {
  await hosts[0]?.createNetwork("red");
  return await Promise.all(hosts.map((host) => host.addWorkload("w", ["red"])));
}

/**
 * Copies the files of an agent like a backup of the machine, but without its log. The unpacked runtime stays
 * out: the hosts of a lab share it, and other tests run it meanwhile.
 */
export async function cloneDisk(from: ClusterHost, to: ClusterHost): Promise<void> {
  const script = `tar -C "$0" -c --exclude='./runtime*' --exclude=./lock --exclude=./agent.log . |
    tar -C "$1" -x`;
  const args = ["-ec", script, from.lab.path(STATE_DIR), to.lab.path(STATE_DIR)];
  const { success } = await new Deno.Command("sh", { args }).output();
  assert(success);
}
