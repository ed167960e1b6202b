/** The tokens with which a removed host could join again, and those that a manager's departure revokes. */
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
  return (await agent.tokens()).filter(admitsHosts).filter(({ id, site }) =>
    nodes.some((node) => node.tokenId === id || (site !== undefined && node.site === site))
  );
}

/** Tells the user of them. */
export function noteOpenTokens(ports: Ports, whom: string, tokens: readonly TokenView[]): void {
  if (tokens.length === 0) return;
  const ids = tokens.map(({ id }) => id);
  const cost = tokens.some(({ isEphemeral }) => isEphemeral)
    ? "\nThat also stops the scaling group: no host can join or rejoin until its user data has a new token."
    : "";
  note(
    ports,
    `Anyone with access to ${whom} could join again with ` +
      `${ids.length === 1 ? "the token" : "the tokens"} ${listed(ids)}. ` +
      `To prevent this, run: agent token rm ${ids.join(" ")}${cost}`,
  );
}

/** Call it before a manager is removed or demoted. A failure to list the tokens must not stop that. */
export async function warnOfGroupTokens(
  ports: Ports,
  agent: AgentClient,
  { keepRoot }: { readonly keepRoot: boolean },
): Promise<void> {
  const tokens = keepRoot ? [] : await agent.tokens().catch(() => []);
  for (const { id } of tokens.filter((one) => one.isEphemeral && admitsHosts(one))) {
    note(
      ports,
      `Warning: A manager's departure revokes the ephemeral token ${id}. Its scaling group cannot ` +
        "grow, and its removed hosts cannot rejoin, until its user data has a new token. " +
        "Afterwards, create one with `agent token create --ephemeral`.",
    );
  }
}

function admitsHosts({ dead, usesLeft, expiresAt, needsApproval }: TokenView): boolean {
  return !dead && !needsApproval && usesLeft > 0 && Date.parse(expiresAt) > Date.now();
}
