import assert from "node:assert/strict";
import { network } from "../../../../health/testing/observation.ts";
import type { EncryptionView, NetworkView } from "../../../../protocol/schema/mod.ts";
import { EXIT_CODES } from "../../exit.ts";
import {
  AgentDouble,
  type Answers,
  CLEAN,
  InTurn,
  problem,
  type Ran,
  runLine,
  type Seen,
} from "../../testing/machine.ts";

const AT = "2026-01-31T12:00:00.000Z";
const [HOST1, HOST2] = ["iiiiiiiiiiiiiiiiiiiiiiiiii", "nnnnnnnnnnnnnnnnnnnnnnnnnn"];
const ID = "wwwwwwwwwwwwwwwwwwwwwwwwww";
const NODES = {
  items: [{ id: HOST1, hostname: "host1" }, { id: HOST2, hostname: "host2" }],
  next: null,
};

type Epoch = EncryptionView["epochs"][number];

function epoch(number: number, more: Partial<Epoch> = {}): Epoch {
  return { epoch: number, since: AT, installed: [], missing: [], sending: [], ...more };
}

function bank(
  epochs: readonly Epoch[],
  silent: readonly string[] = [],
  away: readonly string[] = [],
): NetworkView {
  const encryption = { slot: 3, port: 20003, rotationIntervalMs: 3_600_000, epochs, silent, away };
  return network({ id: ID, name: "bank", createdAt: AT, revision: 3 }, encryption);
}

async function run(line: string, answers: Answers): Promise<Ran & { seen: readonly Seen[] }> {
  await using agent = new AgentDouble(answers);
  return { ...await runLine(`${line} --run-dir ${agent.runDir}`), seen: agent.seen };
}

const BEGUN = bank([epoch(2), epoch(1)]);
const ROTATE = "POST /v1/networks/bank/rotate";
const LOOK = `GET /v1/networks/${ID}`;

Deno.test("rotate starts a rotation and prints the network", CLEAN, async () => {
  const answers = { [ROTATE]: BEGUN };
  const person = await run("network rotate bank", answers);
  assert.deepEqual(person.seen, [{ line: ROTATE, body: null }]);
  assert.equal(person.code, EXIT_CODES.ok, person.stderr);
  assert.match(person.stdout, /^Encrypted +yes, ESP around UDP port 20003$/m);
  assert.match(person.stdout, /^New key +every 1h$/m);
  assert.match(person.stdout, /^2 +2026/m);
  const program = await run("network rotate bank --json", answers);
  assert.deepEqual(JSON.parse(program.stdout), BEGUN);
});

Deno.test(
  "rotate --wait prints the missing hosts until all send with the new key",
  CLEAN,
  async () => {
    const answers = {
      [ROTATE]: BEGUN,
      [LOOK]: new InTurn(
        bank([epoch(2), epoch(1, { installed: [HOST1], sending: [HOST1] })], [HOST2]),
        bank([
          epoch(2, { installed: [HOST1], missing: [HOST2] }),
          epoch(1, { installed: [HOST1, HOST2], sending: [HOST1, HOST2] }),
        ]),
        problem(503, "unavailable", "No manager leads"),
        bank([
          epoch(2, { installed: [HOST1, HOST2], sending: [HOST1] }),
          epoch(1, { sending: [HOST2] }),
        ]),
        bank([
          epoch(2, { installed: [HOST1, HOST2], sending: [HOST1] }),
          epoch(1, { sending: [HOST2] }),
        ]),
        bank([epoch(2, { installed: [HOST1, HOST2], sending: [HOST1, HOST2] }), epoch(1)]),
      ),
      ["GET /v1/nodes?limit=1000"]: NODES,
    };
    const { code, stdout, stderr } = await run("network rotate bank --wait", answers);
    assert.equal(code, EXIT_CODES.ok);
    assert.deepEqual(stderr.trim().split("\n"), [
      "bank: epoch 2 has begun",
      "bank: no report yet: host2; still sending with epoch 1: host1",
      "bank: epoch 2 not installed: host2; still sending with epoch 1: host1, host2",
      "bank: still waiting; no manager is reachable: No manager leads (unavailable)",
      "bank: still sending with epoch 1: host2",
    ]);
    assert.match(stdout, /^2 +\S+ +host1, host2 +- +host1, host2$/m);
    const program = await run("network rotate bank --wait --json", {
      ...answers,
      [LOOK]: bank([epoch(2)]),
    });
    assert.deepEqual(JSON.parse(program.stdout).encryption.epochs, [epoch(2)]);
  },
);

Deno.test(
  "rotate --wait names hosts that are away, and does not wait for them",
  CLEAN,
  async () => {
    const old = epoch(1, { installed: [HOST1, HOST2], sending: [HOST1, HOST2] });
    const { code, stdout, stderr } = await run("network rotate bank --wait", {
      [ROTATE]: BEGUN,
      [LOOK]: new InTurn(
        bank([epoch(2, { missing: [HOST1, HOST2] }), old], [], [HOST2]),
        bank([epoch(2, { installed: [HOST1], missing: [HOST2] }), old], [], [HOST2]),
      ),
      ["GET /v1/nodes?limit=1000"]: NODES,
    });
    assert.equal(code, EXIT_CODES.ok);
    const [, missing, away] = stderr.trim().split("\n");
    assert.equal(missing, "bank: epoch 2 not installed: host1");
    assert.match(away ?? "", /^bank: away: host2: key rotation skips .*\(agent node rm\)$/);
    assert.match(stdout, /^Away +host2: key rotation skips/m);
  },
);

Deno.test("inspect shows the epochs that each host has and uses", CLEAN, async () => {
  const { stdout } = await run("network inspect bank", {
    "GET /v1/networks/bank": bank([
      epoch(5, { installed: [HOST1], missing: [HOST2], sending: [] }),
      epoch(4, { installed: [HOST1, HOST2], sending: [HOST1, HOST2] }),
    ]),
    [`GET /v1/networks/${ID}/endpoints?limit=1000`]: { items: [], next: null },
    ["GET /v1/nodes?limit=1000"]: NODES,
  });
  assert.match(stdout, /^EPOCH +SINCE +INSTALLED +NOT INSTALLED +STILL SENDING$/m);
  assert.match(stdout, /^5 +\S+ +host1 +host2 +-$/m);
  assert.match(stdout, /^4 +\S+ +host1, host2 +- +host1, host2$/m);
});

Deno.test(
  "only an encrypted network can have a rotation interval",
  CLEAN,
  async () => {
    const { seen } = await run("network create bank --encrypted --rotation-interval 1h", {
      "POST /v1/networks": BEGUN,
    });
    assert.deepEqual(seen.map(({ body }) => body), [{
      name: "bank",
      labels: {},
      internal: false,
      encrypted: true,
      rotationIntervalMs: 3_600_000,
    }]);
    const plain = await run("network create bank --rotation-interval 1h", {});
    assert.deepEqual([plain.code, plain.seen], [EXIT_CODES.usage, []]);
    assert.match(plain.stderr, /Add --encrypted/);
  },
);
