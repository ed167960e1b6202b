// needs: root netns all-cpus
// uses: 34d4bf0b
import assert from "node:assert/strict";
import { AGENT_VERSION } from "../../src/agent/version.ts";
import { unitText } from "../../src/host/service/service_unit.ts";
import { AGENT, RUN_DIR, STATE_DIR } from "../lab/cluster/cluster.ts";
import { withRemoteBox } from "./remote_box.ts";

const UNIT_PATH = "/etc/systemd/system/agent.service";
const NEW_UNIT = unitText(["/usr/local/bin/agent"], { stateDir: STATE_DIR, runDir: RUN_DIR });
/** The agent cannot work without sockets, and the fallback script could not work without renaming files. */
const TOO_STRICT = "SystemCallFilter=~socket rename renameat renameat2";

Deno.test("after a rollout from 0.8.0, a manager restarts under the unit's filters, and a worker can go back", () =>
  withRemoteBox(
    async ({ cloud, box, until, upgrade, withdraw, powerCycle, answers, returnsTo, failure }) => {
      const unitOf = (server) => server.sh(`cat ${UNIT_PATH}`);
      const getsNewUnit = (server) =>
        until(`the new unit of ${server.name}`, async () => await unitOf(server) === NEW_UNIT);
      /** Both hosts attach a new workload, and install new keys. */
      const worksAnew = async (name) => {
        await until("a new key", () => cloud.sh("agent network rotate pos --wait"));
        for (const server of [cloud, box]) {
          await server.sh(`agent netns add ${name} pos --name ${name}-${server.name}`);
        }
        await until(
          "an answer by name",
          () => box.sh(`ip netns exec ${name} ping -c 1 -W 2 ${name}-${cloud.name}`),
        );
      };
      const oldUnit = await unitOf(box);

      await cloud.sh(
        `agent upgrade trust key && agent node update ${cloud.name} --label ring=first`,
      );
      await upgrade(AGENT_VERSION, Deno.readFileSync(AGENT));
      for (const server of [cloud, box]) await getsNewUnit(server);
      await until(
        "the end of the rollout",
        async () => /is done/.test(await cloud.sh("agent upgrade status")),
      );
      assert.equal(await cloud.isAgentFiltered(), false, "a rollout does not restart the service");

      await cloud.sh("systemctl restart agent");
      await powerCycle();
      for (const server of [cloud, box]) {
        await until(`the agent of ${server.name}`, () => server.sh("agent status"));
        assert(await server.isAgentFiltered());
      }
      await worksAnew("new");
      assert.equal(await cloud.sh("systemctl show -P NRestarts agent"), "0\n");

      await cloud.sh(`agent node update ${cloud.name} --label ring=last`);
      await withdraw(AGENT_VERSION);
      await returnsTo("0.8.0");
      assert.equal(await unitOf(box), oldUnit);
      assert(await box.isAgentFiltered(), "0.8.0 inherits the filters");
      await worksAnew("old");

      await upgrade("9.0.1");
      await getsNewUnit(box);
      await box.sh(`sed -i '/^SystemCallFilter=/a ${TOO_STRICT}' ${UNIT_PATH}
      systemctl daemon-reload && systemctl --no-block restart agent`);
      await returnsTo("0.8.0");
      assert.match(await failure(), /Fell back to 0\.8\.0/);
      assert.equal(await unitOf(box), oldUnit);
      assert.equal(await box.isAgentFiltered(), false);
      await answers();
    },
    "34d4bf0b",
  ));
