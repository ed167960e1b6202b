import assert from "node:assert/strict";
import { HandClock } from "../../../base/testing/clock.ts";
import { keepingLogger } from "../../../base/testing/logger.ts";
import { hashOf } from "../../state/testing/conversation.ts";
import { fleetAfter } from "../../state/testing/fleet.ts";
import { Reencryption } from "./reencryption.ts";

const RECOVER = "recover second keep=cloud1 secrets=fresh";

function leaderAfter(...lines) {
  const talk = fleetAfter("endpoint plain/db@cloud2", "endpoint plain/till@shop1a", ...lines);
  const [clock, logged, networkId] = [new HandClock(), [], talk.id("plain")];
  const log = { state: talk.state, commit: (_, command) => Promise.resolve(talk.apply(command)) };
  const options = { clock, logger: keepingLogger(logged), newSecret: () => hashOf("secret") };
  const reencryption = new Reencryption(log, options);
  const hostFaults = [{ code: "encryption-reverted", subject: "plain", arguments: { networkId } }];
  async function encryptsFor(host) {
    await reencryption.heard(talk.id(host), { hostFaults });
    return talk.state.networks.get(networkId).keys !== null;
  }
  return { log, clock, logged, encryptsFor };
}

Deno.test("only a hub host on the network can have it encrypted again, and only after a restore", async () => {
  assert(!await leaderAfter().encryptsFor("cloud2"), "the cluster was never restored");
  const { encryptsFor } = leaderAfter(RECOVER);
  assert(!await encryptsFor("shop1a"), "a spoke");
  assert(!await encryptsFor("cloud1"), "not on the network");
  assert(await encryptsFor("cloud2"));
});

Deno.test("a refused attempt is logged once, and repeated after a delay", async () => {
  const { log, clock, logged, encryptsFor } = leaderAfter(RECOVER);
  const { commit } = log;
  log.commit = () => Promise.reject(new Error("Upgrade shop1a"));
  await encryptsFor("cloud2");
  clock.pass(5_000);
  await encryptsFor("cloud2");
  assert.equal(logged.length, 1);
  log.commit = commit;
  assert(!await encryptsFor("cloud2"));
  clock.pass(5_000);
  assert(await encryptsFor("cloud2"));
});
