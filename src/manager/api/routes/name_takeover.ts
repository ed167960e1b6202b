/**
 * A replacement takes the names of an endpoint whose host has fallen silent. The log does not say which hosts report, so the
 * leader writes its finding into the command. No request can name a host as silent.
 */
import { plainDuration } from "../../../base/mod.ts";
import type { Endpoint, NewEndpoint, SilentNodes } from "../../../model/mod.ts";
import { ApiProblem } from "../../../protocol/http/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import type { View } from "../control.ts";

type Claim = Pick<NewEndpoint, "id" | "networkId" | "nodeId" | "aliases"> & {
  readonly name?: string | null;
};

/**
 * The part of a command that lets these claims take names. It is empty unless a silent host has one of them.
 *
 * If the leader was cut off, all hosts were silent, and the first to come back must not take the names of the others. So
 * a host takes a name only when the holder has had the time to report since that host came back.
 */
export function findSilentNodes(view: View, claims: readonly Claim[]): SilentNodes {
  if (view.state.level < Level.names) return {};
  const backForMs = Math.min(...claims.map(({ nodeId }) => view.contact(nodeId).heardForMs));
  const holders = claims.flatMap(({ name = null, aliases = [], ...claim }) =>
    view.state.nameHolders({ ...claim, name, aliases })
  );
  const silentNodes = [...new Set(holders.map(({ nodeId }) => nodeId))]
    .filter((nodeId) => {
      const { patienceMs, silenceMs } = view.pace(nodeId);
      return view.contact(nodeId).silentForMs >= patienceMs && backForMs >= silenceMs;
    });
  return silentNodes.length === 0 ? {} : { silentNodes };
}

/** Throws an error again. If it is a refusal because of a different endpoint, it now says what helps. */
export function rethrowWithRemedy(view: View, command: SilentNodes, error: unknown): never {
  if (!(error instanceof ApiProblem) || typeof error.details?.endpoint !== "string") throw error;
  const holder = view.state.endpoints.get(error.details.endpoint);
  const remedy = holder !== undefined && view.contact(holder.nodeId).heardForMs === 0
    ? remedyForSilent(view, command, error, holder)
    : error.code === "name-taken"
    ? "Choose a different name, or stop that workload. " +
      "To find its host, run `agent endpoint ls` on a manager"
    : null;
  throw remedy === null ? error : new ApiProblem(error.code, `${error.message}. ${remedy}`, error);
}

function remedyForSilent(
  view: View,
  { silentNodes = [] }: SilentNodes,
  { code }: ApiProblem,
  { id, nodeId }: Endpoint,
): string {
  const { silentForMs } = view.contact(nodeId);
  const passes = code === "name-taken" && view.state.level >= Level.names &&
    !silentNodes.includes(nodeId);
  const { patienceMs, silenceMs } = view.pace(nodeId);
  const waitMs = silentForMs < patienceMs ? patienceMs - silentForMs : silenceMs;
  return `Its host has been unreachable for ${plainDuration(silentForMs)}. ` +
    (passes ? `Try again in ${plainDuration(waitMs)}, or run` : "If that host is gone, run") +
    ` \`agent endpoint rm ${id}\` on a manager`;
}
