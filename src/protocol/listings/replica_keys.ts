/** Which containers a proxy balances, so that they stand in for each other. Pure. */
import { jsonDigest } from "../../base/mod.ts";
import type { ContainerMetadata } from "../../model/mod.ts";
import { COMPOSE_LABELS, isComposeLabel } from "./metadata.ts";

type Described = Pick<ContainerMetadata, "name" | "labels">;

/** A label that puts its container into a service of Traefik. Only the service's name is case-sensitive. */
const TRAEFIK_SERVICE = /^traefik\.(http|tcp|udp)\.services\.([^.]+)\./i;

const keys = new WeakMap<Described, readonly string[]>();

/**
 * Containers with a common key are replicas. An alias says nothing here: behind a proxy, every project has a service called `web`.
 *
 * - Labels that name services of Traefik decide alone, whatever Compose calls the container.
 * - Otherwise the replicas are those of one Compose service, or those of one name, because Traefik names its service after that.
 * - Equal labels count for containers without Compose, and for Caddy, which merges the upstreams of equal sites.
 */
export function replicaKeysOf(
  container: Pick<ContainerMetadata, "name" | "labels">,
): readonly string[] {
  return keys.getOrInsertComputed(container, ({ labels }) => {
    const own = Object.entries(labels).filter(([key]) => !isComposeLabel(key));
    const services = own.flatMap(([key]) => {
      const [, protocol, name] = TRAEFIK_SERVICE.exec(key) ?? [];
      return protocol === undefined ? [] : `${protocol.toLowerCase()} ${name}`;
    });
    if (services.length > 0) return [...new Set(services)];
    const goesByLabels = COMPOSE_LABELS.service in labels
      ? own.some(([key]) => /^caddy(_\d+)?$/.test(key))
      : own.length > 0;
    return [
      ...COMPOSE_LABELS.service in labels || own.length > 0
        ? [`http ${defaultServiceOf(container)}`]
        : [],
      ...goesByLabels ? [`labels ${jsonDigest(Object.fromEntries(own))}`] : [],
    ];
  });
}

/** The name that Traefik gives to a container's service: `SERVICE-PROJECT`, or the container's own name. */
export function defaultServiceOf(
  { name, labels }: Pick<ContainerMetadata, "name" | "labels">,
): string {
  const { [COMPOSE_LABELS.project]: project, [COMPOSE_LABELS.service]: service } = labels;
  const whole = project === undefined || service === undefined ? name : `${service}-${project}`;
  return whole.split(/[^\p{L}\p{N}]+/u).filter(Boolean).join("-");
}
