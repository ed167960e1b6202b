// needs: root netns vxlan
import assert from "node:assert/strict";
import { availableCpus } from "../../scripts/runner/child.ts";
import { Signer } from "../../src/lib/releases/testing/signer.ts";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { DEFECTS, programOf, writeRelease } from "../lab/cluster/releases.ts";
import { pause, waitFor } from "../lab/cluster/wait.ts";
import { Server } from "./server.ts";

const CUTS = 20;
const SLOW_MS = 400_000;
const REASONS = { crashes: /status 3/, hangs: /did not answer/, "never connects": /did not hear/ };

Deno.test("a server with systemd works after", (t) =>
  withHosts(1, async (lab, [leader]) => {
    const signer = new Signer();
    const box = await Server.install(lab, {
      number: 2,
      cpu: availableCpus()[0],
      directory: Deno.makeTempDirSync(),
    });
    await leader.must("init");
    await leader.createNetwork("shop");
    const web = await leader.addWorkload("web", ["shop"]);
    await box.start();
    await box.copy(AGENT, "/root/agent");
    await box.write("/root/key", signer.publicKey);
    await box.sh(
      `./agent join ${leader.address} --token ${
        (await leader.createToken()).token
      } --release-key key`,
    );
    await box.sh("agent host attach shop && sync");
    const seen = async () =>
      (await leader.socket.get("/v1/upgrade")).rollout.hosts.find(({ hostname }) =>
        hostname === box.name
      );
    const until = (what, condition) =>
      waitFor(what, () => pause(500).then(condition), SLOW_MS).catch(async (error) => {
        throw new Error(`${error.message}\n${JSON.stringify(await seen())}\n${await box.log()}`);
      });
    const ended = () =>
      until("the end of the trial", async () =>
        ["failed", "upgraded"].includes((await seen()).state));
    const works = () =>
      until("the box to work", () =>
        box.sh(`systemctl is-active agent && ping -c 1 -W 1 ${web.ip} &&
          curl -s --unix-socket /run/agent/agent.sock http://agent/v1/self | grep '"connected":true'`));
    let number = 0;
    const start = (options) => {
      const version = `9.0.${++number}`;
      writeRelease(leader.lab.path("/run/packages"), signer, version, programOf(version, options));
      return leader.must("upgrade", "start", "/run/packages", "--trial", "10s");
    };

    for (const [name, prelude] of Object.entries(DEFECTS)) {
      await t.step(`a program that ${name}`, async () => {
        await start({ prelude });
        await ended();
        assert.match((await seen()).detail, REASONS[name]);
        await works();
        await box.sh("cmp /root/agent /usr/local/bin/agent");
      });
    }
    await t.step(`${CUTS} power cuts at random moments of its upgrades`, async () => {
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
          `cut ${cut}, on the way to 9.0.${number}: ${
            isAimed ? "installing" : state
          }, runs ${agentVersion}. ${detail}`,
        );
        await box.start();
        await works();
      }
      await start();
      await ended();
      assert.match(await box.sh("agent --version"), new RegExp(`9\\.0\\.${number}\\b`));
    });
  }));
