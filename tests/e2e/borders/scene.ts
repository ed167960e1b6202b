/** A host with guarded workloads, a second member, and a machine of the lab that stands for all of the outside. */
import assert from "node:assert/strict";
import { Cluster, type ClusterHost } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import type { Party } from "../../lab/traffic/talks.ts";

export const UDP = { protocol: "udp" } as const;
/** The addresses of the first host and of the outside on their link. */
export const [HOST6, OUTSIDE6] = ["2001:db8:1::1", "2001:db8:1::3"];

/** A workload of the first host. Its namespace has its name. */
export interface Guest extends Party {
  /** The name server in its resolv.conf. */
  readonly server: string;
}

/** Starts a workload on shop. The port of the host leads to its TCP port 80. */
export type Start = (name: string, hostPort: number) => Promise<Guest>;

export class Scene {
  constructor(
    readonly host: ClusterHost,
    readonly manager: ClusterHost,
    readonly outside: ClusterHost,
  ) {}

  /** The outside has all of 203.0.113.0/24 and 198.18.0.0/16, and the hosts' name server. */
  static async make([host, manager, outside]: readonly ClusterHost[]): Promise<Scene> {
    await outside.sh(`set -e
      ip address add 203.0.113.1/24 dev lo
      ip address add 198.18.0.1/16 dev lo
      for a in ${OUTSIDE6} ${OUTSIDE6}3; do ip address add $a/64 dev eth0 nodad; done`);
    const server = Deno.readTextFileSync(new URL("name_server.py", import.meta.url));
    outside.start(["python3", "-c", server, outside.address], { output: "null" });
    for (const one of [host, manager]) {
      await one.sh(`set -e
        ip route replace default via ${outside.address}
        echo nameserver ${outside.address} >/run/outside.conf
        file=$(readlink -m /etc/resolv.conf)
        [ -e $file ] || install -D /dev/null $file
        mount --bind /run/outside.conf $file`);
    }
    await host.sh(`ip address add ${HOST6}/64 dev eth0 nodad`);
    await Cluster.form([manager, host]);
    const scene = new Scene(host, manager, outside);
    await scene.change(
      "network create shop --subnet 10.64.0.0/24 --ipv6 --egress deny --ingress deny",
    );
    await scene.change("network create blog");
    return scene;
  }

  get world(): Party {
    return partyOf(this.outside);
  }

  /** Runs commands on the manager. Resolves when the first host's kernel has the result. */
  async change(...commands: readonly string[]): Promise<void> {
    for (const command of commands) await this.manager.must(...command.split(" "));
    await this.settled();
  }

  /** An attachment is answered only when its projection, and so all before it, is in the kernel. */
  async settled(): Promise<void> {
    if (this.#marks++ === 0) await this.manager.createNetwork("marks", { internal: true });
    await this.host.addWorkload(`mark${this.#marks}`, ["marks"]);
  }
  #marks = 0;

  capture(): Promise<Capture> {
    return Capture.start({ host: this.outside.lab, device: "eth0", direction: "in" });
  }

  /** Ends a capture, after a packet that follows all others. */
  async arrived(capture: Capture, filter: string): Promise<string[]> {
    await this.host.sh("ping -c1 203.0.113.254");
    await capture.sees(/203\.0\.113\.254/);
    return await capture.stop(filter);
  }

  /** What `dig` prints in a workload. */
  dig({ name, server }: Guest, question: string): Promise<string> {
    return this.host.sh(`ip netns exec ${name} dig +tries=1 +time=8 @${server} ${question}; true`);
  }

  /** Waits until a command of the manager prints this. */
  async prints(command: string, pattern: RegExp): Promise<void> {
    await waitFor(`agent ${command} to print ${pattern}`, async () => {
      assert.match((await this.manager.agent(...command.split(" "))).stdout, pattern);
      return true;
    }, 40_000);
  }
}

export function partyOf({ name, lab }: ClusterHost): Party {
  return { name, netns: lab.path("/proc/1/ns/net") };
}
