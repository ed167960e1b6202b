import assert from "node:assert/strict";
import { StateConversation } from "./conversation.ts";
import { decodeSnapshot, encodeSnapshot, NOTHING_INSTALLED, project } from "../mod.ts";

/** A cluster at the level of routes with host1, host2 and host3, after these commands. */
export function routable(...lines: readonly string[]): StateConversation {
  const talk = new StateConversation();
  for (
    const line of ["init host1 level=6", "token token uses=5000", ...["host2", "host3"].map(joinOf)]
  ) {
    talk.say(line);
  }
  assertDone(talk, ...lines);
  return talk;
}

/** The line by which a host of this level joins. */
export function joinOf(hostname: string): string {
  return `join ${hostname} level=6`;
}

/**
 * Says these lines. Each must succeed, name every node whose projection it changes, and leave a state that a
 * snapshot restores.
 */
export function assertDone(talk: StateConversation, ...lines: readonly string[]): void {
  for (const line of lines) {
    const before = digestsOf(talk.state);
    const [verb = "", ...words] = line.split(" ");
    const applied = talk.apply(talk.command(verb, words));
    assert.ok(applied.outcome.ok, `${line}: ${talk.format(applied)}`);
    const after = digestsOf(talk.state);
    for (const [id, digest] of applied.changed.allNodes ? [] : after) {
      assert.ok(
        before.get(id) === digest || applied.changed.nodes.has(id),
        `${line} names all nodes`,
      );
    }
    const restored = decodeSnapshot(encodeSnapshot(talk.state));
    assert.deepEqual(digestsOf(restored), after, line);
    talk.state = restored;
  }
}

/** Says a line, which must be rejected for this reason and change nothing. */
export function assertRefused(talk: StateConversation, line: string, why: RegExp): void {
  const before = [talk.state.revision, digestsOf(talk.state), talk.state.routes()];
  assert.match(talk.say(line), why, line);
  assert.deepEqual([talk.state.revision, digestsOf(talk.state), talk.state.routes()], before);
}

export function digestsOf(state: StateConversation["state"]): Map<string, string | undefined> {
  return new Map(
    state.nodes.keys().map((id) => [id, project(state, id, NOTHING_INSTALLED)?.digest]),
  );
}
