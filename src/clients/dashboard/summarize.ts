import { plainTime } from "../../base/mod.ts";
import { headlineOf, leaderTimeMs, noticesOf, progressOf } from "../../health/mod.ts";
import { compareHosts, hostRows, ownRow } from "./host_rows.ts";
import type { Sight } from "./lookout.ts";
import { networkCards, ownCards } from "./network_cards.ts";
import { noticeRow } from "./notice_rows.ts";
import { ownPathRows, pathRows } from "./path_rows.ts";
import { find, type Matcher, matcherOf } from "./search.ts";
import { siteRows } from "./site_rows.ts";
import type { Summary } from "./summary.ts";
import { talkMap } from "./talk_map.ts";
import { clipped, counted, excerptOf, formatCount, pastTime } from "./words.ts";

/** Maximum number of rows of each kind. */
const MAX_ROWS = { notices: 20, hosts: 12, events: 6 };

type Parts = Pick<Summary, "lead" | "map" | "hosts" | "sites" | "paths" | "networks" | "events">;

/** Makes the page's content. Its size does not grow with the cluster. Pure. */
export function summarize(sight: Sight, search: string): Summary {
  const notices = noticesOf(sight);
  const { details } = sight;
  const parts = details === undefined
    ? ownParts(sight, matcherOf(search))
    : clusterParts({ ...sight, details, nowMs: leaderTimeMs(sight) }, search);
  return {
    place: placeOf(sight),
    asOf: plainTime(sight.nowMs),
    headline: { tone: notices[0]?.tone ?? "ok", text: headlineOf(notices) },
    notices: excerptOf(notices, MAX_ROWS.notices, noticeRow),
    found: search.trim() === "" ? "" : foundOf(parts),
    ...parts,
  };
}

function clusterParts(sight: Sight & Required<Pick<Sight, "details">>, search: string): Parts {
  const { nowMs, details } = sight;
  const matches = matcherOf(search);
  const result = find(sight, search);
  const rows = hostRows(sight);
  const hosts = result.nodes.flatMap(({ id }) => rows.get(id) ?? []).sort(compareHosts);
  const sites = siteRows(sight, matches);
  const events = details.events.filter(({ text }) => matches(text)).reverse();
  return {
    lead: leadOf(sight),
    map: talkMap(result, details.traffic, rows),
    hosts: excerptOf(hosts, MAX_ROWS.hosts, (row) => row),
    ...(sites && { sites }),
    ...(details.paths && { paths: pathRows(details.paths, result.nodes, result.hostnameOf) }),
    networks: networkCards(result, nowMs),
    events: excerptOf(events, MAX_ROWS.events, ({ revision, text, at }) => (
      { revision, text: clipped(text), when: pastTime(at, nowMs) }
    )),
  };
}

function ownParts(sight: Sight, matches: Matcher): Parts {
  const { host, attachments = [] } = sight;
  if (host === undefined) return { lead: "This page will keep retrying." };
  const rest = host.role === "worker"
    ? "For the whole cluster, run `agent dashboard` on a manager."
    : "The rest will appear when the leader responds.";
  return {
    lead: `Showing only the local state of ${host.hostname}. ${rest}`,
    hosts: { items: [ownRow(host, sight)], total: 1 },
    ...(host.paths && { paths: ownPathRows(host) }),
    networks: ownCards(host.hostname, attachments, matches),
  };
}

function leadOf(
  { nodes = [], networks = [], managers, details, waitingHosts, rollout }: Sight,
): string {
  const alive = nodes.filter((node) => node.alive).length;
  const { items = [], mayLose = 0 } = managers ?? {};
  return [
    `${formatCount(alive)} of ${counted(nodes.length, "host")} ${
      alive === 1 ? "is reachable" : "are reachable"
    }.`,
    `${counted(details?.endpoints.length ?? 0, "endpoint")} on ${
      counted(networks.length, "network")
    }.`,
    items.length > 1
      ? `The cluster can lose ${mayLose} of ${items.length} managers.`
      : "There is only one manager: while it is down, nothing can be changed.",
    ...(rollout?.state === "running" && rollout.hosts.some(({ state }) => state !== "upgraded")
      ? [progressOf(rollout)]
      : []),
    ...(waitingHosts
      ? [`Awaiting approval: ${counted(waitingHosts, "host")}. See \`agent site ls --new\`.`]
      : []),
  ].join(" ");
}

function placeOf({ cluster, host }: Sight): string {
  const id = cluster?.id ?? host?.clusterId;
  if (id === undefined) return "";
  return `cluster ${id.slice(0, 7)}${host === undefined ? "" : `, from ${host.hostname}`}`;
}

function foundOf({ hosts, networks }: Parts): string {
  return `Found ${counted(hosts?.total ?? 0, "host")} and ${
    counted(networks?.total ?? 0, "network")
  }.`;
}
