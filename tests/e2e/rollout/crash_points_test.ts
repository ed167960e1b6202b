// needs: root netns vxlan by-name
/** Boots a box from its disk as it was after each write of an enrolment, an upgrade and a fallback. */
import assert from "node:assert/strict";
import { AGENT_VERSION } from "../../../src/agent/version.ts";
import { hashOf, listOf, Signer } from "../../../src/lib/releases/testing/signer.ts";
import { AGENT, STATE_DIR } from "../../lab/cluster/cluster.ts";
import { programOf } from "../../lab/cluster/releases.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { withBench } from "../../lab/crashes/bench.ts";

const [SECOND, THIRD] = ["9.0.1", "9.0.2"];
const PROGRAM = "/usr/local/bin/agent";
const UNIT = "/etc/systemd/system/agent.service";
/** Once this file exists, the second release times out at every start. */
const BROKEN = "/usr/local/broken";
const DEFECT =
  `if(Deno.args[0]==="run"&&process.getBuiltinModule("node:fs").existsSync("${BROKEN}"))Deno.exit(124);`;
const ROLLOUT_MS = 240_000;
/** Number of crash points that boot at once. A trial mostly waits. */
const PARALLEL = 3;

const signer = new Signer();
const programs = new Map();

function once(make) {
  let result;
  return () => result ??= make();
}

/** The image is that of the fleet page. Its token has one use, so a box that loses its first answer is locked out. */
const enrolment = once(() =>
  withBench(null, async (bench) => {
    const { manager, box } = bench;
    await manager.must("init");
    await manager.createNetwork("pos");
    const { token } = await manager.createToken({ uses: 1, labels: { fleet: "pos" } });
    const page = Deno.readTextFileSync(new URL("../../../docs/start/fleet.md", import.meta.url));
    const script = /Make the image[^]*?```sh\n([^]*?)```/.exec(page)[1]
      .replace("./agent", AGENT).replace("AGTKN-1-…", token)
      .replace("cloud.example.com", manager.address).replaceAll("/etc/agent-", "/usr/local/agent-");
    await box.sh(`set -e; cd /run; echo '${signer.publicKey}' >release_key.pub\n${script}`);
    return await bench.record(() => untilConnected(bench));
  })
);

const upgrade = once(async () =>
  withBench((await enrolment()).at(-1), (bench) =>
    bench.record(async () => {
      await untilConnected(bench);
      await rollOut(bench, SECOND);
    }))
);

const fallback = async () =>
  withBench((await upgrade()).at(-1), async (bench) => {
    await bench.box.sh(`touch ${BROKEN}`);
    return await bench.record(() => untilConnected(bench));
  });

Deno.test("a box that crashes at any write of its enrolment becomes a working member", async () => {
  const writes = ["identity.pem", "node.json", "release-keys", UNIT];
  await bootEach(await enrolment(), writes, async (bench, isNewState) => {
    await bootAsMember(bench);
    assert.ok(!bench.watchedFiles().has(`${STATE_DIR}/waiting.json`), "the key has a stray copy");
    if (isNewState()) await rollOut(bench, SECOND);
  });
});

Deno.test("a box that crashes at any write of an upgrade works, and finishes the upgrade", async () => {
  await bootEach(await upgrade(), ["trials.json", PROGRAM], async (bench, isNewState) => {
    const { socket } = bench.manager;
    // Otherwise the next trial would change the end state while it is read.
    const { rollout } = await socket.get("/v1/upgrade");
    if (rollout !== null) await socket.post("/v1/upgrade/state", { state: "paused" });
    const version = await bootAsMember(bench);
    if (!isNewState()) return;
    if (rollout !== null) {
      await socket.post("/v1/upgrade/state", { state: "running" });
      await untilUpgraded(bench, SECOND);
    }
    if (rollout === null || version === SECOND) await rollOut(bench, THIRD);
  });
});

Deno.test("a box that crashes at any write of a fallback returns to its previous program", async () => {
  await bootEach(await fallback(), ["trials.json", PROGRAM], async (bench, isNewState) => {
    assert.equal(await bootAsMember(bench), AGENT_VERSION);
    await waitFor("the leader to know why", async () => {
      assert.match((await rowOf(bench)).detail, /stopped responding/);
      return true;
    });
    if (isNewState()) await rollOut(bench, THIRD);
  });
});

/** Runs `check` from each crash point. The recording must include a write to each of `writes`. */
async function bootEach(points, writes, check) {
  const written = points.flatMap(({ changes }) => changes);
  assert.deepEqual(writes.filter((name) => !written.some((path) => path.endsWith(name))), []);
  const [queue, states, failures] = [points.entries(), new Set(), []];
  await Promise.all(Array.from({ length: PARALLEL }, async () => {
    for (const [at, point] of queue) {
      const name = `${at + 1}/${points.length} ${point.changes.join(" ")}`
        .replaceAll(`${STATE_DIR}/`, "").replace(/(?<=\b[0-9a-f]{8})[0-9a-f]{56}/g, "");
      let isNew = false;
      await withBench(
        point,
        (bench) => check(bench, () => isNew = states.size < states.add(endStateOf(bench)).size),
      ).then(
        () => console.log(`ok ${name}${isNew ? " (new end state)" : ""}`),
        (error) => {
          console.log(`FAILED ${name}: ${error.message}`);
          failures.push(name);
        },
      );
    }
  }));
  assert.deepEqual(failures, []);
}

/** The program, the unit, and the names in the watched directories. Keys and ids differ from boot to boot. */
function endStateOf(bench) {
  const files = bench.watchedFiles();
  const names = [...files.keys()].sort();
  return JSON.stringify([files.get(PROGRAM).digest, files.get(UNIT).digest, names]);
}

/** Returns the box's status once its agent is ready and its join has ended. No unit may fail, except by the planted defect. */
async function untilConnected(bench) {
  const { box } = bench;
  const hasFailed = () => /^(\S+service|systemctl .*) failed: (?!timeout)/m.test(bench.journal());
  const status = await waitFor("the box to connect", async () => {
    if (hasFailed()) return true;
    const self = await box.socket.get("/v1/self");
    return self.ready && self.connected && await activeUnits(box) === "agent.service" && self;
  }, ROLLOUT_MS);
  assert.ok(!hasFailed(), "a unit has failed");
  return status;
}

async function activeUnits(box) {
  return (await box.sh("ls /run/systemd/active")).trim();
}

/** Boots the box, and checks that it does its job. Returns its version. */
async function bootAsMember(bench) {
  const { manager, box } = bench;
  await bench.boot();
  assert.notEqual(await activeUnits(box), "", "the boot has started no unit");
  const { agentVersion } = await untilConnected(bench);
  await box.sh("test -L /etc/systemd/system/multi-user.target.wants/agent.service");
  assert.ok(bench.watchedFiles().has(`${STATE_DIR}/release-keys`), "the box has no release key");
  assert.equal((await manager.list("nodes")).length, 2);
  const api = await manager.addWorkload("api", ["pos"]);
  const till = await box.addWorkload("till", ["pos"]);
  await waitFor("the till to reach the server", () => till.reaches(api.ip));
  return agentVersion;
}

async function rollOut(bench, version) {
  const { lab, socket } = bench.manager;
  const program = programs.getOrInsertComputed(
    version,
    () => programOf(version, { prelude: version === SECOND ? DEFECT : "" }),
  );
  // An upload would take longer than the trial.
  await Deno.mkdir(lab.path(`${STATE_DIR}/programs`), { recursive: true });
  await Deno.writeFile(lab.path(`${STATE_DIR}/programs/${hashOf(program)}`), program);
  const release = signer.sign(listOf(program, version));
  await socket.post("/v1/upgrade", { release, labels: { fleet: "pos" }, trialMs: 10_000 });
  await untilUpgraded(bench, version);
}

async function untilUpgraded(bench, version) {
  const { state, detail } = await waitFor(`the rollout of ${version}`, async () => {
    const row = await rowOf(bench);
    assert.match(row.state, /upgraded|failed|unable/);
    return row;
  }, ROLLOUT_MS);
  assert.equal(state, "upgraded", detail);
  assert.equal((await untilConnected(bench)).agentVersion, version);
  assert.equal(bench.watchedFiles().get(PROGRAM).digest, hashOf(programs.get(version)));
}

async function rowOf({ manager }) {
  return (await manager.socket.get("/v1/upgrade")).rollout.hosts[0];
}
