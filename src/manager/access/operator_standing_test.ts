import assert from "node:assert/strict";
import { hashOf, idOf, StateConversation } from "../state/testing/conversation.ts";
import { decodeSnapshot, encodeSnapshot } from "../state/mod.ts";
import { principalOf } from "./standing.ts";

const id = idOf("alice");
const DAY_S = 86_400;

function invited(): StateConversation {
  const c = new StateConversation();
  c.say("init host1");
  const lifetimeMs = 9000 * DAY_S;
  c.apply({
    kind: "operator.create",
    body: { id, name: "alice", role: "viewer", lifetimeMs, secretHash: hashOf("secret") },
  });
  return c;
}

function logIn(c: StateConversation): string {
  const { outcome } = c.apply({ kind: "operator.login", body: { id, spkiHash: hashOf("hers") } });
  return outcome.ok ? "ok" : outcome.rejection.code;
}

/** The caller with a verified certificate for alice and this key, on a replica that began from a snapshot. */
function callerWith({ state }: StateConversation, key: string): string {
  const spkiHash = hashOf(key);
  const dates = { notBeforeMs: 0, notAfterMs: Infinity };
  const identity = {
    clusterId: state.clusterId,
    role: "operator",
    id,
    serial: "01",
    fingerprint: "00",
    spkiHash,
    ...dates,
  } as const;
  const peer = { address: "192.0.2.9", identity, presentedSpkiHash: spkiHash };
  const principal = principalOf(decodeSnapshot(encodeSnapshot(state)), peer);
  return "role" in principal ? principal.role : principal.kind;
}

Deno.test("an operator counts only with its key on record, and not after a recovery", () => {
  const c = invited();
  assert.equal(callerWith(c, "hers"), "anonymous");
  assert.equal(logIn(c), "ok");
  assert.deepEqual([callerWith(c, "hers"), callerWith(c, "forged")], ["viewer", "anonymous"]);
  c.say("recover again keep=host1 secrets=");
  assert.equal(callerWith(c, "hers"), "anonymous");
});

Deno.test("a login token ends after a day, and an operator with its lifetime, whatever its certificate says", () => {
  const [late, timely] = [invited(), invited()];
  late.say(`wait ${DAY_S}`);
  assert.equal(logIn(late), "token-expired");
  logIn(timely);
  for (const line of [`wait ${9 * DAY_S}`, "network shop"]) timely.say(line);
  assert.equal(callerWith(timely, "hers"), "anonymous");
});
