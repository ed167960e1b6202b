/** What the tests of hosts without a leader have in common. */
import assert from "node:assert/strict";
import type { Attachment, HostStatus } from "../../../src/model/mod.ts";
import { type ClusterHost, STATE_DIR, Workload } from "../../lab/cluster/cluster.ts";
import { powerCycle } from "../../lab/cluster/power.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { MARKER_HEX } from "../../lab/traffic/pinger.ts";

/** The copy of the projection that outlasts a boot. */
export const KEPT = `${STATE_DIR}/projection.json`;

/** Waits until the disk of each host has all these texts. It may lag behind a new endpoint. */
export async function onDisk(hosts: readonly ClusterHost[], ...texts: readonly string[]) {
  for (const host of hosts) {
    await waitFor(`the disk of ${host.name} to have ${texts}`, () => {
      const kept = Deno.readTextFileSync(host.lab.path(KEPT));
      return texts.every((text) => kept.includes(`"${text}"`));
    });
  }
}

/** Waits until each host says that it works alone. */
export async function alone(...hosts: readonly ClusterHost[]): Promise<void> {
  for (const host of hosts) {
    await waitFor(
      `${host.name} to work alone`,
      async () => (await host.socket.get<HostStatus>("/v1/self")).aloneSince,
    );
  }
}

/** `agent netns add`, as a unit runs it at each boot. */
export async function addNamespace(
  host: ClusterHost,
  name: string,
  ...words: readonly string[]
): Promise<Workload> {
  // Hosts share the machine's /etc, so a test beside this one would delete the resolv.conf of a namespace with the same name.
  await host.sh("mkdir -p /etc/netns; mountpoint -q /etc/netns || mount -t tmpfs tmpfs /etc/netns");
  const made: Attachment = JSON.parse(await host.must("netns", "add", name, ...words, "--json"));
  return new Workload(host, name, made);
}

/** Asserts that each workload has the addresses of its predecessor. */
export function assertSameAddresses(now: readonly Workload[], before: readonly Workload[]): void {
  const addresses = (all: readonly Workload[]) => all.map(({ ip, mac }) => [ip, mac]);
  assert.deepEqual(addresses(now), addresses(before));
}

/** Whether other hosts reach the manager. They notice a line that is down at their next packet. */
export async function setLine(manager: ClusterHost, state: "up" | "down"): Promise<void> {
  const rule = state === "up" ? "" : "iifname eth0 tcp dport 7443 reject with tcp reset;";
  await manager.sh(`nft 'table inet line; delete table inet line;
    table inet line { chain in { type filter hook input priority 0; ${rule} }; }'`);
}

/** A power cut, after which the host has a new lease. */
export async function bootAt(
  lab: Parameters<typeof powerCycle>[0],
  host: ClusterHost,
  address: string,
): Promise<void> {
  await powerCycle(lab, host);
  await host.sh(`ip address flush dev eth0; ip address add ${address}/24 dev eth0`);
  host.startAgent();
}

/** Waits until each host has dropped what its peers have said, because the leader says the same. */
export async function leaderKnowsAll(...hosts: readonly ClusterHost[]): Promise<void> {
  for (const host of hosts) {
    await host.ready();
    await waitFor(
      `${host.name} to go by the leader alone`,
      async () => !/peer_places|peer_keys/.test(await host.sh("ls /run/agent")),
    );
  }
}

/** A namespace whose endpoint has its name. */
export const addNamed = (host, name: string, network: string) =>
  addNamespace(host, name, network, "--name", name);

/** Waits until a marked ping to a name is answered. */
export const reaches = (from, to: string) =>
  waitFor(
    `${from.name} to reach ${to}`,
    async () => (await from.tries(`ping -c 1 -W 1 -p ${MARKER_HEX} ${to}`)).status === 0,
  );
