import assert from "node:assert/strict";
import { parseKeyList, ProgramStore, ReleaseKeys } from "../../lib/releases/mod.ts";
import { listOf, Signer } from "../../lib/releases/testing/signer.ts";
import { StateFiles } from "../files/mod.ts";
import { Upgrades } from "./upgrades.ts";
import { complaintAbout, TrialClock } from "./verdict.ts";

const PROGRAM = new Uint8Array(100_000).fill(7);

/** A host whose trials are only noted. Its clock stands, unless the test moves it. */
function setScene() {
  const [directory, signer] = [Deno.makeTempDirSync(), new Signer()];
  const keys = new ReleaseKeys(directory);
  keys.pin(parseKeyList(signer.publicKey));
  const offer = {
    release: signer.sign(listOf(PROGRAM, "0.7.0")),
    sizeBytes: PROGRAM.length,
    trialMs: 1,
    mayTry: true,
  };
  const scene = {
    nowMs: 0,
    sentBytes: 0,
    lineBytes: Infinity,
    /** Starts an agent, and offers it the release until it begins a trial that will have this end, or gives up. */
    async run(end, { rolloutId = "one", heardAfterMs = 0 } = {}) {
      let result = null;
      const upgrades = new Upgrades({
        version: "0.6.0",
        files: new StateFiles(directory),
        keys,
        store: new ProgramStore(directory),
        clock: {
          monotonicMs: () => scene.nowMs,
          schedule: (_, work) => (queueMicrotask(work), () => {}),
        },
        logger: { info() {}, warn() {} },
        installedVersion: () => null,
        fallback: { previous: () => ({ obstacle: "There is none" }) },
        isManager: () => false,
        onChange() {},
        findProbes: () => scene.whileProbing?.(upgrades),
        get(path) {
          if (scene.sentBytes >= scene.lineBytes) {
            return Promise.reject(new Error("The line is down"));
          }
          const [offset, length] = new URL(path, "http://agent").searchParams.values().map(Number);
          const part = PROGRAM.slice(offset, offset + length);
          scene.sentBytes += part.length;
          return Promise.resolve(part);
        },
        machine: {
          trial: null,
          obstacle: () => null,
          prepare: () => Promise.resolve(null),
          begin(terms, log) {
            log.setOpen({ ...terms, end: end && { kind: end, reason: end } });
            result = "tried";
          },
        },
      });
      scene.nowMs += heardAfterMs;
      while (result === null) {
        upgrades.obey({ rolloutId, offer });
        await new Promise((resolve) => setTimeout(resolve));
        const { phase } = upgrades.report().progress ?? {};
        if (phase === "failed" || upgrades.faults().length > 0) result ??= phase;
      }
      return result;
    },
  };
  return scene;
}

Deno.test("a download goes on after a restart where it has ended", async () => {
  const scene = setScene();
  scene.lineBytes = 40_000;
  assert.equal(await scene.run(), "downloading");
  scene.lineBytes = Infinity;
  assert.equal(await scene.run(), "tried");
  assert.equal(scene.sentBytes, PROGRAM.length);
});

for (const [end, tries] of [["failed", 1], ["doubtful", 2], ["unheard", 2], [undefined, 5]]) {
  Deno.test(`a program has failed after ${tries} trials that end as ${end ?? "a power cut"}`, async () => {
    const scene = setScene();
    for (let done = 0; done < tries; done++) assert.equal(await scene.run(end), "tried");
    assert.equal(await scene.run(end), "failed");
  });
}

Deno.test("no trial begins if the leader takes its permission back while the host probes itself", async () => {
  const scene = setScene();
  let baselines = 0;
  scene.whileProbing = (upgrades) => {
    if (++baselines === 1) upgrades.obey({ rolloutId: "one" });
  };
  assert.equal(await scene.run(), "tried");
  assert.equal(baselines, 2);
});

Deno.test("a trial during an outage of the line is repeated", async () => {
  const scene = setScene();
  for (let done = 0; done < 10; done++) {
    assert.equal(await scene.run("unheard", { heardAfterMs: 60_000 }), "tried");
  }
});

Deno.test("no leader makes a host try a file that has failed three times", async () => {
  const scene = setScene();
  for (const rolloutId of ["a", "b", "c"]) {
    assert.equal(await scene.run("failed", { rolloutId }), "tried");
  }
  assert.equal(await scene.run("failed", { rolloutId: "d" }), "refused");
});

Deno.test("a program must be as well as the old one, and keep the networks of workloads that run", () => {
  const well = { agentVersion: "0.7.0", connected: true, ready: true, lastError: null, faults: [] };
  const kindOf = (status, baseline = {}, exists = true) =>
    complaintAbout(
      { status: { ...well, ...status }, attachments: [] },
      { version: "0.7.0", baseline: { faults: null, workloads: {}, ...baseline } },
      () => exists,
    )?.kind;
  const unwell = { ready: false, hostFaults: [{ code: "port-unpublished" }] };
  assert.equal(kindOf({}), undefined);
  assert.equal(kindOf({ agentVersion: "0.6.0" }), "failed");
  assert.equal(kindOf({ connected: false }), "unheard");
  assert.equal(kindOf({ hostFaults: [{ code: "store-unusable" }] }), "doubtful");
  assert.equal(kindOf(unwell), "doubtful");
  assert.equal(kindOf(unwell, { faults: ["port-unpublished"] }), undefined);
  assert.equal(kindOf({}, { workloads: { shop: ["/run/netns/web"] } }), "failed");
  assert.equal(kindOf({}, { workloads: { shop: ["/run/netns/web"] } }, false), undefined);
});

Deno.test("the bad moments of a trial add up", () => {
  const [clock, bad] = [new TrialClock(60_000, 0), { kind: "failed", reason: "" }];
  assert.deepEqual([bad, null, bad].map((complaint) => clock.count(40_000, complaint)), [
    null,
    null,
    bad,
  ]);
});
