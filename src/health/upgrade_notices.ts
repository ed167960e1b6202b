import { compareVersions } from "../base/mod.ts";
import type { NodeView } from "../protocol/schema/mod.ts";
import type { Notice } from "./notice.ts";
import * as say from "./wording.ts";

/** How far an upgrade is; nothing while all hosts run the same program. */
export function upgradeNotices(nodes: readonly NodeView[]): readonly Notice[] {
  const [newest] = nodes.toSorted((a, b) => compare(b, a));
  const older = nodes.filter((node) => newest !== undefined && compare(node, newest) < 0);
  if (newest === undefined || older.length === 0) return [];
  const names = (some: readonly NodeView[]): string =>
    say.listed(some.map(({ hostname }) => hostname).sort());
  const programs = [
    ...new Map(nodes.map((node) => [`${node.featureLevel} ${node.agentVersion}`, node])).values(),
  ];
  const versions = programs.sort(compare).map((node) => labelOf(node, programs));
  const holding = older.filter(({ role, featureLevel }) =>
    role === "manager" && featureLevel < newest.featureLevel
  );
  return [say.mixedVersions(say.listed(versions), {
    upgraded: `${nodes.length - older.length} of ${nodes.length}`,
    older: names(older),
    holding: holding.length === 0 ? null : names(holding),
  })];
}

/** Warns about hosts that no rollout can reach. */
export function missingKeyNotices(hostnames: readonly string[]): readonly Notice[] {
  if (hostnames.length === 0) return [];
  return [{
    subject: "versions",
    tone: "warn",
    title: `No release key is pinned on ${say.listed(hostnames.toSorted())}`,
    text: "Rollouts skip hosts without a key. On each one, run `agent upgrade trust FILE`, or " +
      "`agent upgrade trust --none` if you upgrade it manually.",
    command: "agent upgrade status",
  }];
}

function compare(a: NodeView, b: NodeView): number {
  return a.featureLevel - b.featureLevel || compareVersions(a.agentVersion, b.agentVersion);
}

/** Two releases may have one version number. Then their levels tell them apart. */
function labelOf({ agentVersion, featureLevel }: NodeView, nodes: readonly NodeView[]): string {
  const isShared = nodes.some((one) =>
    one.agentVersion === agentVersion && one.featureLevel !== featureLevel
  );
  return isShared ? `${agentVersion} (level ${featureLevel})` : agentVersion;
}
