import assert from "node:assert/strict";
import { Level } from "../../../protocol/mod.ts";
import { internalsOf } from "../cluster_state.ts";
import { decodeSnapshot, encodeSnapshot } from "../mod.ts";
import { hashOf, idOf } from "../testing/conversation.ts";
import { projected } from "../testing/projection.ts";
import { sayAll, twoSites } from "../testing/sites.ts";

function seed(talk, name) {
  const command = { kind: "loans.seed", body: { id: idOf(name), secret: hashOf(name) } };
  assert(talk.apply(command).outcome.ok);
}

/** host1 is on two encrypted networks, host2 on one of them, and both have the transit keys. */
function seeded() {
  const talk = twoSites();
  internalsOf(talk.state).tables.level = Level.applications;
  sayAll(talk, ...["host1", "host2"].map((host) => `describe ${host} level=${Level.applications}`));
  sayAll(talk, "network one encrypted=x", "network two encrypted=y", "network plain");
  sayAll(
    talk,
    ...["one", "two", "plain"].map((network) => `endpoint ${network}/in-${network}@host1`),
  );
  sayAll(talk, "endpoint one/b@host2");
  assert(talk.state.needsLoanSeed);
  assert.equal(projected(talk, "host1").loanSecrets, undefined);
  seed(talk, "seed");
  assert(!talk.state.needsLoanSeed);
  return talk;
}

const secretsOf = (talk, host) =>
  new Map(projected(talk, host).loanSecrets.secrets.map(({ id, secret }) => [id, secret]));

Deno.test("a host gets the loan secrets of its own encrypted networks and of the transit keys, and never the seed", () => {
  const talk = seeded();
  const [first, second] = [secretsOf(talk, "host1"), secretsOf(talk, "host2")];
  assert.deepEqual([...first.keys()], ["one", "two", "transit"].map(idOf).sort());
  assert.deepEqual([...second.keys()], ["one", "transit"].map(idOf).sort());
  assert.equal(new Set(first.values()).size, 3);
  for (const [id, secret] of second) assert.equal(secret, first.get(id));
  assert(!JSON.stringify(projected(talk, "host1")).includes(hashOf("seed")));
});

Deno.test("loan secrets outlast rotations, a second seed and a snapshot", () => {
  const talk = seeded();
  const before = projected(talk, "host1").loanSecrets;
  sayAll(talk, "rotate one 2", "retire one 1", "transit rotate transit 2");
  seed(talk, "other");
  const state = decodeSnapshot(encodeSnapshot(talk.state));
  for (const one of [talk, { state }]) {
    assert.deepEqual(projected(one, "host1").loanSecrets, before);
  }
});

Deno.test("an older host gets no loan secrets, and neither does a host that may not work offline", () => {
  const talk = seeded();
  sayAll(talk, `describe host2 level=${Level.tenants}`);
  assert.equal(projected(talk, "host2").loanSecrets, undefined);
  talk.apply({ kind: "cluster.update", body: { settings: { workAlone: "off" } } });
  assert.equal(projected(talk, "host1").loanSecrets, undefined);
});

Deno.test("a recovery discards the loan seed, and the next seed gives different secrets", () => {
  const talk = seeded();
  const before = secretsOf(talk, "host1");
  const secrets = [hashOf("new 1"), hashOf("new 2")];
  const body = { incarnation: idOf("next"), keep: idOf("host1"), secrets };
  assert(talk.apply({ kind: "cluster.recover", body }).outcome.ok);
  assert(talk.state.needsLoanSeed);
  seed(talk, "other");
  assert.notEqual(secretsOf(talk, "host1").get(idOf("one")), before.get(idOf("one")));
});
