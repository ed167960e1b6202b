#!/bin/bash
# Mounts the file systems of a host, and makes them its root. host.ts runs this in the host's new namespaces, before systemd.
#
#   boot.sh SYSTEM DISK
set -euo pipefail
system=$1 disk=$2 top=$2/top

# With `volatile`, the host does not sync the machine's disk. Such an overlay needs a new work directory each time.
rm -rf "$disk/work" && mkdir -p "$disk"/{work,top}
mount -t overlay -o "lowerdir=$system,upperdir=$disk/root,workdir=$disk/work,volatile" overlay "$top"

# The kernel is the machine's, so the host may write only what belongs to its network namespace. /sys itself stays
# writable, because udev would not start otherwise.
bind() { mount --bind -o "$1" "$2" "$2"; }
mount -t proc proc "$top/proc"
mount -t sysfs sysfs "$top/sys"
for path in "$top"/proc/{sys,sysrq-trigger,irq,bus,fs,acpi,scsi} "$top"/sys/*; do [ ! -e "$path" ] || bind ro "$path"; done
for path in "$top"/{proc/sys/net,sys/devices/virtual/net}; do bind rw "$path" && mount -o remount,bind,rw "$path"; done
mount -t cgroup2 cgroup2 "$top/sys/fs/cgroup"

mount -t tmpfs -o mode=755 tmpfs "$top/dev"
mkdir "$top"/dev/{pts,shm,lib}
for name in null zero full random urandom tty; do touch "$top/dev/$name" && mount --bind "/dev/$name" "$top/dev/$name"; done
mount -t devpts -o newinstance,ptmxmode=666,gid=5 devpts "$top/dev/pts" && ln -s pts/ptmx "$top/dev/ptmx"
touch "$disk/console" "$top/dev/console" && mount --bind "$disk/console" "$top/dev/console"
cat /proc/sys/kernel/random/uuid >"$disk/boot_id" && mount --bind -o ro "$disk/boot_id" "$top/proc/sys/kernel/random/boot_id"
# Docker cannot keep its layers on an overlay. The host's fstab mounts this at /var/lib.
mount --bind "$disk/lib" "$top/dev/lib"

cd "$top" && mkdir -p .machine && pivot_root . .machine
hash -r && umount --lazy /.machine
mount --make-rshared /
[ ! -e /first-boot ] || { bash -e /first-boot && rm /first-boot; }
