// uses: servers
/**
 * Servers to test on: each a User Mode Linux guest with a kernel, a disk and a systemd of its own, on the
 * underlay of a {@linkcode TestLab}.
 *
 * ```ts
 * import { TestLab } from "../lab/hosts.ts";
 * import { Server } from "./server.ts";
 *
 * await using lab = await TestLab.start();
 * const server = await Server.install(lab, { number: 1, cpu: 0, directory: "/tmp/servers" });
 * await server.start();
 * await server.sh("systemctl is-active ssh");
 * ```
 *
 * @module
 */
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { memoryDirectory } from "../../scripts/guests/guest.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import type { CommandOutput, TestLab, TestProcess } from "../lab/hosts.ts";

const MEMORY_MIB = 1024;
/** How long a server may take to start. */
const START_MS = 240_000;

/** Options of a server. */
export interface ServerOptions {
  /** Server 1 is `host1`, with the underlay address 192.0.2.1. */
  readonly number: number;
  /** A CPU that no other server uses: guests that share one are many times slower. */
  readonly cpu: number;
  /** Where its files are on this machine. */
  readonly directory: string;
  /** Server 2 then has 192.168.2.2, and the underlay is its masquerading router. */
  readonly isBehindNat?: boolean;
  /** A file that becomes /dev/ubdb. */
  readonly dataDisk?: string;
}

/** One server of a lab. */
export class Server {
  readonly name: string;
  /** Changes when it moves. */
  address: string;
  readonly #lab: TestLab;
  readonly #options: ServerOptions;
  /** Directory of the initial disk of all servers, and of their SSH key. */
  readonly #image: string;
  /** Library that a guest's kernel needs on this CPU; empty: none. */
  readonly #library: string;
  #machine: TestProcess | null = null;

  private constructor(lab: TestLab, options: ServerOptions, image: string, library: string) {
    this.name = `host${options.number}`;
    this.address = `${
      options.isBehindNat ? `192.168.${options.number}` : "192.0.2"
    }.${options.number}`;
    this.#lab = lab;
    this.#options = options;
    this.#image = image;
    this.#library = library;
  }

  /** Makes a server, connected to the underlay and switched off. */
  static async install(lab: TestLab, options: ServerOptions): Promise<Server> {
    const [image, library] = [await setup("--server-image"), await setup("--guest-library")];
    const server = new Server(lab, options, image, library);
    const { port } = server;
    await lab.underlay.exec("ip", "address", "replace", "192.0.2.254/24", "dev", "underlay");
    await lab.underlay.exec("ip", "tuntap", "add", "dev", port, "mode", "tap");
    if (options.isBehindNat) await server.#addNat();
    else await lab.underlay.exec("ip", "link", "set", port, "master", "underlay", "up");
    return server;
  }

  /** Switches it on; resolves when root can log in. */
  async start(): Promise<void> {
    const { cpu, directory, number, dataDisk } = this.#options;
    const options = [
      ...[`mem=${MEMORY_MIB}M`, `umid=${this.name}`, `uml_dir=${directory}/`, "noreboot"],
      `ubd0=${this.#disk},${this.#image}/disk`,
      ...dataDisk === undefined ? [] : [`ubd1=${dataDisk}`],
      ...["root=/dev/ubda", "rootfstype=ext4", "rw"],
      `vec0:transport=tap,ifname=${this.port},depth=64,gro=1,mac=52:54:00:00:02:0${number}`,
      `ip=${this.address}::${this.#gateway}:255.255.255.0::vec0:off`,
      ...["con=null", "con0=null,fd:1", "con1=null", "ssl=null", `systemd.hostname=${this.name}`],
    ];
    const kernel = `${await setup("--guest-modules")}/linux.uml`;
    const script = 'exec taskset --cpu-list "$0" "$@" >>"$CONSOLE" 2>&1';
    this.#machine = this.#lab.underlay.spawn(["sh", "-c", script, `${cpu}`, kernel, ...options], {
      output: "null",
      env: {
        CONSOLE: this.#console,
        TMPDIR: memoryDirectory(MEMORY_MIB),
        ...(this.#library !== "" && { LD_PRELOAD: this.#library }),
      },
    });
    await waitFor(`a login on ${this.name}`, () => this.#logIn(), START_MS);
  }

  /** Reboots it with `systemctl`. Resolves when root can log in again. */
  async reboot(): Promise<void> {
    await this.shutDown("reboot");
    await this.start();
  }

  /** Stops its units in order, and switches it off. */
  async shutDown(verb: "poweroff" | "reboot" = "poweroff"): Promise<void> {
    await this.output(`systemctl ${verb}`);
    await this.#machine?.status;
    // The connection may not have noticed the end of the server.
    await this.#lab.underlay.output(this.#ssh(["-O", "exit"]));
  }

  /** Switches it off at once. What it has not written to its disk is lost. */
  async cutPower(): Promise<void> {
    await this.#lab.underlay.output(this.#ssh(["-O", "exit"]));
    const pid = Deno.readTextFileSync(`${this.#options.directory}/${this.name}/pid`).trim();
    // The guest's kernel leads a process group, which has all its processes.
    await this.#lab.underlay.exec("kill", "-KILL", "--", `-${pid}`);
    await this.#machine?.status;
  }

  /** Gives it a different address while it runs, as DHCP can. It keeps that address after a reboot. */
  async move(address: string): Promise<void> {
    const change = `sed -i 's,=${this.address}/,=${address}/,' /run/systemd/network/*.network`;
    await this.sh(`${change} && systemd-run --quiet sh -c 'sleep 1; networkctl reload'`);
    await this.#lab.underlay.output(this.#ssh(["-O", "exit"]));
    this.address = address;
    await waitFor(`a login at ${address}`, () => this.#logIn(), START_MS);
  }

  /** Makes this server, which is off, a clone of one that runs. */
  async takeDiskOf(original: Server): Promise<void> {
    await original.sh("sync");
    await this.#lab.underlay.exec("cp", "--sparse=always", original.#disk, this.#disk);
  }

  /** From the next boot on, its clock begins this many seconds ahead. */
  async shiftClockAtBoot(seconds: number): Promise<void> {
    // Generators are the first programs that systemd runs, and it runs them again at each reload.
    const path = "/etc/systemd/system-generators/clock";
    await this.write(path, `#!/bin/sh\nmkdir /run/clock && date --set '${seconds} seconds'\n`);
    await this.sh(`mkdir -p /run/clock && chmod 755 ${path} && sync ${path}`);
  }

  /** Writes a file, and its directory. The text ends with a line feed. */
  async write(path: string, text: string): Promise<void> {
    await this.sh(`mkdir -p $(dirname ${path}) && cat >${path} <<'EOF'\n${text}EOF`);
  }

  /** Runs a shell command as root, which may fail. */
  output(script: string): Promise<CommandOutput> {
    return this.#lab.underlay.output(this.#ssh([], script));
  }

  /** Runs a shell command as root that must succeed. Returns its output. */
  sh(script: string): Promise<string> {
    return this.#lab.underlay.exec(...this.#ssh([], script));
  }

  /** Starts a shell command as root and does not wait for it. It ends with the connection. */
  spawn(script: string): TestProcess {
    return this.#lab.underlay.spawn(this.#ssh([], script));
  }

  /** Copies a file of this machine to `path`. */
  async copy(file: string, path: string): Promise<void> {
    const at = file.lastIndexOf("/");
    const [directory, name] = [file.slice(0, at), file.slice(at + 1)];
    await this.sh(
      `mount -t hostfs -o ${directory} none /mnt && cp /mnt/${name} ${path} && umount /mnt`,
    );
  }

  /** Whether the kernel applies a seccomp filter to the main process of its agent's service. */
  async isAgentFiltered(): Promise<boolean> {
    const status = await this.sh("cat /proc/$(systemctl show -P MainPID agent)/status");
    return /^Seccomp:\s+2$/m.test(status);
  }

  /** The last lines of its console and of its agent's log. */
  async log(): Promise<string> {
    const console = Deno.readTextFileSync(this.#console).slice(-1500);
    const { stdout } = await this.output(
      "journalctl --no-pager --lines 40 --unit agent --unit web --unit 'nginx*'",
    );
    return `${console}\n${stdout}`;
  }

  get #gateway(): string {
    return this.address.replace(/\d+$/, "254");
  }

  /** Lets only answers in. */
  async #addNat(): Promise<void> {
    const script = `ip address add ${this.#gateway}/24 dev ${this.port}
      ip link set ${this.port} up
      echo 1 >/proc/sys/net/ipv4/ip_forward
      nft 'table ip ${this.name} {
        chain out { type nat hook postrouting priority srcnat; iifname "${this.port}" masquerade; }
        chain in { type filter hook forward priority filter; oifname "${this.port}" ct state new drop; }
      }'`;
    await this.#lab.underlay.exec("sh", "-ec", script);
  }

  get #disk(): string {
    return `${this.#options.directory}/${this.name}.disk`;
  }

  get #console(): string {
    return `${this.#options.directory}/${this.name}.console`;
  }

  /** Its device in the underlay. */
  get port(): string {
    return `port-${this.name}`;
  }

  /** Opens one connection for all commands. To open one takes longer than most commands. */
  async #logIn(): Promise<boolean> {
    const script = 'exec "$0" "$@" >/dev/null 2>&1';
    const connect = ["sh", "-c", script, ...this.#ssh(["-f", "-N", "-M"])];
    return (await this.#lab.underlay.output(connect)).status === 0;
  }

  #ssh(flags: readonly string[], ...command: readonly string[]): readonly string[] {
    const settings = {
      ControlPath: `${this.#options.directory}/${this.name}.ssh`,
      ConnectTimeout: 10,
      StrictHostKeyChecking: "no",
      UserKnownHostsFile: "/dev/null",
      LogLevel: "ERROR",
    };
    const options = Object.entries(settings).flatMap(([name, value]) => ["-o", `${name}=${value}`]);
    return [
      ...["ssh", "-F", "none", "-i", `${this.#image}/key`, ...options, ...flags],
      ...[`root@${this.address}`, ...command],
    ];
  }
}

/** The output of `scripts/setup`, which has made everything before the tests run. */
async function setup(option: string): Promise<string> {
  const script = fileURLToPath(new URL("../../scripts/setup", import.meta.url));
  const { code, stdout, stderr } = await new Deno.Command(script, { args: [option] }).output();
  const [said, error] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes).trim());
  assert.equal(code, 0, error);
  return said ?? "";
}
