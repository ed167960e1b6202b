/** The options that Yocto's BusyBox lacks, as shell patterns. */
const UNSUPPORTED = { head: "*-c*", dd: "*flag=*|*status=*|*conv=*", mv: "-T*", od: "*-[At]*" };

/** Makes a root file system with glibc and the commands of a minimal BusyBox. */
export async function makeSmallRoot(host, root) {
  // Debian's BusyBox has no flock, and its shell would bypass the wrappers.
  await host.sh(
    `set -e; mkdir -p ${root}; cd ${root}; mkdir -p bin dev etc proc run sys tmp usr/bin var/lib
    cp /usr/bin/busybox bin/; chroot . /bin/busybox --install -s /bin; ln -s /run var/run
    rm bin/base64 bin/timeout bin/sh; cp /usr/bin/dash bin/sh; cp /usr/bin/flock usr/bin/; cp /etc/resolv.conf etc/
    cp -L --parents $(ldd /usr/bin/flock ${Deno.execPath()} | grep -o '/[^ ]*\\.so[^ :]*' | sort -u) .`,
  );
  for (const [name, options] of Object.entries(UNSUPPORTED)) {
    const script = `#!/bin/sh\ncase $* in ${options}) exit 1 ;; esac\nexec busybox ${name} "$@"\n`;
    Deno.writeTextFileSync(host.lab.path(`${root}/usr/bin/${name}`), script, { mode: 0o755 });
  }
}
