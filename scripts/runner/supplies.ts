/**
 * What tests use beside Deno, and how `scripts/setup` gets it. Tests have no network, so each test's supplies are fetched before
 * it starts. A test, or a module that supports tests, names its supplies in a line: `// uses: strace runtimes`.
 *
 * @module
 */
import { existsSync } from "node:fs";
import { GRACE_MS } from "./capture.ts";
import { Child } from "./child.ts";
import { isPrivileged } from "./privileges.ts";

/** The released commits, oldest first. Each is a supply: its program. */
export const RELEASES = [
  "c7976cd",
  "a1c3dc2",
  "ab4493af",
  "648144cf",
  "529dc90d",
  "bc230115",
  "9322af8d",
  "75097bd5",
  "34d4bf0b",
  "d7d01ab6",
] as const;

/** Single commands, each with its Debian package. */
const commands = {
  "dbus-daemon": "dbus-daemon",
  faketime: "faketime",
  gcc: "gcc",
  git: "git",
  groff: "groff-base",
  javac: "default-jdk-headless",
  jq: "jq",
  "musl-gcc": "musl-tools",
  node: "nodejs",
  openssl: "openssl",
  pkcheck: "polkitd",
  shellcheck: "shellcheck",
  ss: "iproute2",
  "ssh-keygen": "openssh-client",
  strace: "strace",
  "systemd-analyze": "systemd",
} as const;

const runtimesRelease = (): string => Deno.env.get("AGENT_LAB_RELEASE") ?? "";

/** All else, each with the arguments of its calls of `scripts/setup`. */
const recipes = {
  /** The usual tools of hosts. Each file that needs root has them. */
  lab: () => [["--for", "test"]],
  /** For a test that starts a guest by itself. */
  guest: () => [["--for", "guest-lab"]],
  /** The packages that {@linkcode setUpGuest} needs. */
  "guest-tools": () => [["--for", "guest-tools"]],
  "guest-wireguard": () => [["--for", "guest-lab", "--guest-wireguard"]],
  actionlint: () => [["--actionlint"]],
  "alertmanager-image": () => [["--image-root", "prometheus-alertmanager"]],
  "arm-runtime": () => [["--runtime", "aarch64"]],
  avahi: () => [["--avahi"]],
  "bare-debian": () => [["--bare-debian", "bookworm"], ["--bare-debian", "trixie"]],
  browser: () => [["--for", "page"]],
  "cloud-systemd-root": () => [["--systemd-root", runtimesRelease() || "trixie", "cloud"]],
  "etcd-image": () => [["--image-root", "etcd-server+etcd-client"]],
  "full-systemd-root": () => [["--systemd-root", runtimesRelease() || "trixie", "full"]],
  /** The address ::1. It cannot be fetched, and many containers lack it. */
  ipv6: () => [],
  keepalived: () => [["--keepalived"]],
  "new-runtimes": () => [["--host-programs", runtimesRelease() || "sid"]],
  nginx: () => [["--program", "nginx", "usr/sbin/nginx"]],
  opentofu: () => [["--opentofu"]],
  orchestrators: () => [["--orchestrators"]],
  packaging: () => [["--for", "package", "--runtime-licence"]],
  pebble: () => [["--program", "pebble", "usr/bin/pebble"]],
  postgres: () => [[
    "--program",
    "postgresql-15+postgresql-client-15+libpq5+libxml2+libicu72",
    "usr/lib/postgresql/15/bin/postgres",
  ]],
  prometheus: () => [["--program", "prometheus", "usr/bin/promtool"]],
  provisioners: () => [["--provisioners"]],
  qemu: () => [["--for", "kernels"], ["--stock-root", "x86_64"], ["--stock-root", "aarch64"]],
  "qemu-guest":
    () => [["--for", "kernels"], ["--stock-kernel", "stable"], ["--stock-kernel", "oldest"], [
      "--stock-root",
      "x86_64",
    ]],
  "rabbitmq-image": () => [["--image-root", "rabbitmq-server"]],
  "redis-image": () => [["--image-root", "redis-server+redis-sentinel"]],
  resolved: () => [["--resolved"]],
  rsyslog: () => [["--program", "rsyslog+libestr0+libfastjson4", "usr/sbin/rsyslogd"]],
  runtimes: () => [["--host-programs"], ["--host-programs", runtimesRelease()]],
  sandboxes: () => [["--sandboxes"]],
  servers: () => [["--for", "guest-lab", "--server-image"]],
  strongswan: () => [["--strongswan"]],
  "systemd-root": () => [["--systemd-root", runtimesRelease() || "trixie"]],
  tinyproxy: () => [["--program", "tinyproxy-bin", "usr/bin/tinyproxy"]],
  unbound: () => [["--program", "unbound+libevent-2.1-7+libprotobuf-c1", "usr/sbin/unbound"]],
  traefik: () => [["--traefik"]],
  "wireguard-tools": () => [["--wireguard-tools"]],
} satisfies Record<string, () => string[][]>;

type Release = (typeof RELEASES)[number];
export type Supply = keyof typeof commands | keyof typeof recipes | Release;

const isCommand = (word: string): word is keyof typeof commands => Object.hasOwn(commands, word);
const isRelease = (word: string): word is Release => RELEASES.some((commit) => commit === word);
const isSupply = (word: string): word is Supply =>
  isCommand(word) || isRelease(word) || Object.hasOwn(recipes, word);

/** Reads the `// uses:` line of a module. @throws {TypeError} for an unknown word */
export function parseUses(text: string): Supply[] {
  const words = text.match(/^\/\/ uses:(.*)$/m)?.[1]?.match(/\S+/g) ?? [];
  return words.map((word) => {
    if (isSupply(word)) return word;
    const known = [...Object.keys({ ...commands, ...recipes }), ...RELEASES].join(", ");
    throw new TypeError(`Cannot read "// uses: ${word}": it is not one of ${known}`);
  });
}

export function isOnPath(command: string): boolean {
  return (Deno.env.get("PATH") ?? "").split(":").some((one) => existsSync(`${one}/${command}`));
}

function hasIpv6(): boolean {
  const addresses = "/proc/net/if_inet6";
  if (!existsSync(addresses)) return false;
  return hasOwnNetwork() || /^0{31}1 /m.test(Deno.readTextFileSync(addresses));
}

/** Whether tests get a new network namespace. */
export const hasOwnNetwork = (): boolean => isPrivileged() && isOnPath("ip");

/** Checks that the guest has room, and builds its kernel modules if they are missing. */
export function setUpGuest(signal: AbortSignal): Promise<boolean> {
  return succeeds(["scripts/lab", "--kernel", "guest", "--prepare"], signal);
}

async function succeeds(command: readonly string[], signal: AbortSignal): Promise<boolean> {
  if (signal.aborted) return false;
  const child = new Child(command, { stdio: ["ignore", "ignore", "inherit"] });
  const end = (): void => void child.end({ graceMs: GRACE_MS });
  signal.addEventListener("abort", end);
  const status = await child.status;
  signal.removeEventListener("abort", end);
  return status === 0;
}

export interface SupplyOptions {
  readonly mayFetch: boolean;
  /** Stops the fetching. */
  readonly signal: AbortSignal | undefined;
}

/** Gets each supply once. */
export class Supplies {
  readonly #known = new Map<Supply, Promise<boolean>>();
  readonly #options: SupplyOptions;

  constructor(options: SupplyOptions) {
    this.#options = options;
  }

  /** Builds the releases among these. That needs no apt, so it can run while other supplies are fetched. */
  async buildReleases(wanted: readonly Supply[]): Promise<void> {
    if (isOnPath("git")) await this.firstMissing(wanted.filter(isRelease));
  }

  /** The first of these that cannot be had. `scripts/setup` says why. */
  async firstMissing(wanted: readonly Supply[]): Promise<Supply | undefined> {
    for (const supply of wanted) {
      if (!this.#known.has(supply)) this.#known.set(supply, this.#get(supply));
      if (!await this.#known.get(supply)) return supply;
    }
    return undefined;
  }

  async #get(supply: Supply): Promise<boolean> {
    if (isCommand(supply) && isOnPath(supply)) return true;
    if (supply === "ipv6") return hasIpv6();
    const { mayFetch, signal } = this.#options;
    if (!mayFetch) return false;
    const calls = isCommand(supply)
      ? [["--for", `${supply}:${commands[supply]}`]]
      : isRelease(supply)
      ? [["--release", supply]]
      : recipes[supply]();
    for (const args of calls) {
      const setup = new Deno.Command("scripts/setup", { args, stdin: "null", stdout: "null" });
      const isDone = signal === undefined
        ? (await setup.spawn().status).success
        : await succeeds(["scripts/setup", ...args], signal);
      if (!isDone) return false;
    }
    return true;
  }
}
