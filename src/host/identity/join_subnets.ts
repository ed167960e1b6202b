import { hostOf, messageOf } from "../../base/mod.ts";
import type { ClosingPrefix, JoinReply, PrefixUse } from "../../model/mod.ts";
import { warningOfUses } from "../../protocol/mod.ts";

/** Maximum number of subnets that a join warns about. */
const MAX_WARNINGS = 5;

/** Finds what this host would lose if some prefixes were blocked. */
export type FindUses = (prefixes: readonly ClosingPrefix[]) => Promise<readonly PrefixUse[]>;

/** Warnings about what a joining host will lose once its agent blocks the cluster's subnets. Never rejects. */
export async function subnetWarnings(
  { subnets = [], managers }: Pick<JoinReply, "subnets" | "managers">,
  findUses: FindUses,
): Promise<readonly string[]> {
  if (subnets.length === 0) return [];
  try {
    // The managers' addresses stay open.
    const open = new Set(managers.map(({ address }) => `${hostOf(address)}/32`));
    const uses = (await findUses(subnets.map((prefix) => ({ prefix, role: "subnet" }))))
      .filter(({ prefix }) => !open.has(prefix)).map((use) => ({ ...use, hostname: "this host" }));
    return [...Map.groupBy(uses, ({ index }) => index)].slice(0, MAX_WARNINGS)
      .map(([index, own]) => `Warning: ${warningOfUses(`${subnets[index]}`, own)}`);
  } catch (error) {
    return [
      `Warning: cannot check whether this host uses addresses in the cluster's subnets: ${
        messageOf(error)
      }`,
    ];
  }
}
