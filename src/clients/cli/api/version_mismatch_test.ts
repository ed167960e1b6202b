import assert from "node:assert/strict";
import { CLEAN, runLine } from "../testing/machine.ts";

const UNKNOWN = { code: "invalid-value", detail: 'The field "internal" is not known' };

/** Runs `network ls` against an agent of this version, which gives it this answer. The command's version is 1.2.3. */
async function against(agentVersion: string, status: number, body: object) {
  const runDir = Deno.makeTempDirSync();
  const paths: string[] = [];
  const server = Deno.serve({ path: `${runDir}/agent.sock`, onListen: () => {} }, ({ url }) => {
    paths.push(url.includes("/v1/self") ? "self" : "list");
    const text = JSON.stringify(url.includes("/v1/self") ? { agentVersion, hostFaults: [] } : body);
    return new Response(text, { status: url.includes("/v1/self") ? 200 : status });
  });
  try {
    return { ...await runLine(`network ls --run-dir ${runDir}`), paths };
  } finally {
    await server.shutdown();
    Deno.removeSync(runDir, { recursive: true });
  }
}

Deno.test("a failure that a different version explains names what to upgrade", CLEAN, async () => {
  const table: readonly (readonly [string, number, object, RegExp])[] = [
    ["1.2.0", 422, UNKNOWN, /is older .*Restart the agent/],
    ["1.2.0", 404, { code: "no-such-path", detail: "No path" }, /is older .*Restart the agent/],
    ["1.2.0", 200, {}, /is older .*Restart the agent/],
    ["1.10.0", 200, {}, /is newer .*Use the newer program/],
    ["1.2.3", 422, UNKNOWN, /"internal" is not known.*Upgrade the managers/],
    ["1.2.3", 200, {}, /Internal error/],
  ];
  for (const [version, status, body, message] of table) {
    const { code, stderr } = await against(version, status, body);
    assert.match(stderr, message);
    assert.equal(code, 1);
  }
});

Deno.test("a command that works, or is refused as usual, asks for no version", CLEAN, async () => {
  assert.deepEqual((await against("1.2.0", 200, { items: [], next: null })).paths, ["list"]);
  const refused = await against("1.2.0", 404, { code: "not-found", detail: "There is none" });
  assert.deepEqual([refused.stderr, refused.paths], ["agent: There is none (not-found)\n", [
    "list",
  ]]);
});
