/**
 * Tells systemd-resolved to ask the agent for the names of the networks on which the host is. The settings belong to the
 * link and end with it. No file of the host is changed.
 *
 * @module
 */
import { messageOf, RepeatingTask } from "../../base/mod.ts";
import {
  openCurrentNamespace,
  openNamespaceOfPid,
  sameNamespace,
  systemClock,
} from "../../lib/sys/mod.ts";
import type { HostInterface, KnownFault } from "../../model/mod.ts";
import { WORKLOAD_DOMAIN } from "../../protocol/mod.ts";
import { readIfThere } from "../files/mod.ts";
import type { HostNames } from "../mod.ts";
import { readResolverSettings, RESOLVED_DIRECTORY, RESOLVED_STUBS } from "./host_resolver.ts";

/** How often to look whether resolved has started, or has lost a link's settings. A look starts no process. */
const LOOK_MS = 1_000;
/** How long resolved is left alone after it has refused. */
const PAUSE_MS = 10_000;
/** How long `resolvectl` may take. */
const COMMAND_MS = 10_000;
/** resolved makes this socket at each start. Newer versions of systemd hold it, and start resolved for a connection. */
const SOCKET = `${RESOLVED_DIRECTORY}/io.systemd.Resolve`;
/** systemd has a link here for each unit that runs, and makes it anew at each start. */
const UNITS = "/run/systemd/units";
const INVOCATION = `${UNITS}/invocation:systemd-resolved.service`;
const NETWORKD_LINKS = "/run/systemd/netif/links";

type Link = Pick<HostInterface, "interface" | "networkName" | "nameServer">;

/** What came of telling resolved about a link. */
interface Told {
  /** Differs when it has to be told again. */
  readonly stamp: string;
  readonly atMs: number;
  readonly outcome: "absent" | "long-names" | "all-names" | { readonly refusal: string };
}

/** The systemd-resolved of this host, if it has one. */
export class Resolved implements HostNames {
  readonly #interfaces: () => readonly HostInterface[];
  readonly #looks = new RepeatingTask(systemClock, () => this.#look());
  /** By the name of the link. */
  #told = new Map<string, Told>();

  /** `interfaces` returns those that the host has now. */
  constructor(interfaces: () => readonly HostInterface[]) {
    this.#interfaces = interfaces;
    this.#looks.later(0);
  }

  /** Looks at once, and from then on while the host has an interface. */
  update(): Promise<void> {
    return this.#looks.want();
  }

  /** `ok`, or why the host's programs do not find the names of this network, and what to do. */
  verdictOf({ interface: link, networkName, nameServer }: Link): string {
    const outcome = this.#told.get(link)?.outcome;
    const lacks = `Programs on this host cannot resolve names on ${networkName}`;
    const long = `${networkName}.${WORKLOAD_DOMAIN}`;
    if (outcome === undefined) return `${lacks} until ${link} exists`;
    if (typeof outcome === "object") return `${lacks}: ${outcome.refusal}`;
    if (outcome === "absent") {
      return `${lacks}, because systemd-resolved is not running. Start it, or configure the ` +
        `host's resolver to query ${nameServer} for ${long}. For dnsmasq: ` +
        `server=/${long}/${nameServer}`;
    }
    if (!readResolverSettings().servers.some((server) => RESOLVED_STUBS.includes(server))) {
      return `Programs that read /etc/resolv.conf cannot resolve names on ${networkName}, ` +
        "because it does not point to systemd-resolved. To change that: ln -sf " +
        `${RESOLVED_DIRECTORY}/stub-resolv.conf /etc/resolv.conf`;
    }
    if (outcome === "all-names") return "ok";
    return `Use NAME.${long} on this host, not NAME.${networkName}: systemd-resolved requires ` +
      "DNSSEC or DNS over TLS, and the short form would disable that for public names ending " +
      `in .${networkName}`;
  }

  /** A fault for each link whose settings resolved has refused. */
  faults(): KnownFault[] {
    return [...this.#told].flatMap(([subject, { outcome }]) =>
      typeof outcome === "object"
        ? [{ code: "host-names", subject, arguments: { reason: outcome.refusal } }]
        : []
    );
  }

  /** Stops looking. The settings stay. */
  close(): void {
    this.#looks.close();
  }

  async #look(): Promise<void> {
    const links = this.#interfaces();
    const told = new Map<string, Told>();
    for (const link of links) {
      const index = readIndex(link.interface);
      if (index === null) continue;
      const before = this.#told.get(link.interface);
      const isDue = typeof before?.outcome === "object" &&
        systemClock.monotonicMs() - before.atMs >= PAUSE_MS;
      const holds = before?.stamp === stampOf(index) && !isDue;
      told.set(link.interface, holds ? before : await tell(link, index));
    }
    this.#told = told;
    if (links.length > 0) this.#looks.onBeat(LOOK_MS);
  }
}

async function tell(link: Link, index: string): Promise<Told> {
  // Taken first, so that a start of resolved from now on is noticed.
  const start = identifyStart();
  const outcome = await configure(link, index).catch((error) => ({ refusal: messageOf(error) }));
  const stamp = stampOf(index, start);
  // The stamp does not show a loss that came just before it.
  const isLost = (outcome === "all-names" || outcome === "long-names") &&
    await resolvectl("dns", index).then((said) => !said.includes(link.nameServer), () => true);
  return { stamp: isLost ? "" : stamp, atMs: systemClock.monotonicMs(), outcome };
}

async function configure(
  { networkName, nameServer }: Link,
  index: string,
): Promise<Told["outcome"]> {
  if (!await isRunning()) return "absent";
  // First, because a link with a server and no domain gets every question of the host.
  await resolvectl("default-route", index, "no");
  for (const off of ["llmnr", "mdns", "dnssec", "dnsovertls"]) await resolvectl(off, index, "no");
  // The agent passes on the public names in the network's domain, and does so without either.
  const isStrict = /: yes$/m.test(await resolvectl("dnssec") + await resolvectl("dnsovertls"));
  // With `~`, a domain routes questions and is not searched.
  await resolvectl("domain", index, `~${WORKLOAD_DOMAIN}`, ...isStrict ? [] : [`~${networkName}`]);
  await resolvectl("dns", index, nameServer);
  return isStrict ? "long-names" : "all-names";
}

/** `resolvectl` and the socket would start a resolved that was stopped. And one in a different namespace has other links at our indexes. */
async function isRunning(): Promise<boolean> {
  if (identify(UNITS) !== NONE && identify(INVOCATION) === NONE) return false;
  try {
    (await Deno.connect({ transport: "unix", path: SOCKET })).close();
    using own = openCurrentNamespace();
    using first = openNamespaceOfPid(1);
    return sameNamespace(own.identity, first.identity);
  } catch {
    return false;
  }
}

async function resolvectl(...args: readonly string[]): Promise<string> {
  const { success, stdout, stderr } = await new Deno.Command("resolvectl", {
    args: [...args],
    stdin: "null",
    // This program may have been started with an empty PATH.
    env: { PATH: "/usr/bin:/bin:/usr/sbin:/sbin", SYSTEMD_COLORS: "0" },
    signal: AbortSignal.timeout(COMMAND_MS),
  }).output();
  const decoder = new TextDecoder();
  if (success) return decoder.decode(stdout);
  const said = decoder.decode(stderr).trim().split("\n").at(-1) || "no answer";
  throw new Error(`\`resolvectl ${args.join(" ")}\` failed: ${said}`);
}

/** Null while there is no such link. */
function readIndex(link: string): string | null {
  try {
    return readIfThere(`/sys/class/net/${link}/ifindex`)?.trim() ?? null;
  } catch {
    // It is being deleted.
    return null;
  }
}

/**
 * resolved replaces a link's file whenever its settings change. If networkd manages the link, it keeps the settings instead, and
 * forgets them when it restarts. The content of both files is private, so it is not read.
 */
function stampOf(index: string, start = identifyStart()): string {
  const files = [`${RESOLVED_DIRECTORY}/netif`, NETWORKD_LINKS].map((one) => `${one}/${index}`);
  return [index, start, ...files.map(identify)].join(" ");
}

function identifyStart(): string {
  return `${identify(SOCKET)} ${identify(INVOCATION)}`;
}

const NONE = "none";

function identify(path: string): string {
  try {
    const { ino, mtime } = Deno.lstatSync(path);
    return `${ino}@${mtime?.getTime()}`;
  } catch {
    return NONE;
  }
}
