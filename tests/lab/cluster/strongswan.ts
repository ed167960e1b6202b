// uses: strongswan
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import type { TestProcess } from "../hosts.ts";
import type { ClusterHost } from "./cluster.ts";
import { waitFor } from "./wait.ts";

const DIRECTORY = "/run/swanctl";

/**
 * strongSwan 5.9 flushes nothing when it starts or stops. But while it runs, a connection with the mode `pass` has
 * policies that let packets leave without IPsec. This one comes before all policies of the agent.
 */
const CONFIGURATION = `connections {
  everything {
    remote_addrs = 127.0.0.1
    children {
      udp {
        local_ts = 0.0.0.0/0[udp]
        remote_ts = 0.0.0.0/0[udp]
        mode = pass
        priority = 1
        start_action = trap
      }
    }
  }
}`;

/** A real strongSwan on a host. It is not installed, and finds its files in its own mounts. */
export class StrongSwan {
  readonly #host: ClusterHost;
  readonly #tree: string;
  #daemon: TestProcess | null = null;

  private constructor(host: ClusterHost, tree: string) {
    this.#host = host;
    this.#tree = tree;
  }

  static async prepare(host: ClusterHost): Promise<StrongSwan> {
    const setup = fileURLToPath(new URL("../../../scripts/setup", import.meta.url));
    const { stdout } = await new Deno.Command(setup, { args: ["--strongswan"] }).output();
    const [tree] = new TextDecoder().decode(stdout).split("/usr/lib/ipsec/charon");
    assert(tree, "scripts/setup has unpacked strongSwan");
    await host.sh(`mkdir ${DIRECTORY}; echo '${CONFIGURATION}' >${DIRECTORY}/swanctl.conf`);
    return new StrongSwan(host, tree);
  }

  /** Starts the daemon; resolves when its policies are in the kernel. */
  async start(): Promise<void> {
    this.#daemon = this.#host.start(this.#command("lib/ipsec/charon"), { output: "null" });
    await waitFor("charon to load its connection", async () => {
      const argv = [...this.#command("sbin/swanctl"), "--load-conns"];
      return (await this.#host.lab.output(argv)).status === 0;
    });
    assert.match(await this.#host.sh("ip xfrm policy"), /dir out priority 1 /);
  }

  /** Ends it like a service manager. It removes its policies. */
  async stop(): Promise<void> {
    await this.#daemon?.kill();
    await this.#daemon?.status;
    assert.doesNotMatch(await this.#host.sh("ip xfrm policy"), /dir out priority 1 /);
  }

  #command(program: string): string[] {
    const mount = `mount -t overlay -o "lowerdir=${this.#tree}/usr/lib:/usr/lib" overlay /usr/lib`;
    const environment =
      `STRONGSWAN_CONF="${this.#tree}/etc/strongswan.conf" SWANCTL_DIR=${DIRECTORY}`;
    const script = `${mount} && ${environment} exec "${this.#tree}/usr/${program}" "$@"`;
    return ["unshare", "--mount", "sh", "-c", script, program];
  }
}
