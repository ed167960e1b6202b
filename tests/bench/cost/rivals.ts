/**
 * What a user would pick in place of the agent. Each host routes for one workload, and has conntrack and a NAT rule, as
 * any host of containers does. Nothing else filters.
 *
 * @module
 */
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import type { End } from "./wiring.ts";

/** The usual MTU of WireGuard on a link of 1500 bytes. */
const TUNNEL_MTU_BYTES = 1420;

const subnetsOf = (side: number): readonly string[] => [`10.65.${side}.0/24`, `fd65:${side}::/64`];

/** Two hosts without an agent. Each function replaces the path between their workloads. */
export class Rivals {
  readonly #hosts: readonly ClusterHost[];

  private constructor(hosts: readonly ClusterHost[]) {
    this.#hosts = hosts;
  }

  static async open(hosts: readonly ClusterHost[]): Promise<Rivals> {
    const rivals = new Rivals(hosts);
    await rivals.#onBoth((own) =>
      `ip netns add work
      ip link add port0 up type veth peer name eth0 netns work
      ip address add 10.65.${own}.1/24 dev port0; ip address add fd65:${own}::1/64 dev port0 nodad
      ip -n work address add 10.65.${own}.2/24 dev eth0; ip -n work address add fd65:${own}::2/64 dev eth0 nodad
      ip -n work link set eth0 up
      ip -n work route add default via 10.65.${own}.1; ip -n work route add default via fd65:${own}::1
      sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
      nft 'table inet nat { chain out { type nat hook postrouting priority 100; iifname "other0" masquerade; }; }'`
    );
    return rivals;
  }

  get ends(): readonly End[] {
    return this.#hosts.map((host, side) => (
      { host, name: "work", ip: `10.65.${side}.2`, ip6: `fd65:${side}::2` }
    ));
  }

  /** No tunnel and no cipher. */
  async bare(): Promise<void> {
    await this.#onBoth((own, other) =>
      `sysctl -qw net.ipv6.conf.eth0.disable_ipv6=0; ip address add fd65:f::1${own}/64 dev eth0 nodad
      ip route replace 10.65.${other}.0/24 via ${this.#hosts[other].address}
      ip route replace fd65:${other}::/64 via fd65:f::1${other}`
    );
  }

  async wireGuard(): Promise<void> {
    const keys: string[] = [];
    for (const host of this.#hosts) {
      keys.push((await host.sh("umask 77; /opt/wg genkey | tee /run/key | /opt/wg pubkey")).trim());
    }
    await this.#onBoth((_, other) =>
      `ip link add wg0 mtu ${TUNNEL_MTU_BYTES} up type wireguard
      /opt/wg set wg0 listen-port 51820 private-key /run/key peer ${keys[other]} \\
        endpoint ${this.#hosts[other].address}:51820 allowed-ips ${subnetsOf(other)}`
    );
    await this.#routeInto("wg0");
  }

  /** Runs it while `action` does, which gets its version. */
  async withNebula(action: (version: string) => Promise<void>): Promise<void> {
    const running = [];
    const [first] = this.#hosts;
    const shared = Deno.makeTempDirSync();
    await first.sh(`cd ${shared} && /opt/nebula-cert ca -name bench`);
    for (const [own, host] of this.#hosts.entries()) {
      await host.sh(
        `cd ${shared} && /opt/nebula-cert sign -name ${own} -networks 10.66.0.1${own}/24,fd66::1${own}/64 ` +
          `-unsafe-networks ${subnetsOf(own)}`,
      );
      // JSON is YAML.
      Deno.writeTextFileSync(`${shared}/${own}.yml`, JSON.stringify(this.#settings(shared, own)));
      running.push(
        host.start(["/opt/nebula", "-config", `${shared}/${own}.yml`], { output: "null" }),
      );
      await waitFor(`Nebula on ${host.name}`, () => host.sh("ip route | grep nebula0"));
    }
    await this.#routeInto("nebula0");
    await action((await first.sh("/opt/nebula -version")).replace(/^.* /, "").trim());
    for (const process of running) await process.kill();
  }

  #settings(shared: string, own: number): object {
    const other = 1 - own;
    const all = [{ port: "any", proto: "any", host: "any", local_cidr: "any" }];
    const routes = subnetsOf(other).map((route) => (
      { route, via: `10.66.0.1${other}`, install: false }
    ));
    return {
      pki: { ca: `${shared}/ca.crt`, cert: `${shared}/${own}.crt`, key: `${shared}/${own}.key` },
      static_host_map: { [`10.66.0.1${other}`]: [`${this.#hosts[other].address}:4242`] },
      listen: { host: this.#hosts[own].address, port: 4242, read_buffer: 4e6, write_buffer: 4e6 },
      tun: { dev: "nebula0", mtu: TUNNEL_MTU_BYTES, unsafe_routes: routes },
      firewall: { outbound: all, inbound: all },
    };
  }

  #routeInto(device: string): Promise<void> {
    return this.#onBoth((_, other) =>
      `ip link set port0 mtu ${TUNNEL_MTU_BYTES}; ip -n work link set eth0 mtu ${TUNNEL_MTU_BYTES}
      for subnet in ${subnetsOf(other).join(" ")}; do ip route replace $subnet dev ${device}; done`
    );
  }

  async #onBoth(script: (own: number, other: number) => string): Promise<void> {
    for (const [own, host] of this.#hosts.entries()) {
      await host.sh(`set -e\n${script(own, 1 - own)}`);
    }
  }
}
