/** Logins and join tokens over the years: their warnings, their metrics and their extension. */
import assert from "node:assert/strict";
import { noticesOf } from "../health/mod.ts";
import { ofAccess } from "../host/metrics/access_families.ts";
import { hashOf } from "../manager/state/testing/conversation.ts";
import { decodeSnapshot, encodeSnapshot, operatorRemainingMs } from "../manager/state/mod.ts";
import { Scene } from "./testing/cli_scene.ts";

const DAY_MS = 86_400_000;
const IMAGE = { isSpoke: true, needsApproval: true, uses: 300 };

class Years extends Scene {
  #requests = 0;

  constructor() {
    super();
    this.control.nowMs = Math.max(this.control.nowMs, Date.now());
  }

  async commit(kind, body) {
    const origin = { requestId: `own ${++this.#requests}`, principal: "leader", bodyHash: "none" };
    const outcome = await this.control.write({ ...origin, from: null, command: { kind, body } });
    assert(outcome.ok, JSON.stringify(outcome));
  }

  async pass(days) {
    this.control.nowMs += days * DAY_MS;
    await this.commit("time.tick", {});
  }

  /** Adds an operator that has logged in, and returns its principal. */
  async operator(name, days = 90) {
    const body = { name, role: "operator", lifetimeMs: days * DAY_MS };
    const { json: { id } } = await this.ask("POST", "/v1/operators", { body });
    await this.commit("operator.login", { id, spkiHash: hashOf(name) });
    return { kind: "operator", id, role: "operator" };
  }

  async token(body, as = this.manager) {
    return (await this.ask("POST", "/v1/tokens", { body, as })).json.id;
  }

  async observe() {
    const list = async (what) => (await this.ask("GET", `/v1/${what}`)).json.items;
    const [operators, tokens] = [await list("operators"), await list("tokens")];
    return { nowMs: this.control.nowMs, operators, tokens };
  }

  async titles() {
    return noticesOf(await this.observe()).map(({ title }) => title);
  }

  /** Runs the command of each notice. */
  async followAdvice() {
    for (const { command } of noticesOf(await this.observe())) {
      await this.must(command.replace("agent ", ""));
    }
  }

  async daysLeft(id) {
    const { operators, tokens } = await this.observe();
    const { expiresAt } = [...operators, ...tokens].find((one) => one.id === id);
    return Math.round((Date.parse(expiresAt) - this.control.nowMs) / DAY_MS);
  }

  async assertRefused(line, why) {
    const before = this.control.state.revision;
    const { code, stderr } = await this.run(line);
    assert.match(stderr, why);
    assert.deepEqual([code, this.control.state.revision], [1, before]);
  }
}

Deno.test("a login warns before and after its end, and the advice restores it in place", async () => {
  await using scene = new Years();
  const { id } = await scene.operator("prometheus");
  await scene.pass(80);
  assert.deepEqual(await scene.titles(), []);
  await scene.pass(5);
  assert.deepEqual(await scene.titles(), ["Access for the operator prometheus expires in 5 days"]);
  assert.match(
    [...ofAccess(await scene.observe())].join(""),
    /^agent_operator_expiry_timestamp_seconds\{operator="prometheus"\} \d+/m,
  );
  await scene.pass(6);
  assert.deepEqual(await scene.titles(), ["Access for the operator prometheus has expired"]);
  await scene.followAdvice();
  assert.deepEqual(await scene.titles(), []);
  const state = decodeSnapshot(encodeSnapshot(scene.control.state));
  assert.equal(state.operators.get(id).spkiHash, hashOf("prometheus"));
  assert.equal(operatorRemainingMs(state.operators.get(id), state.now), 90 * DAY_MS);
});

for (
  const [whose, body] of Object.entries({
    "an image": IMAGE,
    "a scaling group": { isEphemeral: true, uses: 1000, lifetimeMs: 365 * DAY_MS },
  })
) {
  Deno.test(`the token of ${whose} warns, and can be extended months after its end`, async () => {
    await using scene = new Years();
    const id = await scene.token(body);
    const days = await scene.daysLeft(id);
    await scene.pass(days - 31);
    assert.deepEqual(await scene.titles(), []);
    await scene.pass(11);
    assert.deepEqual(await scene.titles(), [`The join token ${id} expires in 20 days`]);
    await scene.pass(21);
    assert.deepEqual(await scene.titles(), [`The join token ${id} has expired`]);
    await scene.pass(200);
    // A new token clears out the expired ones.
    await scene.token({});
    await scene.must(`token extend ${id}`);
    assert.deepEqual([await scene.daysLeft(id), await scene.titles()], [days, []]);
    assert.deepEqual(
      decodeSnapshot(encodeSnapshot(scene.control.state)).tokens.get(id),
      scene.control.state.tokens.get(id),
    );
  });
}

Deno.test("short-lived logins and tokens, and unused invitations, have no notice and no series", async () => {
  await using scene = new Years();
  await scene.operator("guest", 7);
  await scene.must("operator add absent");
  await scene.token({});
  await scene.token({ ...IMAGE, lifetimeMs: 7 * DAY_MS });
  for (const days of [1.5, 5, 1, 80, 5]) {
    await scene.pass(days);
    assert.deepEqual([await scene.titles(), [...ofAccess(await scene.observe())]], [[], []]);
  }
  await scene.assertRefused("operator extend absent", /never logged in/);
});

Deno.test("the last uses of an image's token are reported, and more can be added", async () => {
  await using scene = new Years();
  const id = await scene.token(IMAGE);
  const seen = await scene.observe();
  const commands = (changes, nodes) =>
    noticesOf({ ...seen, nodes, tokens: [{ ...seen.tokens.at(-1), id, ...changes }] })
      .filter(({ subject }) => subject === "access").map(({ command }) => command);
  const image = seen.tokens.find((one) => one.id === id);
  assert.deepEqual(commands({ ...image, usesLeft: 31 }), []);
  assert.deepEqual(commands({ ...image, usesLeft: 30 }), [`agent token extend ${id} --uses 300`]);
  assert.deepEqual(commands({ ...image, usesLeft: 0, usesGranted: 1 }), []);
  assert.deepEqual(commands({ ...image, dead: true }), [`agent token rm ${id}`]);
  await scene.pass(100);
  assert.match(await scene.must(`token extend ${id} --uses 500`), /Uses left: 500/);
  assert.equal(await scene.daysLeft(id), 5 * 365 - 100);
});

const GROUP = { isEphemeral: true, uses: 10_000, lifetimeMs: 365 * DAY_MS };

Deno.test("a group's revoked token has a series until it is removed", async () => {
  await using scene = new Years();
  const id = await scene.token(GROUP);
  await scene.token({ uses: 5, lifetimeMs: 365 * DAY_MS });
  const revoked = async () =>
    [...ofAccess(await scene.observe())].join("").match(/^agent_token_revoked.*/gm);
  assert.equal(await revoked(), null);
  const root = { rootNumber: 1, root: hashOf("root"), rootKey: "AAAA", crossCertificate: "AAAA" };
  await scene.commit("ca.rotate", root);
  assert.deepEqual(await revoked(), [`agent_token_revoked{token="${id}"} 1`]);
  await scene.followAdvice();
  assert.equal(await revoked(), null);
});

Deno.test("ephemeral hosts without an ephemeral token are reported, as after a restore", async () => {
  await using scene = new Years();
  const [node] = (await scene.ask("GET", "/v1/nodes")).json.items;
  const advice = async (changes) =>
    noticesOf({ ...await scene.observe(), nodes: [{ ...node, removeAfterMs: 60_000 }], ...changes })
      .filter(({ subject }) => subject === "access").map(({ command }) => command);
  assert.deepEqual([await advice({ nodes: [node] }), await advice({ tokens: undefined })], [
    [],
    [],
  ]);
  const [command] = await advice();
  await scene.must(command.replace("agent ", ""));
  assert.deepEqual(await advice(), []);
});

Deno.test("an extension takes nothing away", async () => {
  await using scene = new Years();
  const [alice, id] = [await scene.operator("alice"), await scene.token(IMAGE)];
  const before = scene.control.state.revision;
  await scene.must("operator extend alice --expires 1d");
  await scene.must(`token extend ${id} --lifetime 1d --uses 2`);
  assert.deepEqual([scene.control.state.revision, await scene.daysLeft(alice.id)], [before, 90]);
});

Deno.test("what was removed or revoked cannot be extended", async () => {
  await using scene = new Years();
  const own = await scene.token(IMAGE, await scene.operator("alice"));
  const [removed, dead] = [await scene.token(IMAGE), await scene.token({ uses: 5 })];
  await scene.must("operator rm alice");
  await scene.must(`token rm ${removed}`);
  await scene.commit("ca.rotate", {
    rootNumber: 1,
    root: hashOf("root"),
    rootKey: "AAAA",
    crossCertificate: "AAAA",
  });
  await scene.assertRefused("operator extend alice", /no operator/);
  for (const id of [own, removed]) await scene.assertRefused(`token extend ${id}`, /no token/);
  await scene.assertRefused(`token extend ${dead} --lifetime 30d --uses 9`, /is revoked/);
});

Deno.test("an operator's tokens never outlast the operator, and only that of an image follows it", async () => {
  await using scene = new Years();
  const alice = await scene.operator("alice");
  await scene.pass(89.5);
  const [image, plain] = [await scene.token(IMAGE, alice), await scene.token({}, alice)];
  await scene.assertRefused(`token extend ${plain} --lifetime 30d`, /agent operator extend alice/);
  await scene.pass(0.4);
  await scene.must("operator extend alice --expires 200d");
  assert.deepEqual([await scene.daysLeft(image), await scene.daysLeft(plain)], [200, 0]);
  const { stderr } = await scene.run(`token extend ${plain} --lifetime 365d`);
  assert.match(stderr, /earlier than requested/);
  assert.equal(await scene.daysLeft(plain), 200);
});

Deno.test("an extension under a clock that is ahead lasts no longer than was asked", async () => {
  await using scene = new Years();
  const { id } = await scene.operator("alice");
  const { state } = scene.control;
  const { timeMs, steadyMs } = state.now;
  const envelope = { requestId: "ahead", principal: "root", bodyHash: "none", from: null };
  const body = { id, lifetimeMs: 30 * DAY_MS };
  const at = timeMs + 3650 * DAY_MS;
  state.apply({ v: state.level, ...envelope, at, steadyMs, kind: "operator.extend", body });
  const corrected = { timeMs: timeMs + 20 * DAY_MS, steadyMs: steadyMs + 20 * DAY_MS };
  assert.equal(operatorRemainingMs(state.operators.get(id), corrected), 10 * DAY_MS);
});

Deno.test("a short extension of an old login raises no alarm, but that of an image's token does", async () => {
  await using scene = new Years();
  await scene.operator("guest", 1);
  const id = await scene.token({ ...IMAGE, lifetimeMs: 30 * DAY_MS });
  await scene.pass(40);
  await scene.must("operator extend guest");
  await scene.must(`token extend ${id} --lifetime 3d`);
  assert.deepEqual(await scene.titles(), [`The join token ${id} expires in 3 days`]);
});

Deno.test("the advice for an operator and then for that operator's token succeeds", async () => {
  await using scene = new Years();
  const id = await scene.token(IMAGE, await scene.operator("alice"));
  await scene.pass(85);
  await scene.must("operator extend alice");
  scene.control.nowMs += 10_000;
  await scene.must(`token extend ${id}`);
  assert.deepEqual([await scene.daysLeft(id), await scene.titles()], [90, []]);
});
