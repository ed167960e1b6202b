import assert from "node:assert/strict";
import { decodeBase64url, decodeUtf8, encodeBase64url } from "../../../base/mod.ts";
import { advanceLoanSecret } from "../../../lib/esp/mod.ts";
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
  assert.equal(talk.state.nextLoanStep.kind, "loans.seed");
  assert.equal(projected(talk, "host1").loanSecrets, undefined);
  seed(talk, "seed");
  assert.equal(talk.state.nextLoanStep, null);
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

Deno.test("static loan secrets outlast rotations, a second seed and a snapshot", () => {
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
  assert.equal(talk.state.nextLoanStep.kind, "loans.seed");
  seed(talk, "other");
  assert.notEqual(secretsOf(talk, "host1").get(idOf("one")), before.get(idOf("one")));
});

const must = (talk, kind, body) => assert(talk.apply({ kind, body }).outcome.ok);
const upgrade = (talk, host) => sayAll(talk, `describe ${host} level=${Level.workloads}`);
const retire = (talk) => must(talk, "loans.retire", { confirmed: talk.state.revision });
const stored = (talk) => decodeUtf8(encodeSnapshot(talk.state));

/** The cluster and host1 are upgraded, and host2 still runs 0.9.0. */
function chained() {
  const talk = seeded();
  upgrade(talk, "host1");
  internalsOf(talk.state).tables.level = Level.workloads;
  assert.equal(talk.state.nextLoanStep.kind, "loans.chain");
  must(talk, "loans.chain", { id: idOf("chain"), secret: hashOf("chain"), staticId: idOf("new") });
  return talk;
}

/** By network, the loan secret of each live epoch that a host gets. */
function chainsOf(talk, host) {
  const { networks, transit } = projected(talk, host);
  return new Map(
    [...networks, transit].filter((one) => one?.encryption)
      .map(({ id, encryption }) => [id, encryption.epochs.map(({ loanSecret }) => loanSecret)]),
  );
}

Deno.test("each rotation advances a chain, and neither hosts nor managers keep an earlier value or the seed", () => {
  const talk = chained();
  const before = chainsOf(talk, "host1");
  assert.equal(new Set([...before.values()].flat()).size, 3);
  sayAll(talk, "rotate one 4", "transit rotate transit 2");
  for (const [name, steps] of [["one", 3], ["transit", 1]]) {
    const [earlier] = before.get(idOf(name));
    const expected = encodeBase64url(advanceLoanSecret(decodeBase64url(earlier), steps));
    assert.deepEqual(chainsOf(talk, "host1").get(idOf(name)), [expected, undefined]);
    assert(stored(talk).includes(expected) && !stored(talk).includes(earlier));
  }
  assert(!stored(talk).includes(hashOf("chain")));
});

Deno.test("a new network's chain replaces the seed, also on a manager that has read a snapshot", () => {
  const talk = chained();
  const copy = { state: decodeSnapshot(encodeSnapshot(talk.state)) };
  assert.deepEqual(projected(copy, "host1"), projected(talk, "host1"));
  assert.equal(stored(copy), stored(talk));
  const { seed } = internalsOf(talk.state).tables.keys.loans.chains;
  sayAll(talk, "network three encrypted=z", "endpoint three/c@host1");
  assert.equal(new Set([...chainsOf(talk, "host1").values()].flat().filter(Boolean)).size, 4);
  assert(!stored(talk).includes(seed));
});

Deno.test("a host of 0.9.0 gets no chain, and keeps the static secrets that newer hosts have too", () => {
  const talk = chained();
  sayAll(talk, "rotate one 2");
  retire(talk);
  assert.equal(talk.state.nextLoanStep, null);
  assert.equal(projected(talk, "host1").loanChainId, idOf("chain"));
  assert.doesNotMatch(JSON.stringify(projected(talk, "host2")), /"loanSecret"|loanChainId/);
  assert.deepEqual(secretsOf(talk, "host2"), secretsOf(seeded(), "host2"));
  assert.deepEqual(secretsOf(talk, "host1"), secretsOf(seeded(), "host1"));
});

Deno.test("the static secrets leave the hosts first and then the managers, and their id stays", () => {
  const talk = chained();
  upgrade(talk, "host2");
  must(talk, "loans.retire", { confirmed: talk.state.nextLoanStep.revision - 1 });
  assert.equal(secretsOf(talk, "host1").size, 3);
  const confirmed = talk.state.nextLoanStep.revision;
  for (let left = 2; left > 0; left--) must(talk, "loans.retire", { confirmed });
  assert.deepEqual(projected(talk, "host1").loanSecrets, { seedId: idOf("seed"), secrets: [] });
  assert(stored(talk).includes(hashOf("seed")), "hosts have not confirmed the withdrawal");
  retire(talk);
  assert(!stored(talk).includes(hashOf("seed")));
  assert.deepEqual(projected(talk, "host1").loanSecrets, { seedId: idOf("seed"), secrets: [] });
  assert.equal(talk.state.nextLoanStep, null);
});

Deno.test("a host that falls back to 0.9.0 gets the withdrawn static secrets, or new ones under the same id", () => {
  for (const steps of [1, 2]) {
    const talk = chained();
    const before = secretsOf(talk, "host2").get(idOf("one"));
    upgrade(talk, "host2");
    for (let left = steps; left > 0; left--) retire(talk);
    sayAll(talk, `describe host2 level=${Level.applications}`);
    assert.equal(talk.state.nextLoanStep.kind, "loans.seed");
    seed(talk, "other");
    assert.equal(projected(talk, "host2").loanSecrets.seedId, idOf("seed"));
    assert.equal(secretsOf(talk, "host2").get(idOf("one")) === before, steps === 1);
    assert.equal(
      secretsOf(talk, "host1").get(idOf("one")),
      secretsOf(talk, "host2").get(idOf("one")),
    );
  }
});

Deno.test("a recovery discards the chains, and a host that may not work offline gets none", () => {
  const talk = chained();
  const [[before]] = chainsOf(talk, "host1").values();
  must(talk, "cluster.update", { settings: { workAlone: "off" } });
  assert.doesNotMatch(JSON.stringify(projected(talk, "host1")), /loan/);
  const secrets = [hashOf("new 1"), hashOf("new 2")];
  must(talk, "cluster.recover", { incarnation: idOf("next"), keep: idOf("host1"), secrets });
  assert(!stored(talk).includes(before) && !stored(talk).includes('"loan'));
});
