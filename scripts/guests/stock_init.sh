#!/bin/bash
# The first process of a guest with one of Debian's kernels. It runs Deno with /opt/arguments, and writes the report to the last disk.
export PATH=/usr/sbin:/usr/bin HOME=/root NO_COLOR=1 DENO_NO_UPDATE_CHECK=1 AGENT_LAB=guest AGENT=/opt/agent AGENT_STOCK_KERNEL=1
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t devtmpfs dev /dev
mount -t tmpfs -o mode=755 tmpfs /run
ln -s /proc/self/fd /dev/fd
ln -s fd/0 /dev/stdin && ln -s fd/1 /dev/stdout && ln -s fd/2 /dev/stderr
ldconfig
modprobe virtio_rng
ip link set lo up
mapfile -t arguments </opt/arguments
/opt/deno "${arguments[@]}" </dev/null 2>&1 | cat
status=${PIPESTATUS[0]}
{ echo "$status" && cat /run/report; } | dd of=/dev/vdd conv=fsync status=none
/usr/bin/busybox poweroff -f
