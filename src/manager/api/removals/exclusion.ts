import type { Principal } from "../../../base/mod.ts";
import type { Command } from "../../../model/mod.ts";
import { ApiProblem } from "../../../protocol/http/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import { MAX_EXCLUDED } from "../../state/mod.ts";
import type { View } from "../control.ts";

/**
 * The command that keeps the unlisted or evicted hosts with this ID or hostname out. Null if there is none, or if a member
 * is meant.
 *
 * @throws {ApiProblem} when several unlisted hosts claim the name, because each would lose its networks
 */
export function exclusionOf(view: View, principal: Principal, name: string): Command | null {
  const { state } = view;
  const isWorker = principal.kind === "node" && principal.role === "worker";
  if (isWorker || state.level < Level.workloads) return null;
  if (state.nodes.has(name) || state.nodeByName(name) !== undefined) return null;
  const unlisted = view.unlisted().filter(({ nodeId, hostname }) =>
    nodeId === name || hostname?.toLowerCase() === name.toLowerCase()
  );
  if (unlisted.length > 1) {
    throw new ApiProblem(
      "invalid-value",
      `${unlisted.length} unlisted hosts are called ${name}. ` +
        "Specify one by its ID, which `agent node ls --unlisted` shows",
      { in: "path", field: "node" },
    );
  }
  const ids = [...new Set([...state.findEvicted(name), ...unlisted.map(({ nodeId }) => nodeId)])];
  if (ids.length === 0) return null;
  return { kind: "node.exclude", body: { ids: ids.slice(-MAX_EXCLUDED), name } };
}
