import { roundTripWords, wayWords } from "../../../../health/mod.ts";
import type { NamedPath } from "../../../../model/mod.ts";
import { pathRank } from "../../../../protocol/mod.ts";
import { formatTable } from "../../table.ts";

/** Maximum number of paths in the text. */
const MAX_SHOWN = 20;

/** A table of a host's paths to other sites; empty if it has none. */
export function formatPaths(paths: readonly NamedPath[] = []): string {
  if (paths.length === 0) return "";
  const shown = paths.toSorted((a, b) => pathRank(a) - pathRank(b)).slice(0, MAX_SHOWN);
  const rows = shown.map((path) => [
    path.hostname,
    path.site,
    wayWords(path, (id) => path.relayHostname ?? id),
    roundTripWords(path) ?? "-",
  ]);
  const more = paths.length - shown.length;
  return `\n${formatTable(["FAR PEER", "SITE", "PATH", "ROUND TRIP"], rows)}` +
    (more === 0 ? "" : `(and ${more} more; use --json to see all)\n`);
}
