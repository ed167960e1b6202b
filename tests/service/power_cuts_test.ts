// needs: root netns vxlan
import assert from "node:assert/strict";
import { availableCpus } from "../../scripts/runner/child.ts";
import { AGENT } from "../lab/cluster/cluster.ts";
import { pause, waitFor } from "../lab/cluster/wait.ts";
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

/** Waits up to two seconds for the copy of the new program, which exists only for a moment. */
async function seesStagedProgram(box) {
  const wait = "until [ -s /usr/local/bin/agent.upgrade ]; do sleep 0.01; done";
  return (await box.sh(`timeout 2 sh -c '${wait}'; echo $?`)).trim() === "0";
}

Deno.test(`a server with systemd works after ${CUTS} power cuts at random moments of its upgrades`, () =>
  withTrialScene(withGuest, async ({ box, start, seen, hasEnded, ended, works, newest }) => {
    await box.sh("sync");
    await start();
    const beganMs = performance.now();
    await ended();
    const lengthMs = performance.now() - beganMs;
    for (let cut = 1; cut <= CUTS; cut++) {
      if (await hasEnded()) await start();
      // Chance alone would seldom hit the replacement of the file.
      const isAimed = cut % 5 === 0;
      if (isAimed) {
        await waitFor("the installation of a release", async () => {
          // If this upgrade is already past its installation, aim at the next one.
          if (await hasEnded()) await start();
          return await seesStagedProgram(box);
        }, 300_000);
      }
      const endMs = performance.now() + Math.random() * (isAimed ? 500 : lengthMs / 2);
      while (performance.now() < endMs && (await seen()).state !== "upgraded") {
        await pause(200);
      }
      const { state, agentVersion, detail } = await seen();
      await box.cutPower();
      console.log(
        `cut ${cut}, on the way to ${newest()}: ${state}${
          isAimed ? " (aimed)" : ""
        }, runs ${agentVersion}. ${detail}`,
      );
      await box.start();
      await works();
    }
    await start();
    await ended();
    assert.match(await box.sh("agent --version"), new RegExp(`${newest()}\\b`));
  }));
