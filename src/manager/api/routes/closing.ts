/** Hosts close the prefix of a route and the ranges of a pod network. They are asked first what they would lose. */
import { Cidr, type Id } from "../../../base/mod.ts";
import type { ClosingPrefix, Command } from "../../../model/mod.ts";
import { ApiProblem } from "../../../protocol/http/mod.ts";
import { describeUses } from "../../../protocol/mod.ts";
import type { ClusterCall } from "../cluster_context.ts";

/** A command, and what it closes. */
export interface Closing {
  readonly command: Command;
  readonly prefixes: readonly ClosingPrefix[];
  /** The host whose own interface is to route them. */
  readonly routerId?: Id | undefined;
}

/**
 * Refuses a command that would cut off something in use, unless the request forces it. It leaves a command that the state
 * would reject or has carried out to the state, whose answer is more exact.
 *
 * @throws {ApiProblem} `subnet-in-use-on-host`
 */
export async function requireUnused(
  { context, query }: ClusterCall<unknown, { readonly force?: string | undefined }>,
  { command, prefixes, routerId }: Closing,
): Promise<void> {
  if (query.force === "true" || context.answered !== undefined) return;
  const leader = context.control.leader();
  if (!(await leader.read()).state.wouldChange(command)) return;
  const uses = await leader.surveyPrefixes((nodeId) =>
    nodeId === routerId ? prefixes.map(({ prefix }) => ({ prefix, role: "own-lan" })) : prefixes
  );
  const { state } = await leader.read();
  // The addresses of members stay open.
  const lost = uses.filter(({ kind, prefix }) =>
    kind.endsWith("route") || !state.isMemberAddress(`${Cidr.parse(prefix).address}`)
  );
  const reason = describeUses(prefixes, lost);
  if (reason !== null) throw new ApiProblem("subnet-in-use-on-host", reason);
}
