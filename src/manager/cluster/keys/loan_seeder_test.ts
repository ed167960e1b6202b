import assert from "node:assert/strict";
import { eventually, HandClock } from "../../../base/testing/clock.ts";
import { keepingLogger } from "../../../base/testing/logger.ts";
import { Level } from "../../../protocol/mod.ts";
import { hashOf, StateConversation } from "../../state/testing/conversation.ts";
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
  assert(!talk.state.needsLoanSeed);
  assert(!leaderAt(Level.tenants, "network bank encrypted=x").talk.state.needsLoanSeed);
  talk.say("network bank encrypted=x");
  seeder.check();
  seeder.check();
  await eventually(() => !talk.state.needsLoanSeed);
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
  await eventually(() => !talk.state.needsLoanSeed);
  assert(!JSON.stringify(logged).includes(hashOf("seed")));
});

Deno.test("a host that has just been downgraded gets no loan secrets, although its stored level allows them", async () => {
  const facts = { encryption: "ok", featureLevel: Level.applications };
  await using cluster = await TestPlane.found({ facts: factsOf("first", facts) });
  const member = await cluster.member("host1", "worker", facts, { site: "home" });
  await eventually(() =>
    cluster.plane.state.transit !== null && !cluster.plane.state.needsLoanSeed
  );
  const projectionOf = async (earlier) =>
    (await TestReader.open(cluster, member.id, earlier)).projection();
  assert.equal((await projectionOf()).loanSecrets.secrets.length, 1);
  const { transit, loanSecrets } = await projectionOf("older");
  assert(transit);
  assert.equal(loanSecrets, undefined);
});
