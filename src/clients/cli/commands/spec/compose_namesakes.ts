/**
 * Compose names a project after its directory, so `/opt/acme/app` and `/opt/zeta/app` both get the network `app_default`. A project
 * that was applied before has the network's subnet in its files. Without that, the network may be somebody else's.
 */
import type { NetworkView } from "../../../../protocol/schema/mod.ts";
import { readOverrideHead } from "../../../spec/mod.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import type { ComposeInput } from "./compose.ts";

/** A warning for each such network, by its name. @throws {CommandError} if one belongs to an exclusive set */
export function findNamesakes(
  { compose, override }: ComposeInput,
  all: readonly NetworkView[],
): ReadonlyMap<string, string> {
  const content = override?.content ?? "";
  // The subnets of a cluster do not overlap, so it does not matter under which network the override file has one.
  const written = new Set(readOverrideHead(content) && content.match(/[\d.]+\/\d+/g));
  const warnings = new Map<string, string>();
  for (const { key, spec } of compose.networks) {
    const found = all.find(({ name }) => name === spec.name);
    // The leader refuses a subnet in the file unless it is the network's.
    if (found === undefined || spec.subnet !== undefined || written.has(found.subnet)) continue;
    const { name, subnet, exclusiveSet } = found;
    const remedy = name === `${compose.name}_${key}`
      ? "choose another project name with --project"
      : `give networks.${key} another name`;
    if (exclusiveSet !== undefined) {
      throw new CommandError(
        EXIT_CODES.failed,
        `The network ${name} belongs to the exclusive set ${exclusiveSet}. ` +
          `To get a separate network, ${remedy}`,
      );
    }
    warnings.set(
      name,
      `The network ${name} already exists, but this project's files do not have its subnet ` +
        `${subnet}. If another project uses it, the two will share the network and resolve ` +
        `each other's service names. To keep them apart, ${remedy}.`,
    );
  }
  return warnings;
}
