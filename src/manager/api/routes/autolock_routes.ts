import type { Route } from "../../../protocol/http/mod.ts";
import { autolockPatch, type AutolockView } from "../../../protocol/schema/cluster.ts";
import { noQuery, nothing } from "../../../protocol/schema/parts.ts";
import { awaitsAutolock } from "../../state/mod.ts";
import { type ClusterContext, clusterRoute, submit } from "../cluster_context.ts";
import type { View } from "../control.ts";

const setAutolock = clusterRoute({
  method: "PATCH",
  path: "/v1/autolock",
  operationId: "setAutolock",
  summary:
    "Set or clear the public key used to lock the managers' stored data (see /v1/managers for progress)",
  access: "manager",
  scope: "cluster",
  status: 204,
  conditional: "if-match",
  problems: ["revision-mismatch"],
  body: autolockPatch,
  query: noQuery,
  reply: nothing,
  handle: async (call) => {
    const { body, ifRevision } = call;
    await submit(call, {
      kind: "autolock.set",
      body: { ...body, ...(ifRevision !== null && { ifRevision }) },
    });
    return { body: undefined };
  },
});

/** `/v1/autolock`. */
export const autolockRoutes: readonly Route<ClusterContext>[] = [setAutolock];

/** Undefined if autolock was never set. */
export function autolockView({ autolock, nodes }: View["state"]): AutolockView | undefined {
  if (autolock.revision === 0) return undefined;
  const pending = [...nodes.values()].filter((node) => awaitsAutolock(node, autolock));
  return { ...autolock, pending: pending.map(({ facts }) => facts.hostname).sort() };
}
