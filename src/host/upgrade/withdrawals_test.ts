import assert from "node:assert/strict";
import { parseKeyList, ProgramStore, ReleaseKeys } from "../../lib/releases/mod.ts";
import { listOf, Signer } from "../../lib/releases/testing/signer.ts";
import { Level } from "../../protocol/mod.ts";
import { StateFiles } from "../files/mod.ts";
import { Upgrades } from "./upgrades.ts";

const [owner, thief] = [new Signer(), new Signer()];
const textOf = (number, version) => `agent-release-withdrawal ${number}\n${version}\n`;
const withdrawal = (number, version) => owner.sign(textOf(number, version));
const settle = () => new Promise((resolve) => setTimeout(resolve));

/** A worker whose previous program is 9.0.1. `done` lists what its agent has done to the machine. */
function newHost() {
  const directory = Deno.makeTempDirSync();
  const keys = new ReleaseKeys(directory);
  keys.pin(parseKeyList(owner.publicKey));
  let previous = { version: "9.0.1" };
  let upgrades;
  const timers = new Set();
  const host = {
    done: [],
    failure: null,
    lastFallback: null,
    report: (level = Level.unattended) => upgrades.report(level),
    faults: () => JSON.stringify(upgrades.faults()),
    start(version, { trial = null, installed = version } = {}) {
      timers.clear();
      host.done = [];
      upgrades = new Upgrades({
        version,
        keys,
        files: new StateFiles(directory),
        store: new ProgramStore(directory),
        clock: {
          nowMs: () => 0,
          monotonicMs: () => 0,
          schedule: (_, work) => (timers.add(work), () => timers.delete(work)),
        },
        logger: { info() {}, warn() {} },
        isManager: () => false,
        installedVersion: () => installed,
        onChange() {},
        get: () => new Promise(() => host.done.push("download")),
        machine: { trial, obstacle: () => null, withdraw: () => host.done.push("end trial") },
        fallback: {
          previous: () => previous,
          lastFallback: () => host.lastFallback,
          discardWithdrawn(versions) {
            if (versions.includes(previous.version)) previous = { obstacle: "It is gone" };
          },
          returnToPrevious() {
            const failure = previous.obstacle ?? host.failure;
            if (failure !== null) throw new Error(failure);
            host.done.push("return");
          },
        },
      });
      return host;
    },
    fireTimers() {
      for (const work of [...timers]) work();
      return settle();
    },
    obey(order) {
      upgrades.obey({ rolloutId: null, ...order });
      return settle();
    },
    receive: (...withdrawals) => host.obey({ withdrawals }),
  };
  return host.start("9.0.2");
}

Deno.test("a worker leaves a withdrawn release once, and refuses it after a restart", async () => {
  const host = newHost();
  await host.receive(withdrawal(1, "9.0.2"));
  await host.receive(withdrawal(1, "9.0.2"));
  assert.deepEqual([host.done, host.faults()], [["return"], "[]"]);
  await host.start("9.0.1").fireTimers();
  const offer = { release: owner.sign(listOf("rebuilt", "9.0.2")), sizeBytes: 7, mayTry: true };
  await host.obey({ rolloutId: "again", offer });
  assert.match(host.faults(), /9.0.2 was withdrawn/);
  assert.deepEqual(host.done, []);
});

Deno.test("a forged withdrawal changes nothing", async () => {
  const host = newHost();
  const [before, text] = [host.report(), textOf(1, "9.0.2")];
  for (
    const [forged, reason] of [
      [{ text, signature: "" }, /signature/],
      [thief.sign(text), /release key/],
      [{ ...withdrawal(1, "9.0.9"), text }, /changed after/],
      [owner.sign(text, "-n", "git"), /purpose/],
      [owner.sign(listOf("", "9.0.2")), /two lines/],
      [owner.sign(`${listOf("", "9.0.2")}${text}`), /two lines/],
      [owner.sign(`agent-release-keys 1\n${owner.publicKey}`), /two lines/],
      [null, /Withdrawal refused/],
    ]
  ) {
    await host.receive(forged);
    assert.match(host.faults(), reason);
    assert.deepEqual([host.done, host.report()], [[], before]);
  }
  await host.obey({ keys: withdrawal(1, "9.0.2") });
  assert.deepEqual([host.done, host.report()], [[], before]);
});

Deno.test("a replayed withdrawal changes nothing", async () => {
  const host = newHost();
  await host.receive(withdrawal(2, "9.0.2"));
  await host.start("9.0.3").fireTimers();
  const before = host.report();
  for (const old of [withdrawal(2, "9.0.2"), withdrawal(2, "9.0.3"), withdrawal(1, "9.0.3")]) {
    await host.receive(old);
    assert.deepEqual([host.done, host.report()], [[], before]);
  }
});

Deno.test("a key withdraws releases until it is replaced", async () => {
  const host = newHost();
  const keys = owner.sign(`agent-release-keys 1\n${new Signer().publicKey}`);
  await host.obey({ keys, withdrawals: [withdrawal(1, "9.0.8")] });
  await host.receive(withdrawal(2, "9.0.2"));
  assert.deepEqual([host.done, host.report().withdrawn], [[], ["9.0.8"]]);
});

Deno.test("a worker never returns to a withdrawn release", async () => {
  const host = newHost();
  await host.receive(withdrawal(1, "9.0.2"), withdrawal(2, "9.0.1"));
  assert.deepEqual(host.done, []);
  assert.equal(host.report().returnObstacle, "It is gone");
});

Deno.test("a failed or interrupted return is repeated without a leader", async () => {
  const host = newHost();
  host.failure = "The disk is full";
  await host.receive(withdrawal(1, "9.0.2"));
  assert.equal(host.report().returnObstacle, "The disk is full");
  host.failure = null;
  await host.fireTimers();
  assert.deepEqual(host.done, ["return"]);
  await host.start("9.0.2").fireTimers();
  assert.deepEqual(host.done, ["return"]);
});

Deno.test("a withdrawn program ends its own trial, because 0.6.0 would let it pass", async () => {
  const host = newHost();
  await host.receive(withdrawal(1, "9.0.3"));
  await host.start("9.0.3", { trial: { level: Level.fleets, rolloutId: "one" } }).fireTimers();
  assert.deepEqual(host.done, ["end trial"]);
});

Deno.test("a leader of 0.6.0 gets only the fields that it knows", () => {
  const fields = ["architecture", "keys", "keyNumber", "obstacle", "mirrored", "progress"];
  assert.deepEqual(Object.keys(newHost().report(Level.fleets)), fields);
});

Deno.test("an installed program that is older than the agent is a fault", () => {
  assert.match(newHost().start("9.0.2", { installed: "9.0.1" }).faults(), /program-downgraded/);
  assert.equal(newHost().start("9.0.2", { installed: "9.0.3" }).faults(), "[]");
});

Deno.test("a report leaves out the log line that the fallback script of 0.7.0 has quoted", () => {
  const host = newHost();
  const cause = "It failed 5 times after its trial. The last time, it exited with status 1";
  host.lastFallback = { version: "9.0.3", reason: `${cause}: {'password':'hunter2'}` };
  assert.equal(host.report().fallback.reason, `${cause}. See \`agent node logs\``);
});

Deno.test("a withdrawn program that is installed again is a fault", async () => {
  const host = newHost();
  await host.receive(withdrawal(1, "9.0.2"));
  assert.match(host.start("9.0.1", { installed: "9.0.2" }).faults(), /program-rejected.*withdrawn/);
});

Deno.test("only a leader that knows the field hears where a withdrawal would lead", () => {
  assert.equal(newHost().report(Level.tenants).previousVersion, "9.0.1");
  assert(!("previousVersion" in newHost().report(Level.unattended)));
});
