import type { HostStatus, NamedPath } from "../../model/mod.ts";
import { pathRank } from "../../protocol/mod.ts";
import { family, type Sample } from "./exposition.ts";

/** Maximum number of peers that have series: a series for each pair of a large cluster would be too many. */
export const MAX_PATH_PEERS = 32;

/** The metrics of a host's paths to other sites. A cluster with one site has none. */
export function* ofPaths({ paths }: HostStatus): Iterable<string> {
  if (paths === undefined) return;
  const counts = (["direct", "relayed", "none"] as const).flatMap((way) =>
    [false, true].map((idle): Sample => {
      const { length } = paths.filter((path) => path.way === way && path.isIdle === idle);
      return [length, { way, idle: `${idle}` }];
    })
  );
  yield family(
    "paths",
    "Hosts in other sites, by path type. Idle pairs use a relay.",
    ...counts,
  );
  yield family(
    "paths_by_tcp",
    "Hosts in other sites that this one reaches over TCP to or from a relay.",
    [paths.filter(({ isByTcp }) => isByTcp).length],
  );
  const shown = paths.toSorted((a, b) => pathRank(a) - pathRank(b)).slice(0, MAX_PATH_PEERS);
  yield family(
    "path_info",
    "Always 1. The path to a host in another site, and its relay.",
    ...shown.map((
      path,
    ): Sample => [1, { ...peerOf(path), way: path.way, relay: path.relayHostname ?? "" }]),
  );
  yield family(
    "path_round_trip_seconds",
    "Latest round-trip time to a host in another site.",
    ...shown.flatMap((path): Sample[] =>
      path.way === "none" || path.roundTripMs === null
        ? []
        : [[path.roundTripMs / 1000, peerOf(path)]]
    ),
  );
}

function peerOf({ hostname, site }: NamedPath): Readonly<Record<string, string>> {
  return { peer: hostname, site };
}
