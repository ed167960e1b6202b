/** New join tokens for those that a CA rotation has revoked. */
import type { TokenCreated, TokenRequest, TokenView } from "../../../../protocol/schema/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import { RefusedError } from "../../errors.ts";
import { joinCommand } from "../../join_command.ts";
import type { Ports } from "../../ports.ts";
import { note } from "../../print.ts";
import { formatLabels } from "../../table.ts";

/** Minimum lifetime of a token, as the API demands it. */
const MIN_LIFETIME_MS = 1_000;

/** A new token in the place of a dead one. */
interface Replacement extends TokenCreated {
  readonly replaces: string;
  readonly joinCommand: string;
}

/** Makes an equal token for each of these that could still be used. It names those that the leader refuses. */
export async function replaceTokens(
  ports: Ports,
  agent: AgentClient,
  old: readonly TokenView[],
): Promise<Replacement[]> {
  const address = await agent.managerAddress();
  const made: Replacement[] = [];
  const after = old.some(({ needsApproval }) => needsApproval) ? await agent.tokens() : [];
  for (const token of old) {
    const { id, role, usesLeft, expiresAt, dead, labels, site, isSpoke, replacesNode } = token;
    const lifetimeMs = Date.parse(expiresAt) - Date.now();
    if (dead || usesLeft === 0 || lifetimeMs < MIN_LIFETIME_MS) continue;
    const { needsApproval } = token;
    if (needsApproval && after.some((one) => one.id === id && !one.dead)) {
      note(
        ports,
        `The token ${id} requires approval, so it stays valid, as do images that contain it.`,
      );
      continue;
    }
    if (needsApproval) {
      note(ports, `Images that contain the token ${id} and have not booted yet need a new token.`);
    }
    // The compiler asks for each field that a token can have.
    const request = {
      role,
      uses: usesLeft,
      lifetimeMs,
      labels,
      site,
      isSpoke,
      needsApproval,
      replacesNode,
      isEphemeral: token.isEphemeral,
      removeAfterMs: token.removeAfterMs,
    } satisfies Record<
      keyof TokenRequest,
      unknown
    >;
    try {
      const created = await agent.createToken(request);
      made.push({ ...created, replaces: id, joinCommand: joinCommand(address, created.token) });
    } catch (error) {
      // An operator may not make every token. Those that were made are shown only once, so the command goes on.
      if (!(error instanceof RefusedError)) throw error;
      note(ports, `${describe(id, token)} is revoked and could not be replaced: ${error.message}`);
    }
  }
  return made;
}

/** For people, with the command that joins. */
export function formatReplacement(token: Replacement): string {
  return `${
    describe(token.replaces, token)
  } is revoked. Use this one instead:\n  ${token.joinCommand}\n\n`;
}

function describe(id: string, { role, site, labels, replacesNode }: TokenView): string {
  return [
    `The token ${id} for ${role}s`,
    ...(site === undefined ? [] : [`in the site ${site}`]),
    ...(labels === undefined ? [] : [`with ${formatLabels(labels)}`]),
    ...(replacesNode === undefined ? [] : [`in place of the node ${replacesNode}`]),
  ].join(" ");
}
