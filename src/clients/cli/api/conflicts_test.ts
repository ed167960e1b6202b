import assert from "node:assert/strict";
import { AgentDouble, CLEAN, InTurn, problem, runLine } from "../testing/machine.ts";

const conflict = () => problem(412, "revision-mismatch", "The object has changed");

/** The exit code of a command, and the body and `If-Match` of each of its patches. */
async function patchesOf(line: string, answers: Readonly<Record<string, unknown>>) {
  await using agent = new AgentDouble(answers);
  const { code } = await runLine(`${line} --json --run-dir ${agent.runDir}`);
  const patches = agent.seen.flatMap(({ line, body }, at) =>
    line.startsWith("PATCH") ? [[body, agent.conditions[at]]] : []
  );
  return { code, patches };
}

Deno.test("a list that a different caller has changed is read again", CLEAN, async () => {
  const shop = (revision: number, ...ids: string[]) => ({
    id: "s",
    revision,
    allowedNodes: { ids, labels: {} },
  });
  assert.deepEqual(
    await patchesOf("network update shop --allow-node host3", {
      "GET /v1/networks/shop": new InTurn(shop(1, "one"), shop(2, "one", "two")),
      "GET /v1/nodes/host3": { id: "three" },
      "PATCH /v1/networks/s": new InTurn(conflict(), shop(3)),
    }),
    {
      code: 0,
      patches: [
        [{ allowedNodes: { ids: ["one", "three"] } }, '"1"'],
        [{ allowedNodes: { ids: ["one", "two", "three"] } }, '"2"'],
      ],
    },
  );
  const id = "e".repeat(26);
  const web = (revision: number, ...aliases: string[]) => ({ id, revision, aliases });
  assert.deepEqual(
    await patchesOf(`endpoint update ${id} --network-alias b`, {
      [`GET /v1/endpoints/${id}`]: new InTurn(web(1), web(2, "a")),
      [`PATCH /v1/endpoints/${id}`]: new InTurn(conflict(), web(3)),
    }),
    { code: 0, patches: [[{ aliases: ["b"] }, '"1"'], [{ aliases: ["a", "b"] }, '"2"']] },
  );
});

Deno.test("a label names no revision, and is repeated for an older leader", CLEAN, async () => {
  const patch = [{ labels: { a: "b" } }, null];
  for (const noun of ["network", "node"]) {
    assert.deepEqual(
      await patchesOf(`${noun} update x --label a=b`, {
        [`GET /v1/${noun}s/x`]: { id: "x", revision: 1 },
        [`PATCH /v1/${noun}s/x`]: new InTurn(conflict(), conflict(), {}),
      }),
      { code: 0, patches: [patch, patch, patch] },
    );
  }
});

Deno.test("no other refusal is repeated", CLEAN, async () => {
  const answers = { "PATCH /v1/nodes/x": problem(409, "in-use", "Endpoints need the label") };
  const { code, patches } = await patchesOf("node update x --rm-label a", answers);
  assert.deepEqual([code, patches.length], [1, 1]);
});
