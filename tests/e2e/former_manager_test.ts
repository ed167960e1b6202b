// needs: root vxlan
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { decodeBase64url, newId, present } from "../../src/base/mod.ts";
import { certificateToPem, checkCsr, createKeyAndCsr } from "../../src/lib/ca/mod.ts";
import { systemClock, systemRandom } from "../../src/lib/sys/mod.ts";
import { Issuer } from "../../src/manager/cluster/join/issuer.ts";
import type { ClusterState } from "../../src/manager/state/mod.ts";
import type { HostStatus } from "../../src/model/mod.ts";
import {
  Cluster,
  type ClusterHost,
  STATE_DIR,
  withHosts,
  type Workload,
} from "../lab/cluster/cluster.ts";
import { managerOf, stateOnDisk, voters } from "../lab/cluster/managers.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import type { Plan } from "../lab/impostors/false_voter.ts";

const IDENTITY = `${STATE_DIR}/tls/identity.pem`;
const RECORD = `${STATE_DIR}/node.json`;
/** The former manager's own certificate, one with the id of the first manager, and one with a new id. */
const [OWN, FORGED, INVENTED] = ["/run/own.pem", "/run/forged.pem", "/run/invented.pem"] as const;

/** The sleeper and the worker are off. They have missed a demotion, and the other managers' new keys. */
interface Scene extends Record<"first" | "second" | "sleeper" | "former" | "worker", ClusterHost> {
  readonly managers: readonly ClusterHost[];
  readonly workload: Workload;
  readonly plan: Plan;
}

function read(host: ClusterHost, path: string): string {
  return Deno.readTextFileSync(host.lab.path(path));
}

async function forge(stolen: ClusterState, id: string): Promise<string> {
  const { privateKey, csr } = createKeyAndCsr();
  const { certificate } = await new Issuer(systemClock, systemRandom)
    .issueNode(stolen, { id, role: "manager", publicKey: checkCsr(csr).publicKey });
  return privateKey + certificateToPem(decodeBase64url(certificate));
}

/** Runs an impostor until the result is disposed of. Resolves when it has printed something. */
async function run(host: ClusterHost, script: string, ...args: readonly string[]) {
  const [path = "", config = ""] = [`../lab/impostors/${script}`, "../../deno.json"].map((name) =>
    fileURLToPath(new URL(name, import.meta.url))
  );
  const log = `/run/${newId(systemRandom)}`;
  const deno = [
    Deno.execPath(),
    "run",
    "--allow-all",
    "--no-check",
    "--config",
    config,
    path,
    ...args,
  ];
  const { status } = host.start([
    "sh",
    "-c",
    `echo $$ >${log}.pid; exec "$@" >${log}`,
    "sh",
    ...deno,
  ], { output: "null" });
  await waitFor(`${script} to begin`, () => read(host, log) !== "");
  return {
    output: () => read(host, log),
    async [Symbol.asyncDispose]() {
      await host.sh(`kill $(cat ${log}.pid)`);
      await status;
    },
  };
}

async function setScene(hosts: readonly ClusterHost[]): Promise<Scene> {
  const [first, second, sleeper, former, worker] = hosts;
  assert(first && second && sleeper && former && worker);
  await Cluster.form(hosts, { managers: 4 });
  await voters(hosts, 4);
  await first.createNetwork("red");
  const workload = await worker.addWorkload("workload", ["red"]);
  await Promise.all([sleeper, worker].map((host) => host.killAgent()));
  const stolen = await stateOnDisk(sleeper);
  const { term, lastIndex } = present(await managerOf(former), "a manager");
  const files = {
    [OWN]: read(former, IDENTITY),
    [FORGED]: await forge(stolen, (await first.ready()).nodeId),
    [INVENTED]: await forge(stolen, newId(systemRandom)),
  };
  for (const [path, text] of Object.entries(files)) {
    for (const { lab } of [former, first]) Deno.writeTextFileSync(lab.path(path), text);
  }
  await first.must("node", "demote", former.name, "--no-rotate");
  await former.killAgent();
  await Promise.all([first, second].map(async (host) => {
    const before = read(host, IDENTITY);
    await host.must("ca", "renew", host.name);
    await waitFor("a new key", () => read(host, IDENTITY) !== before);
  }));
  const managers = [first, second, sleeper];
  const plan = {
    identities: Object.keys(files),
    addresses: managers.map(({ address }) => address),
    incarnation: stolen.incarnation,
    last: { term, index: lastIndex },
  };
  return { first, second, sleeper, former, worker, managers, workload, plan };
}

async function attackRaft(
  { first, second, sleeper, former, managers, plan }: Scene,
): Promise<void> {
  await first.killAgent();
  await waitFor("no leader", async () => (await managerOf(second))?.leaderId === null);
  await using attacker = await run(former, "false_voter.ts", JSON.stringify(plan));
  sleeper.startAgent();
  // Only the sleeper still has this key on record. Raft's roll call protects it.
  const gotIn = `${OWN} ${sleeper.address} 101`;
  const expected = [
    gotIn,
    `${FORGED} ${sleeper.address} 403`,
    ...plan.identities.map((file) => `${file} ${second.address} 403`),
  ];
  await waitFor("the attacks", () => expected.every((line) => attacker.output().includes(line)));
  await first.restartAgent();
  assert((await voters(managers, 3)).term < 1_000);
  await sleeper.createNetwork("later");
  await waitFor(
    "the sleeper to refuse it",
    () => attacker.output().includes(`${OWN} ${sleeper.address} 403`),
  );
  assert.deepEqual([...new Set(attacker.output().match(/^.* 101$/gm))], [gotIn]);
}

async function attackSleepingWorker({ former, worker, workload }: Scene): Promise<void> {
  const address = `${former.address}:7443`;
  const record = JSON.parse(read(worker, RECORD));
  // So the worker nearly always asks the former manager first.
  record.managers.push(
    ...Array(50).fill(record.managers.find((one: { address: string }) => one.address === address)),
  );
  Deno.writeTextFileSync(worker.lab.path(RECORD), JSON.stringify(record));
  await using _ = await run(former, "false_leader.ts", OWN, address, JSON.stringify(record));
  await worker.restartAgent();
  await waitFor("the worker to forget it", () => !read(worker, RECORD).includes(address));
  assert.match(await workload.sh("ip -4 -o address"), new RegExp(`${workload.ip}/`));
}

async function attackLonelyWorker({ first, worker, managers }: Scene): Promise<void> {
  await Promise.all(managers.map((host) => host.killAgent()));
  for (const identity of [FORGED, INVENTED]) {
    await using leader = await run(
      first,
      "false_leader.ts",
      identity,
      `${first.address}:7443`,
      read(worker, RECORD),
    );
    await waitFor("the worker to try it", () => leader.output().split("connected").length > 4);
    assert.doesNotMatch(leader.output(), /self|readyz/);
    assert(!(await worker.socket.get<HostStatus>("/v1/self")).connected);
  }
  await Promise.all(managers.map((host) => host.restartAgent()));
}

async function attackJoiner({ first, former }: Scene, joiner: ClusterHost): Promise<void> {
  await first.must("node", "rm", former.name);
  await first.must("ca", "rotate", "--wait");
  const { token } = await first.createToken();
  // It shows the true root, which is public.
  await former.sh(`cp ${OWN} ${IDENTITY}`);
  const roots = `${STATE_DIR}/tls/roots.pem`;
  Deno.writeTextFileSync(former.lab.path(roots), read(first, roots));
  await using impostor = await run(former, "impostor.ts", STATE_DIR, "7443");
  assert.match(
    (await joiner.agent("join", former.address, "--token", token)).stderr,
    /cannot prove that it is a manager/,
  );
  assert.doesNotMatch(impostor.output(), /POST/);
}

Deno.test("a former manager with the authority's key", {
  sanitizeOps: true,
  sanitizeResources: true,
}, (test) =>
  withHosts(6, async (_lab, hosts) => {
    const scene = await setScene(hosts.slice(0, 5));
    const step = async (name: string, act: () => Promise<void>) =>
      assert(await test.step(name, act));
    await step(
      "changes nothing in Raft, without a leader and on a manager that was off",
      () => attackRaft(scene),
    );
    await step("does not capture a worker that was off", () => attackSleepingWorker(scene));
    await step(
      "gets no request at a manager's address while all managers are off",
      () => attackLonelyWorker(scene),
    );
    await step(
      "gets no secret of a token that was made after the rotation",
      () => attackJoiner(scene, present(hosts[5], "a sixth host")),
    );
  }));
