/**
 * Hosts reach no registry, so the images have Debian 12's servers, with the names, users and paths of the official images.
 * A test names the supply of each image that it imports.
 *
 * @module
 */
import type { ClusterHost } from "../lab/cluster/cluster.ts";
import { unpackedTree } from "../lab/cluster/programs.ts";
import { onEach } from "./scene.ts";

interface Image {
  /** As in `scripts/runner/supplies.ts`. */
  readonly packages: string;
  readonly user: string;
  /** The user's home, and the directory of its data. */
  readonly home: string;
  /** Further files, by their paths. */
  readonly files?: Readonly<Record<string, string>>;
  /** Further instructions of a Dockerfile. */
  readonly changes?: readonly string[];
}

const IMAGES = {
  "redis:7.0": { packages: "redis-server+redis-sentinel", user: "redis", home: "/data" },
  "etcd": { packages: "etcd-server+etcd-client", user: "etcd", home: "/data" },
  "alertmanager": { packages: "prometheus-alertmanager", user: "alertmanager", home: "/data" },
  "rabbitmq:3.10-management": {
    packages: "rabbitmq-server",
    user: "rabbitmq",
    home: "/var/lib/rabbitmq",
    files: { "etc/rabbitmq/enabled_plugins": "[rabbitmq_management]." },
    changes: [
      // All nodes share the machine's CPUs, so none may spin while it waits.
      'ENV RABBITMQ_LOGS=- RABBITMQ_LOG_BASE=/tmp RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="+S 1:1 +sbwt none +sbwtdcpu none +sbwtdio none"',
      'CMD ["/usr/lib/rabbitmq/bin/rabbitmq-server"]',
    ],
  },
} satisfies Record<string, Image>;

/** No server needs these, and each host holds its images in memory. */
const UNUSED = ["doc", "man", "locale", "perl*", "python3*"];

/** Gives the Docker of each host an image. */
export async function importImage(
  hosts: readonly ClusterHost[],
  name: keyof typeof IMAGES,
): Promise<void> {
  const { packages, user, home, files = {}, changes = [] }: Image = IMAGES[name];
  const tree = await unpackedTree("--image-root", packages);
  const excluded = UNUSED.map((one) => `--exclude='./usr/*/${one}'`).join(" ");
  const options = [
    `ENV PATH=/usr/sbin:/usr/bin HOME=${home} LANG=C.UTF-8`,
    `USER ${user}`,
    `WORKDIR ${home}`,
    ...changes,
  ].map((change) => `--change '${change}'`).join(" ");
  const written = Object.entries({
    "etc/passwd": `root:x:0:0::/:/bin/sh\n${user}:x:999:999::${home}:/bin/sh`,
    "etc/group": `root:x:0:\n${user}:x:999:`,
    "etc/nsswitch.conf": "hosts: files dns",
    ...files,
  }).map(([path, text]) => `mkdir -p $(dirname ${path}); echo '${text}' >${path}`).join("\n");
  await onEach(hosts, (host) =>
    host.sh(`set -e; cd "$(mktemp -d -p /run)"; chmod 755 .
      tar -c --no-wildcards-match-slash ${excluded} -C ${tree} . | tar -x
      ${written}
      mkdir -pm 1777 tmp; mkdir -p .${home}; chown -R 999:999 .${home}
      tar -c . | docker import ${options} - ${name}
      rm -r "$PWD"`));
}
