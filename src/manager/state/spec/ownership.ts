/**
 * Which sets of `agent apply` have a claim on a network. The set that created it may prune it, until a second set lists it. The first
 * set to list it stays its owner even then, so that later files can be warned, or refused if the owner is exclusive.
 */
import type { Network, NetworkPut } from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import { reject } from "../rejected.ts";

/** Maximum number of sets that a network remembers. */
export const MAX_LISTING_SETS = 8;

/** The fields of a network that record these claims. */
export type Ownership = Pick<Network, "set" | "listedBy" | "exclusive">;

/** The sets that are known to list a network. The first is its owner. */
export function setsOf({ set, listedBy = [] }: Ownership): readonly string[] {
  return set === undefined ? listedBy : [set];
}

/** The claims after a specification was applied. @param before undefined: it creates the network */
export function ownershipAfter(
  level: number,
  before: Ownership | undefined,
  { set, exclusive: asked }: Pick<NetworkPut, "set" | "exclusive">,
): Ownership {
  if (set === undefined) return ownershipOf(before ?? {});
  const sets = before === undefined ? [set] : setsOf(before);
  const exclusive = asked ?? before?.exclusive;
  if (before === undefined || before.set === set) return { set, ...(exclusive && { exclusive }) };
  if (level < Level.tenants) return {};
  if (exclusive) return { listedBy: [set], exclusive };
  return { listedBy: [...new Set([...sets, set])].slice(0, MAX_LISTING_SETS) };
}

/** Only those fields. */
export function ownershipOf({ set, listedBy, exclusive }: Ownership): Ownership {
  return {
    ...(set !== undefined && { set }),
    ...(listedBy && { listedBy }),
    ...(exclusive && { exclusive }),
  };
}

/** A copy with other claims. */
export function withOwnership(network: Network, ownership: Ownership): Network {
  const { set: _, listedBy: __, exclusive: ___, ...rest } = network;
  return { ...rest, ...ownership };
}

/** @throws {Rejected} if the network belongs to an exclusive set other than this one */
export function requireNotExclusive(network: Network, set: string | undefined): void {
  const [owner] = setsOf(network);
  if (!network.exclusive || owner === set) return;
  reject(
    "in-use",
    `The network ${network.name} belongs to the exclusive set ${owner}, so only a file with ` +
      `"set: ${owner}" can change it. Use another name, or set "exclusive: false" in that file`,
    { field: "/name" },
  );
}
