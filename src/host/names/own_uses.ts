import { Slicer } from "../../base/mod.ts";
import { findPrefixUses, type Host } from "../../kernel/mod.ts";
import { systemClock } from "../../lib/sys/mod.ts";
import type { ClosingPrefix, PrefixUse } from "../../model/mod.ts";
import { readNameServers } from "./host_resolver.ts";

/** What this machine would lose if these prefixes were blocked, including its name servers. */
export function findOwnUses(
  host: Host,
  prefixes: readonly ClosingPrefix[],
): Promise<readonly PrefixUse[]> {
  const slicer = new Slicer(systemClock);
  return findPrefixUses(host, prefixes, { nameServers: readNameServers(), slicer });
}
