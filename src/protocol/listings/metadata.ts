/** Which labels a network shares, and how much of them. Hosts and managers both apply these rules. Pure. */
import { closestTo, encodeUtf8, jsonDigest } from "../../base/mod.ts";
import type { ContainerMetadata } from "../../model/mod.ts";

type ContainerLabels = ContainerMetadata["labels"];

/** Maximum size of the metadata of one container, of one host's containers on a network, and of a whole network. */
export const MAX_METADATA_BYTES = {
  container: 16 * 1024,
  host: 512 * 1024,
  network: 4 * 1024 * 1024,
} as const;

/** Maximum number of shared labels of one container. */
export const MAX_SHARED_LABELS = 512;

/** Maximum number of the sidecars of one container. Their metadata counts towards that container's size. */
export const MAX_SIDECARS = 64;

/** The reasons why a sidecar cannot serve. */
export const SIDECAR_TROUBLES = ["starting", "unhealthy", "paused", "stopped"] as const;

/** Maximum number of containers in one command, which must fit into an entry of the log. */
export const MAX_METADATA_CHANGES = 16;

/** Maximum number of a network's label prefixes, and of the node labels that select its readers. */
export const MAX_LABEL_SELECTORS = 16;

/** The syntax of the texts that hosts and managers both check. */
export const LISTING_SYNTAX = {
  prefix: /^[a-z0-9][a-z0-9._/-]{0,127}$/i,
  reader: /^[^=]{1,256}=.{0,256}$/s,
  containerId: /^[0-9a-f]{64}$/,
  port: /^\d{1,5}\/(tcp|udp|sctp)$/,
} as const;

/** Describes a valid prefix in a refusal. */
export const LABEL_PREFIX_RULE =
  "the start of a label's key, such as traefik: letters, digits, dots, hyphens, underscores and slashes";

/** The labels of Compose that are always shared. Proxies derive their default names from them. */
export const COMPOSE_LABELS = {
  project: "com.docker.compose.project",
  service: "com.docker.compose.service",
  number: "com.docker.compose.container-number",
  oneOff: "com.docker.compose.oneoff",
} as const;

const COMPOSE_KEYS: ReadonlySet<string> = new Set(Object.values(COMPOSE_LABELS));

/** Whether a key is one of {@linkcode COMPOSE_LABELS}. */
export function isComposeLabel(key: string): boolean {
  return COMPOSE_KEYS.has(key);
}

/** The metadata with only those labels that a network with these prefixes shares. */
export function withSharedLabels(
  metadata: ContainerMetadata,
  prefixes: readonly string[],
): ContainerMetadata {
  const shared = <One extends Pick<ContainerMetadata, "labels">>(one: One): One => {
    const labels: ContainerLabels = Object.fromEntries(
      Object.entries(one.labels).filter(([key]) =>
        isComposeLabel(key) || prefixes.some((prefix) => hasPrefix(key, prefix))
      ),
    );
    return { ...one, labels };
  };
  const { sidecars } = metadata;
  return { ...shared(metadata), ...(sidecars && { sidecars: sidecars.map(shared) }) };
}

/** The first of these prefixes whose labels ask a client to use the container. `PREFIX.enable=false` asks for the opposite. */
export function findUsedPrefix(
  labels: ContainerMetadata["labels"],
  prefixes: readonly string[],
): string | undefined {
  return prefixes.find((prefix) => {
    const own = Object.entries(labels).filter(([key]) =>
      !isComposeLabel(key) && hasPrefix(key, prefix)
    );
    return own.length > 0 &&
      !own.some(([key, value]) => `${key}=${value}`.toLowerCase() === `${prefix}.enable=false`);
  });
}

/** The warning for an update that drops some of a network's prefixes and keeps sharing; undefined: it does not. */
export function formatDroppedPrefixes(
  before: readonly string[] = [],
  after: readonly string[] = [],
): string | undefined {
  const kept = after.map((prefix) => prefix.toLowerCase());
  const dropped = before.filter((prefix) => !kept.some((other) => hasPrefix(prefix, other)));
  if (dropped.length === 0 || kept.length === 0) return undefined;
  return `The network no longer shares the labels of ${
    dropped.join(", ")
  }, but proxies still see its containers. ` +
    "Their routes are gone, and a Traefik with exposedByDefault now serves each container by its name, without its authentication or allow list. " +
    `To undo that, use --share-labels ${[...dropped, ...kept].sort().join(",")}.`;
}

/** A shared prefix that none of a container's labels has, although one has nearly that prefix. Short prefixes resemble too many words. */
export function findMistypedPrefix(
  { labels }: ContainerMetadata,
  prefixes: readonly string[],
): string | undefined {
  const keys = Object.keys(labels).filter((key) => !isComposeLabel(key));
  if (keys.some((key) => prefixes.some((prefix) => hasPrefix(key, prefix)))) return undefined;
  return prefixes.find((prefix) => {
    const words = prefix.split(".").length;
    const starts = keys.map((key) => key.toLowerCase().split(".", words).join("."))
      .filter((start) => Math.abs(start.length - prefix.length) <= 1);
    return prefix.length >= 5 && closestTo(prefix, starts) !== undefined;
  });
}

/**
 * A prefix matches whole words, so `app` does not share `apple.password`. It ignores case, as Traefik does: a route must not
 * lose its authentication because that label starts with a capital letter.
 */
function hasPrefix(key: string, prefix: string): boolean {
  const lower = key.toLowerCase();
  const boundary = lower.slice(prefix.length - 1, prefix.length + 1);
  return lower.startsWith(prefix) && !/^[a-z0-9]{2}$/.test(boundary);
}

/** The size that counts towards {@linkcode MAX_METADATA_BYTES}. */
export function metadataBytes(metadata: ContainerMetadata): number {
  return encodeUtf8(JSON.stringify(metadata)).length;
}

/** Equal metadata has equal digests. */
export function metadataDigest(metadata: ContainerMetadata): string {
  return jsonDigest(JSON.parse(JSON.stringify(metadata)));
}

/** Containers with equal digests get the same requests from a proxy, so one can stand in for the other. */
export function routingDigest({ name, ports, labels }: ContainerMetadata): string {
  const { [COMPOSE_LABELS.number]: _, ...rest } = labels;
  // A proxy derives its default names from the Compose service, or else from the container's name.
  return jsonDigest([COMPOSE_LABELS.service in labels ? "" : name, [...ports], rest]);
}
