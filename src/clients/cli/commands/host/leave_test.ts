import assert from "node:assert/strict";
import { EXIT_CODES } from "../../exit.ts";
import { AgentDouble, type Answers, CLEAN, problem, runLine } from "../../testing/machine.ts";

const SELF = { "GET /v1/self": { nodeId: "nnnnnnnnnnnnnnnnnnnnnnnnnn" } };
const REMOVE = "DELETE /v1/nodes/nnnnnnnnnnnnnnnnnnnnnnnnnn";

/** Runs `agent leave`; `left` is whether the host was cleaned up. */
async function leave(options: string, answers: Answers) {
  await using agent = new AgentDouble(answers);
  let left = false;
  const ran = await runLine(`leave --run-dir ${agent.runDir}${options}`, {
    lifecycle: {
      leave: ({ stateDir, runDir }) => {
        assert.deepEqual([stateDir, runDir], ["/var/lib/agent", agent.runDir]);
        left = true;
        return Promise.resolve();
      },
    },
  });
  return { ...ran, left };
}

Deno.test("leave tells the cluster first, then cleans up", CLEAN, async () => {
  const text = await leave("", { ...SELF, [REMOVE]: null });
  assert.deepEqual([text.code, text.left], [EXIT_CODES.ok, true]);
  const json = await leave(" --json", { ...SELF, [REMOVE]: null });
  assert.deepEqual(JSON.parse(json.stdout), { left: true, clusterTold: true });
});

Deno.test("a router with a fixed source says what its departure changes", CLEAN, async () => {
  const { nodeId } = SELF["GET /v1/self"];
  const routers = [{ nodeId: "other", source: "192.0.2.8" }, { nodeId, source: "192.0.2.7" }];
  const network = {
    endpoints: [{ id: "here", nodeId }, { id: "there", nodeId: "other" }],
    routes: [
      { prefix: "203.0.113.0/26", endpointId: "here", source: "192.0.2.7" },
      { prefix: "203.0.113.64/26", endpointId: "there", routers },
      { prefix: "203.0.113.128/26", endpointId: "there", source: "192.0.2.8" },
      { prefix: "203.0.113.192/26", endpointId: "here" },
    ],
  };
  const { code, stderr, left } = await leave("", {
    "GET /v1/self": { nodeId, hostname: "host2" },
    "GET /v1/self/projection": { node: { id: nodeId }, networks: [network] },
    [REMOVE]: null,
  });
  assert.deepEqual([code, left], [EXIT_CODES.ok, true]);
  const [last, standby, ...others] = stderr.match(/^Warning: .*/gm) ?? [];
  assert.match(last, /host2 routes 203.0.113.0\/26 with the source 192.0.2.7.*ordinary egress/);
  assert.match(standby, /203.0.113.64\/26.*leaves only with 192.0.2.8/);
  assert.deepEqual(others, []);
});

Deno.test("if the cluster refuses, the host does not change without --force", CLEAN, async () => {
  const answers = { ...SELF, [REMOVE]: problem(409, "last-manager", "It is the last manager") };
  const refused = await leave("", answers);
  assert.deepEqual([refused.code, refused.left], [EXIT_CODES.failed, false]);
  assert.match(
    refused.stderr,
    /last manager.*abandon the whole cluster, run `agent leave --force`/,
  );

  const forced = await leave(" --force --json", answers);
  assert.deepEqual([forced.code, forced.left], [EXIT_CODES.ok, true]);
  assert.deepEqual(JSON.parse(forced.stdout), { left: true, clusterTold: false });
  assert.match(forced.stderr, /without notifying the cluster: It is the last manager/);
});

Deno.test("without an agent, leave needs --force", CLEAN, async () => {
  const { code, stderr } = await runLine("leave --run-dir /nix");
  assert.equal(code, EXIT_CODES.notRunning);
  assert.match(stderr, /^agent: The agent is not running[^\n]*`agent leave --force`[^\n]*\n$/);
  const cleaned: string[] = [];
  const forced = await runLine("leave --force --run-dir /nix", {
    lifecycle: { leave: ({ runDir }) => Promise.resolve(void cleaned.push(runDir)) },
  });
  assert.deepEqual([forced.code, cleaned], [EXIT_CODES.ok, ["/nix"]]);
});

Deno.test("a removed host is sent to `agent node rm` only if it may be listed", CLEAN, async () => {
  const stateDir = Deno.makeTempDirSync({ prefix: "leave-test-" });
  const line = `leave --run-dir /nix --state-dir ${stateDir}`;
  const record = (cause) =>
    Deno.writeTextFileSync(`${stateDir}/removed`, JSON.stringify({ cause, noticedAtMs: 0 }));
  try {
    for (const cause of ["automatic", "deliberate"]) {
      record(cause);
      const { code, stderr } = await runLine(line);
      assert.equal(code, EXIT_CODES.notRunning);
      assert.match(stderr, /^agent: This host has already been removed.*`agent leave --force`\n$/);
      const forced = await runLine(`${line} --force`, {
        lifecycle: { leave: () => Promise.resolve() },
      });
      assert.equal(forced.code, EXIT_CODES.ok);
      assert.match(forced.stderr, /already been removed from its cluster\n$/);
    }
    for (const cause of ["stale-key", "unknown"]) {
      record(cause);
      assert.match((await runLine(line)).stderr, /`agent node rm` on a manager/);
    }
  } finally {
    Deno.removeSync(stateDir, { recursive: true });
  }
});

Deno.test("a failed cleanup is reported", CLEAN, async () => {
  await using agent = new AgentDouble({ ...SELF, [REMOVE]: null });
  const { code, stderr } = await runLine(`leave --run-dir ${agent.runDir}`, {
    lifecycle: { leave: () => Promise.reject(new Error("eth0 is busy")) },
  });
  assert.equal(code, EXIT_CODES.failed);
  assert.match(stderr, /agent: eth0 is busy\n$/);
});

Deno.test("a host that could not finish its cleanup stays in the cluster", CLEAN, async () => {
  await using agent = new AgentDouble({ ...SELF, [REMOVE]: null });
  const { code, stderr } = await runLine(`leave --force --run-dir ${agent.runDir}`, {
    lifecycle: { checkLeave: () => Promise.reject(new Error("Cannot leave")) },
  });
  assert.deepEqual([code, stderr], [EXIT_CODES.failed, "agent: Cannot leave\n"]);
});
