/**
 * A starting replica gets no connections through a virtual IP. Members of a cluster that are healthy only with their peers
 * therefore wait for each other forever. These warnings say so beforehand, and `agent doctor` does afterwards.
 */
import { memberGroupsOf } from "../../../../protocol/mod.ts";
import type { ServiceView } from "../../../../protocol/schema/mod.ts";

/** The warning about services that may be the members of one cluster. */
export function deadlockWarning(network: string, names: readonly string[]): string {
  return `If ${names.join(", ")} form a cluster and their health checks need each other, they ` +
    "cannot start: a virtual IP refuses connections until its replica is healthy. Have the " +
    `members use names such as tasks.${names[0]}. Or publish their ports with "mode: host", ` +
    `and remove the services: agent service rm ${network} ${names.join(" ")}`;
}

/** A warning for each group of numbered services that gets a new one. Repeating a command therefore warns no more. */
export function newMemberWarnings(
  network: string,
  names: readonly string[],
  isNew: (name: string) => boolean,
): readonly string[] {
  return memberGroupsOf(names).filter((group) => group.some(isNew))
    .map((group) => deadlockWarning(network, group.toSorted()));
}

/** The warnings of `agent service add`. @param before the names of the services that the network had */
export function addedServiceWarnings(
  network: string,
  { name, replicas }: Pick<ServiceView, "name" | "replicas">,
  before: readonly string[],
): readonly string[] {
  if (before.includes(name)) return [];
  const ofGroup = newMemberWarnings(network, [...before, name], (one) => one === name);
  const isStarting = replicas.length > 0 && replicas.every(({ state }) => state === "starting");
  return ofGroup.length > 0 || !isStarting ? ofGroup : [
    `${name} refuses connections until a replica has passed its health check. If that check ` +
    `needs peers that connect to ${name}, have them use tasks.${name} instead.`,
  ];
}
