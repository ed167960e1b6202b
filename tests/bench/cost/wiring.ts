/**
 * Makes the guest's hosts behave like machines on a cable, and measures between them.
 *
 * @module
 */
import type { ClusterHost, Workload } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import type { TestLab } from "../../lab/hosts.ts";

/** A workload, in a namespace of its host. */
export interface End {
  readonly host: ClusterHost;
  readonly name: string;
  readonly ip: string;
  readonly ip6: string;
}

/** Instructions of the sender and of the receiver. */
export type Cost = readonly [number, number];

/** For a byte of TCP, and for a datagram of 64 bytes. The digit is the workloads' IP version. */
export type Costs = Readonly<Record<"bulk4" | "bulk6" | "small4" | "small6", Cost>>;

const NO_SEGMENTATION = ["tso", "tx-udp_tnl-segmentation", "tx-udp_tnl-csum-segmentation"]
  .concat("tx-udp-segmentation", "tx-gso-list").map((name) => `${name} off`).join(" ");

/** Cables carry packets of the wire's size. A receiver takes them in batches, by a thread of its own, and has GRO. */
export async function wire(lab: TestLab, hosts: readonly ClusterHost[]): Promise<void> {
  // A task runs until it waits, so that queues fill as on a busy host.
  await lab.underlay.exec(
    ...["sh", "-ec"],
    `mount -t debugfs debug /sys/kernel/debug
    if cd /sys/kernel/debug/sched; then echo NO_WAKEUP_PREEMPTION >features; echo 20000000 >base_slice_ns; fi
    modprobe -a tun sch_plug; modprobe aesni_intel || true`,
  );
  for (const host of hosts) {
    await lab.underlay.exec("sh", "-c", `ethtool -K ${host.lab.port} ${NO_SEGMENTATION}`);
    await host.sh(
      `ethtool -K eth0 ${NO_SEGMENTATION} gro on && echo 1 >/sys/class/net/eth0/threaded`,
    );
  }
}

/**
 * @param agents the hosts whose agents are stopped meanwhile: the kernel carries the packets, and `bench idle` has the rest
 * @throws when a byte or a datagram is lost
 */
export async function measure(
  lab: TestLab,
  [from, to]: readonly End[],
  agents: readonly ClusterHost[] = [],
): Promise<Costs> {
  const inSender = `ip netns exec ${from.name}`;
  // The turns make round trips long. TCP would choose small bursts, leave its slow start early, and cork the second burst.
  const settings = ["min_tso_segs=64", "congestion_control=reno", "autocorking=0"];
  await from.host.sh(
    `${inSender} sysctl -qw ${settings.map((one) => `net.ipv4.tcp_${one}`).join(" ")}`,
  );
  for (const ip of [to.ip, to.ip6]) {
    await waitFor(`an answer of ${ip}`, () => from.host.sh(`${inSender} ping -c 1 -W 2 ${ip}`));
  }
  const places = [
    ...[from, to].map(({ host, name }) => host.lab.path(`/run/netns/${name}`)),
    ...[lab.underlay.netns, from.host.lab.port, to.host.lab.port],
  ];
  const costOf = (kind: "bulk" | "small", ip: string): Cost => {
    const { success, stdout } = new Deno.Command("/opt/meter", {
      args: [kind, ip, ...places],
      stderr: "inherit",
    }).outputSync();
    if (!success) throw new Error(`the meter has failed: ${kind} to ${ip}`);
    const [sender, receiver] = new TextDecoder().decode(stdout).split(" ").map(Number);
    return [sender, receiver];
  };
  for (const host of agents) await host.sh(`kill -STOP ${host.agentPid()}`);
  const costs = {
    bulk4: costOf("bulk", to.ip),
    bulk6: costOf("bulk", to.ip6),
    small4: costOf("small", to.ip),
    small6: costOf("small", to.ip6),
  };
  for (const host of agents) await host.sh(`kill -CONT ${host.agentPid()}`);
  for (const host of agents) await host.ready();
  return costs;
}

/** Makes the encrypted network `vault`, with a workload on each host. */
export async function populate(
  hosts: readonly ClusterHost[],
): Promise<readonly (End & Workload)[]> {
  await hosts[0].createNetwork("vault", { encrypted: true, ipv6: true });
  const ends = [];
  for (const host of hosts) {
    const workload = await host.addWorkload("work", ["vault"]);
    ends.push(Object.assign(workload, { ip6: workload.attachment.interfaces[0].ip6 ?? "" }));
  }
  return ends;
}

/** Gives `vault` a new key, and waits until all hosts send with it. */
export async function rotate(manager: ClusterHost): Promise<void> {
  await manager.must("network", "rotate", "vault", "--wait");
}
