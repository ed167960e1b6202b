import assert from "node:assert/strict";
import { AgentDouble, CLEAN, InTurn, problem, runLine } from "../../testing/machine.ts";

const PLAIN = {
  id: "nnnnnnnnnnnnnnnnnnnnnnnnnn",
  name: "shop",
  subnet: "10.64.0.0/24",
  labels: { tier: "web", team: "a" },
  mtuBytes: null,
  allowedNodes: "any",
  unguardedNodes: [],
  internal: false,
  encrypted: false,
  encryption: null,
};
const VAULT = {
  ...PLAIN,
  allowedNodes: { ids: [], labels: { zone: "a" } },
  encrypted: true,
  encryption: { rotationIntervalMs: 3_600_000 },
};
const missing = () => problem(404, "not-found", "There is no network shop");

function create(agent: AgentDouble, options: string) {
  return runLine(
    `network create shop --if-not-exists --json --run-dir ${agent.runDir} ${options}`.trim(),
  );
}

const CASES: readonly (readonly [existing: object, options: string, refusal?: RegExp])[] = [
  [PLAIN, ""],
  [PLAIN, "--subnet 10.64.0.0/24 --label tier=web"],
  [VAULT, "--encrypted"],
  [VAULT, "--encrypted --rotation-interval 1h --allow-label zone=a"],
  [PLAIN, "--encrypted", /encrypted is false, not true/],
  [VAULT, ""],
  [{ ...PLAIN, switchover: { step: "send" } }, "--opt encrypted", /encrypted is false, not true/],
  [PLAIN, "--internal", /internal is false, not true/],
  [PLAIN, "--subnet 10.64.1.0/24 --mtu 1400", /subnet is "10.64.0.0.24".*; mtuBytes is null/],
  [PLAIN, "--label tier=db", /labels.tier is "web", not "db"/],
  [PLAIN, "--allow-label zone=a", /allowedNodes is "any"/],
  [VAULT, "--encrypted --allow-label zone=b", /allowedNodes/],
  [VAULT, "--encrypted --rotation-interval 2h", /rotationIntervalMs/],
];

for (const [existing, options, refusal] of CASES) {
  const kind = existing === VAULT ? "an encrypted" : "a plain";
  Deno.test(
    `${kind} network ${refusal ? "contradicts" : "satisfies"} --if-not-exists ${options}`,
    CLEAN,
    async () => {
      await using agent = new AgentDouble({ "GET /v1/networks/shop": existing });
      const { code, stdout, stderr } = await create(agent, options);
      assert.deepEqual(agent.seen.map(({ line }) => line), ["GET /v1/networks/shop"]);
      assert.equal(code, refusal ? 1 : 0, stderr);
      if (refusal) assert.match(stderr, refusal);
      else assert.deepEqual(JSON.parse(stdout), { ...existing, changed: false });
    },
  );
}

Deno.test("--if-not-exists makes a network that is missing", CLEAN, async () => {
  await using agent = new AgentDouble({
    "GET /v1/networks/shop": missing(),
    "POST /v1/networks": PLAIN,
  });
  assert.deepEqual(JSON.parse((await create(agent, "")).stdout), { ...PLAIN, changed: true });
});

Deno.test(
  "a network that a different host makes at the same time is compared, too",
  CLEAN,
  async () => {
    await using agent = new AgentDouble({
      "GET /v1/networks/shop": new InTurn(missing(), PLAIN),
      "POST /v1/networks": problem(409, "name-taken", "The name is taken"),
    });
    assert.match((await create(agent, "--encrypted")).stderr, /encrypted is false, not true/);
  },
);
