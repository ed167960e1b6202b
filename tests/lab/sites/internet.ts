/**
 * The one router between the sites of a lab, and its name server. It is the namespace of the lab's bridges.
 *
 * @module
 */
import { waitFor } from "../cluster/wait.ts";
import { nameServerScript, type Namespaces, type TestLab, type TestProcess } from "../hosts.ts";

/** The next hop of each site's router. */
export const GATEWAY = "192.0.2.1";
/** Its MAC address. */
export const GATEWAY_MAC = "02:00:00:00:00:01";
/** The name server of all hosts. */
export const NAME_SERVER = "192.0.2.2";

/** The next hop of each router with IPv6, and the name server of the hosts behind it. */
export const GATEWAY6 = "2001:db8::1";

/** The public addresses of a site, as a prefix. */
type Place = { readonly prefix: string };

/** Takes a fault away again. */
export type Mend = () => Promise<void>;

/** What a narrow link does with a packet that is too large. */
export interface NarrowLink {
  readonly mtuBytes: number;
  /** Whether the sender of a packet with DF is told; by default it is. */
  readonly icmp?: boolean;
  /** Whether a UDP packet without DF passes as fragments; by default it does. */
  readonly fragments?: boolean;
}

const NAMES_FILE = "/run/names";

const setUp = `
ip link set underlay address ${GATEWAY_MAC}
ip address add ${GATEWAY}/24 dev underlay
ip address add ${NAME_SERVER}/32 dev underlay
echo 1 >/proc/sys/net/ipv4/ip_forward
for name in all underlay; do echo 0 >/proc/sys/net/ipv4/conf/$name/send_redirects; done
[ ! -e /proc/sys/net/bridge ] || echo 0 >/proc/sys/net/bridge/bridge-nf-call-iptables
nft 'table ip internet {
  chain forward { type filter hook forward priority 0; meta l4proto != { tcp, udp, icmp } drop; }
}'
touch ${NAMES_FILE}
${nameServerScript(NAME_SERVER)}`;

const setUpIpv6 = `
ip address add ${GATEWAY6}/64 dev underlay nodad
echo 1 >/proc/sys/net/ipv6/conf/all/forwarding
nft 'table ip6 internet {
  chain forward { type filter hook forward priority 0; meta l4proto != { tcp, udp, ipv6-icmp } drop; }
  chain output { type filter hook output priority 0; icmpv6 type nd-redirect drop; }
}'`;

/** Passes only TCP, UDP and ICMP. Each packet between two sites enters it by the bridge `underlay`. */
export class Internet {
  /** Its namespaces. */
  readonly place: Namespaces;
  readonly #nameServer: TestProcess;
  readonly #names = new Map<string, readonly string[]>();
  #faults = 0;

  private constructor(place: Namespaces, nameServer: TestProcess) {
    this.place = place;
    this.#nameServer = nameServer;
  }

  static async start({ underlay }: TestLab, { ipv6 = false } = {}): Promise<Internet> {
    await underlay.exec("sh", "-ec", setUp + (ipv6 ? setUpIpv6 : ""));
    const nameServer = underlay.spawn([
      ...["dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts"],
      ...["--local=/#/", `--addn-hosts=${NAMES_FILE}`],
      ...["--bind-interfaces", `--listen-address=${NAME_SERVER}`],
      ...(ipv6 ? [`--listen-address=${GATEWAY6}`] : []),
    ], { output: "null" });
    const internet = new Internet(underlay, nameServer);
    await waitFor("the name server", () => internet.sh(`ss -Hlun src ${NAME_SERVER} | grep :53`));
    return internet;
  }

  /** Resolves when its processes have ended, after the end of the lab. */
  async ended(): Promise<void> {
    await this.#nameServer.status;
  }

  /** Runs a shell command that must succeed; returns its output. */
  sh(script: string): Promise<string> {
    return this.place.exec("sh", "-ec", script);
  }

  /** Gives a name an IPv4 address and any of IPv6, or with null takes them away. Other names do not exist. */
  async setName(name: string, address: string | null, ...ipv6: readonly string[]): Promise<void> {
    if (address === null) this.#names.delete(name);
    else this.#names.set(name, [address, ...ipv6]);
    const lines = [...this.#names].flatMap(([name, all]) => all.map((one) => `${one} ${name}\n`));
    await Deno.writeTextFile(this.place.path(NAMES_FILE), lines.join(""));
    await waitFor(`${name} to be ${address}`, async () => {
      await this.#nameServer.kill("SIGHUP");
      const { stdout } = await this.place.output(["getent", "ahostsv4", name]);
      return stdout.split(" ")[0] === (address ?? "");
    });
  }

  /** Lets ESP pass between two sites, so that their hosts can be one site of a cluster. */
  async passEsp(one: Place, other: Place): Promise<void> {
    const both = `{ ${one.prefix}, ${other.prefix} }`;
    await this.sh(`nft 'insert rule ip internet forward ip saddr ${both} ip daddr ${both} accept'`);
  }

  /** Drops all packets between two sites. Both still reach all others. */
  cut(one: Place, other: Place): Promise<Mend> {
    return this.drop(
      `ip saddr ${one.prefix} ip daddr ${other.prefix}`,
      `ip saddr ${other.prefix} ip daddr ${one.prefix}`,
    );
  }

  /** Drops the IPv6 packets between two sites. */
  cutIpv6(one: { readonly prefix6: string }, other: { readonly prefix6: string }): Promise<Mend> {
    const both = `{ ${one.prefix6}, ${other.prefix6} }`;
    return this.#addChain("forward", [`ip6 saddr ${both} ip6 daddr ${both}`], "ip6");
  }

  /** Drops all packets of a site, or those that also match an expression of nftables. */
  isolate({ prefix }: Place, match = ""): Promise<Mend> {
    return this.drop(`ip saddr ${prefix} ${match}`, `ip daddr ${prefix} ${match}`);
  }

  /** Drops the UDP packets between a site and all others. The name server still answers. */
  blockUdp(site: Place): Promise<Mend> {
    return this.isolate(site, "meta l4proto udp");
  }

  /** Drops the packets between sites that match one of these expressions of nftables. */
  drop(...matches: readonly string[]): Promise<Mend> {
    return this.#addChain("forward", matches);
  }

  /** Makes the link of a site narrow, in both directions. */
  async narrow(site: Place, link: NarrowLink): Promise<Mend> {
    const { mtuBytes, icmp = true, fragments = true } = link;
    const table = 1000 + ++this.#faults;
    const rules = (verb: string) =>
      ["from", "to"].map((end) =>
        `ip rule ${verb} ${end} ${site.prefix} iif underlay table ${table}`
      ).join("\n");
    await this.sh(`ip route show dev underlay | while read -r route; do
        ip route add $route dev underlay mtu lock ${mtuBytes} table ${table}
      done
      ${rules("add")}`);
    const mends: Mend[] = [async () => void await this.sh(rules("delete"))];
    if (!icmp) mends.push(await this.#addChain("output", ["icmp type destination-unreachable"]));
    if (!fragments) mends.push(await this.isolate(site, `udp length > ${mtuBytes - 20}`));
    return async () => {
      for (const mend of mends) await mend();
    };
  }

  async #addChain(
    hook: "forward" | "output",
    matches: readonly string[],
    family: "ip" | "ip6" = "ip",
  ): Promise<Mend> {
    const table = `${family} fault${++this.#faults}`;
    const rules = matches.map((match) => `${match} drop;`).join(" ");
    const chain = `chain faults { type filter hook ${hook} priority 0; ${rules} }`;
    await this.place.exec("nft", `table ${table} { ${chain}; }`);
    return async () => void await this.place.exec("nft", `delete table ${table}`);
  }
}
