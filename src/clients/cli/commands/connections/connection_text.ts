/** The output of `agent connections`. Times are in the user's time zone. Pure. */
import { plainBytes } from "../../../../base/mod.ts";
import type { ConnectionQuery, ConnectionRow, GapReason, RowParty } from "../../../../model/mod.ts";
import type { ConnectionsView } from "../../../../protocol/schema/mod.ts";
import { formatTable } from "../../table.ts";

/** Maximum number of hosts that a note names, and of notes about gaps. */
const MAX_LISTED = 20;

const GAPS: Readonly<Record<GapReason, string>> = {
  "reboot": "the host was down or rebooting",
  "rejoin": "the host was not a member of the cluster",
  "not-running": "the host was not logging",
  "table-lost": "another program deleted the kernel's counters",
  "summarized": "there were too many kinds of connection, so small ones lack a port or an address",
  "set-full": "the kernel's counters were full, so some connections are missing",
  "dropped": "the files have been deleted",
  "unreadable": "a file is damaged",
  "timeout": "the search timed out. Use a shorter range",
};

/** The table. It has a column for the verdict only if something was not allowed, and columns for hosts only if any is known. */
export function formatConnections(
  rows: readonly ConnectionRow[],
  { since }: ConnectionQuery,
  now: Temporal.ZonedDateTime,
): string {
  const kindOf = (row: ConnectionRow): string[] => [
    formatParty(row.from),
    formatParty(row.to),
    formatPort(row),
    `${row.connections}`,
  ];
  const headings = ["FROM", "TO", "PORT", "CONNECTIONS"];
  const hasHosts = rows.some(({ from, to }) => (from.hosts ?? to.hosts) !== undefined);
  const hostHeadings = hasHosts ? ["FROM HOST", "TO HOST"] : [];
  const hostsOf = ({ from, to }: ConnectionRow): string[] =>
    hasHosts ? [from, to].map(({ hosts }) => hosts?.join(",") ?? "-") : [];
  if (since === undefined) {
    return formatTable(
      [...headings, "CLIENT PORTS", ...hostHeadings],
      rows.map((row) => {
        const { clientPorts = [], connections } = row;
        const more = connections > clientPorts.length ? ",..." : "";
        return [
          ...kindOf(row),
          clientPorts.toSorted((a, b) => a - b).join(",") + more,
          ...hostsOf(row),
        ];
      }),
    );
  }
  const hasVerdicts = rows.some(({ verdict }) => verdict !== "allowed");
  return formatTable(
    [
      ...headings,
      "SENT",
      "RECEIVED",
      "LAST SEEN",
      ...hasVerdicts ? ["VERDICT"] : [],
      ...hostHeadings,
    ],
    rows.map((row) => [
      ...kindOf(row),
      ...[row.sentBytes, row.receivedBytes].map((bytes = 0) => plainBytes(bytes)),
      formatLastSeen(row.lastSeen ?? since, now),
      ...hasVerdicts ? [row.verdict] : [],
      ...hostsOf(row),
    ]),
  );
}

/** What the table lacks, one line each. */
export function notesOf(
  { items, truncated, unanswered, gaps, warnings }: ConnectionsView,
  { since, until }: ConnectionQuery,
  now: Temporal.ZonedDateTime,
): readonly string[] {
  const silent = [...Map.groupBy(unanswered, ({ reason }) => reason)].map(([reason, hosts]) =>
    `Connections on ${formatList(hosts.map(({ host }) => host))} may be missing: ${reason}`
  );
  const ofGaps = gaps.slice(0, MAX_LISTED).map(({ host, reason, from, to }) =>
    `The log of ${host} is incomplete ${formatSpan(from, to, now)}: ${GAPS[reason] ?? reason}`
  );
  const notes = [
    ...warnings,
    ...silent,
    ...ofGaps,
    ...gaps.length > MAX_LISTED
      ? [`There are ${gaps.length - MAX_LISTED} more gaps, which --json lists`]
      : [],
    ...truncated
      ? ["Only the largest rows are shown. Narrow the search with --from, --to or --port"]
      : [],
  ].map((text) => `Warning: ${text}`);
  if (items.length > 0) return notes;
  const empty = since === undefined
    ? "No matching connections are open. To search the past, add --since."
    : `No matching connections from ${formatTime(since, now)} to ${
      until === undefined ? "now" : formatTime(until, now)
    } (${now.timeZoneId}).`;
  return [empty, ...notes];
}

function formatParty({ kind, name, addresses: [address], candidates }: RowParty): string {
  if (candidates === undefined) {
    return name ?? address ?? (kind === "outside" ? "(outside)" : "(various)");
  }
  const names = candidates.length > 1 ? candidates : [...candidates, "another"];
  return `${address} (${names.join(" or ")})`;
}

function formatPort({ protocol, port, to, verdict }: ConnectionRow): string {
  if (port !== null) return `${port}/${protocol}`;
  if (protocol === "tcp" || protocol === "udp") return `*/${protocol}`;
  const isQuery = verdict === "refused" && to.name !== null && to.addresses.length === 0;
  return protocol ?? (isQuery ? "DNS query" : "*");
}

/** `time` is the end of a minute, and so belongs to the next one. The running minute ends when the host is asked. */
function formatLastSeen(time: string, now: Temporal.ZonedDateTime): string {
  return Math.abs(Date.parse(time) - now.epochMilliseconds) < 20_000
    ? "now"
    : formatTime(new Date(Date.parse(time) - 1).toISOString(), now);
}

/** `03:12` for today, and otherwise with the date. */
function formatTime(time: string, now: Temporal.ZonedDateTime): string {
  const local = Temporal.Instant.from(time).toZonedDateTimeISO(now.timeZoneId).toPlainDateTime();
  const text = local.toString({ smallestUnit: "minute" }).replace("T", " ");
  return local.toPlainDate().equals(now.toPlainDate()) ? text.slice(-5) : text;
}

function formatSpan(from: string, to: string, now: Temporal.ZonedDateTime): string {
  const [first, last] = [formatTime(from, now), formatTime(to, now)];
  return first === last ? `at ${first}` : `from ${first} to ${last}`;
}

function formatList(names: readonly string[]): string {
  const more = names.length - MAX_LISTED;
  return names.slice(0, MAX_LISTED).join(", ") + (more > 0 ? ` and ${more} more` : "");
}
