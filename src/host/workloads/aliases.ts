import { fittingAliases, FORMER_MAX_ALIASES, type Id, itemOf, walk } from "../../base/mod.ts";
import type { EndpointNames, Projection } from "../../model/mod.ts";
import { Level } from "../../protocol/mod.ts";
import { HostError } from "../host_error.ts";
import type { LevelSource } from "../ports.ts";

/**
 * The aliases that the cluster's format level allows: below `Level.names`, none with a dot. A container starts without
 * the others.
 *
 * @throws {HostError} `unavailable` while no leader has named the level, as after a reboot
 */
export async function possibleAliases(
  aliases: readonly string[],
  reporter: LevelSource,
): Promise<readonly string[]> {
  const plain = aliases.filter((alias) => !alias.includes("."));
  if (plain.length === aliases.length) return aliases;
  if (!reporter.knowsLevel) await reporter.send();
  if (!reporter.knowsLevel) {
    throw new HostError(
      "unavailable",
      "This host has not reached a leader yet. See `agent status`",
    );
  }
  return reporter.level >= Level.names ? aliases : plain;
}

/**
 * Those of a container's aliases for which the cluster's format level has room. It waits for no leader.
 *
 * @param projection shows the level while no leader has named it
 */
export function aliasesWithRoom(
  aliases: readonly string[],
  { knowsLevel, level }: LevelSource,
  projection: Projection | null,
): readonly string[] {
  const isMany = (some: readonly string[]): boolean => some.length > FORMER_MAX_ALIASES;
  if (!isMany(aliases)) return aliases;
  const hasRoom = knowsLevel
    ? level >= Level.spokes
    : projection?.networks.some(({ endpoints }) =>
      walk(endpoints).some((one) => isMany(one.aliases))
    );
  return hasRoom ? aliases : fittingAliases(aliases, FORMER_MAX_ALIASES);
}

/** Whether an endpoint has exactly these names. */
export function hasNames(projection: Projection | null, id: Id, names: EndpointNames): boolean {
  return (projection?.networks ?? []).some(({ endpoints }) => {
    const one = itemOf(endpoints, id);
    return one?.name === names.name && one.aliases.join() === names.aliases.join();
  });
}
