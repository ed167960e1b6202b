/** Different names that stand for one alias. Pure. */
import type { EndpointNames } from "../../model/mod.ts";
import { WORKLOAD_DOMAIN } from "../addresses.ts";

/** What Podman and Docker call the host of a container. */
export const HOST_NAMES: readonly string[] = ["host.containers.internal", "host.docker.internal"];

/** The names of one network. */
export interface NameScope<Named> {
  /** The network's own name. */
  readonly name: string;
  /** Whether the name is in use, also without a running workload. */
  knows(name: string): boolean;
  /** The endpoints that have the name. */
  holdersOf(name: string): readonly Named[];
}

/** What a name such as `mail_api` stands for. */
export interface StackService<Named> {
  /** The alias: `api`. */
  readonly service: string;
  /** Whether the network belongs to the stack, so that the two names always mean the same. */
  readonly isOwnNetwork: boolean;
  /** The stack's own replicas. Present only if other stacks have the same alias on this network. */
  readonly replicas?: readonly Named[];
}

/**
 * Swarm calls the service `api` of the stack `mail` also `mail_api`. On a network of that stack, such as `mail_default`, both names
 * are the same. On any other, the names that Compose gives to containers tell whose they are: `mail-api-1`, or `mail_api_1`.
 */
export function findStackService<Named extends Pick<EndpointNames, "name">>(
  name: string,
  scope: NameScope<Named>,
): StackService<Named> | null {
  for (const { index } of name.matchAll(/_/g)) {
    const [stack, service] = [name.slice(0, index), name.slice(index + 1)];
    if (scope.name.startsWith(`${stack}_`) && scope.knows(service)) {
      return { service, isOwnNetwork: true };
    }
    const all = scope.holdersOf(service);
    const replicas = all.filter((one) =>
      [`${stack}-${service}`, name].includes(one.name?.replace(/[-_]\d+$/, "") ?? "")
    );
    if (replicas.length === 0) continue;
    return { service, isOwnNetwork: false, ...(replicas.length < all.length && { replicas }) };
  }
  return null;
}

/** A name of DNS without the parts that choose no workload: `api` for `tasks.api.shop.agent.internal` on `shop`. */
export function unqualifiedName(name: string, networkName: string): string {
  return [".", `.${WORKLOAD_DOMAIN}`, `.${networkName}`]
    .reduce(
      (rest, end) => rest.endsWith(end) ? rest.slice(0, -end.length) : rest,
      name.toLowerCase(),
    )
    .replace(/^tasks\./, "");
}
