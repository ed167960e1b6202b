import assert from "node:assert/strict";
import type { ClusterHost, Workload } from "../../lab/cluster/cluster.ts";
import {
  at,
  type EncryptedNetwork,
  type EncryptedScene,
  REKEY_MS,
} from "../../lab/esp/encrypted_scene.ts";
import { Flow } from "../../lab/traffic/flow.ts";
import { UdpPair } from "../../lab/traffic/udp_pair.ts";

/** Together more than the number of tags that distinguish epochs in an SPI. */
const [FLUSHES_WITHOUT_AGENT, FLUSHES_WITHOUT_HOST] = [6, 2];

/** A host loses its SAs repeatedly, while one of three hosts does not report. */
export async function losses(
  t: Deno.TestContext,
  scene: EncryptedScene,
  { workloads }: EncryptedNetwork,
): Promise<void> {
  const [loser, away] = [at(scene.hosts, 0), at(scene.hosts, 2)];
  const [near, middle, far] = [at(workloads, 0), at(workloads, 1), at(workloads, 2)];
  const setLink = (state: "up" | "down") =>
    scene.lab.underlay.exec("ip", "link", "set", away.lab.port, state);
  const from = await scene.watch.mark();
  await away.killAgent();
  await t.step(
    "its agent is dead: pairs without a loss go on, the others recover",
    async () => {
      using flow = await Flow.start([middle, far]);
      await loseKeys(loser, [near, middle], FLUSHES_WITHOUT_AGENT);
      await flow.lostNothing();
      const seen = await scene.manager.must("network", "inspect", "trio");
      assert.match(seen, new RegExp(`^Away +${away.name}:`, "m"));
    },
  );
  await t.step("it is off: the others recover", async () => {
    await setLink("down");
    await loseKeys(loser, [near, middle], FLUSHES_WITHOUT_HOST);
  });
  await t.step("it comes back with its old SAs, and is reached", async () => {
    await setLink("up");
    await away.restartAgent();
    using there = new UdpPair(near, far);
    using here = new UdpPair(far, middle);
    await there.getsThrough(REKEY_MS);
    await here.getsThrough(REKEY_MS);
    await scene.settled("trio");
  });
  scene.ledger.check();
  assert.deepEqual((await scene.watch.look(from)).leaks, []);
}

/** Flushes the SAs of a host this many times. Each time, the two workloads must reach each other again. */
async function loseKeys(
  host: ClusterHost,
  [near, far]: readonly [Workload, Workload],
  times: number,
): Promise<void> {
  using forth = new UdpPair(near, far);
  using back = new UdpPair(far, near);
  for (let time = 0; time < times; time++) {
    await host.sh("ip xfrm state flush");
    for (const udp of [forth, back]) {
      await udp.getsThrough(REKEY_MS);
    }
  }
}
