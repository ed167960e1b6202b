/**
 * What has ended stays ended. Each restriction that the cluster stores (a row) meets each event in a cluster's life (a column). In each
 * cell, the restriction holds, or the command that undoes it says so.
 */
import assert from "node:assert/strict";
import { EVENT_RULES } from "../manager/state/events/event_rules.ts";
import { encodeSnapshot } from "../manager/state/mod.ts";
import { EVENTS, type LifecycleEvent } from "./testing/lifecycle/events.ts";
import { EXEMPTIONS, RESTRICTIONS } from "./testing/lifecycle/restrictions.ts";
import { World } from "./testing/lifecycle/world.ts";

const TABLE = "src/agent/testing/lifecycle/restrictions.ts";

Deno.test("every command kind has a row in the lifecycle test, or an exemption", () => {
  const all = new Set(Object.keys(EVENT_RULES));
  const inRows = new Set(Object.values(RESTRICTIONS).flatMap(({ kinds }) => kinds));
  const exempt = new Set(Object.values(EXEMPTIONS).flat());
  const missing = [...all.difference(inRows).difference(exempt)];
  assert.ok(
    missing.length === 0,
    `The lifecycle test does not cover ${missing.join(", ")}. Edit ${TABLE}:\n` +
      "- If the command can take access away, add a row to RESTRICTIONS, with the command in `kinds`. " +
      '"a removed route" is a short example.\n' +
      "- Otherwise, list it in EXEMPTIONS, under the reason why losing it gives nobody access.\n" +
      'See "A new resource" in docs/develop/recipes.md.',
  );
  const needless = [...exempt.difference(all), ...exempt.intersection(inRows)];
  assert.deepEqual(needless, [], `Remove these from EXEMPTIONS in ${TABLE}`);
});

for (const [name, event] of Object.entries(EVENTS)) {
  Deno.test(`no restriction is silently undone by ${name}`, async () => {
    const failures = await failuresOf(event);
    assert.ok(failures.length === 0, `After ${name}:\n- ${failures.join("\n- ")}`);
  });
}

/** Runs one column, and describes the cells that fail. */
async function failuresOf(event: LifecycleEvent): Promise<string[]> {
  await using world = await World.start();
  const rows = [];
  for (const [name, row] of Object.entries(RESTRICTIONS)) {
    rows.push({ name, ...row, ...await row.prepare(world) });
  }
  // The host writes its first copy of the projection after a moment.
  await world.settle();
  await world.pass(1_000);
  for (const { name, holds } of rows) assert.ok(!holds(), `"${name}" holds before it is imposed`);
  const backup = await world.cluster.plane.leader().backup();
  const earlier = { backup, snapshot: encodeSnapshot(world.state) };

  const failures = new Set<string>();
  for (const batch of event.followsEach ? rows.map((row) => [row]) : [rows]) {
    for (const row of batch) {
      world.written.clear();
      await row.impose();
      await world.settle();
      assert.ok(row.holds(), `"${row.name}" does not hold after it is imposed`);
      for (const kind of row.kinds) {
        if (!world.written.has(kind)) failures.add(`"${row.name}" was never stored with ${kind}`);
      }
    }
    const output = await event.happen(world, earlier) ?? "";
    const check = () => {
      for (const row of batch.filter(({ holds }) => !holds())) {
        if (!event.losesWrites) failures.add(`"${row.name}" is undone`);
        else if (!row.warning?.test(output)) failures.add(unwarned(row.name));
      }
    };
    check();
    await event.end?.(world);
    check();
    const hasAccess = world.host.admitted().some(({ name }) => name === "employee");
    if (!hasAccess && !event.suspendsDevices) failures.add("A valid device has lost its access");
  }
  return [...failures];
}

function unwarned(name: string): string {
  return `"${name}" is undone without a warning. Either make it survive in src/manager/state/recover.ts, ` +
    "or name it in src/clients/cli/commands/host/recover.ts, and match those words with the row's `warning`";
}
