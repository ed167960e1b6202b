/**
 * Recognises the members of a clustered application by their names. Hosts know nothing else about each other's workloads,
 * so this is a guess, and only warnings may depend on it. Pure.
 */

/** Maximum number of members that a cluster has services for. More numbered names usually mean customers or shards. */
const MAX_MEMBERS = 9;

/** A name without its numbering. It is the same for `etcd1` and `etcd2`, and for `redis-a` and `redis-b`. */
export function memberStemOf(name: string): string {
  return name.replaceAll(/\d+|(?<=[-_])[a-z](?![a-z\d])/g, "#");
}

/** The groups of a few names that differ only in their numbering. */
export function memberGroupsOf(names: Iterable<string>): readonly (readonly string[])[] {
  return [...Map.groupBy(new Set(names), memberStemOf).values()].filter(({ length }) =>
    length > 1 && length <= MAX_MEMBERS
  );
}
