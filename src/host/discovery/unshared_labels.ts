/** Finds this host's containers whose labels are meant for a proxy, but reach none. */
import type { Id } from "../../base/mod.ts";
import type { KnownFault, Projection } from "../../model/mod.ts";
import { findUsedPrefix } from "../../protocol/mod.ts";
import type { LocalContainer, MetadataSource } from "./source.ts";

type ContainerLabels = LocalContainer["labels"];

/** Labels that tools add by themselves. A short prefix such as `com` matches them, but nobody meant them for a proxy. */
const AUTOMATIC =
  /^(com\.docker|io\.(podman|buildah|containers)|org\.(opencontainers|label-schema))\./;

/** What {@linkcode unsharedLabelFaults} looks at. */
export interface LabelSurroundings {
  readonly projection: Projection;
  /** The prefixes that any network of this host shares, including those that it has not joined. */
  readonly prefixes: readonly string[];
  readonly runtime: MetadataSource;
  /** Whether a workload of this host reads a discovery socket. */
  readonly hasClients: boolean;
  /** The networks that share labels, but that no proxy has joined. */
  readonly unread: ReadonlySet<Id>;
  /** The labels of Podman's containers, by their names. */
  readonly podman: ReadonlyMap<string, ContainerLabels>;
}

/** One fault for each such container. */
export function unsharedLabelFaults(
  { projection, prefixes, runtime, hasClients, unread, podman }: LabelSurroundings,
): readonly KnownFault[] {
  if (prefixes.length === 0) return [];
  const fault = (subject: string, labels: ContainerLabels, reason: string): KnownFault[] => {
    const prefix = prefixOf(labels, prefixes);
    return prefix === undefined
      ? []
      : [{ code: "labels-not-shared", subject, arguments: { prefix, reason } }];
  };
  const isShared = (labels: ContainerLabels, networkId: Id): boolean =>
    !projection.node.isSpoke &&
    prefixOf(labels, projection.networks.find(({ id }) => id === networkId)?.shareLabels ?? []) !==
      undefined;
  const unshared = runtime.find(({ labels }) => prefixOf(labels, prefixes) !== undefined)
    .filter(({ isRunning, labels, networkIds }) =>
      isRunning && !networkIds.some((id) => isShared(labels, id) && !unread.has(id))
    );
  const faultOf = (container: LocalContainer): KnownFault[] => {
    const { name, labels, networkIds } = container;
    const sharing = projection.networks.find(({ id }) =>
      networkIds.includes(id) && isShared(labels, id)
    );
    return fault(
      name,
      labels,
      sharing === undefined
        ? reasonFor(container, projection, prefixOf(labels, prefixes))
        : `No running proxy has joined its network ${sharing.name}. Run \`docker network connect ${sharing.name} PROXY\` on the proxy's host, and add the network to the proxy's Compose file`,
    );
  };
  // Such a host may have a proxy of its own, which reads all labels from Docker.
  const readsDocker = unshared.length > 0 && !hasClients &&
    runtime.find(({ mounts }) => mounts.includes("/run/docker.sock")).some(({ isRunning }) =>
      isRunning
    );
  return [
    ...readsDocker ? [] : unshared.flatMap(faultOf),
    ...[...podman].flatMap(([name, labels]) =>
      fault(
        name,
        labels,
        "Only Docker's containers can share labels. Put its route into the proxy's own configuration, with the container's DNS name",
      )
    ),
  ];
}

function prefixOf(labels: ContainerLabels, prefixes: readonly string[]): string | undefined {
  const chosen = Object.entries(labels).filter(([key]) => !AUTOMATIC.test(key));
  return findUsedPrefix(Object.fromEntries(chosen), prefixes);
}

function reasonFor(
  { usesHostNetwork, isSidecar, networkIds }: LocalContainer,
  { node, networks }: Projection,
  prefix: string | undefined,
): string {
  if (node.isSpoke) return "Its host is a spoke, and spokes share no labels";
  if (usesHostNetwork) {
    return "It uses the host's network. Put its route into the proxy's own configuration, or move the labels to a container on the proxy's network";
  }
  const [first] = networks.filter(({ id }) => networkIds.includes(id));
  const joiner = isSidecar ? "the container whose network it uses" : "it";
  if (first === undefined) {
    return `It is on none of the cluster's networks. Connect ${joiner} to one that the proxy has joined`;
  }
  const prefixes = [...first.shareLabels ?? [], prefix].join(",");
  return `None of its networks shares them. If the proxy should reach it on ${first.name}, run ` +
    `\`agent network update ${first.name} --share-labels ${prefixes}\` on a manager, and connect the proxy to that network. ` +
    `If the applications need no isolation, you can instead connect ${joiner} to the proxy's network`;
}
