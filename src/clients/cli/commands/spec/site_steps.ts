/** What `agent apply` does for the sites of a file. It never deletes one. */
import type { SiteRequest } from "../../../../protocol/schema/mod.ts";
import type { AgentClient } from "../../api/client.ts";

/** How a site differs from a file. */
export interface SiteDifference extends SiteRequest {
  readonly action: "created" | "changed" | "unchanged";
}

/** A hub that is in the file gets confirmed. */
export async function compareSites(
  agent: AgentClient,
  wanted: readonly SiteRequest[],
): Promise<SiteDifference[]> {
  if (wanted.length === 0) return [];
  const present = new Map((await agent.sites()).map((site) => [site.name, site]));
  return wanted.map(({ name, isSpoke }) => {
    const site = present.get(name);
    const isSame = isSpoke ? site?.isSpoke : site?.confirmation === "confirmed";
    return {
      name,
      isSpoke,
      action: site === undefined ? "created" : isSame ? "unchanged" : "changed",
    };
  });
}

/** Makes or converts the site. */
export async function putSite(agent: AgentClient, site: SiteDifference): Promise<void> {
  const { name, isSpoke, action } = site;
  if (action === "created") await agent.createSite({ name, isSpoke });
  if (action === "changed") await agent.convertSite(name, { isSpoke });
}

export function formatSiteDifference({ name, isSpoke, action }: SiteDifference): string {
  return `${action === "created" ? "+" : "~"} site ${name}: ${
    isSpoke ? "spoke" : "confirmed hub"
  }\n`;
}
