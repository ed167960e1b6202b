#!/usr/bin/env bash
# Makes what QEMU needs to boot one of Debian's kernels: `vmlinuz`, `initrd`, and `modules.img` with all its modules.
# The initrd loads only the drivers of the disks. The kernel must load every other module by itself, as on a real host.
#
# Usage, in an empty directory: stock_kernel.sh BUSYBOX OUTPUT PACKAGE.deb...
set -euo pipefail
busybox=$1 output=$2
mkdir -p "$output" tree/usr/lib initrd/{dev,root,drivers}
ln -s usr/lib tree/lib
for package in "${@:3}"; do dpkg-deb --fsys-tarfile "$package" | tar -x --keep-directory-symlink -C tree; done
release=$(ls tree/lib/modules)
echo "$release" >"$output/release"
cp "$(find tree -type f -name 'vmlinuz*' -print -quit)" "$output/vmlinuz"
# Hardware that no guest has makes up most of the modules.
rm -rf "tree/lib/modules/$release"/kernel/{sound,drivers/{gpu,iio,media,net/ethernet,net/wireless,scsi,staging}}
depmod -b tree "$release"
mke2fs -q -t ext4 -b 4096 -d tree/lib/modules/ "$output/modules.img" 1G

# ext4 asks for its checksum by name, and not as a dependency. Newer kernels have it built in.
{ modprobe -d tree -S "$release" --show-depends -a virtio_pci virtio_blk crc32c_generic ext4 2>/dev/null || true; } |
  awk '$1 == "insmod" && !seen[$2]++ { printf "%02d %s\n", NR, $2 }' |
  while read -r order module; do xz -dcf "$module" >"initrd/drivers/$order.ko"; done
cp "$busybox" initrd/busybox
cat >initrd/init <<'END'
#!/busybox sh
for driver in /drivers/*.ko; do /busybox insmod "$driver"; done
/busybox mount -t devtmpfs dev /dev
/busybox mount -t ext4 /dev/vda /root
/busybox mount -t ext4 -o ro /dev/vdb /root/usr/lib/modules
/busybox mount -t ext4 -o ro /dev/vdc /root/opt
exec /busybox switch_root /root /opt/init
END
chmod +x initrd/init
(cd initrd && find . | cpio --quiet -o -H newc) >"$output/initrd"
