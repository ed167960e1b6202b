/**
 * Cloud providers, imitated with namespaces. Servers share no link: each has its own port on its provider's router, which
 * drops forged source addresses. The lab has no uplink, and its public addresses are from the documentation ranges.
 */
import { ClusterHost } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { type TestHost, TestLab } from "../lab/hosts.ts";

/** The name server on the lab's internet. */
export const NAME_SERVER = "192.0.2.2";

const ROUTER = `echo 1 >/proc/sys/net/ipv4/ip_forward
echo 1 >/proc/sys/net/ipv4/conf/default/rp_filter
nft 'table ip cloud {
  chain inbound { type nat hook prerouting priority dstnat; }
  chain outbound { type nat hook postrouting priority srcnat; }
  chain firewall { }
  chain forward { type filter hook forward priority 0; oifname "port-*" jump firewall; }
}'`;

const sh = (place: Pick<TestHost, "exec">, script: string): Promise<string> =>
  place.exec("sh", "-ec", script);

export interface ServerOptions {
  /** With its prefix length. */
  readonly address: string;
  readonly gateway: string;
  /** The public address that the router translates 1:1. */
  readonly nat?: string;
  readonly mtuBytes?: number;
  readonly nameServer?: string;
}

/** A provider's router, or that of a private network. */
export class Provider {
  readonly router: TestHost;
  readonly #internet: Internet;

  constructor(internet: Internet, router: TestHost) {
    this.#internet = internet;
    this.router = router;
  }

  /** Adds a server with one interface. */
  async server(name: string, { gateway, nat, ...options }: ServerOptions): Promise<ClusterHost> {
    const routes = [`${gateway} dev eth0 scope link`, `default via ${gateway}`];
    const host = await this.#internet.addServer(name, { ...options, routes });
    await this.#internet.sh(`ip link set ${host.lab.port} netns ${this.router.netns}`);
    await this.#connect(host.lab.port, host.address, gateway);
    if (nat !== undefined) {
      await sh(
        this.router,
        `nft add rule ip cloud inbound ip daddr ${nat} dnat to ${host.address}
        nft add rule ip cloud outbound ip saddr ${host.address} oifname eth0 snat to ${nat}
        nft add rule ip cloud outbound ip saddr ${host.address} ct status dnat snat to ${nat}`,
      );
    }
    return host;
  }

  /** Gives a server the interface eth1 on this network, with an MTU of 1450. */
  async attach(
    { lab: host }: ClusterHost,
    { address, gateway, range }: Record<"address" | "gateway" | "range", string>,
  ): Promise<void> {
    await this.#internet.sh(
      `ip link add name ${host.port} mtu 1450 netns ${this.router.netns} ` +
        `type veth peer name eth1 mtu 1450 netns ${host.netns}`,
    );
    await this.#connect(host.port, address, gateway);
    await sh(
      host,
      `ip address add ${address}/32 dev eth1; ip link set eth1 up
      ip route add ${gateway} dev eth1; ip route add ${range} via ${gateway}`,
    );
  }

  /** Replaces the stateful firewall in front of the servers. Each argument is an nftables match for allowed packets. */
  async allow(...matches: readonly string[]): Promise<void> {
    const rules = ["ct state established,related", ...matches].map((match) => `${match} accept;`);
    await this.router.exec(
      "nft",
      `flush chain ip cloud firewall; table ip cloud { chain firewall { ${
        rules.join(" ")
      } drop; }; }`,
    );
  }

  async #connect(port: string, address: string, gateway: string): Promise<void> {
    await sh(
      this.router,
      `ip address add ${gateway}/32 dev ${port}; ip link set ${port} up
      ip route add ${address} dev ${port}
      echo 1 >/proc/sys/net/ipv4/conf/${port}/proxy_arp
      echo 0 >/proc/sys/net/ipv4/neigh/${port}/proxy_delay`,
    );
  }
}

/** The network between the providers. It passes every protocol. */
export class Internet {
  readonly lab: TestLab;
  readonly servers: ClusterHost[] = [];
  #routers = 0;

  constructor(lab: TestLab) {
    this.lab = lab;
  }

  sh(script: string): Promise<string> {
    return sh(this.lab.underlay, script);
  }

  /** Adds a provider that owns a public prefix. Without one, it is a private network. */
  async provider(prefix?: string): Promise<Provider> {
    const address = `192.0.2.${10 + ++this.#routers}`;
    const router = await this.lab.addHost(`router${this.#routers}`, {
      address: `${address}/24`,
      routes: prefix === undefined ? [] : ["default via 192.0.2.1", `unreachable ${prefix}`],
      nameServer: NAME_SERVER,
    });
    await sh(router, ROUTER);
    if (prefix !== undefined) await this.sh(`ip route add ${prefix} via ${address}`);
    return new Provider(this, router);
  }

  /** Adds an IPv6-only server with a link-local gateway. `prefix` is its own /64, and ends with `::`. */
  async addServer6(name: string, prefix: string): Promise<ClusterHost> {
    const host = await this.addServer(name, {
      address: `${prefix}2/64 nodad`,
      routes: ["default via fe80::1 dev eth0"],
      nameServer: `${prefix}1`,
    });
    const { port } = host.lab;
    await this.sh(`ip link set ${port} nomaster
      ip address add fe80::1/64 dev ${port} nodad
      ip address add ${prefix}1/64 dev ${port} nodad
      echo 1 >/proc/sys/net/ipv6/conf/all/forwarding`);
    await waitFor(`${name} to reach its gateway`, () => host.sh(`ping -c 1 -W 1 ${prefix}1`));
    return host;
  }

  /** Adds a server whose port is on the internet's bridge. */
  async addServer(name: string, options: TestHost["options"]): Promise<ClusterHost> {
    const host = new ClusterHost(
      await this.lab.addHost(name, { nameServer: NAME_SERVER, ...options }),
    );
    this.servers.push(host);
    return host;
  }
}

/** The command line of a name server that knows only example.com. */
export function nameServerCommand(address: string): string[] {
  return [
    ...["dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts"],
    ...["--local=/#/", "--host-record=example.com,192.0.2.1"],
    ...["--bind-interfaces", `--listen-address=${address}`],
  ];
}

/** Runs a test on an internet without providers. */
export async function withInternet(test: (internet: Internet) => Promise<void>): Promise<void> {
  const internet = new Internet(await TestLab.start({ hostKind: "bare" }));
  const { lab, servers } = internet;
  let nameServer;
  try {
    await internet.sh(`ip address add 192.0.2.1/24 dev underlay
      ip address add ${NAME_SERVER}/32 dev underlay
      ip route add blackhole default
      echo 1 >/proc/sys/net/ipv4/ip_forward
      for name in all underlay; do echo 0 >/proc/sys/net/ipv4/conf/$name/send_redirects; done`);
    nameServer = lab.underlay.spawn(nameServerCommand(NAME_SERVER), { output: "null" });
    await test(internet);
  } catch (error) {
    for (const host of servers) console.error(`--- log of ${host.name}\n${host.log(30)}`);
    throw error;
  } finally {
    await lab.close();
    await Promise.all([nameServer?.status, ...servers.map((host) => host.ended())]);
  }
}
