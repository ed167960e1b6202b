import type { KubernetesRanges, Network } from "../../model/mod.ts";
import { automaticRange } from "./devices/gateways.ts";
import { automaticSubnet, nextSubnet } from "./networks/free_subnets.ts";
import { Rejected } from "./rejected.ts";
import type { Tables } from "./tables.ts";

/** What a command needs a prefix for, if it leaves the choice to the cluster. */
export type PrefixNeed =
  | { readonly kind: "network"; readonly kubernetes?: KubernetesRanges | undefined }
  | { readonly kind: "growth"; readonly network: Network }
  | { readonly kind: "devices" };

/** The prefix that such a command would get now, or null if the pool is exhausted. */
export function automaticPrefix(
  tables: Tables,
  need: PrefixNeed,
  avoid: readonly string[],
): string | null {
  try {
    switch (need.kind) {
      case "network":
        return automaticSubnet(tables, need.kubernetes, avoid);
      case "growth":
        return nextSubnet(tables, need.network, avoid);
      case "devices":
        return automaticRange(tables, avoid);
    }
  } catch (error) {
    if (error instanceof Rejected) return null;
    throw error;
  }
}
