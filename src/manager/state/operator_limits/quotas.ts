/** What the networks of a limited operator may take from the cluster. Everything on them counts, whoever created it. */
import type { OperatorLimits } from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import { reject } from "../rejected.ts";
import type { Tables } from "../tables.ts";

/** How many objects a command would add. Negative if it removes some. */
export interface Growth {
  readonly networks?: number;
  readonly rules?: number;
  /** Services count too, because each takes an address. */
  readonly endpoints?: number;
}

/** A command that adds nothing passes, even above a quota. @throws {Rejected} `quota-exceeded` */
export function requireWithinQuotas(
  tables: Tables,
  limits: OperatorLimits,
  { networks = 0, rules = 0, endpoints = 0 }: Growth,
): void {
  if (Math.max(networks, rules, endpoints) <= 0) return;
  const used = { networks: 0, rules: 0, endpoints: 0 };
  for (const { id } of tables.networksByPattern.of(limits)) {
    used.networks++;
    used.rules += tables.rules.of(id).length;
    used.endpoints += tables.networkIndex(id).endpoints.size + tables.services.of(id).size;
  }
  const quotas = [
    [networks, used.networks, limits.maxNetworks, "networks", "--max-networks"],
    [rules, used.rules, limits.maxRules, "rules", "--max-rules"],
    [endpoints, used.endpoints, limits.maxEndpoints, "endpoints and services", "--max-endpoints"],
  ] as const;
  const remedy = tables.level >= Level.workloads
    ? "run `agent operator update`"
    : "add the operator again";
  for (const [added, count, max, noun, flag] of quotas) {
    if (added <= 0 || count + added <= max) continue;
    reject(
      "quota-exceeded",
      `This would exceed the operator's quota of ${noun} (${count} of ${max} in use). ` +
        `Delete some, or ask root on a manager to ${remedy} with a higher ${flag}`,
    );
  }
}
