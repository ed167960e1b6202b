/** The leader tries each network of a file alone. What only one of them can have is compared here. */
import { Cidr } from "../../base/mod.ts";
import { DEFAULT_KUBERNETES_RANGES } from "../../protocol/mod.ts";
import type { NetworkSpec } from "../../protocol/schema/mod.ts";

/** Two places of a file contradict each other. Both are JSON pointers. */
export interface SpecClash {
  readonly at: string;
  readonly otherAt: string;
  /** It ends with the other place. */
  readonly message: string;
}

interface PrefixClaim {
  readonly at: string;
  readonly prefix: Cidr;
  /** Several pod networks can have the same range of Services. */
  readonly isShared: boolean;
}

/** Null: there is none. */
export function findClash(networks: readonly NetworkSpec[]): SpecClash | null {
  const places = new Map<string, string>();
  for (const [index, network] of networks.entries()) {
    for (const [field, what] of uniquesOf(network)) {
      const [at, otherAt] = [`/networks/${index}/${field}`, places.get(what)];
      if (otherAt !== undefined) return { at, otherAt, message: `${what} is also` };
      places.set(what, at);
    }
  }
  // Prefixes are nested or disjoint. In this order, each follows the widest one around it.
  const claims = networks.flatMap(prefixesOf).sort(({ prefix: one }, { prefix: other }) =>
    one.address.compare(other.address) || one.prefixLength - other.prefixLength
  );
  let widest: PrefixClaim | undefined;
  for (const claim of claims) {
    if (widest === undefined || !widest.prefix.overlaps(claim.prefix)) widest = claim;
    else if (
      !widest.isShared || !claim.isShared ||
      widest.prefix.prefixLength !== claim.prefix.prefixLength
    ) {
      return {
        at: claim.at,
        otherAt: widest.at,
        message: `${claim.prefix} overlaps ${widest.prefix}`,
      };
    }
  }
  return null;
}

function* uniquesOf(
  { name, services = [] }: NetworkSpec,
): Iterable<readonly [field: string, what: string]> {
  yield ["name", `The network ${name}`];
  for (const [at, { published = [] }] of services.entries()) {
    // A service names a port once for each family.
    const ports = published.map(({ hostPort, protocol = "tcp" }) => `${hostPort}/${protocol}`);
    for (const port of new Set(ports)) {
      yield [`services/${at}/published`, `The ingress port ${port}`];
    }
  }
}

function prefixesOf(
  { subnet, addedSubnets = [], subnet6, kubernetes, routes = [] }: NetworkSpec,
  index: number,
): PrefixClaim[] {
  const ranges = kubernetes && { ...DEFAULT_KUBERNETES_RANGES, ...kubernetes };
  const texts = {
    subnet,
    subnet6,
    ...Object.fromEntries(addedSubnets.map((one, at) => [`addedSubnets/${at}`, one])),
    "kubernetes/podRange": ranges?.podRange,
    "kubernetes/serviceRange": ranges?.serviceRange,
    ...Object.fromEntries(routes.map(({ prefix }, at) => [`routes/${at}/prefix`, prefix])),
  };
  return Object.entries(texts).flatMap(([field, text]) => {
    if (text === undefined) return [];
    try {
      return [{
        at: `/networks/${index}/${field}`,
        prefix: Cidr.parse(text),
        isShared: field.endsWith("serviceRange"),
      }];
    } catch {
      // The leader says what is wrong with it.
      return [];
    }
  });
}
