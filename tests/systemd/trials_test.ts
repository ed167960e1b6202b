// needs: root netns vxlan nft by-name
import assert from "node:assert/strict";
import { DEFECTS } from "../lab/cluster/releases.ts";
import { withTrialScene } from "../lab/cluster/trial_scene.ts";
import { SystemdLab } from "../lab/systemd/lab.ts";

const REASONS = { crashes: /status 3/, hangs: /did not answer/, "never connects": /did not hear/ };

const withHost = (lab, test) =>
  SystemdLab.within(lab, async (hosts) => test(await hosts.addHost(2)));

Deno.test("a server with systemd works after", (t) =>
  withTrialScene(withHost, async ({ box, start, seen, ended, works }) => {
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
