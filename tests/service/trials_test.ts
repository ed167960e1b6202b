// needs: root netns vxlan
import assert from "node:assert/strict";
import { DEFECTS } from "../lab/cluster/releases.ts";
import { withTrialScene } from "./trial_scene.ts";

const REASONS = { crashes: /status 3/, hangs: /did not answer/, "never connects": /did not hear/ };

Deno.test("a server with systemd works after", (t) =>
  withTrialScene(async ({ box, start, seen, ended, works }) => {
    for (const [name, prelude] of Object.entries(DEFECTS)) {
      await t.step(`a program that ${name}`, async () => {
        await start({ prelude });
        await ended();
        assert.match((await seen()).detail, REASONS[name]);
        await works();
        await box.sh("cmp /root/agent /usr/local/bin/agent");
      });
    }
  }));
