#!/usr/bin/env bash
# Records what wg, ip and nft say to the kernel about a tunnel for devices, as recordings/wireguard.txt.
# Needs root, strace, iproute2, nftables and a kernel with WireGuard, so run it in the lab:
#     scripts/lab --needs "root wireguard" -- tests/golden/netlink/record_wireguard.sh "$(scripts/setup)" "$(scripts/setup --wireguard-tools)"
set -eu
here=$(cd "$(dirname "$0")" && pwd)
deno=$1 PATH=${2%/*}:$PATH
work=$(mktemp -d)
ip netns add golden-wg
trap 'ip netns del golden-wg; rm -rf "$work"' EXIT
cd "$work"

# record TYPE COMMAND…: the last exchange that begins with a message of this type.
record() {
  local type=$1
  shift
  ip netns exec golden-wg strace -qq -e trace=sendmsg,sendto,recvmsg -s 0 -e write=all -e read=all -o trace "$@" >/dev/null
  "$deno" run --quiet "$here/transcript.ts" "$type" "$@" <trace
}

# Alice's private key and Bob's public key from RFC 7748, section 6.1.
echo dwdtCnMYpX08FsFyUbJmRd9ML4frwJkqsXf7pR25LCo= >key
# The shared secret of that section.
echo Sl2dW6TOLeFyjjv0gDUPJeB+IclH0Z4zdvCbPB4WF0I= >psk
peer=3p7bfXt9wbTTW2HC7OQ1Nz+DQ8hbeGdNrfx+FG+IK08=
NEWLINK=16 GENL_ID_CTRL=16 BATCH_BEGIN=16 GETSETELEM=2573
{
  echo "# $(wg --version | cut -d' ' -f1,2), $(nft --version | cut -d' ' -f1,2), Linux $(uname -r), $(uname -m); recorded by record_wireguard.sh"
  echo
  record $NEWLINK ip link add wg0 index 10 mtu 1308 type wireguard
  family=$(($(genl ctrl get name wireguard | sed -n 's/.*ID: \(0x[0-9a-f]*\).*/\1/p')))
  record $GENL_ID_CTRL wg show wg0 peers
  record $family wg set wg0 private-key key listen-port 51820
  record $family wg set wg0 peer $peer allowed-ips 10.63.1.1/32
  record $family wg show wg0
  record $family wg set wg0 peer $peer preshared-key psk allowed-ips 10.63.1.1/32
  record $family wg show wg0 preshared-keys
  record $family wg set wg0 peer $peer remove
  record $BATCH_BEGIN nft 'table ip laptops { set valid { type ipv4_addr; flags timeout; }; }'
  record $BATCH_BEGIN nft 'add element ip laptops valid { 10.63.1.1 timeout 90d }'
  record $GETSETELEM nft list set ip laptops valid
} >"$here/recordings/wireguard.txt"
