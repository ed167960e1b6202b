#!/bin/bash
# The kernel and the modules of the lab's guest, with nftables for IP. Debian builds the guest's nf_tables for
# bridges only; this builds it and the modules beside it again, from Debian's source of the same kernel.
# The options that change are read by these modules alone, so they fit the packaged kernel.
#
#   guest_modules.sh SOURCE.deb GUEST.deb OUT     run by scripts/setup, in a directory for its work
set -euo pipefail
deb=$1 out=$3 kernel=$PWD/packaged/usr/bin/linux.uml
dpkg-deb -x "$2" packaged
version=$("$kernel" --version)

# Without what no module here includes, the source takes 300 MB, not 1.3 GB.
dpkg-deb --fsys-tarfile "$deb" | tar -xO --wildcards '*/linux-source-*.tar.xz' | xz -dcT0 |
  tar -x --strip-components=1 --exclude='*/drivers/*.[chS]' --exclude='*/sound/*.[ch]' \
    --exclude='*/fs/*.[ch]' --exclude='*/Documentation/*.*' --exclude='*/tools/perf' --exclude='*/tools/testing'

"$kernel" --showconfig >.config
scripts/config --set-str LOCALVERSION "" --disable LOCALVERSION_AUTO \
  --enable NF_TABLES_INET --enable NF_TABLES_NETDEV --enable NF_TABLES_IPV4 --enable NF_TABLES_IPV6 \
  --enable NF_TABLES_ARP --module NFT_NAT --module NFT_FIB_IPV4 --module NFT_FIB_IPV6 --module NFT_FIB_INET \
  --module NFT_FWD_NETDEV
make ARCH=um olddefconfig
make ARCH=um "-j$(nproc)" modules_prepare
modules=(
  net/netfilter/{nf_tables,nf_nat,nft_chain_nat,nft_nat,nft_masq,nft_redir,nft_ct,nft_socket,nft_tproxy}.ko
  net/netfilter/{nft_fib,nft_fib_inet,nft_reject_inet,nf_dup_netdev,nft_fwd_netdev}.ko
  net/ipv4/netfilter/{nft_fib_ipv4,nft_reject_ipv4}.ko
  net/ipv6/netfilter/{nft_fib_ipv6,nft_reject_ipv6}.ko
)
# Symbols of the packaged kernel and modules are not known here: they are found when a module is loaded.
make ARCH=um "-j$(nproc)" KBUILD_MODPOST_WARN=1 "${modules[@]}"
strip --strip-debug "${modules[@]}"

# All others are the packaged ones.
mkdir -p "tree/lib/modules"
mv "packaged/usr/lib/uml/modules/$version" tree/lib/modules/
for module in "${modules[@]}"; do
  cp --remove-destination "$module" "tree/lib/modules/$version/kernel/$module"
done
rm "tree/lib/modules/$version"/modules.{alias,dep,symbols}*
depmod -b tree "$version"
mv "$kernel" "tree/lib/modules/$version"
mv "tree/lib/modules/$version" "$out"
