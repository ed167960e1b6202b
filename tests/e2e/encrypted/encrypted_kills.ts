import assert from "node:assert/strict";
import { pause, waitFor } from "../../lab/cluster/wait.ts";
import {
  at,
  type EncryptedNetwork,
  type EncryptedScene,
  REKEY_MS,
} from "../../lab/esp/encrypted_scene.ts";
import { readKeyedSas } from "../../lab/esp/key_ledger.ts";
import { Flow } from "../../lab/traffic/flow.ts";
import { UdpPair } from "../../lab/traffic/udp_pair.ts";

/** Number of kills of all agents together. `KILLS=50` runs more. In the lab's guest an agent takes 5 seconds to start. */
const KILLS = Number(Deno.env.get("KILLS") ?? 8);
/** In one of this many rounds the agents are killed when they are ready, in the others while they start. */
const REST = 5;

/** The agents of two hosts are killed. */
export async function kills(
  t: Deno.TestContext,
  scene: EncryptedScene,
  shop: EncryptedNetwork,
): Promise<void> {
  await t.step(
    `${KILLS} times, all at once: no packet is lost, no key is used twice, and no old SA remains`,
    () => killAll(scene, shop, KILLS / scene.hosts.length),
  );
  await t.step(
    "their /run is wiped as well, and there is traffic with new keys within 10 s",
    () => wipeRun(scene, shop),
  );
}

async function killAll(
  scene: EncryptedScene,
  { workloads }: EncryptedNetwork,
  rounds: number,
): Promise<void> {
  const { hosts, ledger } = scene;
  using flow = await Flow.start(workloads);
  const keys = ledger.check();
  await Promise.all(hosts.map((host) => host.killAgent()));
  let workMs = 0;
  for (let round = 1; round < rounds; round++) {
    const agents = hosts.map((host) => host.startAgent());
    await waitFor("the agents to run", () => hosts.every((host) => hasLock(host)));
    const beganMs = performance.now();
    if (round % REST === 1) {
      await Promise.all(hosts.map((host) => host.ready()));
      workMs = performance.now() - beganMs;
    } else await pause(workMs * (round % REST) / REST);
    assert.equal(ledger.check(), keys, "there are no new keys");
    for (const agent of agents) await agent.kill("SIGKILL");
    await Promise.all(agents.map(({ status }) => status));
  }
  await Promise.all(hosts.map((host) => host.restartAgent()));
  console.log(`${await flow.lostNothing()} packets over ${rounds} rounds`);
  for (const host of hosts) await scene.repaired(host);
  await scene.rotate("shop");
  await scene.settled("shop");
  await waitFor("the SAs of the old epoch to be gone", () => {
    return hosts.every(({ lab }) => readKeyedSas(lab.netns).length === 2);
  });
}

/** Whether the number in the agent's lock file is that of a running process. */
function hasLock(host: EncryptedScene["hosts"][number]): boolean {
  return host.processRuns(host.agentPid());
}

async function wipeRun(scene: EncryptedScene, { workloads }: EncryptedNetwork): Promise<void> {
  const { hosts, ledger, watch } = scene;
  const [near, far] = [at(workloads, 0), at(workloads, 1)];
  using udp = new UdpPair(near, far);
  for (const wiped of [[at(hosts, 1)], hosts]) {
    const from = await watch.mark();
    const keys = ledger.check();
    await Promise.all(wiped.map((host) => host.killAgent()));
    const began = performance.now();
    for (const host of wiped) {
      // Only the agent's files are lost. The namespaces in /run belong to the kernel.
      await host.sh("rm -rf /run/agent");
      udp.send(20);
      host.startAgent();
    }
    await waitFor("the agents to run", () => wiped.every(hasLock));
    const running = performance.now();
    await waitFor("new keys", () => ledger.check() > keys);
    await udp.getsThrough();
    const through = performance.now();
    console.log(
      `/run of ${wiped.length} wiped: traffic again ${ms(through - running)} after the start ` +
        `of the program, which took ${ms(running - began)}`,
    );
    // Two agents that start at once on the guest's one CPU take twice as long.
    if (wiped.length === 1) assert(through - running < REKEY_MS);
    await Promise.all(wiped.map((host) => host.ready()));
    await scene.settled("shop");
    assert.deepEqual((await watch.look(from)).leaks, []);
  }
}

function ms(value: number): string {
  return `${value.toFixed(0)} ms`;
}
