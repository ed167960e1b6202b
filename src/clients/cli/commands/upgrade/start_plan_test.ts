import assert from "node:assert/strict";
import { isBlocked, reasonNotToStore, warningsOf } from "./start_plan.ts";
import { formatUpgrade } from "./upgrade_text.ts";

const host = (hostname, state, agentVersion = "9.0.1") => ({
  nodeId: hostname,
  hostname,
  state,
  agentVersion,
  wave: 1,
  detail: "",
});
const ROLLOUT = {
  id: "one",
  version: "9.0.1",
  signer: "key",
  state: "running",
  labels: {},
  programs: [],
  hosts: [host("box", "upgraded")],
};
const planOf = (next, stored) => ({
  rollout: { ...ROLLOUT, id: "two", ...next },
  kept: [],
  before: { rollout: stored && { ...ROLLOUT, ...stored }, keys: [{ fingerprint: "key" }] },
  managerIds: ["cloud"],
  level: 13,
});

Deno.test("a release that no host needs now is stored, unless that would displace a better one", () => {
  for (const stored of [null, { signer: "retired" }, { state: "cancelled" }]) {
    assert.equal(reasonNotToStore(planOf({}, stored)), null);
  }
  assert.match(reasonNotToStore(planOf({}, {})), /already stores/);
  assert.match(reasonNotToStore(planOf({ signer: "wrong" }, {})), /No host trusts/);
  assert.match(reasonNotToStore(planOf({ version: "9.0.0" }, {})), /None of these hosts/);
  const busy = { hosts: [host("till", "waiting")] };
  assert.match(reasonNotToStore(planOf({ labels: { ring: "first" } }, busy)), /would replace/);
});

Deno.test("a start first names hosts without a fallback, probes or a time zone", () => {
  const hosts = [host("cloud", "waiting", "0.7.0"), host("box", "unreachable", "0.6.0")];
  const text = [...warningsOf(planOf({ hosts, window: "02:00-05:00" }, null))].join("\n");
  assert.match(
    text,
    /^No fallback .*: cloud\.[^]*no probes during the trial on box\.[^]*in UTC for box,/,
  );
});

Deno.test("a start warns that managers of 0.6.0 cannot withdraw the release", () => {
  assert.deepEqual([...warningsOf(planOf({}, null))], []);
  assert.match([...warningsOf({ ...planOf({}, null), level: 12 })].join(), /cannot withdraw/);
});

Deno.test("a rollout whose hosts went silent names them, and is not done", () => {
  const rollout = { ...ROLLOUT, hosts: [{ ...host("box", "upgraded"), isSilent: true }] };
  assert.match(
    formatUpgrade({ rollout, keys: [] }),
    /to come back: 1 upgraded \(1 silent\)[^]*\nbox /,
  );
});

Deno.test("a start says how to resume a stopped rollout that it keeps", () => {
  const plan = { ...planOf({ version: "9.0.2" }, {}), kept: [{ ...ROLLOUT, state: "stopped" }] };
  assert.match([...warningsOf(plan)].join(), /stays stopped.* upgrade resume 9.0.1\.$/);
});

Deno.test("a start is blocked if every host that needs the release is unable", () => {
  const blocked = (...states) => isBlocked({ hosts: states.map((state) => ({ state })) });
  assert(blocked("upgraded", "unable"));
  assert(!blocked("upgraded"));
  assert(!blocked("unable", "unreachable"));
});
