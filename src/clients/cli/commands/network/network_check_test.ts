import assert from "node:assert/strict";
import { network } from "../../../../health/testing/observation.ts";
import type { NetworkCheckView } from "../../../../protocol/schema/mod.ts";
import { EXIT_CODES } from "../../exit.ts";
import { main } from "../../main.ts";
import {
  AgentDouble,
  type Answers,
  CLEAN,
  InTurn,
  portsOf,
  problem,
  type Ran,
  runLine,
} from "../../testing/machine.ts";

const AT = "2026-01-31T12:00:00.000Z";
const [HOST1, HOST2] = ["iiiiiiiiiiiiiiiiiiiiiiiiii", "nnnnnnnnnnnnnnnnnnnnnnnnnn"];
const ID = "wwwwwwwwwwwwwwwwwwwwwwwwww";
const BEGIN = "POST /v1/networks/bank/check";
const LOOK = `GET /v1/networks/${ID}/check`;
const NODES = {
  "GET /v1/nodes?limit=1000": {
    items: [{ id: HOST1, hostname: "host1", lastError: null, unguarded: [] }, {
      id: HOST2,
      hostname: "host2",
      lastError: null,
      unguarded: [
        { networkNames: ["shop"], reason: "of a plain network" },
        { networkNames: ["safe", "bank"], reason: "no nf_tables" },
      ],
    }],
    next: null,
  },
  [`GET /v1/networks/${ID}`]: { name: "bank" },
};
const OK = { outcome: "ok", reason: null } as const;
const BEGUN: NetworkCheckView = {
  id: "cccccccccccccccccccccccccc",
  networkId: ID,
  cause: "asked",
  startedAt: AT,
  finishedAt: null,
  directions: 0,
  passed: 0,
  verdicts: [],
  faults: [],
};
const WELL: NetworkCheckView = {
  ...BEGUN,
  finishedAt: AT,
  directions: 2,
  passed: 2,
  verdicts: [
    { from: HOST1, to: HOST2, small: OK, full: OK },
    { from: HOST2, to: HOST1, small: OK, full: OK },
  ],
};
const FAULT = { outcome: "key", reason: "the two have different keys" } as const;

async function run(line: string, answers: Answers): Promise<Ran> {
  await using agent = new AgentDouble(answers);
  return await runLine(`${line} --run-dir ${agent.runDir}`);
}

Deno.test("a check is shown with host names when it has finished", CLEAN, async () => {
  const answers = { ...NODES, [BEGIN]: BEGUN, [LOOK]: new InTurn(BEGUN, WELL) };
  const { code, stdout, stderr } = await run("network check bank", answers);
  assert.equal(code, EXIT_CODES.ok, stderr);
  assert.equal(
    stdout,
    "FROM   TO     SMALL  FULL SIZE\nhost1  host2  ok     ok\nhost2  host1  ok     ok\n" +
      "2 of 2 directions work\n\nhost2 does not guard bank: no nf_tables\n",
  );
  const program = await run("network check bank --json", { [BEGIN]: BEGUN, [LOOK]: WELL });
  assert.deepEqual(JSON.parse(program.stdout), WELL);
});

Deno.test("each fault is printed once and changes the exit code", CLEAN, async () => {
  const [fault, other] = WELL.verdicts;
  assert(fault !== undefined && other !== undefined);
  const finished = {
    ...WELL,
    passed: 1,
    verdicts: [{ ...fault, small: FAULT, full: FAULT }, other],
  };
  const answers = { ...NODES, [BEGIN]: BEGUN, [LOOK]: finished };
  const { code, stdout } = await run("network check bank", answers);
  assert.equal(code, EXIT_CODES.notAsWanted);
  assert.match(
    stdout,
    /^host1 +host2 +key +key\nhost2 +host1 +ok +ok\n1 of 2 directions work\n/m,
  );
  assert.match(stdout, /work\n- the two have different keys\n\nhost2/);
});

Deno.test("inspect shows the newest check, if there is one", CLEAN, async () => {
  const bank = network({ id: ID, name: "bank" }, {});
  const answers = {
    ...NODES,
    "GET /v1/networks/bank": bank,
    [`GET /v1/networks/${ID}/endpoints?limit=1000`]: { items: [], next: null },
  };
  const well = await run("network inspect bank", { ...answers, [LOOK]: WELL });
  assert.match(
    well.stdout,
    /^No known faults between this network's hosts \(last checked 2026.*Z\);/m,
  );
  const faults = [{ from: HOST1, to: HOST2, small: FAULT, full: FAULT }];
  const shown = await run("network inspect bank", { ...answers, [LOOK]: { ...WELL, faults } });
  assert.match(
    shown.stdout,
    /^Packets do not arrive:\n- host1 to host2: the two have different keys\n/m,
  );
  const none = await run("network inspect bank", {
    ...answers,
    [LOOK]: problem(404, "not-found", "it was not checked"),
  });
  assert.equal(none.code, EXIT_CODES.ok, none.stderr);
  assert.doesNotMatch(none.stdout, /Packets|\bfault/);
});

Deno.test("a lost check and a check without hosts are reported", CLEAN, async () => {
  const newer = { ...WELL, id: "dddddddddddddddddddddddddd" };
  const lost = await run("network check bank", { [BEGIN]: BEGUN, [LOOK]: newer });
  assert.equal(lost.code, EXIT_CODES.failed);
  assert.match(lost.stderr, /the managers may have elected a new leader\. Try again\n$/);
  const alone = { ...BEGUN, finishedAt: AT };
  const empty = await run("network check bank", { ...NODES, [BEGIN]: BEGUN, [LOOK]: alone });
  assert.equal(empty.code, EXIT_CODES.ok);
  assert.match(empty.stderr, /^Nothing to check/);
});

for (const verb of ["check", "inspect"]) {
  Deno.test(
    `network ${verb} wraps notices on a terminal, and keeps commands whole`,
    CLEAN,
    async () => {
      const reason = "a long explanation ".repeat(8).trim();
      const command = `ssh host2 ufw allow ${"19999/udp ".repeat(8).trim()}`;
      const fault = { outcome: "firewall", reason, command };
      const faults = [{ from: HOST1, to: HOST2, small: OK, full: fault }];
      const failed = { ...WELL, passed: 1, verdicts: faults, faults };
      const unguarded = [{ networkNames: ["bank"], reason }];
      const host = { id: HOST1, hostname: "host1", lastError: reason, gateway: reason, unguarded };
      const endpoint = {
        id: "e",
        nodeId: HOST1,
        networkId: ID,
        ip: "10.0.0.2",
        mac: "-",
        attachment: "attached",
        aliases: [],
        ports: [],
      };
      await using agent = new AgentDouble({
        ...NODES,
        "GET /v1/nodes?limit=1000": { items: [host], next: null },
        "GET /v1/networks/bank": network({ id: ID, name: "bank" }, {}),
        [`GET /v1/networks/${ID}/endpoints?limit=1000`]: { items: [endpoint], next: null },
        [BEGIN]: failed,
        [LOOK]: failed,
      });
      const line = `network ${verb} bank --run-dir ${agent.runDir}`;
      const piped = await runLine(line);
      assert(piped.stdout.includes(`${reason}: ${command}\n`), piped.stderr);

      const { ports, said } = portsOf({});
      ports.process.stdout.columns = 60;
      await main(line.split(" "), ports);
      const lines = said.stdout.split("\n");
      assert.deepEqual(lines.filter((one) => one.includes("explanation") && one.length > 60), []);
      assert.equal(said.stdout.match(/explanation/g).length, verb === "check" ? 24 : 16);
      assert(lines.includes(`  → ${command}`));
    },
  );
}
