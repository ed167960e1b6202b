/** The tokens with which a removed host could join again. */
import { listed } from "../../../../health/mod.ts";
import type { NodeView, TokenView } from "../../../../protocol/schema/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import type { Ports } from "../../ports.ts";
import { note } from "../../print.ts";

/** The usable tokens that these nodes have joined with, or that are for their sites. One with approval admits nobody by itself. */
export async function tokensAdmitting(
  agent: AgentClient,
  nodes: readonly Pick<NodeView, "site" | "tokenId">[],
): Promise<readonly TokenView[]> {
  if (nodes.length === 0) return [];
  return (await agent.tokens()).filter(({ id, site, dead, usesLeft, expiresAt, needsApproval }) =>
    !dead && !needsApproval && usesLeft > 0 && Date.parse(expiresAt) > Date.now() &&
    nodes.some((node) => node.tokenId === id || (site !== undefined && node.site === site))
  );
}

/** Tells the user of them. */
export function noteOpenTokens(ports: Ports, whom: string, tokens: readonly TokenView[]): void {
  if (tokens.length === 0) return;
  const ids = tokens.map(({ id }) => id);
  note(
    ports,
    `Anyone with access to ${whom} could join again with ` +
      `${ids.length === 1 ? "the token" : "the tokens"} ${listed(ids)}. ` +
      `To prevent this, run: agent token rm ${ids.join(" ")}`,
  );
}
