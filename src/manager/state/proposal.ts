import { type Bytes, decodeUtf8 } from "../../base/mod.ts";
import type { Command, CommandEntry, Rejection } from "../../model/mod.ts";
import { checkBody } from "./bodies.ts";
import { type ClusterState, internalsOf } from "./cluster_state.ts";
import { encodeEntry, versionAt } from "./entry.ts";
import { featureAbove, levelSetBy, refusalOfFeature } from "./levels.ts";
import { requireWithinSizes } from "./nodes/sizes.ts";
import { Rejected } from "./rejected.ts";

/** The fields of an entry beside its command and its version. */
export type EntryEnvelope = Omit<CommandEntry, "v" | "kind" | "body">;

/** The bytes that may go into the log, or why there are none. */
export type Proposal = { readonly entry: Bytes } | { readonly rejection: Rejection };

/**
 * Encodes a command at the cluster's level. It is refused if any manager of that level would not understand it: once
 * committed, it would stop them all.
 */
export function propose(state: ClusterState, command: Command, envelope: EntryEnvelope): Proposal {
  const level = Math.max(state.level, levelSetBy(command) ?? 0);
  const entry = encodeEntry({ v: versionAt(level), ...command, ...envelope });
  try {
    // The body as the other managers will read it.
    const body = checkBody(command.kind, JSON.parse(decodeUtf8(entry)).body);
    requireWithinSizes(internalsOf(state).tables, command);
    const feature = featureAbove(level, { kind: command.kind, body });
    return feature === undefined
      ? { entry }
      : { rejection: refusalOfFeature(internalsOf(state).tables, feature) };
  } catch (error) {
    if (!(error instanceof Rejected)) throw error;
    return { rejection: error.rejection };
  }
}

/**
 * The level to which the cluster can rise now; null: none. `heard` gives the level that a manager has reported a moment
 * ago. A level in the state is not enough, because the manager may have gone back to its old program since.
 */
export function dueLevel(
  state: ClusterState,
  heard: (managerId: string) => number | undefined,
): number | null {
  const levels = state.managers()
    .map(({ id, facts }) => Math.min(facts.featureLevel, heard(id) ?? 0));
  const level = Math.min(...levels);
  return levels.length > 0 && level > state.level ? level : null;
}
