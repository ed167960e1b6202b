import { formatLine, lineWords } from "../../../../health/mod.ts";
import type { SiteDetails, SiteSummary, WaitingHostView } from "../../../../protocol/schema/mod.ts";
import { formatFacts, formatTable } from "../../table.ts";

export function formatSites(sites: readonly SiteSummary[]): string {
  return formatTable(
    [
      "SITE",
      "KIND",
      "HOSTS",
      "ALIVE",
      "LAST CONTACT",
      "LOSS",
      "ROUND TRIP",
      "PATH",
      "PUBLIC ADDRESS",
    ],
    sites.map((site) => [
      site.name,
      kindOf(site),
      String(site.nodeCount),
      String(site.aliveCount),
      contactOf(site),
      ...lineCells(site),
    ]),
  );
}

export function formatSite(site: SiteDetails): string {
  const listed = (names: readonly string[]): string => names.join(", ") || "-";
  return formatFacts([
    ["Site", site.name],
    ["Kind", kindOf(site)],
    ["Hosts", listed(site.nodes)],
    ["Alive", `${site.aliveCount} of ${site.nodeCount}`],
    ["Last contact", contactOf(site)],
    ["Line", site.line === undefined ? "-" : formatLine(site.line)],
    ["Tokens", listed(site.tokens)],
    ["Routes", listed(site.routes)],
    ["Created", site.createdAt],
    ...site.rules.map(({ network, id, text }) => [`Rule ${id}`, `${network}: ${text}`] as const),
    ...(site.records ?? []).map(({ network, name }) =>
      ["DNS record", `${network}: ${name}`] as const
    ),
  ]);
}

/** A claim that a different host makes, too, has a mark. */
export function formatWaitingHosts(hosts: readonly WaitingHostView[]): string {
  const table = formatTable(
    ["SITE", "FINGERPRINT", "HOSTNAME", "MACHINE ID", "SERIAL NUMBER", "PUBLIC ADDRESS", "SINCE"],
    hosts.map((host) => [
      host.site,
      `${host.fingerprint}${host.isKeyShared ? " !" : ""}`,
      ...(["hostname", "machineId", "serialNumber", "publicAddress"] as const).map((claim) =>
        `${host[claim] ?? "-"}${host.equalClaims.includes(claim) ? " *" : ""}`
      ),
      host.since,
    ]),
  );
  if (hosts.length === 0) return table;
  const sharedKeys = hosts.some(({ isKeyShared }) => isKeyShared)
    ? "! Several machines use this key. Before you approve them, delete waiting.json " +
      "from the state directory of each one and of their image, and restart them.\n"
    : "";
  const hasEqual = hosts.some(({ equalClaims }) => equalClaims.length > 0);
  return `${table}\n${sharedKeys}${hasEqual ? "* Another host reports the same value.\n" : ""}` +
    "Only the fingerprint is verified. Compare it with the one shown on the host.\n";
}

function kindOf({ isSpoke, confirmation }: SiteSummary): string {
  if (isSpoke) return "spoke";
  return confirmation === "wanted" ? "hub, not confirmed" : "hub";
}

function contactOf({ aliveCount, lastSeenAt }: SiteSummary): string {
  return aliveCount > 0 ? "now" : lastSeenAt ?? "-";
}

function lineCells({ line }: SiteSummary): readonly string[] {
  const { loss, roundTrip, path, address } = lineWords(line);
  return [loss, roundTrip, path, address].map((cell) => cell ?? "-");
}
