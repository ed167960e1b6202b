import assert from "node:assert/strict";
import { upgradeView } from "../../../protocol/schema/releases/rollout.ts";
import { viewOf } from "./upgrade_view.ts";

function statusOf(report, { alive = true, agentVersion = "9.0.2", featureLevel = 13 } = {}) {
  const node = {
    id: "wwwwwwwwwwwwwwwwwwwwwwwwwe",
    facts: { hostname: "box", agentVersion, featureLevel },
  };
  const withdrawals = [{ version: "9.0.2", number: 2, signer: "key" }];
  const view = viewOf({
    state: { nodes: new Map([[node.id, node]]), rollouts: { runs: [], withdrawals } },
    liveness: () => ({ alive }),
    upgrade: () => ({ keys: ["key"], withdrawalNumber: 0, ...report }),
  });
  return upgradeView.parse(view).withdrawals[0].hosts.map(({ state, detail }) =>
    `${state}: ${detail}`
  ).join();
}

Deno.test("the status names each host that still runs a withdrawn release, and why", () => {
  assert.equal(statusOf({}, { agentVersion: "9.0.1" }), "");
  assert.equal(statusOf({}), "returning: ");
  assert.equal(statusOf({ withdrawalNumber: 2, withdrawn: ["9.0.2"] }), "returning: ");
  assert.equal(statusOf({ previousVersion: "9.0.1" }), "returning: It returns to 9.0.1");
  assert.equal(statusOf({}, { alive: false }), "unreachable: ");
  assert.equal(statusOf({ returnObstacle: "No program" }), "unable: No program");
  assert.match(statusOf({}, { featureLevel: 12 }), /unable: .* older than 0.7.0/);
  assert.match(statusOf({ keys: ["other"] }), /unable: .* not trust the key/);
  assert.match(statusOf({ withdrawalNumber: 5 }), /unable: .* above 5/);
});

Deno.test("a host lacks a key if others have one, unless it opted out or has not reported", () => {
  const lacking = (reports) => {
    const nodes = new Map(Object.keys(reports).map((id) => [id, { id, facts: { hostname: id } }]));
    const state = { nodes, rollouts: { runs: [], withdrawals: [] } };
    return viewOf({ state, upgrade: (id) => reports[id] }).hostsWithoutKey;
  };
  const keyless = { forgotten: null, optedOut: { keys: [] }, silent: undefined };
  assert.equal(lacking(keyless), undefined);
  assert.deepEqual(lacking({ ...keyless, pinned: { keys: ["key"] } }), ["forgotten"]);
});
