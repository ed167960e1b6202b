#!/usr/bin/env bash
# Makes the root disk of the guests with Debian's kernels. Its packages are only unpacked, because this machine may not
# run their programs. So this does what their scripts would have done.
#
# Usage, in an empty directory: stock_root.sh TREE IMAGE
set -euo pipefail
cp -al "$1" root
cd root
rm -rf var/run usr/share/{doc,info,locale,man}
ln -s /run var/run
mkdir -p usr/lib/modules var/lib/agent
cp usr/share/base-passwd/passwd.master etc/passwd
cp usr/share/base-passwd/group.master etc/group
cp usr/share/libc-bin/nsswitch.conf etc/
echo 'tcpdump:x:101:65534::/nonexistent:/usr/sbin/nologin' >>etc/passwd
echo '127.0.0.1 localhost' >etc/hosts
touch etc/resolv.conf
ln -s mawk usr/bin/awk
mke2fs -q -t ext4 -b 4096 -d . "$2" 2G
