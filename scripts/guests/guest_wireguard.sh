#!/bin/bash
# Copies the guest's kernel directory and adds WireGuard, which Debian's User Mode Linux lacks.
# This is separate from guest_modules.sh, so that only the tests of devices wait for it.
#
#   guest_wireguard.sh SOURCE.deb GUEST OUT     run by scripts/setup, in a directory for its work
set -euo pipefail
deb=$1 guest=$2 out=$3
version=$("$guest/linux.uml" --version)

dpkg-deb --fsys-tarfile "$deb" | tar -xO --wildcards '*/linux-source-*.tar.xz' | xz -dcT0 |
  tar -x --strip-components=1 --wildcards \
    --no-wildcards-match-slash '*/'{Kbuild,arch/um,arch/x86,include,kernel,lib,scripts,security,drivers/net/wireguard} \
    --wildcards-match-slash '*/Kconfig*' '*/Makefile*' '*/tools/include'
if [ "$(make -s kernelversion)" != "$version" ]; then
  echo "Debian no longer has the source of the cached guest, Linux $version. Remove $guest and try again." >&2
  exit 1
fi

"$guest/linux.uml" --showconfig >.config
scripts/config --set-str LOCALVERSION "" --disable LOCALVERSION_AUTO --module WIREGUARD
make ARCH=um olddefconfig
make ARCH=um "-j$(nproc)" modules_prepare
modules=(drivers/net/wireguard/wireguard.ko lib/crypto/lib{chacha20poly1305,curve25519,curve25519-generic}.ko)
make ARCH=um "-j$(nproc)" KBUILD_MODPOST_WARN=1 "${modules[@]}"
strip --strip-debug "${modules[@]}"

tree=tree/lib/modules/$version
mkdir -p tree/lib/modules
cp -a "$guest" "$tree"
install -D -m 644 -t "$tree/extra" "${modules[@]}"
depmod -b tree "$version"
mv "$tree" "$out"
