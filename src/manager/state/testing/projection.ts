import assert from "node:assert/strict";
import { encodeNews, type Id, PieceReader } from "../../../base/mod.ts";
import type { Projection } from "../../../model/mod.ts";
import { readProjection } from "../../../protocol/mod.ts";
import { idOf, StateConversation } from "./conversation.ts";
import { type ClusterState, type InstalledSource, NOTHING_INSTALLED, project } from "../mod.ts";

/** The projection as a node first reads it; null: it is not a member. */
export function projectWhole(
  state: ClusterState,
  nodeId: Id,
  source: InstalledSource = NOTHING_INSTALLED,
): Projection | null {
  const projection = project(state, nodeId, source);
  return projection === null
    ? null
    : readProjection(new PieceReader(), encodeNews(projection, null), projection.digest);
}

/** A cluster of three hosts after these commands. Each of them must succeed. */
export function after(...lines: readonly string[]): StateConversation {
  const conversation = new StateConversation();
  for (const line of ["init host1", "token token", "join host2", "join host3", ...lines]) {
    const answer = conversation.say(line);
    assert.match(answer, / rev |^ok/, `${line}: ${answer}`);
  }
  return conversation;
}

/** The projection of the member on this host. */
export function projected({ state }: StateConversation, hostname: string): Projection {
  const projection = projectWhole(state, idOf(hostname));
  assert.ok(projection !== null);
  return projection;
}
