import assert from "node:assert/strict";
import { eventually, HandClock } from "../../../base/testing/clock.ts";
import { keepingLogger } from "../../../base/testing/logger.ts";
import { Level } from "../../../protocol/mod.ts";
import { hashOf, idOf, StateConversation } from "../../state/testing/conversation.ts";
import { sayAll } from "../../state/testing/sites.ts";
import { factsOf, TestPlane } from "../testing/plane.ts";
import { TestReader } from "../testing/reader.ts";
import { LoanSeeder } from "./loan_seeder.ts";

function leaderAt(level, ...lines) {
  const talk = new StateConversation();
  sayAll(talk, `init host1 level=${level}`, ...lines);
  const [clock, logged, written] = [new HandClock(), [], []];
  const log = {
    state: talk.state,
    isFailing: false,
    commit(_, command) {
      written.push(command);
      return log.isFailing ? Promise.reject(new Error("no quorum")) : talk.apply(command);
    },
  };
  const seeder = new LoanSeeder(log, {
    clock,
    logger: keepingLogger(logged),
    random: { bytes: (length) => new Uint8Array(length) },
    newSecret: () => hashOf("seed"),
  });
  return { talk, log, clock, logged, written, seeder };
}

Deno.test("the seed is written once, when there are keys and the format level allows it", async () => {
  const { talk, seeder, written } = leaderAt(Level.applications, "network plain");
  assert.equal(talk.state.nextLoanStep, null);
  assert.equal(leaderAt(Level.tenants, "network bank encrypted=x").talk.state.nextLoanStep, null);
  talk.say("network bank encrypted=x");
  seeder.check();
  seeder.check();
  await eventually(() => talk.state.nextLoanStep === null);
  assert.deepEqual(written.map(({ kind }) => kind), ["loans.seed"]);
});

Deno.test("a new leader writes a missing seed, and retries a failed write after a delay", async () => {
  const { talk, log, clock, logged, written, seeder } = leaderAt(
    Level.applications,
    "network bank encrypted=x",
  );
  log.isFailing = true;
  clock.pass(0);
  await eventually(() => logged.length === 1);
  log.isFailing = false;
  seeder.check();
  await Promise.resolve();
  assert.equal(written.length, 1);
  clock.pass(5_000);
  await eventually(() => talk.state.nextLoanStep === null);
  assert(!JSON.stringify(logged).includes(hashOf("seed")));
});

Deno.test("a host that has just been downgraded gets no loan secrets, although its stored level allows them", async () => {
  const facts = { encryption: "ok", featureLevel: Level.applications };
  await using cluster = await TestPlane.found({ facts: factsOf("first", facts) });
  const member = await cluster.member("host1", "worker", facts, { site: "home" });
  await eventually(() =>
    cluster.plane.state.transit !== null && cluster.plane.state.nextLoanStep === null
  );
  const projectionOf = async (earlier) =>
    (await TestReader.open(cluster, member.id, earlier)).projection();
  assert.equal((await projectionOf()).loanSecrets.secrets.length, 1);
  const { transit, loanSecrets } = await projectionOf("older");
  assert(transit);
  assert.equal(loanSecrets, undefined);
});

Deno.test("a host that has just fallen back to 0.9.0 gets no chain", async () => {
  const facts = { encryption: "ok", featureLevel: Level.workloads };
  await using cluster = await TestPlane.found({ facts: factsOf("first", facts) });
  const member = await cluster.member("host1", "worker", facts, { site: "home" });
  const { plane } = cluster;
  await eventually(() => plane.state.transit !== null && plane.state.nextLoanStep === null);
  const secretOf = async (earlier) =>
    (await (await TestReader.open(cluster, member.id, earlier)).projection())
      .transit.encryption.epochs[0].loanSecret;
  assert.equal((await secretOf()).length, 43);
  assert.equal(await secretOf("older"), undefined);
});

Deno.test("each step of a retirement waits until every upgraded host has the one before on its disk", async () => {
  const { talk, seeder, written } = leaderAt(
    Level.workloads,
    "token token",
    `join host2 level=${Level.applications}`,
    `join host3 level=${Level.tenants}`,
    "network bank encrypted=x",
  );
  const settle = async () => {
    for (let left = 3; left > 0; left--) {
      seeder.check();
      await new Promise((resolve) => setTimeout(resolve));
    }
    return written.splice(0).map(({ kind }) => kind);
  };
  const project = (host) => seeder.projected(idOf(host), `${talk.state.revision}`);
  const report = (host, more) =>
    seeder.heard(idOf(host), {
      applied: `${talk.state.revision}`,
      facts: { featureLevel: Level.workloads },
      hostFaults: [],
      ...more,
    });
  const confirm = (host, more) => (project(host), report(host, more));
  assert.deepEqual(await settle(), ["loans.seed", "loans.chain"]);
  confirm("host1");
  project("host2");
  const forOldProgram = `${talk.state.revision}`;
  sayAll(talk, `describe host2 level=${Level.workloads}`);
  report("host2", { applied: forOldProgram });
  assert.deepEqual(await settle(), [], "that projection has no chain");
  confirm("host2", { hostFaults: [{ code: "projection-not-kept" }] });
  assert.deepEqual(await settle(), [], "its disk does not have the chain");
  confirm("host2");
  assert.deepEqual(await settle(), ["loans.retire"]);
  confirm("host2");
  report("host2", { facts: { featureLevel: Level.applications } });
  confirm("host1");
  assert.deepEqual(await settle(), [], "host2 has fallen back");
  confirm("host2");
  assert.deepEqual(await settle(), ["loans.retire"]);
  assert.equal(talk.state.nextLoanStep, null);
});
