// uses: systemd-root
/**
 * Labs whose hosts boot systemd. The underlay is their router, 192.0.2.254, which serves DHCP and knows no names.
 * Each host has the program as `/root/agent`.
 *
 * ```ts
 * import { formCluster, withSystemdLab } from "./lab.ts";
 *
 * await withSystemdLab(async (lab) => {
 *   const host = await lab.addHost(1, { hasDocker: true });
 *   await formCluster(host);
 *   await host.sh("agent docker enable; docker run --rm --network shop busybox true");
 *   await host.reboot();
 * });
 * ```
 *
 * @module
 */
import { AGENT } from "../cluster/cluster.ts";
import { RELEASE, unpackedTree } from "../cluster/programs.ts";
import { waitFor } from "../cluster/wait.ts";
import { type Namespaces, TestLab } from "../hosts.ts";
import { macOf, MOUNT_CGROUPS, SystemdHost } from "./host.ts";

export type { SystemdHost } from "./host.ts";

export const ROUTER = "192.0.2.254";
const HOST_NUMBERS = [1, 2, 3, 4];

/** Scripts that have a program configure eth0 by DHCP. */
const NETWORK_MANAGERS = {
  networkd: String.raw`mkdir -p /etc/systemd/network
    printf '[Match]\nName=eth0\n[Network]\nDHCP=ipv4\nLinkLocalAddressing=no\n' >/etc/systemd/network/10-eth0.network
    systemctl enable systemd-networkd`,
  NetworkManager: String
    .raw`mkdir -p /etc/NetworkManager/system-connections; cd /etc/NetworkManager/system-connections
    printf '[connection]\nid=eth0\ntype=ethernet\ninterface-name=eth0\n[ipv6]\nmethod=disabled\n' >eth0.nmconnection
    chmod 600 eth0.nmconnection; systemctl enable NetworkManager`,
  // As Debian's package `dhcpcd` runs it: for all interfaces.
  dhcpcd: String.raw`cd /etc/systemd/system
    printf '[Unit]\nBefore=network-online.target\n[Service]\nType=forking\nExecStart=dhcpcd -q -w -4\n' >dhcpcd.service
    systemctl add-wants multi-user.target dhcpcd`,
};

/** Stand-ins for the README's images. `nginx` serves a page with its hostname. */
const IMPORT_IMAGES = `docker import /usr/share/busybox-image.tar busybox
  docker import -c 'STOPSIGNAL SIGKILL' /usr/share/busybox-image.tar nginx \
    -c 'CMD ["sh", "-c", "echo \\"<!DOCTYPE html>$(hostname)\\" >/www/index.html; exec httpd -f -h /www"]'`;

/** What a host has. */
export interface SystemdHostOptions {
  /** Whether Docker and its socket are enabled. It then has the images `busybox` and `nginx`. */
  readonly hasDocker?: boolean;
  /** By default networkd. The others need the full system. */
  readonly networkManager?: keyof typeof NETWORK_MANAGERS;
  /** A script that runs on the host before systemd starts for the first time. */
  readonly setup?: string;
}

/** Options of a lab. */
export interface SystemdLabOptions {
  /**
   * `full` adds NetworkManager, dhcpcd, firewalld and needrestart, and `cloud` adds cloud-init and nginx, all disabled. The test file
   * must name the system, as in `// uses: full-systemd-root`.
   */
  readonly system?: "full" | "cloud";
}

/** The hosts with systemd of a {@linkcode TestLab}. */
export class SystemdLab {
  /** The router's namespaces. */
  readonly underlay: Namespaces;
  readonly #system: string;
  readonly #directory: string;
  readonly #hosts: SystemdHost[] = [];

  private constructor(underlay: Namespaces, system: string, directory: string) {
    this.underlay = underlay;
    this.#system = system;
    this.#directory = directory;
  }

  /** Runs a test with such hosts on the underlay of `lab`, and shows their logs if it fails. */
  static async within<T>(
    lab: TestLab,
    test: (lab: SystemdLab) => Promise<T>,
    options: SystemdLabOptions = {},
  ): Promise<T> {
    const system = await unpackedTree("--systemd-root", RELEASE ?? "trixie", options.system ?? "");
    const own = new SystemdLab(lab.underlay, system, Deno.makeTempDirSync());
    try {
      await own.#startRouter();
      return await test(own);
    } catch (error) {
      await own.showLogs();
      throw error;
    } finally {
      await Promise.all(own.#hosts.map((host) => host.cutPower()));
      await Deno.remove(own.#directory, { recursive: true });
    }
  }

  /** Installs and boots host `number`, which is 1 to 4. */
  async addHost(number: number, options: SystemdHostOptions = {}): Promise<SystemdHost> {
    const { hasDocker = false, networkManager = "networkd", setup = "" } = options;
    const [underlay, system, disk] = [this.underlay, this.#system, `${this.#directory}/${number}`];
    const host = new SystemdHost({ number, underlay, system, disk });
    this.#hosts.push(host);
    const firstBoot =
      `echo ${host.name} >/etc/hostname; echo '127.0.0.1 localhost ${host.name}' >/etc/hosts
      tr -d - </proc/sys/kernel/random/uuid >/etc/machine-id
      echo '/dev/lib /var/lib none bind' >/etc/fstab
      ${NETWORK_MANAGERS[networkManager]}
      ${hasDocker ? "systemctl enable containerd docker docker.socket" : ""}
      ${setup}`;
    const install = `mkdir -p -m 755 ${disk}/root; mkdir -m 700 ${disk}/root/root
      cp -a ${system}/var/lib ${disk}; cp ${AGENT} ${disk}/root/root/agent
      printf '%s\\n' "$0" >${disk}/root/first-boot`;
    await underlay.exec("sh", "-ec", install, firstBoot);
    await host.start();
    if (hasDocker) await host.sh(IMPORT_IMAGES);
    return host;
  }

  /** Prints the end of each host's journal. */
  async showLogs(): Promise<void> {
    for (const host of this.#hosts) console.error(`--- log of ${host.name}\n${await host.log()}`);
  }

  async #startRouter(): Promise<void> {
    const leases = HOST_NUMBERS.map((number) => `--dhcp-host=${macOf(number)},192.0.2.${number}`);
    const script = `${MOUNT_CGROUPS}
      # An overlay cannot write to another one, which is where a container has its temporary files.
      [ "$(stat -f -c %T ${this.#directory})" != overlayfs ] || mount -t tmpfs tmpfs ${this.#directory}
      ip address replace ${ROUTER}/24 dev underlay
      dnsmasq --conf-file=/dev/null --no-resolv --no-hosts --address=/#/ --pid-file= --leasefile-ro --no-ping \\
        --dhcp-authoritative --dhcp-range=192.0.2.0,static ${leases.join(" ")}`;
    await this.underlay.exec("sh", "-ec", script);
  }
}

/** Runs a test in a new lab. */
export async function withSystemdLab<T>(
  test: (lab: SystemdLab) => Promise<T>,
  options: SystemdLabOptions = {},
): Promise<T> {
  await using lab = await TestLab.start();
  return await SystemdLab.within(lab, test, options);
}

/** Installs the program, makes the first host the manager of the others, and creates the plain network `shop`. */
export async function formCluster(first: SystemdHost, ...others: SystemdHost[]): Promise<void> {
  await Promise.all([first, ...others].map((host) => host.sh("./agent install")));
  const [join] = /agent join \S+ --token \S+/.exec(await first.sh("agent init")) ?? [];
  for (const host of others) await host.sh(join);
  await first.sh("agent network create shop");
}

/** Resolves with the unlock key once the manager's disk is locked. */
export async function enableAutolock(manager: SystemdHost): Promise<string> {
  const [key] = /AGTKEY\S+/.exec(await manager.sh("agent autolock enable")) ?? [];
  await waitFor(
    "the locked disk",
    () => manager.sh('grep \'"sealed":"[^"]\' /var/lib/agent/autolock.json'),
  );
  return key;
}
