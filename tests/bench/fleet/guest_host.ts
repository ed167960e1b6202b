/** A host of the lab that is a guest, so it has ESP on any machine. Its CPU time includes all that its kernel does. */
import { fileURLToPath } from "node:url";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import type { TestLab } from "../../lab/hosts.ts";
import { treeCpuMsOf } from "../scale/processes.ts";

const TAP = "guest0";
const SHELL_PORT = 7000;

export class GuestHost {
  readonly #url: string;
  readonly #neighbour: ClusterHost;
  readonly #pid: number;

  private constructor(address: string, neighbour: ClusterHost, pid: number) {
    this.#url = `http://${address}:${SHELL_PORT}/`;
    this.#neighbour = neighbour;
    this.#pid = pid;
  }

  /** It ends with the lab. Commands go to it from `neighbour`. */
  static async boot(
    lab: TestLab,
    neighbour: ClusterHost,
    { name, address }: { readonly name: string; readonly address: string },
  ): Promise<GuestHost> {
    await lab.underlay.exec("ip", "tuntap", "add", TAP, "mode", "tap");
    await lab.underlay.exec("ip", "link", "set", TAP, "master", "underlay", "up");
    const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));
    const script =
      `hostname ${name} && ip address add ${address}/24 dev eth0 && ip link set eth0 up && exec "$@"`;
    const guest = lab.underlay.spawn([
      ...[
        pathOf("../../../scripts/lab"),
        "--kernel",
        "guest",
        "--tap",
        TAP,
        "--",
        "sh",
        "-c",
        script,
        "sh",
      ],
      ...[Deno.execPath(), "run", "-A", "--quiet", "--no-check", "--no-config"],
      ...[pathOf("guest_shell.ts"), address, `${SHELL_PORT}`],
    ], { output: "inherit" });
    const host = new GuestHost(address, neighbour, await guest.pid());
    await waitFor(`the guest of ${name}`, () => host.sh("echo up"));
    return host;
  }

  /** Runs a shell command that must succeed; returns its output. */
  sh(script: string): Promise<string> {
    return this.#neighbour.lab.exec(
      ...["curl", "-sS", "--fail-with-body", "--noproxy", "*", "--data-binary", script, this.#url],
    );
  }

  /** Of the whole guest so far, as this machine counts it. The guest's own count would include its waits for the CPU. */
  cpuMs(): number {
    return treeCpuMsOf(this.#pid);
  }
}
