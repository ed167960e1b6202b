// The commands for tasks that the API offers: what each sends.
import assert from "node:assert/strict";
import { vault } from "../../../health/testing/observation.ts";
import { hashSecret, makeToken } from "../../../lib/ca/mod.ts";
import { DEFAULT_SETTINGS } from "../../../protocol/mod.ts";
import { AgentDouble, type Answers, CLEAN, problem, runLine } from "../testing/machine.ts";

const page = (...items: object[]) => ({ items, next: null });

/** Runs a line; `sent` is its last request that changes something. */
async function run(line: string, answers: Answers) {
  await using agent = new AgentDouble(answers);
  const ran = await runLine(`${line} --run-dir ${agent.runDir}`);
  return {
    ...ran,
    seen: agent.seen,
    sent: agent.seen.findLast(({ line }) => !line.startsWith("GET")),
  };
}

Deno.test("settings are shown and changed with durations in words", CLEAN, async () => {
  const cluster = { settings: { ...DEFAULT_SETTINGS, keyRotationIntervalMs: 5_400_000 } };
  const line =
    "settings set key-rotation-interval=1h30m managerTiming=wide-area epoch-limit=default";
  const { sent, stdout } = await run(line, { "PATCH /v1/cluster": cluster });
  assert.deepEqual(sent?.body, {
    settings: {
      keyRotationIntervalMs: 5_400_000,
      managerTiming: "wide-area",
      epochLimitMs: 86_400_000,
    },
  });
  assert.match(stdout, /^key-rotation-interval +90 minutes +12 hours$/m);
  assert.equal((await run("settings ls", { "GET /v1/cluster": cluster })).stdout, stdout);
});

Deno.test(
  "network update changes what is named, and keeps the other allowed hosts",
  CLEAN,
  async () => {
    const network = {
      ...vault(),
      id: "v",
      allowedNodes: { ids: ["one", "two"], labels: { zone: "a" } },
    };
    const answers = {
      "GET /v1/networks/vault": network,
      "PATCH /v1/networks/v": network,
      "GET /v1/nodes/host2": { id: "two" },
      "GET /v1/nodes/host3": { id: "three" },
    };
    const sent = async (options: string) =>
      (await run(`network update vault --json ${options}`, answers)).sent?.body;
    assert.deepEqual(await sent("--allow-node host3 --rm-allow-node host2"), {
      allowedNodes: { ids: ["one", "three"] },
    });
    assert.deepEqual(
      await sent("--mtu default --rotation-interval 1h --label a=b --rm-label c --allow-any"),
      {
        labels: { a: "b", c: null },
        mtuBytes: null,
        rotationIntervalMs: 3_600_000,
        allowedNodes: "any",
      },
    );
    assert.equal(await sent("--allow-any --allow-node host3"), undefined);
    const { stderr } = await run(
      "network update vault --json --allow-label zone=a,rack=b",
      answers,
    );
    assert.match(stderr, /one label with a comma/);
  },
);

Deno.test("a network's MTU is that of its workloads, not the chosen one", CLEAN, async () => {
  const cases = [
    [null, /^MTU +1416, the maximum for the underlay$/m],
    [1416, /^MTU +1416$/m],
    [9000, /^MTU +1416, although 9000 was chosen$/m],
  ] as const;
  for (const [mtuBytes, line] of cases) {
    const network = { ...vault(), id: "v", mtuBytes, effectiveMtuBytes: 1416 };
    const answers = {
      "GET /v1/networks?limit=1000": page(network),
      "GET /v1/nodes?limit=1000": page(),
      "GET /v1/networks/vault": network,
      "PATCH /v1/networks/v": network,
    };
    assert.match((await run("network update vault --label a=b", answers)).stdout, line);
    assert.match((await run("network ls", answers)).stdout, / 1416 +yes /);
  }
});

Deno.test("host ls points to node ls if it has nothing to list", CLEAN, async () => {
  const { stderr } = await run("host ls", { "GET /v1/self/interfaces": { items: [] } });
  assert.match(stderr, /`agent node ls`/);
});

Deno.test("an endpoint is found by its name, unless several have it", CLEAN, async () => {
  const web = { id: "e1", name: "web", aliases: ["old", "kept"], networkId: "s", ip: "10.64.0.2" };
  const answers = {
    "GET /v1/networks?limit=1000": page({ id: "s", name: "shop" }, { id: "b", name: "bank" }),
    "GET /v1/endpoints?limit=1000": page(web, {
      id: "e2",
      name: "web",
      networkId: "b",
      ip: "10.64.1.2",
    }),
    "GET /v1/endpoints/e1": web,
    "PATCH /v1/endpoints/e1": web,
    "DELETE /v1/endpoints/e2": null,
  };
  assert.equal((await run("endpoint rm web.bank", answers)).sent?.line, "DELETE /v1/endpoints/e2");
  const both = await run("endpoint rm web", answers);
  assert.equal(both.sent, undefined);
  assert.match(both.stderr, /Use web\.shop or web\.bank/);
  const { sent } = await run(
    "endpoint update 10.64.0.2 --name www --network-alias new --rm-alias old",
    answers,
  );
  assert.deepEqual(sent?.body, { name: "www", aliases: ["kept", "new"] });
});

Deno.test("a token is revoked by its text, which is neither sent nor printed", CLEAN, async () => {
  const secret = new Uint8Array(16).fill(7);
  const text = makeToken({ rootSpkiPin: new Uint8Array(32), secret });
  const lookUp = `GET /v1/tokens/${hashSecret(secret)}`;
  const done = await run(`token rm ${text}`, {
    [lookUp]: { id: "t1" },
    "DELETE /v1/tokens/t1": null,
  });
  assert.deepEqual([done.code, done.stdout, done.sent?.line], [0, "t1\n", "DELETE /v1/tokens/t1"]);
  const unknown = await run(`token rm ${text}`, {
    [lookUp]: problem(404, "not-found", "There is no token"),
  });
  assert.match(unknown.stderr, /Nothing was revoked\. Run `agent token ls`/);
  assert.doesNotMatch(JSON.stringify([done, unknown]), /AGTKN/);
});
