/**
 * A site of a lab: a local network with hosts, behind a router with nftables.
 *
 * Site number N owns the public addresses 192.0.2.(16 × N)/28, and with IPv6 2001:db8:N::/64.
 *
 * @module
 */
import assert from "node:assert/strict";
import { ClusterHost } from "../cluster/cluster.ts";
import type { TestHost, TestLab } from "../hosts.ts";
import { GATEWAY, GATEWAY6, type Internet, NAME_SERVER } from "./internet.ts";

/**
 * What a site's router does. The last three let in only answers.
 *
 * - `public`: it only routes. The hosts have public addresses.
 * - `one-to-one`: each host has a public address that is on no interface, as in a cloud.
 * - `masquerade`: one address for all. A source port is kept if it is free, as on a home router.
 * - `random`: one address for all, and a new port for each destination, as with some carriers.
 * - `double`: a masquerading router behind a second one.
 */
export type NatKind = "public" | "one-to-one" | "masquerade" | "random" | "double";

/** Properties of a site. */
export interface SiteOptions {
  readonly nat: NatKind;
  /** Number of hosts, by default one. They are called NAME1, NAME2 and so on. */
  readonly hosts?: number;
  /** First three bytes of its private addresses. By default all sites have the same, `192.168.1`. */
  readonly lan?: string;
  /** Whether its hosts have IPv6 beside IPv4, or in its place. IPv6 is not translated. A router that lets in only answers does so there, too. */
  readonly ipv6?: "also" | "only";
}

/** Maximum number of sites in a lab. */
const MAX_SITES = 14;
/** Maximum number of hosts in a site. Each has two public addresses to change between. */
const MAX_HOSTS = 6;
/** Number of addresses in a /28 that a router may have. */
const USABLE = 14;
/** The network between two NATs in a row (RFC 6598). */
const BETWEEN = "100.64.0";

/** One site. Its router has the devices `eth0`, to the internet, and `lan`. */
export class Site {
  readonly name: string;
  readonly nat: NatKind;
  /** All public addresses that it may ever have. */
  readonly prefix: string;
  /** Its IPv6 addresses, if it has any. */
  readonly prefix6: string;
  readonly ipv6: SiteOptions["ipv6"];
  readonly hosts: ClusterHost[] = [];
  readonly #lab: TestLab;
  readonly #base: number;
  readonly #lan: string;
  /** The first one is on the internet. */
  readonly #routers: TestHost[] = [];
  /** The present address of each host on the local network. */
  readonly #addresses = new Map<ClusterHost, string>();
  #renumbered = 0;
  #leases = 0;

  private constructor(lab: TestLab, name: string, number: number, options: SiteOptions) {
    assert(number <= MAX_SITES, `a lab has at most ${MAX_SITES} sites`);
    assert.match(name, /^[a-z]{1,7}$/, "the name of a site fits into names of devices");
    this.name = name;
    this.nat = options.nat;
    this.#lab = lab;
    this.#base = 16 * number;
    this.#lan = options.lan ?? "192.168.1";
    this.prefix = `${this.#public(0)}/28`;
    this.ipv6 = options.ipv6;
    this.prefix6 = `2001:db8:${number}::/64`;
  }

  /** Makes the routers of the site with this number, from 1. It has no hosts yet. */
  static async start(
    { lab, internet }: { readonly lab: TestLab; readonly internet: Internet },
    name: string,
    number: number,
    options: SiteOptions,
  ): Promise<Site> {
    const site = new Site(lab, name, number, options);
    const inside = `${site.gateway}/${site.#prefixLength}`;
    const outer = { address: `${site.address}/32`, routes: [`default ${UPLINK}`] };
    if (site.nat === "double") {
      await site.#addRouter(`${name}-r`, outer, `mid-${name}`, `${BETWEEN}.1/24`);
      const routes = [`default via ${BETWEEN}.1`];
      const inner = { address: `${BETWEEN}.2/24`, routes, bridge: `mid-${name}` };
      await site.#addRouter(`${name}-r2`, inner, site.bridge, inside);
    } else await site.#addRouter(`${name}-r`, outer, site.bridge, inside);
    if (site.nat === "public") await internet.sh(`ip route add ${site.prefix} via ${site.address}`);
    if (site.nat === "one-to-one") await site.#onRouters(site.#uplinkScript());
    if (site.ipv6 !== undefined) await site.#routeIpv6(internet, `2001:db8::1:${number}`);
    return site;
  }

  /** The router on the internet. */
  get router(): TestHost {
    const [router] = this.#routers;
    assert(router !== undefined, "a site has a router");
    return router;
  }

  /** The bridge of its local network, in the lab's `underlay` namespaces. */
  get bridge(): string {
    return `lan-${this.name}`;
  }

  /** The router's present public address. */
  get address(): string {
    return this.#public(this.#sharesAddress ? 1 + this.#renumbered % USABLE : USABLE);
  }

  /** The router's address on the local network. */
  get gateway(): string {
    return this.nat === "public" ? this.address : `${this.#lan}.1`;
  }

  /** Whether this is one of its public addresses, now or at any time. */
  owns(address: string): boolean {
    if (address.startsWith(this.prefix6.replace("/64", ""))) return true;
    const [, last] = /^192\.0\.2\.(\d+)$/.exec(address) ?? [];
    return last !== undefined && (Number(last) & ~15) === this.#base;
  }

  /** One of its hosts, counted from 1 as their names are. */
  host(number = 1): ClusterHost {
    const host = this.hosts[number - 1];
    assert(host !== undefined, `${this.name} has a host ${number}`);
    return host;
  }

  /** The address that the internet sees of one of its hosts. */
  publicAddressOf(host: ClusterHost = this.host()): string {
    if (this.#sharesAddress) return this.address;
    if (this.nat === "public") return this.#addresses.get(host) ?? host.address;
    return this.#mapped(this.hosts.indexOf(host));
  }

  /** An IPv6 address of its local network. The router has 1, and the first host 2. */
  ipv6At(offset: number): string {
    return this.prefix6.replace("/64", offset.toString(16));
  }

  /** Adds a host that is not a member. The first of each site behind a NAT has 192.168.1.2. */
  async addHost(): Promise<ClusterHost> {
    const number = this.hosts.length + 1;
    assert(number <= MAX_HOSTS, `a site has at most ${MAX_HOSTS} hosts`);
    const address = this.nat === "public" ? this.#public(number) : `${this.#lan}.${number + 1}`;
    const four = {
      address: `${address}/${this.#prefixLength}`,
      routes: [`default via ${this.gateway}`],
    };
    const six = {
      address: `${this.ipv6At(number + 1)}/64 nodad`,
      routes: [`default via ${this.ipv6At(1)}`],
    };
    const host = new ClusterHost(
      await this.#lab.addHost(`${this.name}${number}`, {
        ...(this.ipv6 === "only" ? six : four),
        bridge: this.bridge,
        nameServer: this.ipv6 === "only" ? GATEWAY6 : NAME_SERVER,
      }),
    );
    if (this.ipv6 === "also") {
      await host.sh(batch(`address add ${six.address} dev eth0`, `route add ${six.routes}`));
    }
    this.hosts.push(host);
    return host;
  }

  /** The provider gives the router new public addresses. All its translations end. */
  async renumber(): Promise<void> {
    assert(this.nat !== "public", "a public site has no translated address: use renumberHost");
    this.#renumbered++;
    await this.router.exec("sh", "-ec", `${this.#uplinkScript()}\n${FORGET}`);
  }

  /** Gives a host a new address on the local network, as DHCP does. Returns it; `host.address` stays the first. */
  async renumberHost(host: ClusterHost = this.host()): Promise<string> {
    assert(this.nat !== "one-to-one", "a cloud does not change the private address of a host");
    const first = this.#public(this.hosts.indexOf(host) + 1);
    const second = this.#public(this.hosts.indexOf(host) + 1 + MAX_HOSTS);
    const address = this.nat !== "public"
      ? this.#lease()
      : this.publicAddressOf(host) === first
      ? second
      : first;
    await host.sh(batch(
      "address flush dev eth0",
      `address add ${address}/${this.#prefixLength} dev eth0`,
      `route replace default via ${this.gateway}`,
    ));
    this.#addresses.set(host, address);
    return address;
  }

  /**
   * Gives a host of a different site a second uplink, through this site, which needs a `lan` of its own. The host's
   * default route by it has the higher metric, so it is used while `eth0` is down. Returns the host's address there.
   */
  async addUplink(host: ClusterHost, device = "wwan0"): Promise<string> {
    assert(this.#sharesAddress, "a second uplink is behind a NAT with one address");
    const address = this.#lease();
    await this.#plug(host.lab, device, this.bridge, `${address}/24`);
    await host.sh(`ip route add default via ${this.gateway} dev ${device} metric 700`);
    return address;
  }

  /** A host is carried here, perhaps with a new MAC address, and DHCP gives it an address. Returns that. */
  async takeIn(host: ClusterHost, { mac }: { readonly mac?: string } = {}): Promise<string> {
    assert(this.#sharesAddress, "a guest is behind a NAT with one address");
    const newMac = mac === undefined ? [] : [`link set eth0 address ${mac}`];
    await host.sh(batch("link set eth0 down", "address flush dev eth0", ...newMac));
    await this.#lab.underlay.exec("ip", "link", "set", host.lab.port, "master", this.bridge);
    const address = this.#lease();
    this.#addresses.set(host, address);
    await this.setCable(host, "in");
    return address;
  }

  /** Takes the cable of one of its hosts out or puts it in, with what a network manager then does. */
  async setCable(host: ClusterHost, state: "in" | "out"): Promise<void> {
    const address = this.#addresses.get(host) ?? host.address;
    await host.sh(
      state === "out" ? batch("link set eth0 down", "address flush dev eth0") : batch(
        `address add ${address}/${this.#prefixLength} dev eth0`,
        "link set eth0 up",
        `route add default via ${this.gateway} dev eth0`,
      ),
    );
  }

  /** Opens a port of the router, and leads it to a host. */
  async forwardPort(
    host: ClusterHost,
    protocol: "tcp" | "udp",
    port: number,
    publicPort = port,
  ): Promise<void> {
    assert(this.nat === "masquerade" || this.nat === "random", "one router with one address");
    const to = `${this.#addresses.get(host) ?? host.address}:${port}`;
    const rule = `iif eth0 ${protocol} dport ${publicPort} dnat to ${to}`;
    await this.router.exec("nft", `add rule ip router inward ${rule}`);
  }

  /** Its routers forget all translations, as after a restart. */
  forget(): Promise<void> {
    return this.#onRouters(FORGET);
  }

  /** Sets after how long its routers forget an idle UDP flow. It applies from a flow's next packet. */
  setUdpTimeout(seconds: number): Promise<void> {
    return this.#onRouters(`for name in timeout timeout_stream; do
      echo ${seconds} >/proc/sys/net/netfilter/nf_conntrack_udp_$name; done`);
  }

  /** Delays each packet that enters the site, and may lose some. So a round trip between two sites takes the sum of their delays. Needs netem. */
  async setDelay(ms: number, { lossPercent = 0 } = {}): Promise<void> {
    const netem = `netem delay ${ms}ms loss ${lossPercent}% limit 10000`;
    const qdisc = `dev ${this.router.port} root ${netem}`;
    await this.#lab.underlay.exec("sh", "-c", `tc qdisc replace ${qdisc}`);
  }

  get #sharesAddress(): boolean {
    return this.nat !== "public" && this.nat !== "one-to-one";
  }

  get #prefixLength(): number {
    return this.nat === "public" ? 28 : 24;
  }

  #public(offset: number): string {
    return `192.0.2.${this.#base + offset}`;
  }

  /** The public address of the host at this index, behind a 1:1 NAT. */
  #mapped(index: number): string {
    return this.#public(1 + index + MAX_HOSTS * (this.#renumbered % 2));
  }

  #lease(): string {
    return `${this.#lan}.${100 + this.#leases++ % 100}`;
  }

  async #addRouter(
    name: string,
    options: Parameters<TestLab["addHost"]>[1],
    bridge: string,
    inside: string,
  ): Promise<void> {
    const router = await this.#lab.addHost(name, options);
    this.#routers.push(router);
    const add = `link add ${bridge} up type bridge forward_delay 0 mcast_snooping 0`;
    await this.#plug(router, "lan", bridge, inside, add);
    const rules = this.#sharesAddress ? `nft '${sharingRules(this.nat)}'` : "";
    await router.exec("sh", "-ec", `echo 1 >/proc/sys/net/ipv4/ip_forward\n${rules}`);
  }

  async #routeIpv6(internet: Internet, outside: string): Promise<void> {
    assert(this.nat !== "double", "IPv6 passes one router");
    const firewall = `nft 'table ip6 router {
      chain forward { type filter hook forward priority 0; iif eth0 ct state new drop; }
    }'`;
    await this.#onRouters([
      "echo 1 >/proc/sys/net/ipv6/conf/all/forwarding",
      batch(
        `address add ${outside}/64 dev eth0 nodad`,
        `address add ${this.ipv6At(1)}/64 dev lan nodad`,
        `route add default via ${GATEWAY6}`,
      ),
      this.#sharesAddress ? firewall : "",
    ].join("\n"));
    await internet.sh(`ip route add ${this.prefix6} via ${outside}`);
  }

  /** Lays a second cable from a host or router to a bridge. */
  async #plug(
    host: TestHost,
    device: string,
    bridge: string,
    address: string,
    ...before: readonly string[]
  ): Promise<void> {
    const peer = `peer name ${device} netns ${host.netns}`;
    const add = `link add ${device.slice(0, 3)}-${host.name} master ${bridge} up type veth ${peer}`;
    await this.#lab.underlay.exec("sh", "-ec", batch(...before, add));
    await host.exec(
      "sh",
      "-ec",
      batch(`address add ${address} dev ${device}`, `link set ${device} up`),
    );
  }

  /** Gives the router its present public addresses. */
  #uplinkScript(): string {
    const mapped = Array.from(
      { length: this.nat === "one-to-one" ? MAX_HOSTS : 0 },
      (_, index) => ({ inner: `${this.#lan}.${index + 2}`, outer: this.#mapped(index) }),
    );
    const addresses = batch(
      // A router asks for its IPv6 neighbours from its link-local address.
      "address flush dev eth0 scope global",
      ...[this.address, ...mapped.map(({ outer }) => outer)].map((address) =>
        `address add ${address}/32 dev eth0`
      ),
      `route replace default ${UPLINK}`,
    );
    return mapped.length === 0 ? addresses : `${addresses}\nnft '${oneToOneRules(mapped)}'`;
  }

  async #onRouters(script: string): Promise<void> {
    for (const router of this.#routers) await router.exec("sh", "-ec", script);
  }
}

const UPLINK = `via ${GATEWAY} dev eth0 onlink`;
const FORGET = "conntrack --flush";

function batch(...commands: readonly string[]): string {
  return `ip -batch - <<BATCH\n${commands.join("\n")}\nBATCH`;
}

/** A datagram that nobody asked for is dropped before it has an entry. With one, it would take the port. */
function sharingRules(nat: NatKind): string {
  const masquerade = nat === "random" ? "masquerade fully-random" : "masquerade";
  return `table ip router {
    chain inward { type nat hook prerouting priority dstnat; }
    chain outward { type nat hook postrouting priority srcnat; oif eth0 ${masquerade}; }
    chain input { type filter hook input priority 0; iif eth0 drop; }
    chain forward {
      type filter hook forward priority 0; iif eth0 ct state new ct status & dnat == 0 drop;
    }
  }`;
}

function oneToOneRules(mapped: readonly { inner: string; outer: string }[]): string {
  const inward = mapped.map(({ inner, outer }) => `ip daddr ${outer} dnat to ${inner};`);
  const outward = mapped.map(({ inner, outer }) => `oif eth0 ip saddr ${inner} snat to ${outer};`);
  return `flush ruleset
  table ip router {
    chain inward { type nat hook prerouting priority dstnat; ${inward.join(" ")} }
    chain outward { type nat hook postrouting priority srcnat; ${outward.join(" ")} }
  }`;
}
