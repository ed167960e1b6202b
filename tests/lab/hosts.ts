/**
 * Hosts to test on, made of namespaces and connected by an underlay bridge in a separate namespace.
 *
 * A host has its own network, mounts (`/run`, `/var/lib/agent`, `/proc`, `/sys`), processes and host name;
 * the rest of the file system is the machine's. Nothing has a name on the machine, so any number of labs can
 * run side by side. All processes are in one process namespace, whose first process dies with this one. So
 * nothing outlives the lab, daemons included, even after `kill -9`.
 *
 * ```ts
 * await using lab = await TestLab.start();
 * const one = await lab.addHost("one", { address: "192.0.2.1/24" });
 * const two = await lab.addHost("two", { address: "192.0.2.2/24" });
 * await one.exec("ping", "-c", "1", two.address);
 * ```
 *
 * @module
 */

import { createHash } from "node:crypto";
import {
  type CommandOptions,
  type CommandOutput,
  Namespaces,
  ownPid,
  type TestProcess,
  unshare,
} from "./namespaces.ts";
import { type HostKind, hostKindAsked, realHostScript, realLabScript } from "./real_hosts.ts";

export type { HostKind } from "./real_hosts.ts";
export {
  CommandError,
  type CommandOptions,
  type CommandOutput,
  Namespaces,
  TestProcess,
} from "./namespaces.ts";

/** Properties of a host. */
export interface HostOptions {
  /** Its underlay address with prefix length. */
  readonly address: string;
  readonly mtuBytes?: number;
  /** Arguments of `ip route add`; by default one route, with all destinations on the link. */
  readonly routes?: readonly string[];
  /** The bridge in {@linkcode TestLab.underlay} that its cable leads to; by default `underlay`. */
  readonly bridge?: string;
  /** Its name server; by default it has the machine's resolv.conf. */
  readonly nameServer?: string;
}

/** One host of a lab. */
export class TestHost {
  readonly name: string;
  /** Its underlay address, without prefix length. */
  readonly address: string;
  /** The underlay's end of its cable, in {@linkcode TestLab.underlay}: set it down to cut the host off. */
  readonly port: string;
  /** How it was made. */
  readonly options: HostOptions;
  readonly #namespaces: Namespaces;
  readonly #underlay: Namespaces;

  constructor(name: string, options: HostOptions, inside: Namespaces, underlay: Namespaces) {
    this.name = name;
    this.address = options.address.replace(/\/.*/, "");
    this.port = portOf(name);
    this.options = options;
    this.#namespaces = inside;
    this.#underlay = underlay;
  }

  /** Its network namespace, as a path on the machine. */
  get netns(): string {
    return this.#namespaces.netns;
  }

  /** Path on the machine of the host's file `absolutePath`. */
  path(absolutePath: string): string {
    return this.#namespaces.path(absolutePath);
  }

  /** Runs a command that must succeed, and returns its standard output. @throws {CommandError} */
  exec(...argv: readonly string[]): Promise<string> {
    return this.#namespaces.exec(...argv);
  }

  /** Runs a command, which may fail, until its output is closed, also by processes that it left. */
  output(argv: readonly string[], options: CommandOptions = {}): Promise<CommandOutput> {
    return this.#namespaces.output(argv, options);
  }

  /** Starts a command and does not wait for it. */
  spawn(...args: Parameters<Namespaces["spawn"]>): TestProcess {
    return this.#namespaces.spawn(...args);
  }

  /** Pulls its cable and its power plug; a host of the same name can be added again. */
  async stop(): Promise<void> {
    await this.#underlay.output(["ip", "link", "delete", this.port]);
    await this.#namespaces.end();
  }
}

const portOf = (name: string) => `port-${name}`;

/** An underlay network and its hosts. */
export class TestLab {
  /** The namespaces with the bridge `underlay` and the hosts' ports. */
  readonly underlay: Namespaces;
  /** The kind of its hosts. */
  readonly hostKind: HostKind;
  readonly #inside: Namespaces[] = [];

  private constructor(underlay: Namespaces, hostKind: HostKind) {
    this.underlay = underlay;
    this.hostKind = hostKind;
  }

  /** Makes an underlay without hosts. `hostKind` is the kind of the hosts that are added. Needs root. */
  static async start(
    { hostKind = hostKindAsked() }: { hostKind?: HostKind } = {},
  ): Promise<TestLab> {
    const script = hostKind === "real" ? labScript + realLabScript : labScript;
    return new TestLab(await Namespaces.open("the lab", unshare, script), hostKind);
  }

  /** Makes a host, connects it, and gives it its address. `name`: at most 10 characters. */
  async addHost(name: string, options: HostOptions): Promise<TestHost> {
    if (!/^[a-z][a-z0-9-]{0,9}$/.test(name)) {
      throw new TypeError(
        `Cannot name a host "${name}": interface names allow [a-z][a-z0-9-]{0,9}`,
      );
    }
    const enter = ["nsenter", "--target", `${this.underlay.pid}`, "--mount", "--pid", "--"];
    const real = this.hostKind === "real" ? realHostScript(this.#inside.length) : "";
    const script = hostScript(name, options, this.underlay.pid) + real;
    const inside = await Namespaces.open(name, [...enter, ...unshare], script);
    const host = new TestHost(name, options, inside, this.underlay);
    this.#inside.push(inside);
    return host;
  }

  /** Ends every process in the lab; its namespaces go with them. */
  async close(): Promise<void> {
    for (const namespaces of this.#inside) namespaces.wake();
    await this.underlay.end();
    // Their first processes ended with the lab's process namespace: this only collects them.
    await Promise.all(this.#inside.map((namespaces) => namespaces.end()));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

/**
 * The directory for the unpacked runtime (95 MB), because unpacking takes longer than many tests. All hosts
 * of a lab share it, and all labs of a test run or of a guest.
 */
const runtimeDirectory = Deno.env.get("AGENT_LAB_RUNTIME") ??
  (Deno.env.get("AGENT_LAB") === "guest" ? "/tmp/agent-runtime" : undefined);
// The template is copied, not mounted: its caches are SQLite files, whose locks do not work across kernels.
const shareRuntime = runtimeDirectory === undefined ? "" : `
if [ -n "$AGENT_LAB_RUNTIME_TEMPLATE" ] && [ ! -d "${runtimeDirectory}" ]; then
  cp -a "$AGENT_LAB_RUNTIME_TEMPLATE" "${runtimeDirectory}"
fi
mkdir -p -m 700 "${runtimeDirectory}"
mount --bind "${runtimeDirectory}" /run/runtime`;

/**
 * Makes the mount point /var/lib/agent without changing the machine. If it is missing, /var/lib becomes a
 * tmpfs with links to the contents of the real one.
 */
const labScript = `
${ownPid}
mount -t tmpfs -o mode=755 tmpfs /run
mkdir -m 700 /run/runtime
${shareRuntime}
if [ ! -d /var/lib/agent ]; then
  mkdir /run/var-lib
  mount --rbind /var/lib /run/var-lib
  mount -t tmpfs -o mode=755 tmpfs /var/lib
  mkdir /var/lib/agent /var/lib/.real
  mount --move /run/var-lib /var/lib/.real
  (cd /var/lib && ln -s .real/* .)
fi
ip -batch - <<BATCH
link set lo up
link add underlay type bridge forward_delay 0 mcast_snooping 0
link set underlay up
BATCH`;

/** A host keeps its MAC address when it is switched off and on, as real ones do. */
function macOf(name: string): string {
  return `02${createHash("sha256").update(name).digest("hex").slice(0, 10).replace(/../g, ":$&")}`;
}

function hostScript(name: string, options: HostOptions, lab: number): string {
  const mtu = options.mtuBytes ?? 1500;
  const { routes = ["default dev eth0"], bridge = "underlay", nameServer } = options;
  return `
${ownPid}
nsenter --net=/proc/${lab}/ns/net ip link add ${portOf(name)} mtu ${mtu} master ${bridge} up \
  type veth peer name eth0 address ${macOf(name)} mtu ${mtu} netns /proc/$pid/ns/net
ip -batch - <<BATCH
link set lo up
address add ${options.address} dev eth0
link set eth0 up
${routes.map((route) => `route add ${route}`).join("\n")}
BATCH
hostname ${name}
mount -t tmpfs -o mode=755 tmpfs /var/lib/agent
mkdir -m 700 /var/lib/agent/runtime.shared
mount --bind /run/runtime /var/lib/agent/runtime.shared
ln -s runtime.shared /var/lib/agent/runtime
mount -t tmpfs -o mode=755 tmpfs /run
mount -t proc proc /proc
mount -t sysfs sysfs /sys
${nameServer === undefined ? "" : nameServerScript(nameServer)}`;
}

/** Gives a host a resolv.conf of its own. The machine's may be a link into /run, which is empty on a host. */
export function nameServerScript(address: string): string {
  return `
file=$(readlink -m /etc/resolv.conf)
case $file in /run/*) mkdir -p "\${file%/*}" && touch "$file" ;; esac
echo "nameserver ${address}" >/run/lab-resolv.conf
mount --bind /run/lab-resolv.conf "$file"`;
}
