import assert from "node:assert/strict";
import { setImmediate as nextTurn } from "node:timers/promises";
import { HandClock } from "../../../base/testing/clock.ts";
import type { Command, Outcome } from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import { RoleChanges, type RoleChangesOptions } from "./role_changes.ts";

/** The seconds for which a new leader keeps the only other manager. */
async function secondsUntilRemoval(members: number): Promise<number> {
  const clock = new HandClock();
  const nodes = new Map(Array.from({ length: members }, (_, at) => {
    const role = at < 2 ? "manager" : "worker";
    return [`h${at}`, { id: `h${at}`, role, labels: {}, facts: { featureLevel: Level.scale } }];
  }));
  let isRemoved = false;
  const changes = new RoleChanges({
    clock,
    state: () => ({ nodes, level: Level.scale }),
    voters: { pausedFor: (work: () => unknown) => work() },
    store: {
      status: () => ({ id: "h0", voters: ["h0", "h1"], learners: [] }),
      missingAmong: () => [],
      remove: () => isRemoved = true,
    },
  } as unknown as RoleChangesOptions);
  const command = { kind: "node.remove", body: { id: "h1" } } as Command;
  const written = changes.write(command, () => Promise.resolve({} as Outcome), () => true);
  for (await nextTurn(); !isRemoved; await nextTurn()) clock.pass(1_000);
  await written;
  return clock.monotonicMs() / 1_000;
}

Deno.test("the last other manager stays until all hosts had their turn to ask it about a new leader", async () => {
  assert.equal(await secondsUntilRemoval(5), 3);
  assert.equal(await secondsUntilRemoval(1_000), 10);
  assert.equal(await secondsUntilRemoval(5_000), 42);
});
