import type { Observation } from "../../health/mod.ts";
import { siteOf } from "../../protocol/mod.ts";
import { family, type Sample } from "./exposition.ts";

/** The leader's series for each site. They follow from the nodes, so a cluster has them at any level. */
export function* ofSites({ nodes = [], waitingHosts }: Observation): Iterable<string> {
  const sites = [...Map.groupBy(nodes, siteOf)].map(([site, members]) => ({
    labels: { site, kind: members[0]?.isSpoke ? "spoke" : "hub" },
    all: members.length,
    alive: members.filter(({ alive }) => alive).length,
    seen: members.flatMap(({ lastSeenAt }) => lastSeenAt === null ? [] : Date.parse(lastSeenAt)),
  }));
  yield family(
    "site_nodes",
    "The members of a site, by whether the leader can reach them.",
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
  if (waitingHosts === undefined) return;
  yield family("cluster_waiting_hosts", "Hosts awaiting approval.", [waitingHosts]);
}
