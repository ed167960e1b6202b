import assert from "node:assert/strict";
import type { TokenCreated } from "../../../../protocol/schema/mod.ts";
import { EXIT_CODES } from "../../exit.ts";
import type { InitOptions, JoinOptions } from "../../ports.ts";
import {
  AgentDouble,
  CLEAN,
  type Given,
  MEMBERSHIP,
  problem,
  runLine,
} from "../../testing/machine.ts";

const TOKEN = "AGTKN-1-aaaa-bbbb";
const CREATED: TokenCreated = {
  id: "tttttttttttttttttttttttttt",
  role: "worker",
  usesLeft: 100,
  createdAt: "2026-01-31T12:00:00.000Z",
  expiresAt: "2026-02-01T12:00:00.000Z",
  revision: 2,
  token: TOKEN,
};
const DEFAULTS = {
  stateDir: "/var/lib/agent",
  runDir: "/run/agent",
  advertise: undefined,
  vtep: undefined,
  start: "background",
  service: "if-available",
} as const;

/** A lifecycle that records its options. */
function joining(): { given: Given; told: JoinOptions[] } {
  const told: JoinOptions[] = [];
  const given: Given = {
    lifecycle: {
      join: (options, say) => {
        told.push(options);
        say("Requesting a certificate");
        const more = { ...MEMBERSHIP, role: "worker" };
        return Promise.resolve(more);
      },
    },
  };
  return { given, told };
}

const JOINS: readonly (readonly [line: string, options: Partial<JoinOptions>])[] = [
  [`join 192.0.2.1 --token ${TOKEN}`, {}],
  [`join 192.0.2.1 --token-file /root/token`, {}],
  [`join 192.0.2.1 --token-file -`, {}],
  [`join 192.0.2.1 --token-file - --wait 2m --label rack=a`, {
    waitMs: 120_000,
    labels: { rack: "a" },
  }],
  [`join --token ${TOKEN} 192.0.2.1 --no-service`, { service: "never" }],
  [
    `join 192.0.2.1 --token ${TOKEN} --advertise 192.0.2.9:99 --vtep 198.51.100.9`,
    { advertise: "192.0.2.9:99", vtep: "198.51.100.9" },
  ],
  [
    `join 192.0.2.1 --token ${TOKEN} --state-dir /a --run-dir=/b`,
    { stateDir: "/a", runDir: "/b" },
  ],
];

for (const [line, options] of JOINS) {
  Deno.test(`agent ${line.replace(TOKEN, "TOKEN")}`, CLEAN, async () => {
    const { given, told } = joining();
    const files = { "/root/token": `${TOKEN}\n`, "-": ` ${TOKEN}\n` };
    const ran = await runLine(line, { ...given, files });
    assert.equal(ran.code, EXIT_CODES.ok);
    assert.deepEqual(told, [{
      ...DEFAULTS,
      address: "192.0.2.1",
      token: TOKEN,
      labels: {},
      waitMs: 0,
      ...options,
    }]);
    assert.match(ran.stderr, /Requesting a certificate/);
  });
}

Deno.test("the token can come from a variable, and an option counts before it", CLEAN, async () => {
  const { given, told } = joining();
  const environment = { AGENT_JOIN_TOKEN: `${TOKEN}\n` };
  await runLine("join 192.0.2.1", { ...given, environment });
  await runLine("join 192.0.2.1 --token other", { ...given, environment });
  assert.deepEqual(told.map(({ token }) => token), [TOKEN, "other"]);
  const { code, stderr } = await runLine("join 192.0.2.1", {
    environment: { AGENT_JOIN_TOKEN: "" },
  });
  assert.equal(code, EXIT_CODES.usage);
  assert.match(stderr, /AGENT_JOIN_TOKEN/);
});

Deno.test(
  "a repeated init makes no token, and says whether it has started the agent",
  CLEAN,
  async () => {
    await using agent = new AgentDouble({});
    for (const [found, changed] of [["running", false], ["stopped", true]] as const) {
      const lifecycle = { init: () => Promise.resolve({ ...MEMBERSHIP, found }) };
      const { stdout } = await runLine(`init --json --run-dir ${agent.runDir}`, { lifecycle });
      assert.deepEqual(JSON.parse(stdout), { ...MEMBERSHIP, changed });
    }
    assert.deepEqual(agent.seen, []);
  },
);

Deno.test("join never prints the token", CLEAN, async () => {
  const { given } = joining();
  for (const json of ["", " --json"]) {
    const { stdout, stderr } = await runLine(`join 192.0.2.1 --token ${TOKEN}${json}`, given);
    assert(!`${stdout}${stderr}`.includes(TOKEN));
  }
  const refused = await runLine(`join 192.0.2.1 --token ${TOKEN}`, {
    lifecycle: { join: () => Promise.reject(new Error(`The token ${TOKEN} has expired`)) },
  });
  assert.deepEqual(refused, {
    code: EXIT_CODES.failed,
    stdout: "",
    stderr: "agent: The token AGTKN-… has expired\n",
  });
});

Deno.test("join --json prints the new membership", CLEAN, async () => {
  const { given } = joining();
  const { stdout } = await runLine(`join 192.0.2.1 --token ${TOKEN} --json`, given);
  assert.deepEqual(JSON.parse(stdout), { ...MEMBERSHIP, changed: true });
});

Deno.test("the error for a missing token file has its path", CLEAN, async () => {
  const { code, stderr } = await runLine("join 192.0.2.1 --token-file /nix");
  assert.equal(code, EXIT_CODES.failed);
  assert.match(stderr, /^agent: Cannot read the token from \/nix: [^\n]+\n$/);
});

Deno.test(
  "init founds a cluster, makes a token, and prints the join command",
  CLEAN,
  async () => {
    await using agent = new AgentDouble({ "POST /v1/tokens": CREATED });
    const told: InitOptions[] = [];
    const lifecycle: Given["lifecycle"] = {
      init: (options, say) => {
        told.push(options);
        say("Starting the agent");
        return Promise.resolve(MEMBERSHIP);
      },
    };
    const line = `init --run-dir ${agent.runDir} --pool 10.96.0.0/12`;
    const text = await runLine(line, { lifecycle });
    assert.deepEqual(told, [{ ...DEFAULTS, runDir: agent.runDir, pool: "10.96.0.0/12" }]);
    assert.deepEqual(agent.seen, [
      { line: "POST /v1/tokens", body: { role: "worker", uses: 100 } },
    ]);
    assert.equal(text.code, EXIT_CODES.ok);
    assert.match(text.stdout, new RegExp(`^ +agent join 192.0.2.1:7443 --token ${TOKEN}$`, "m"));
    assert.match(text.stderr, /Starting the agent\n.*up to 100 hosts.*logs to \/var\/lib/s);
    const json = await runLine(`${line} --json`, { lifecycle });
    assert.deepEqual(JSON.parse(json.stdout), {
      ...MEMBERSHIP,
      changed: true,
      token: TOKEN,
      joinCommand: `agent join 192.0.2.1:7443 --token ${TOKEN}`,
    });
  },
);

Deno.test(
  "init says when the cluster is founded but has no token",
  CLEAN,
  async () => {
    await using agent = new AgentDouble({
      "POST /v1/tokens": problem(503, "unavailable", "No manager leads"),
    });
    const { code, stdout, stderr } = await runLine(`init --run-dir ${agent.runDir}`, {
      lifecycle: { init: () => Promise.resolve(MEMBERSHIP) },
    });
    assert.equal(code, EXIT_CODES.unavailable);
    assert.equal(stdout, "");
    assert.match(stderr, /^agent: The cluster was created.*No manager leads.*`agent token create`/);
  },
);

Deno.test(
  "with --foreground the agent runs in this process, and reports when it is ready",
  CLEAN,
  async () => {
    await using agent = new AgentDouble({ "POST /v1/tokens": CREATED });
    const told: unknown[] = [];
    const { code, stdout } = await runLine(`init --foreground --run-dir ${agent.runDir}`, {
      lifecycle: {
        init: ({ start }) => {
          told.push(start);
          return Promise.resolve({ ...MEMBERSHIP, runs: "not" });
        },
        run: ({ onReady, logLevel, runDir }) => {
          told.push(logLevel, runDir);
          onReady();
          return Promise.resolve(9);
        },
      },
    });
    assert.deepEqual(told, ["none", "info", agent.runDir]);
    assert.equal(code, 9);
    assert.match(stdout, /agent join/);
  },
);
