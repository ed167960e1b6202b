import type { Observation } from "../../health/mod.ts";
import type { Line } from "../../model/mod.ts";
import { lineOfSite, siteOf } from "../../protocol/mod.ts";
import { family, type Sample } from "./exposition.ts";

/** The leader's series for each site. They follow from the nodes, so a cluster has them at any level. */
export function* ofSites({ nodes = [], waitingHosts }: Observation): Iterable<string> {
  const sites = [...Map.groupBy(nodes, siteOf)].map(([site, members]) => ({
    labels: { site, kind: members[0]?.isSpoke ? "spoke" : "hub" },
    all: members.length,
    line: lineOfSite(members),
    alive: members.filter(({ alive }) => alive).length,
    seen: members.flatMap(({ lastSeenAt }) => lastSeenAt === null ? [] : Date.parse(lastSeenAt)),
  }));
  yield family(
    "site_nodes",
    "Number of members in a site, by reachability from the leader.",
    ...sites.flatMap(({ labels, all, alive }): Sample[] => [
      [alive, { ...labels, state: "alive" }],
      [all - alive, { ...labels, state: "silent" }],
    ]),
  );
  yield family(
    "site_last_contact_timestamp_seconds",
    "When a leader last heard from a member of the site.",
    ...sites.filter(({ seen }) => seen.length > 0)
      .map(({ labels, seen }): Sample => [Math.max(...seen) / 1000, labels]),
  );
  yield* ofLines(sites.flatMap(({ line, labels }) => line ? { ...line, labels } : []));
  if (waitingHosts === undefined) return;
  yield family("cluster_waiting_hosts", "Hosts awaiting approval.", [waitingHosts]);
}

type LabelledLine = Line & { readonly labels: Readonly<Record<string, string>> };

function* ofLines(lines: readonly LabelledLine[]): Iterable<string> {
  if (lines.length === 0) return;
  yield family(
    "site_line_loss_ratio",
    "Fraction of the site's recent pings to a relay that were lost.",
    ...lines.flatMap(({ lossRatio, labels }): Sample[] =>
      lossRatio === null ? [] : [[lossRatio, labels]]
    ),
  );
  yield family(
    "site_line_round_trip_seconds",
    "Smoothed round-trip time from the site to a relay.",
    ...lines.map(({ roundTripMs, labels }): Sample => [roundTripMs / 1000, labels]),
  );
  yield family(
    "site_line_degraded",
    "1 if the site's line is lossy or congested.",
    ...lines.map(({ condition, labels }): Sample => [Number(condition !== "ok"), labels]),
  );
  yield family(
    "site_line_info",
    "Always 1. The site's path type and public address.",
    ...lines.map((
      { path, publicAddress, labels },
    ): Sample => [1, { ...labels, path, address: publicAddress ?? "" }]),
  );
}
