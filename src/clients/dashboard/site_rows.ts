import { formatLine } from "../../health/mod.ts";
import type { SiteSummary } from "../../protocol/schema/mod.ts";
import type { Sight } from "./lookout.ts";
import type { Matcher } from "./search.ts";
import type { Excerpt, Remark, SiteRow } from "./summary.ts";
import { compareNames, counted, excerptOf, pastTime } from "./words.ts";

/** Maximum number of rows. */
const MAX_ROWS = 12;
const WORST_FIRST = ["bad", "warn", "neutral", "ok"];

/** The sites that need a look come first. Undefined: the cluster has only one. */
export function siteRows(
  { sites = [], nowMs }: Sight,
  matches: Matcher,
): Excerpt<SiteRow> | undefined {
  if (sites.length < 2) return undefined;
  const found = sites.map((site) => ({
    site,
    kind: site.isSpoke ? "spoke" : "hub",
    state: stateOf(site),
  }))
    .filter(({ site, kind }) => matches(site.name, kind))
    .sort((a, b) =>
      WORST_FIRST.indexOf(a.state.tone) - WORST_FIRST.indexOf(b.state.tone) ||
      compareNames(a.site.name, b.site.name)
    );
  return excerptOf(
    found,
    MAX_ROWS,
    ({ site: { name, aliveCount, lastSeenAt, line }, kind, state }) => ({
      name,
      kind,
      state,
      lastContact: aliveCount > 0 || lastSeenAt === null ? null : pastTime(lastSeenAt, nowMs),
      ...(line && { line: formatLine(line) }),
    }),
  );
}

function stateOf({ nodeCount, aliveCount, confirmation, line }: SiteSummary): Remark {
  if (nodeCount === 0) return { tone: "neutral", text: "no hosts" };
  const text = `${aliveCount} of ${counted(nodeCount, "host")} alive`;
  if (aliveCount < nodeCount) return { tone: "bad", text };
  if (line !== undefined && line.condition !== "ok") return { tone: "warn", text };
  return confirmation === "wanted" ? { tone: "warn", text: "not confirmed" } : { tone: "ok", text };
}
