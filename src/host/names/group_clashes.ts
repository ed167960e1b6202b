import { grouping, type TableGroup, view, walk } from "../../base/mod.ts";
import type { KnownFault, ProjectedEndpoint, Projection } from "../../model/mod.ts";

/** An allocation of Nomad, with its aliases from the shortest to the longest. */
interface Allocation {
  readonly nodeId: string;
  readonly aliases: readonly string[];
}

/** An alias that leads to the groups of several jobs, and the host of its first allocation. */
interface GroupClash {
  readonly alias: string;
  readonly groups: string;
  readonly nodeId: string | undefined;
}

const BY_CLAIM = grouping<ProjectedEndpoint>((one) => asAllocation(one)?.aliases ?? []);

const clashing = view<TableGroup<ProjectedEndpoint>, GroupClash>({
  show({ id: alias, items }) {
    const groups = [...new Set(items.map((one) => asAllocation(one)?.aliases.at(-1)))].sort();
    return groups.length < 2
      ? []
      : [{ alias, groups: groups.join(", "), nodeId: items[0]?.nodeId }];
  },
});

/**
 * Aliases that lead to the groups of several jobs of Nomad. Every host of a network sees them, so only the host of the
 * first allocation reports one.
 */
export function groupClashes(projection: Projection | null): readonly KnownFault[] {
  return (projection?.networks ?? []).flatMap(({ name: network, endpoints }) =>
    walk(clashing(BY_CLAIM.all(endpoints))).filter(({ nodeId }) => nodeId === projection?.node.id)
      .map(({ alias, groups }): KnownFault => (
        { code: "group-clash", subject: alias, arguments: { network, groups } }
      ))
  );
}

/** The plugin gives an allocation no name, and the aliases `GROUP`, `JOB-GROUP` and perhaps `NAMESPACE-JOB-GROUP`. */
function asAllocation({ name, nodeId, aliases: all }: ProjectedEndpoint): Allocation | null {
  if (name !== null || all.length < 2) return null;
  const aliases = all.toSorted((left, right) => left.length - right.length);
  const isChain = aliases.slice(1).every((alias, before) =>
    alias.endsWith(`-${aliases[before]?.replaceAll(".", "-")}`)
  );
  return isChain ? { nodeId, aliases } : null;
}
