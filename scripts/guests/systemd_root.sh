#!/bin/bash
# Makes unpacked Debian packages bootable, for the hosts of tests/lab/systemd. An installation would take minutes, so this
# does the few things for which those hosts need the packages' own scripts.
#
#   systemd_root.sh ROOT     run by scripts/setup, as root
set -euo pipefail
cd "$1"
inside() { env -i PATH=/usr/sbin:/usr/bin chroot . "$@"; }

mkdir -p dev proc sys run root mnt srv var/tmp usr/local/{bin,sbin,lib,share}
rm -rf var/run var/lock && ln -s /run /run/lock var/
cp usr/share/base-passwd/passwd.master etc/passwd
cp usr/share/base-passwd/group.master etc/group
# As libnss-resolve leaves it.
sed 's/^hosts:.*/hosts: files resolve [!UNAVAIL=return] dns/' usr/share/libc-bin/nsswitch.conf >etc/nsswitch.conf
ln -sf ../run/systemd/resolve/stub-resolv.conf etc/resolv.conf
# systemctl would call update-rc.d for these, which needs Perl.
rm -rf etc/init.d
ln -sf mawk usr/bin/awk
for name in ip{,6}tables{,-save,-restore}; do ln -sf xtables-nft-multi "usr/sbin/$name"; done
inside ldconfig
echo 'g docker -' >usr/lib/sysusers.d/lab.conf
inside systemd-sysusers

if [ -d etc/firewalld ]; then
  ln -s org.fedoraproject.FirewallD1.server.policy.choice usr/share/polkit-1/actions/org.fedoraproject.FirewallD1.policy
fi
if [ -d etc/cloud ]; then
  # A test may enable cloud-init. Its only source is a seed on the disk, so it never contacts a metadata service.
  printf 'datasource_list: [NoCloud]\nnetwork: { config: disabled }\n' >etc/cloud/cloud.cfg.d/99_lab.cfg
  : >etc/cloud/cloud-init.disabled
fi

# udev also hears of the machine's own devices, so it keeps only its rules for network interfaces.
mkdir -p etc/udev/rules.d etc/systemd/system/systemd-udev-trigger.service.d
for rules in usr/lib/udev/rules.d/*; do
  case ${rules##*/} in
    *-net-* | *-nm-* | *-udev-default.rules | 99-systemd.rules) ;;
    *) ln -s /dev/null "etc/udev/rules.d/${rules##*/}" ;;
  esac
done
cat >etc/systemd/system/systemd-udev-trigger.service.d/lab.conf <<'END'
[Service]
ExecStart=
ExecStart=udevadm trigger --action=add --subsystem-match=net
END

# No name server outside the lab may be asked.
mkdir -p etc/systemd/resolved.conf.d
printf '[Resolve]\nFallbackDNS=\n' >etc/systemd/resolved.conf.d/lab.conf

inside systemctl --root / enable systemd-resolved
# These units concern the machine's kernel and hardware, or only take time.
inside systemctl --root / mask console-getty.service getty.target systemd-logind.service systemd-firstboot.service \
  systemd-binfmt.service proc-sys-fs-binfmt_misc.automount systemd-modules-load.service modprobe@.service \
  sys-kernel-{config,debug,tracing}.mount dev-hugepages.mount sys-fs-fuse-connections.mount \
  ldconfig.service systemd-hwdb-update.service systemd-journal-catalog-update.service

# Stand-ins for the README's images are made from this archive.
mkdir -p image/{bin,tmp,www}
cp usr/bin/busybox image/bin/
chroot image /bin/busybox --install -s /bin
tar -cf usr/share/busybox-image.tar -C image .
rm -r image
