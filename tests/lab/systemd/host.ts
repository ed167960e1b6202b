/**
 * A host whose first process is Debian's systemd, with udev, D-Bus, resolved and a network manager. It is made of namespaces,
 * so it boots in seconds, and a unit's seccomp filters and capabilities apply.
 *
 * It shares the machine's kernel. So it has a cgroup below that of the test, cannot load modules or set the clock, and can
 * write only the network's parts of /proc/sys and /sys.
 *
 * @module
 */
import { fileURLToPath } from "node:url";
import { waitFor } from "../cluster/wait.ts";
import {
  CommandError,
  type CommandOutput,
  Namespaces,
  ownPid,
  type TestProcess,
  unshare,
} from "../namespaces.ts";

const BOOT = fileURLToPath(new URL("boot.sh", import.meta.url));
/** How long a boot may take. A unit's default timeout is 90 seconds. */
const BOOT_MS = 120_000;

/** Starts a command without the capabilities that act on the whole machine. */
const CONFINE = "setpriv --bounding-set " +
  "-sys_module,-sys_time,-sys_rawio,-sys_pacct,-syslog,-audit_control,-audit_read," +
  "-mac_admin,-mac_override,-wake_alarm,-block_suspend";
const ENVIRONMENT = "HOME=/root PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin";

/**
 * Shows the test's own cgroup at /run/cgroup of the underlay. A mount from the machine's cgroup namespace would reset the options
 * of the machine's hierarchy.
 */
export const MOUNT_CGROUPS =
  "mkdir /run/cgroup; unshare --cgroup mount -t cgroup2 none /run/cgroup";
/** Keeps other labs from removing a cgroup before its first process is in it. */
const LOCK_CGROUPS = "exec 9</run/cgroup; flock 9";
const ENTER_NEW_CGROUP = `${LOCK_CGROUPS}
  mkdir /run/cgroup/$0; echo 0 >/run/cgroup/$0/cgroup.procs; exec "$@" 9<&- 2>&1`;
/** Also removes what a killed run has left. */
const SWEEP_CGROUPS = `${LOCK_CGROUPS}
  for one in /run/cgroup/agent-lab-*; do
    if grep -qs 'populated 0' $one/cgroup.events; then find $one -depth -type d -delete; fi
  done`;

/** The parts of a host. */
export interface SystemdHostParts {
  /** Host 1 is `host1`, and gets 192.0.2.1 by DHCP. */
  readonly number: number;
  readonly underlay: Namespaces;
  /** The directory of the system that it boots. */
  readonly system: string;
  /** The directory that takes its writes: `root` for the system, and `lib` for /var/lib. */
  readonly disk: string;
}

/** The MAC address by which the lab's DHCP server knows a host. */
export const macOf = (number: number): string => `52:54:00:00:03:0${number}`;

/** One such host. Its methods match those of the guests in tests/service. */
export class SystemdHost {
  readonly name: string;
  readonly address: string;
  /** The underlay's end of its cable. */
  readonly port: string;
  readonly #parts: SystemdHostParts;
  /** Null while it is switched off. */
  #running: Namespaces | null = null;
  /** Settles when {@linkcode start} has made the namespaces, or has failed to. */
  #opening: Promise<unknown> = Promise.resolve();

  constructor(parts: SystemdHostParts) {
    this.name = `host${parts.number}`;
    this.address = `192.0.2.${parts.number}`;
    this.port = `port-${this.name}`;
    this.#parts = parts;
  }

  /** Switches it on. Resolves when systemd has finished all jobs of the boot. */
  async start(): Promise<void> {
    const { number, underlay, system, disk } = this.#parts;
    const enter = [
      ...["nsenter", "--target", `${underlay.pid}`, "--mount", "--pid", "--"],
      ...["sh", "-ec", ENTER_NEW_CGROUP, `agent-lab-${crypto.randomUUID()}`],
      ...[...unshare, "--cgroup"],
    ];
    const script = `${ownPid}
      nsenter --net=${underlay.netns} ip link add ${this.port} master underlay up \
        type veth peer name eth0 address ${macOf(number)} netns /proc/$pid/ns/net
      ${BOOT} ${system} ${disk}
      cd /; echo "ready $pid"
      exec /usr/bin/env -i container=other /usr/bin/${CONFINE} /usr/lib/systemd/systemd </dev/null >/dev/null 2>&1`;
    this.#opening = Namespaces.open(this.name, enter, script).then((one) => this.#running = one);
    await this.#opening;
    const hasBooted = async () => {
      const { stdout } = await this.output("timeout 10 systemctl is-system-running --wait");
      return /^(running|degraded)$/m.test(stdout);
    };
    await waitFor(`the boot of ${this.name}`, hasBooted, BOOT_MS);
  }

  /** Stops its units in order, and switches it off. */
  async shutDown(): Promise<void> {
    await this.output("systemctl poweroff");
    await this.#ended();
  }

  async reboot(): Promise<void> {
    await this.shutDown();
    await this.start();
  }

  /** Kills all its processes at once. Unlike a real power cut, this loses no write. Harmless when repeated. */
  async cutPower(): Promise<void> {
    await this.#opening.catch(() => {});
    try {
      if (this.#running !== null) Deno.kill(this.#running.pid, "SIGKILL");
    } catch (error) {
      if (!(error instanceof Deno.errors.NotFound)) throw error;
    }
    await this.#ended();
  }

  /** Saves the disk of this host, which is off. The result replaces its disk with that image, when it is off again. */
  async saveImage(): Promise<() => Promise<string>> {
    const { underlay, disk } = this.#parts;
    const copy = (from: string, to: string) =>
      underlay.exec("sh", "-ec", `rm -rf ${to}; cp -a ${from} ${to}`);
    await copy(disk, `${disk}.image`);
    return () => copy(`${disk}.image`, disk);
  }

  /** Runs a Bash script as root in /root. It may fail. */
  output(script: string): Promise<CommandOutput> {
    return this.#inside.output(commandFor(script), { cwd: "/root" });
  }

  /** Runs a script whose commands must all succeed. Returns its standard output. @throws {CommandError} */
  async sh(script: string): Promise<string> {
    const output = await this.output(`set -e; ${script}`);
    if (output.status !== 0) throw new CommandError(this.name, [script], output);
    return output.stdout;
  }

  /** Starts a script and does not wait for it. */
  spawn(script: string): TestProcess {
    return this.#inside.spawn(commandFor(script), { cwd: "/root" });
  }

  /** Writes a file, and its directory. The text ends with a line feed. */
  async write(path: string, text: string): Promise<void> {
    await this.sh(`mkdir -p $(dirname ${path}); cat >${path} <<'EOF'\n${text}EOF`);
  }

  /** Copies a file of this machine to the absolute path of a file. */
  async copy(file: string, path: string): Promise<void> {
    await Deno.copyFile(file, this.#inside.path(path));
  }

  /** A property of a unit, as `systemctl show` prints it. */
  async property(unit: string, name: string): Promise<string> {
    return (await this.sh(`systemctl show -P ${name} ${unit}`)).trim();
  }

  /** Whether the kernel applies the unit's seccomp filters to the agent. */
  async isAgentFiltered(): Promise<boolean> {
    const [agent, first] = await Promise.all(
      [await this.property("agent", "MainPID"), 1].map((pid) =>
        this.sh(`grep ^Seccomp_filters /proc/${pid}/status`)
      ),
    );
    return agent !== first;
  }

  /** The last lines of its console and of its journal. */
  async log(): Promise<string> {
    const console = await Deno.readTextFile(`${this.#parts.disk}/console`).catch(() => "");
    const journal = this.#running &&
      await this.output("journalctl | grep -v ' containerd.[0-9]' | tail -n 40");
    return `${console.slice(-1000)}\n${journal?.stdout ?? ""}`;
  }

  get #inside(): Namespaces {
    if (this.#running === null) throw new Error(`${this.name} is switched off`);
    return this.#running;
  }

  async #ended(): Promise<void> {
    await this.#running?.end();
    this.#running = null;
    // The kernel removes the cable of a namespace only some time after its end.
    const unplug = `ip link delete ${this.port} 2>/dev/null || true`;
    await this.#parts.underlay.exec("sh", "-ec", `${unplug}; ${SWEEP_CGROUPS}`);
  }
}

/** Like a login: in a cgroup of the host, with its capabilities and without the test's environment. */
function commandFor(script: string): readonly string[] {
  const enter = `echo 0 >/sys/fs/cgroup/init.scope/cgroup.procs &&
    exec nsenter --target 1 --cgroup ${CONFINE} env -i ${ENVIRONMENT} bash -c "$0"`;
  return ["/usr/bin/sh", "-c", enter, script];
}
