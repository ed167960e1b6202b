import assert from "node:assert/strict";
import type { RecoveryReport } from "../../../../model/mod.ts";
import { EXIT_CODES } from "../../exit.ts";
import type { RecoverOptions } from "../../ports.ts";
import { CLEAN, type Given, MEMBERSHIP, runLine } from "../../testing/machine.ts";

const REPORT: RecoveryReport = {
  clusterId: "cccccccccccccccccccccccccc",
  incarnation: { generation: 1, id: "iiiiiiiiiiiiiiiiiiiiiiiiii" },
  kept: { revision: 41, writtenAtMs: Date.UTC(2026, 0, 31), nodes: 2, networks: 1, endpoints: 3 },
  discarded: { managers: ["host1", "host2"], endpoints: 1, tokens: 2 },
  rekeyed: 1,
  uncommitted: 2,
};

function recovering(report = REPORT): { given: Given; told: RecoverOptions[] } {
  const told: RecoverOptions[] = [];
  const given: Given = {
    lifecycle: {
      recover: (options, say, tell) => {
        told.push(options);
        say("Reading all that this manager's disk has");
        tell(report);
        return Promise.resolve(options.mode === "look" ? null : MEMBERSHIP);
      },
    },
  };
  return { given, told };
}

Deno.test(
  "init --recover says what is kept and discarded, and what to do with the other managers",
  CLEAN,
  async () => {
    const { given, told } = recovering();
    const { code, stdout, stderr } = await runLine("init --recover", given);
    assert.equal(code, EXIT_CODES.ok);
    assert.deepEqual(told, [{
      stateDir: "/var/lib/agent",
      runDir: "/run/agent",
      advertise: undefined,
      vtep: undefined,
      start: "background",
      service: "if-available",
      mode: "recover",
    }]);
    assert.equal(
      stdout,
      "Cluster cccccccccccccccccccccccccc continues as incarnation iiiiiiiiiiiiiiiiiiiiiiiiii, " +
        "generation 1.\nKept: 2 nodes, 1 network, 3 endpoints, as of revision 41, last written " +
        "2026-01-31T00:00:00.000Z.\nThis may include writes that were never confirmed to a " +
        "client: the last 2 entries of the log.\nDiscarded: 2 managers (host1, host2) with 1 " +
        "endpoint; 2 join tokens; all later writes.\nKeys will be rotated for 1 encrypted network " +
        "once the hosts reconnect.\nBefore you reconnect a discarded manager that still has its " +
        "old state, run `agent leave --force` on it and join it again.\nThe discarded managers " +
        "had the root CA's key. " +
        "When the other hosts are back, run `agent ca rotate --wait` and make a new backup.\n",
    );
    assert.match(stderr, /Reading all.*logs to \/var\/lib/s);
  },
);

Deno.test("init --recover --dry-run changes nothing and says so", CLEAN, async () => {
  const { given, told } = recovering({
    ...REPORT,
    discarded: { managers: [], endpoints: 0, tokens: 1 },
    rekeyed: 0,
    uncommitted: 0,
  });
  const { code, stdout } = await runLine("init --recover --dry-run --state-dir /a", given);
  assert.equal(code, EXIT_CODES.ok);
  assert.deepEqual(told.map(({ mode, stateDir }) => [mode, stateDir]), [["look", "/a"]]);
  assert.equal(
    stdout,
    "Cluster cccccccccccccccccccccccccc: nothing has been changed.\nWould keep: 2 nodes, 1 " +
      "network, 3 endpoints, as of revision 41, last written 2026-01-31T00:00:00.000Z.\nWould " +
      "discard: no other manager; 1 join token; all later writes.\n",
  );
});

Deno.test("init --recover --json is one document, with times as text", CLEAN, async () => {
  const { stdout } = await runLine("init --recover --json", recovering().given);
  const { kept: { writtenAtMs: _, ...kept }, ...report } = REPORT;
  assert.deepEqual(JSON.parse(stdout), {
    ...report,
    kept: { ...kept, writtenAt: "2026-01-31T00:00:00.000Z" },
  });
});

Deno.test("a failed recovery is one line with the agent's reason", CLEAN, async () => {
  const refused = await runLine("init --recover", {
    lifecycle: { recover: () => Promise.reject(new Error("The agent runs here (process 7)")) },
  });
  assert.deepEqual(refused, {
    code: EXIT_CODES.failed,
    stdout: "",
    stderr: "agent: The agent runs here (process 7)\n",
  });
});

for (
  const [line, wrong] of [
    ["init --recover --pool 10.0.0.0/8", "--pool cannot be used with --recover"],
    ["init --dry-run", "--dry-run cannot be used with a new cluster"],
  ] as const
) {
  Deno.test(`agent ${line} is refused`, CLEAN, async () => {
    const { code, stderr } = await runLine(line);
    assert.equal(code, EXIT_CODES.usage);
    assert.equal(stderr, `agent: ${wrong}\n`);
  });
}

Deno.test(
  "a recovery names the plain networks, and the hosts that would send cleartext",
  CLEAN,
  async () => {
    const { given } = recovering({ ...REPORT, plainNetworks: ["shop"], outdatedHosts: ["a", "b"] });
    const { stdout } = await runLine("init --recover", given);
    assert.match(
      stdout,
      /Not encrypted at that revision: shop\..*\nWarning: a and b ran a version before 0\.7\.0/,
    );
  },
);
