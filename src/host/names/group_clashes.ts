import type { KnownFault, ProjectedEndpoint, Projection } from "../../model/mod.ts";

/** An allocation of Nomad, with its aliases from the shortest to the longest. */
interface Allocation {
  readonly nodeId: string;
  readonly aliases: readonly string[];
}

/**
 * Aliases that lead to the groups of several jobs of Nomad. Every host of a network sees them, so only the host of the
 * first allocation reports one.
 */
export function groupClashes(projection: Projection | null): readonly KnownFault[] {
  return (projection?.networks ?? []).flatMap(({ name: network, endpoints }) => {
    const claims = endpoints.flatMap((endpoint) => asAllocation(endpoint) ?? [])
      .flatMap(({ nodeId, aliases }) =>
        aliases.map((alias) => ({ alias, nodeId, group: aliases.at(-1) }))
      );
    return [...Map.groupBy(claims, ({ alias }) => alias)].flatMap(([alias, all]): KnownFault[] => {
      const groups = [...new Set(all.map(({ group }) => group))].sort();
      if (groups.length < 2 || all[0]?.nodeId !== projection?.node.id) return [];
      return [{
        code: "group-clash",
        subject: alias,
        arguments: { network, groups: groups.join(", ") },
      }];
    });
  });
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
