// needs: root netns vxlan
import assert from "node:assert/strict";
import { availableCpus } from "../../scripts/runner/child.ts";
import { AGENT } from "../lab/cluster/cluster.ts";
import { pause } from "../lab/cluster/wait.ts";
import { withTrialScene } from "../lab/cluster/trial_scene.ts";
import { Server } from "./server.ts";

const CUTS = 20;

/** Only a guest loses what it has not written to its disk. */
async function withGuest(lab, test) {
  const options = { number: 2, cpu: availableCpus()[0], directory: Deno.makeTempDirSync() };
  const box = await Server.install(lab, options);
  await box.start();
  await box.copy(AGENT, "/root/agent");
  await test(box);
}

Deno.test(`a server with systemd works after ${CUTS} power cuts at random moments of its upgrades`, () =>
  withTrialScene(withGuest, async ({ box, start, seen, ended, works, newest }) => {
    await box.sh("sync");
    await start();
    const beganMs = performance.now();
    await ended();
    const lengthMs = performance.now() - beganMs;
    for (let cut = 1; cut <= CUTS; cut++) {
      if (["failed", "upgraded"].includes((await seen()).state)) {
        await start();
      }
      // Chance alone would seldom hit the replacement of the file.
      const isAimed = cut % 5 === 0;
      if (isAimed) {
        await box.sh(
          "timeout 300 sh -c 'until [ -s /usr/local/bin/agent.upgrade ]; do sleep 0.1; done'",
        );
      }
      const endMs = performance.now() + Math.random() * (isAimed ? 500 : lengthMs / 2);
      while (performance.now() < endMs && (await seen()).state !== "upgraded") {
        await pause(200);
      }
      const { state, agentVersion, detail } = await seen();
      await box.cutPower();
      console.log(
        `cut ${cut}, on the way to ${newest()}: ${
          isAimed ? "installing" : state
        }, runs ${agentVersion}. ${detail}`,
      );
      await box.start();
      await works();
    }
    await start();
    await ended();
    assert.match(await box.sh("agent --version"), new RegExp(`${newest()}\\b`));
  }));
