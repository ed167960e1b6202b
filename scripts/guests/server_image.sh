#!/bin/bash
# The disk of the servers of tests/service, and the key that opens them: Debian with systemd, and the modules
# of the guest's kernel. What tells one server from the other is on its kernel's command line.
#
#   server_image.sh MODULES OUT     run by scripts/setup, in a directory for its work
set -euo pipefail
modules=$1 out=$2
packages=(
  systemd systemd-sysv udev dbus kmod procps iproute2 iputils-ping nftables openssh-server
  # What runs on networks in the tests.
  nginx-light curl
)
mmdebstrap --quiet --variant=minbase --include="$(IFS=,; echo "${packages[*]}")" bookworm root
mkdir -p root/lib/modules
cp -rL "$modules" "root/lib/modules/$("$modules/linux.uml" --version)"

ssh-keygen -q -t ed25519 -N '' -f key
install -D -m 600 key.pub root/root/.ssh/authorized_keys
: >root/etc/machine-id
# Of the guest's devices, most of which are terminals, two matter.
mkdir root/etc/systemd/system/systemd-udev-trigger.service.d
cat >root/etc/systemd/system/systemd-udev-trigger.service.d/few.conf <<'EOF'
[Service]
ExecStart=
ExecStart=udevadm trigger --type=devices --action=add --subsystem-match=net --subsystem-match=block
EOF
ctl() { systemctl --quiet --root=root "$@"; }
# `ip=` on the kernel's command line becomes the configuration of systemd-networkd.
ctl enable systemd-networkd systemd-network-generator
ctl disable nginx
# What only takes time on a server that lives for some minutes, or has no device here.
ctl mask apt-daily.timer apt-daily-upgrade.timer e2scrub_all.timer e2scrub_reap.service fstrim.timer \
  systemd-networkd-wait-online systemd-firstboot systemd-logind systemd-pstore getty.target \
  dev-hugepages.mount dev-mqueue.mount sys-fs-fuse-connections.mount \
  sys-kernel-{config,debug,tracing}.mount

mkdir image
mv key image/
# What is not written of it takes no room.
truncate -s 2G image/disk
mke2fs -q -t ext4 -d root image/disk
mv image "$out"
