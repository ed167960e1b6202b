/**
 * Sets up hosts like those in use, with everything that a fresh namespace lacks: the devices of tunnel
 * modules, Docker's and ufw's rules, a traffic shaper's qdisc, a routing daemon's nexthop objects, forwarding
 * and reverse path filters.
 *
 * @module
 */

/** `bare`: only an address. `real`: everything that this module sets up. */
export type HostKind = "bare" | "real";

/** The kind that `AGENT_LAB_HOSTS` names; `bare` where it is not set. */
export function hostKindAsked(): HostKind {
  const kind = Deno.env.get("AGENT_LAB_HOSTS") ?? "bare";
  if (kind === "bare" || kind === "real") return kind;
  throw new TypeError(`Cannot make hosts: AGENT_LAB_HOSTS=${kind} is neither bare nor real`);
}

/**
 * Runs once, before the first host is made. Modules are loaded only in the guest, because on the machine they
 * would stay. The last line makes a new namespace inherit its settings from its host's, as on a host that is
 * not a namespace itself.
 */
export const realLabScript = `
[ "$AGENT_LAB" != guest ] || modprobe -a ipip ip_gre sit ip6_tunnel br_netfilter
for device in tunl0 gre0 sit0; do
  ip link show $device || { echo "real hosts need the modules ipip, ip_gre and sit: use the guest"; exit 1; }
done
[ ! -e /proc/sys/net/bridge ] || echo 0 >/proc/sys/net/bridge/bridge-nf-call-iptables
nsenter --net=/proc/1/ns/net sh -c 'echo 3 >/proc/sys/net/core/devconf_inherit_init_net'`;

/** Sets up a host whose underlay device `eth0` is up. `number`: hosts with odd and even numbers differ. */
export function realHostScript(number: number): string {
  const reversePathFilter = number % 2 === 1 ? STRICT : LOOSE;
  return `
for name in all default eth0; do
  echo ${reversePathFilter} >/proc/sys/net/ipv4/conf/$name/rp_filter
done
echo 1 >/proc/sys/net/ipv4/ip_forward
# As a routing daemon does it: the kernel then names the peers' nexthop object, and no device.
echo 0 >/proc/sys/net/ipv4/nexthop_compat_mode
subnet=$(ip route show dev eth0 proto kernel | cut -d " " -f 1)
ip nexthop add id 1 dev eth0
ip route delete $subnet dev eth0
ip route add $subnet nhid 1
tc qdisc add dev eth0 handle ffff: ingress
ip -batch - <<BATCH
link add docker0 type bridge
address add 172.17.0.1/16 dev docker0
link set docker0 up
BATCH
iptables-nft-restore <<RULES
${firewall}
RULES`;
}

/** Values of `rp_filter` (RFC 3704). */
const STRICT = 1;
const LOOSE = 2;

/** The rules that `ufw` (defaults, and the ports that docs/start/firewall.md names) and Docker install. */
const firewall = `*filter
:INPUT DROP
:FORWARD DROP
:OUTPUT ACCEPT
:ufw-before-input -
:ufw-user-input -
:DOCKER -
:DOCKER-ISOLATION-STAGE-1 -
:DOCKER-ISOLATION-STAGE-2 -
:DOCKER-USER -
-A INPUT -j ufw-before-input
-A INPUT -j ufw-user-input
-A INPUT -j REJECT --reject-with icmp-port-unreachable
-A ufw-before-input -i lo -j ACCEPT
-A ufw-before-input -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
-A ufw-before-input -m conntrack --ctstate INVALID -j DROP
-A ufw-before-input -p icmp --icmp-type echo-request -j ACCEPT
-A ufw-user-input -p tcp --dport 7443 -j ACCEPT
-A ufw-user-input -p udp --dport 19999 -j ACCEPT
-A ufw-user-input -p esp -j ACCEPT
-A ufw-user-input -p udp --dport 20000:28191 -j ACCEPT
-A FORWARD -j DOCKER-USER
-A FORWARD -j DOCKER-ISOLATION-STAGE-1
-A FORWARD -o docker0 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
-A FORWARD -o docker0 -j DOCKER
-A FORWARD -i docker0 ! -o docker0 -j ACCEPT
-A FORWARD -i docker0 -o docker0 -j ACCEPT
-A DOCKER-ISOLATION-STAGE-1 -i docker0 ! -o docker0 -j DOCKER-ISOLATION-STAGE-2
-A DOCKER-ISOLATION-STAGE-1 -j RETURN
-A DOCKER-ISOLATION-STAGE-2 -o docker0 -j DROP
-A DOCKER-ISOLATION-STAGE-2 -j RETURN
-A DOCKER-USER -j RETURN
COMMIT
*nat
:PREROUTING ACCEPT
:OUTPUT ACCEPT
:POSTROUTING ACCEPT
:DOCKER -
-A PREROUTING -m addrtype --dst-type LOCAL -j DOCKER
-A OUTPUT ! -d 127.0.0.0/8 -m addrtype --dst-type LOCAL -j DOCKER
-A POSTROUTING -s 172.17.0.0/16 ! -o docker0 -j MASQUERADE
-A DOCKER -i docker0 -j RETURN
COMMIT`;
