#!/usr/bin/env bash
# Records again what iproute2 and the kernel say to each other, as the *.txt files in recordings/.
# Needs: root, strace, iproute2, nftables, conntrack, deno. Works in throw-away network namespaces; interfaces get
# chosen indexes and addresses, so that most of the bytes are the same every time (counters and times are not).
# Usage: tests/golden/netlink/record.sh
set -eu
here=$(cd "$(dirname "$0")" && pwd)
one=golden-one two=golden-two three=golden-three
work=$(mktemp -d)
monitor=
cleanup() {
  [ -z "$monitor" ] || kill $(pgrep -P "$monitor") 2>/dev/null || true
  ip netns del $one 2>/dev/null || true
  ip netns del $two 2>/dev/null || true
  ip netns del $three 2>/dev/null || true
  rm -rf "$work"
}
trap cleanup EXIT

# quiet COMMAND…: in namespace one, not recorded.
quiet() { ip netns exec $one "$@" >/dev/null 2>&1 || true; }

# record FILE TYPE COMMAND…: the last exchange that begins with a message of this type.
record() {
  local file=$1 type=$2
  shift 2
  ip netns exec $one strace -qq -e trace=sendmsg,sendto,recvmsg -s 0 -e write=all -e read=all \
    -o "$work/trace" "$@" >"$work/output" 2>&1 || true
  deno run --quiet "$here/transcript.ts" "$type" "$@" <"$work/trace" >>"$here/recordings/$file.txt" || { cat "$work/output"; exit 1; }
}

begin() {
  for file in "$@"; do
    # shellcheck disable=SC2154 # each part sets it
    echo "# $version, Linux $(uname -r), $(uname -m); recorded by record.sh" >"$here/recordings/$file.txt"
    echo >>"$here/recordings/$file.txt"
  done
}

# Numbers of <linux/rtnetlink.h>.
NEWLINK=16 DELLINK=17 GETLINK=18 SETLINK=19 NEWADDR=20 DELADDR=21 GETADDR=22 NEWROUTE=24 DELROUTE=25
GETROUTE=26 NEWNEIGH=28 DELNEIGH=29 GETNEIGH=30 NEWFIBRULE=32 DELFIBRULE=33 GETFIBRULE=34 NEWNSID=88 GETNSID=90
NEWQDISC=36 NEWTFILTER=44 DELTFILTER=45 GETTFILTER=46
# Numbers of <linux/netfilter/nfnetlink.h> and <linux/netfilter/nf_tables.h>.
BATCH_BEGIN=16 GETTABLE=2561 GETCHAIN=2564 GETRULE=2567 GETSET=2570 GETSETELEM=2573
# Numbers of <linux/netfilter/nfnetlink_conntrack.h>.
CT_GET=257 CT_DELETE=258

cleanup
mkdir -p "$work"
ip netns add $one
ip netns add $two
ip netns add $three
quiet sysctl -qw net.ipv6.conf.default.disable_ipv6=1
version=$(ip -V | sed 's/.*, \(iproute2[^,]*\).*/\1/') begin links addresses routes mark_rules frame_filters neighbours fdb_ports multicast namespaces notifications
version=$(nft --version | cut -d' ' -f1,2) begin nftables nft_notifications
version=$(conntrack --version | cut -d' ' -f1,2) begin flows

# --- links
record links $NEWLINK ip link add bridge0 index 10 mtu 1450 address 02:00:00:00:00:10 up type bridge vlan_default_pvid 0
record links $NEWLINK ip link add bridge1 index 11 type bridge
record links $NEWLINK ip link add bridge2 index 12 type bridge ageing_time 6000 vlan_filtering 1 vlan_default_pvid 0 mcast_snooping 0
record links $NEWLINK ip link add bridge3 index 13 type bridge forward_delay 0 ageing_time 6000
record links $NEWLINK ip link add vxlan0 index 20 mtu 1400 address 02:00:00:00:00:20 master bridge0 group 7 type vxlan srcport 20001 20002 ageing 30 proxy noudpcsum id 4096 local 192.0.2.1 nolearning dstport 20001
record links $NEWLINK ip link add vxlan1 index 21 type vxlan udp6zerocsumtx udp6zerocsumrx id 4097 remote 2001:db8::2 local 2001:db8::1 dev bridge0 ttl 9 dstport 4789
record links $NEWLINK ip link add vxlan2 index 22 type vxlan udpcsum id 4098 remote 192.0.2.2 local 192.0.2.1 learning dstport 4789
record links $NEWLINK ip link add eth0 index 30 mtu 1400 netns $two address 02:00:00:00:00:30 up type veth peer name port0 index 31 mtu 1400 address 02:00:00:00:00:31
record links $NEWLINK ip link add port1 index 32 mtu 1400 address 02:00:00:00:00:32 type veth peer name port2 index 33 address 02:00:00:00:00:33
record links $NEWLINK ip link set dev vxlan0 up
record links $NEWLINK ip link set dev vxlan0 down
record links $NEWLINK ip link set dev vxlan0 mtu 1416 address 02:00:00:00:00:21
record links $NEWLINK ip link set dev vxlan0 nomaster
record links $NEWLINK ip link set dev port0 master bridge0 group 9 up
record links $NEWLINK ip link set dev port0 alias agent:net:1
record links $NEWLINK ip link set dev vxlan0 type vxlan local 192.0.2.7
record links $NEWLINK ip link set dev port2 netns $two
record links $NEWLINK ip link set dev port1 name port9
record links $SETLINK bridge link set dev port0 learning off flood off mcast_flood off bcast_flood off neigh_suppress on isolated on
record links $SETLINK bridge link set dev port0 learning off flood off
record links $GETLINK ip link show dev nowhere0
record links $GETLINK ip -d link show type vxlan
record links $GETLINK ip -d link show master bridge0
record links $GETLINK ip -d -s link show
record links $NEWLINK ip link add vxlan0 type vxlan id 4096 dstport 4789
record links $NEWLINK ip link set dev vxlan0 type vxlan id 5
record links $NEWLINK ip link set dev vxlan0 mtu 20
record links $DELLINK ip link del dev port9
record links $DELLINK ip link del group 7
record links $DELLINK ip link del group 77
record links $NEWLINK ip link add bridge4 index 14 gso_max_segs 1 type bridge
record links $NEWLINK ip link set dev bridge4 gso_max_segs 65535
quiet ip link del bridge4

# --- addresses
quiet ip link add eth1 index 40 address 02:00:00:00:00:40 type veth peer name eth2 index 41 address 02:00:00:00:00:41
quiet sysctl -qw net.ipv6.conf.eth1.disable_ipv6=0
quiet ip link set eth1 addrgenmode none
quiet ip link set eth1 up
quiet ip link set eth2 up
record addresses $NEWADDR ip address add 192.0.2.1/24 dev eth1
record addresses $NEWADDR ip address add 192.0.2.1/24 dev eth1
record addresses $NEWADDR ip address replace 192.0.2.1/24 dev eth1
record addresses $NEWADDR ip address add 192.0.2.5 peer 198.51.100.5/32 dev eth1
record addresses $NEWADDR ip address add 2001:db8::1/64 dev eth1 nodad
record addresses $GETADDR ip address show dev eth1
record addresses $GETADDR ip -6 address show
record addresses $DELADDR ip address del 192.0.2.5 peer 198.51.100.5/32 dev eth1
record addresses $DELADDR ip address del 192.0.2.99/24 dev eth1
record addresses $NEWADDR ip address add 192.0.2.9/30 dev eth1 scope link

# --- routes
record routes $NEWROUTE ip route add default via 192.0.2.254 src 192.0.2.1 metric 50 dev eth1 mtu 1400
record routes $NEWROUTE ip route add 198.51.100.0/24 dev eth1
record routes $NEWROUTE ip route add 203.0.113.0/24 via 192.0.2.253 dev eth1 table 1000
record routes $NEWROUTE ip route replace 198.51.100.0/24 via 192.0.2.254
record routes $NEWROUTE ip -6 route add 2001:db8:1::/48 via 2001:db8::2 dev eth1
quiet ip route add 10.0.0.0/8 nexthop via 192.0.2.250 dev eth1 weight 2 nexthop via 192.0.2.251 dev eth1
quiet ip route add 10.1.0.0/16 via inet6 2001:db8::9 dev eth1
quiet ip route add blackhole 10.2.0.0/16
record routes $GETROUTE ip route get 198.51.100.1
record routes $GETROUTE ip route get 8.8.8.8 from 192.0.2.1 oif eth1 mark 7
record routes $GETROUTE ip -6 route get 2001:db8:1::1
record routes $GETROUTE ip -6 route get 2001:db8:2::1
record routes $GETROUTE ip -4 route show
record routes $GETROUTE ip -4 route show table all
record routes $GETROUTE ip route show table all dev eth1
record routes $DELROUTE ip route del 198.51.100.0/24
record routes $DELROUTE ip route del 198.51.100.0/24
record routes $NEWROUTE ip route add 10.4.0.0/16 via 169.254.1.1 dev eth1 onlink src 192.0.2.1
record routes $NEWROUTE ip route add unreachable 10.64.0.0/11
record routes $NEWROUTE ip route add unreachable 10.96.0.0/11 scope link
quiet ip route del 10.96.0.0/11
record routes $NEWROUTE ip -6 route add unreachable 2001:db8:64::/48

# --- neighbours and forwarding entries
quiet ip link add bridge5 index 50 address 02:00:00:00:00:50 type bridge vlan_default_pvid 0
quiet ip link add vxlan5 index 51 address 02:00:00:00:00:51 type vxlan id 5 local 192.0.2.1 dstport 4789 nolearning
quiet ip link set vxlan5 master bridge5 up
record neighbours $NEWNEIGH ip neigh replace 10.64.0.2 lladdr 02:00:0a:40:00:02 dev vxlan5 nud permanent
record neighbours $NEWNEIGH ip neigh replace 2001:db8::2 lladdr 02:00:0a:40:00:02 dev eth1 nud stale
record neighbours $GETNEIGH ip neigh show dev vxlan5 nud all
record neighbours $GETNEIGH ip -6 neigh show nud all
record neighbours $DELNEIGH ip neigh del 10.64.0.2 dev vxlan5
record neighbours $DELNEIGH ip neigh del 10.64.0.99 dev vxlan5
record neighbours $NEWNEIGH bridge fdb replace 02:00:0a:40:00:02 dev vxlan5 self permanent dst 192.0.2.2
record neighbours $NEWNEIGH bridge fdb replace 02:00:0a:40:00:03 dev vxlan5 self permanent dst 2001:db8::2
record neighbours $NEWNEIGH bridge fdb replace 02:00:0a:40:00:02 dev vxlan5 master static
record neighbours $NEWNEIGH bridge fdb replace 02:00:0a:40:00:04 dev vxlan5 master static vlan 7
record neighbours $GETNEIGH bridge fdb show
record neighbours $GETNEIGH bridge fdb show br bridge5
record neighbours $GETNEIGH bridge fdb show dev vxlan5
record neighbours $GETNEIGH bridge fdb show brport vxlan5
record neighbours $DELNEIGH bridge fdb del 02:00:0a:40:00:02 dev vxlan5 self dst 192.0.2.2
record neighbours $DELNEIGH bridge fdb del 02:00:0a:40:00:02 dev vxlan5 master
record neighbours $DELNEIGH bridge fdb del 02:00:0a:40:00:99 dev vxlan5 self

# --- ports of forwarding entries
quiet ip link add vxlan7 index 57 address 02:00:00:00:00:57 type vxlan id 7 dstport 19998 nolearning
record fdb_ports $NEWNEIGH bridge fdb replace 02:00:f0:41:00:02 dev vxlan7 self permanent dst 192.0.2.2 port 40001
record fdb_ports $NEWNEIGH bridge fdb replace 02:00:f0:41:00:03 dev vxlan7 self permanent dst 192.0.2.3 port 19998
record fdb_ports $GETNEIGH bridge fdb show brport vxlan7
quiet ip link del vxlan7

# --- namespace ids
record namespaces $NEWNSID ip netns set $three 70
record namespaces $NEWNSID ip netns set $two 71
record namespaces $GETNSID ip netns list
record namespaces $GETNSID ip netns list-id

# --- notifications: what a listener hears of these commands
ip netns exec $one strace -qq -e trace=recvmsg -s 0 -e read=all -o "$work/trace" \
  ip monitor link address route neigh nsid >"$work/heard" 2>&1 &
monitor=$!
# It listens when a socket of rtnetlink (0) has joined groups.
until ip netns exec $one awk '$2 == 0 && $4 != "00000000"' /proc/net/netlink | grep -q .; do sleep 0.05; done
quiet ip link add bridge6 index 60 address 02:00:00:00:00:60 type bridge
quiet ip link add vxlan6 index 61 address 02:00:00:00:00:61 type vxlan id 6 local 192.0.2.1 dstport 4790
quiet ip link set vxlan6 master bridge6
quiet ip link set vxlan6 up
quiet ip neigh replace 10.64.0.6 lladdr 02:00:0a:40:00:06 dev vxlan6 nud permanent
quiet bridge fdb replace 02:00:0a:40:00:06 dev vxlan6 self permanent dst 192.0.2.6
quiet bridge fdb replace 02:00:0a:40:00:06 dev vxlan6 master static
quiet bridge fdb del 02:00:0a:40:00:06 dev vxlan6 master
quiet ip neigh del 10.64.0.6 dev vxlan6
quiet ip address add 192.0.2.66/32 dev eth1
quiet ip address del 192.0.2.66/32 dev eth1
quiet ip route add 198.51.100.66/32 dev eth1
quiet ip route del 198.51.100.66/32 dev eth1
quiet ip link set vxlan6 nomaster
quiet ip link del vxlan6
quiet ip route add 198.51.100.99/32 dev eth1
until grep -q 198.51.100.99 "$work/heard"; do sleep 0.05; done
# The listener, not strace, so that strace writes its file to the end.
kill "$(pgrep -P $monitor)"
wait $monitor || true
monitor=
deno run --quiet "$here/transcript.ts" 0 ip monitor link address route neigh nsid <"$work/trace" >>"$here/recordings/notifications.txt"

# --- nf_tables
ip netns exec $one strace -qq -e trace=recvmsg -s 0 -e read=all -o "$work/monitor" nft monitor >"$work/heard" 2>&1 &
monitor=$!
# It listens when a socket of netfilter (12) has joined groups.
until ip netns exec $one awk '$2 == 12 && $4 != "00000000"' /proc/net/netlink | grep -q .; do sleep 0.05; done
quiet ip address add 192.0.2.1/24 dev eth1
quiet ip neigh replace 192.0.2.2 lladdr 02:00:00:00:00:41 dev eth1 nud permanent
record nftables $BATCH_BEGIN nft 'table inet guard { set ports { type inet_service; counter; elements = { 20001 } }; chain out { type filter hook postrouting priority 1000; policy accept; rt ipsec exists accept; meta l4proto udp th dport @ports counter drop; meta l4proto udp th sport @ports drop; meta l4proto icmpv6 icmpv6 type < 128 drop; }; chain in { type filter hook input priority 1000; policy accept; meta ipsec exists accept; }; }'
record nftables $BATCH_BEGIN nft 'table bridge honest { set ends { type ifname . ether_addr . ipv4_addr; elements = { "port1" . 02:00:0a:40:00:01 . 10.64.0.1 } }; chain out { type filter hook prerouting priority -300; policy accept; iifname "vxlan0" accept; ether type ip iifname . ether saddr . ip saddr @ends accept; ether type arp iifname . arp saddr ether . arp saddr ip @ends accept; counter drop; }; }'
record nftables $BATCH_BEGIN nft add element inet guard ports '{ 20002 }'
record nftables $BATCH_BEGIN nft delete element inet guard ports '{ 20002 }'
quiet bash -c 'echo > /dev/udp/192.0.2.2/20001'
record nftables $GETTABLE nft list tables inet
record nftables $GETCHAIN nft list chains inet
record nftables $GETSET nft list sets inet
record nftables $GETRULE nft -s list table inet guard
record nftables $GETSETELEM nft list set inet guard ports
record nftables $GETSETELEM nft list set bridge honest ends
record nftables $BATCH_BEGIN nft delete table inet guard
record nftables $BATCH_BEGIN nft delete table inet guard
quiet nft flush ruleset
quiet nft add table inet last
until grep -q 'table inet last' "$work/heard"; do sleep 0.05; done
kill "$(pgrep -P $monitor)"
wait $monitor || true
monitor=
deno run --quiet "$here/transcript.ts" 0 nft monitor <"$work/monitor" >>"$here/recordings/nft_notifications.txt"

# --- nf_tables that translate addresses
record nftables $BATCH_BEGIN nft 'table ip gateway { map published { type inet_proto . inet_service : ipv4_addr . inet_service; elements = { tcp . 8080 : 10.64.0.2 . 80 } }; set types { type iface_index . mark . ct_state . ct_status . fib_addrtype; }; chain in { type nat hook prerouting priority -100; policy accept; iifname "uplink0" dnat ip to meta l4proto . th dport map @published; fib daddr type local dnat to 169.254.71.2; }; chain through { type filter hook forward priority 0; policy drop; ct state established,related accept; ct status dnat accept; oifname != "uplink0" ip daddr 10.64.0.0/11 reject with icmp admin-prohibited; meta l4proto tcp reject with tcp reset; jump rest; }; chain out { type nat hook postrouting priority 100; policy accept; oifname "uplink0" masquerade; oifname "gw2" snat to 169.254.1.1; }; chain rest { }; }'
record nftables $BATCH_BEGIN nft 'table inet marks { chain early { type filter hook prerouting priority -300; policy accept; meta l4proto udp th dport 19999 notrack; ct mark 7 meta mark set ct mark; meta mark set 5; ct mark set meta mark; reject with icmpx admin-prohibited; }; }'
record nftables $BATCH_BEGIN nft add element ip gateway published '{ udp . 5300 : 10.64.0.3 . 53 }'
record nftables $GETSETELEM nft list map ip gateway published
record nftables $BATCH_BEGIN nft delete element ip gateway published '{ udp . 5300 }'

# --- flows that conntrack follows
for port in 5300 5301; do quiet conntrack -I -p udp -s 192.0.2.2 --sport 40000 -d 192.0.2.1 --dport $port -t 600 --mark 7; done
quiet conntrack -I -p tcp -s 192.0.2.2 --sport 40000 -d 192.0.2.1 --dport 5300 -t 600 --state ESTABLISHED
quiet conntrack -I -p icmp -s 192.0.2.2 -d 192.0.2.1 --icmp-type 8 --icmp-code 0 --icmp-id 5300 -t 600
quiet conntrack -I -p udp -s 2001:db8::2 --sport 40000 -d 2001:db8::1 --dport 5300 -t 600 --mark 7
record flows $CT_GET conntrack -L -f ipv4
record flows $CT_GET conntrack -L -f ipv6
record flows $CT_DELETE conntrack -D -f ipv4 -p udp --orig-port-dst 5300
record flows $CT_DELETE conntrack -D -f ipv6 -p udp --orig-port-dst 5300

# --- nf_tables at a port, and a set of fields that nft has no type for
record nftables $BATCH_BEGIN nft 'table netdev port { chain ingress { type filter hook ingress device eth1 priority 0; policy accept; @nh,96,32 0x0a400001 accept; drop; }; }'
record nftables $BATCH_BEGIN nft 'table inet members { set members { typeof ip saddr . @th,96,24; elements = { 192.0.2.2 . 4096 }; }; }'

# --- nf_tables at the host's own interface
record nftables $BATCH_BEGIN nft 'table ip ranges { chain ports { ct direction reply accept; meta l4proto tcp th dport 8000-8010 accept; }; }'
record nftables $BATCH_BEGIN nft 'table arp quiet { chain in { type filter hook input priority 0; policy accept; arp daddr ip 10.64.0.2 iifname != "ag-shop" drop; }; }'

# --- routing by marks
record nftables $BATCH_BEGIN nft 'table ip steer { map peers { type ipv4_addr : mark; elements = { 192.0.2.2 : 0xc0000202 } }; chain steer { ct mark set ip daddr map @peers; meta l4proto tcp tcp option maxseg size set 1410; }; }'
record mark_rules $NEWFIBRULE ip rule add priority 1 fwmark 0/0xffffffff lookup main
record mark_rules $NEWFIBRULE ip rule add priority 2 fwmark 0xc0000202/0xffffffff lookup 3221225986
record mark_rules $GETFIBRULE ip -4 rule show
record mark_rules $DELFIBRULE ip rule delete priority 2 fwmark 0xc0000202/0xffffffff lookup 3221225986

# --- nf_tables that judge a connection by its tuple
record nftables $BATCH_BEGIN nft 'table inet judge { map ends { type ipv4_addr : classid; }; set seen { type ipv6_addr . inet_proto; size 8; flags dynamic; }; chain judge { meta priority set ct reply ip daddr & 255.255.255.0 map @ends; add @seen { ct original ip6 saddr . ct protocol counter }; meta protocol ip6 ct mark set ct mark | 2; meta l4proto tcp tcp flags & syn == 0 ct original proto-dst & 0xfff0 == 8000 accept; }; }'
record nftables $BATCH_BEGIN nft 'flush table inet judge; delete set inet judge seen'

# --- multicast
quiet ip link add vxlan8 index 58 address 02:00:00:00:00:58 up type vxlan id 8 dstport 19997 nolearning
record multicast $NEWNEIGH bridge fdb append 00:00:00:00:00:00 dev vxlan8 self permanent dst 192.0.2.2
record multicast $NEWROUTE ip route append 224.0.0.0/4 metric 7 dev vxlan8
record nftables $BATCH_BEGIN nft 'table ip rates { chain slow { limit rate over 1000/second burst 1000 packets drop; }; }'

# --- filters of tc
quiet ip link add bridge9 index 69 type bridge
record frame_filters $NEWQDISC tc qdisc add dev bridge9 clsact
record frame_filters $NEWTFILTER tc filter replace dev bridge9 egress pref 7 handle 1 protocol all bpf da bytecode '8,32 0 0 8,21 0 1 5,6 0 0 4294967295,40 0 0 12,32 0 0 4294963220,21 1 0 9,6 0 0 2,6 0 0 4294967295'
record frame_filters $GETTFILTER tc filter show dev bridge9 egress
record frame_filters $DELTFILTER tc filter delete dev bridge9 egress pref 7 protocol all bpf

# --- nf_tables that balance, and that send a frame back
record nftables $BATCH_BEGIN nft 'table ip balance { ct timeout impatient { protocol tcp; policy = { syn_sent: 1 }; }; set due { type inet_service; size 8; flags dynamic, timeout; timeout 8s; }; chain choose { add @due { th sport } ct timeout set "impatient"; jhash ip saddr . th sport mod 3 seed 0 == 2 accept; }; }'
record nftables $BATCH_BEGIN nft 'table netdev echo { chain back { @ll,0,48 set @nh,0,48 fwd to "lo"; }; }'

# --- nf_tables that map a prefix one to one
record nftables $BATCH_BEGIN nft 'table ip mapping { chain both { dnat to ip daddr & 0.0.0.255 | 192.168.1.0; snat to ip saddr & 0.0.0.31 | 10.200.7.64; }; }'
