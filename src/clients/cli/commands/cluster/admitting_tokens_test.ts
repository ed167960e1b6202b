import assert from "node:assert/strict";
import { AgentDouble, CLEAN, problem, runLine } from "../../testing/machine.ts";

const ID = "nnnnnnnnnnnnnnnnnnnnnnnnnn";
const USABLE = { dead: false, usesLeft: 9, expiresAt: "2999-01-01T00:00:00Z" };
const TOKENS = [
  { ...USABLE, id: "group", isEphemeral: true },
  { ...USABLE, id: "old", isEphemeral: true, dead: true },
  { ...USABLE, id: "plain" },
];

/** The tokens that a command warns of. The departure itself is refused, so the warning has come before it. */
async function warnedOf(line, role) {
  const node = { id: ID, nodeId: ID, hostname: "host2", role };
  const refusal = problem(409, "quorum-at-risk", "Too few managers would be left");
  await using agent = new AgentDouble({
    "GET /v1/self": node,
    [`GET /v1/nodes/${ID}`]: node,
    "GET /v1/tokens?limit=1000": { items: TOKENS, next: null },
    [`DELETE /v1/nodes/${ID}`]: refusal,
    [`PATCH /v1/nodes/${ID}`]: refusal,
  });
  const { stderr } = await runLine(`${line} --run-dir ${agent.runDir}`);
  return [...stderr.matchAll(/revokes the ephemeral token (\w+)/g)].map(([, id]) => id);
}

for (const line of [`node rm ${ID}`, `node demote ${ID}`, "leave"]) {
  Deno.test(
    `${line.replace(ID, "NODE")} warns before it revokes a group's token`,
    CLEAN,
    async () => {
      assert.deepEqual(await warnedOf(line, "manager"), ["group"]);
      assert.deepEqual(await warnedOf(`${line} --no-rotate`, "manager"), []);
      assert.deepEqual(await warnedOf(line, "worker"), []);
    },
  );
}
