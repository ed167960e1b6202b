import type { ClusterHost } from "../lab/cluster/cluster.ts";
import { unpackedTree } from "../lab/cluster/programs.ts";
import { IMAGE_ROOT } from "./runtimes.ts";

/** Gives a host's Docker the image `nginx`. Hosts reach no registry, so it has Debian's build. */
export async function importNginx(host: ClusterHost): Promise<void> {
  const nginx = await unpackedTree("--program", "nginx", "usr/sbin/nginx");
  await host.sh(`set -e; cp -a ${IMAGE_ROOT} /var/lib/image; cd /var/lib/image
    mkdir -p run var/lib/nginx var/log/nginx
    cp ${nginx} bin/
    cp -L --parents /etc/passwd /etc/group $(ldd ${nginx} | grep -o '/[^ ]*') .
    tar -c . | docker import --change 'CMD ["/bin/nginx", "-g", "daemon off;"]' - nginx`);
}
