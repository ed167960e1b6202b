// needs: root netns all-cpus
// uses: 9322af8d
import assert from "node:assert/strict";
import { AGENT_VERSION } from "../../src/agent/version.ts";
import { AGENT } from "../lab/cluster/cluster.ts";
import { failingAtBoot, withRemoteBox } from "./remote_box.ts";

Deno.test("a box with 0.6.0 survives a release that fails at boot and a withdrawn one, without a visit", () =>
  withRemoteBox(
    async ({ cloud, box, upgrade, withdraw, powerCycle, answers, returnsTo, failure }) => {
      await upgrade(AGENT_VERSION, Deno.readFileSync(AGENT));
      await powerCycle();
      await answers();

      await upgrade("9.0.1", failingAtBoot("9.0.1", 'throw new TypeError("a defect at boot")'));
      await powerCycle();
      await returnsTo(AGENT_VERSION);
      assert.match(await failure(), /Fell back to .* status 1\. See/);
      assert.match(await cloud.sh(`agent node logs ${box.name} --tail 1000`), /a defect at boot/);

      await upgrade("9.0.2");
      await withdraw("9.0.2");
      await returnsTo(AGENT_VERSION);

      await upgrade("9.0.3");
      await powerCycle();
      await answers();
      assert.match(await cloud.sh(`agent node logs ${box.name}`), /version="9\.0\.3"/);
    },
  ));
