// needs: root netns all-cpus
// uses: 9322af8d
import assert from "node:assert/strict";
import { unitText } from "../../src/host/service/service_unit.ts";
import { RUN_DIR, STATE_DIR } from "../lab/cluster/cluster.ts";
import { failingAtBoot, withRemoteBox } from "./remote_box.ts";

/** The first run hangs when it is told to, which the watchdog notices. The second hangs before any code of the agent. */
const HANG = `const hang=()=>{if(process.getBuiltinModule("node:fs").existsSync("/run/hang"))
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)),0,0)};hang();setInterval(hang,1000)`;

Deno.test("a release that hangs gives way to the real 0.6.0 on a full disk, and one that waits for a leader stays", () =>
  withRemoteBox(async ({ cloud, box, until, upgrade, powerCycle, answers, returnsTo, failure }) => {
    const unit = () => box.sh("cat /etc/systemd/system/agent.service");
    const show = async (name) => (await box.sh(`systemctl show -p ${name} --value agent`)).trim();
    const sas = async () =>
      (await box.sh("ip -s xfrm state; ip -all netns exec ip -s xfrm state"))
        .match(/spi 0x\w+|add \d{4}-\S+ \S+/g);
    const oldUnit = await unit();
    await upgrade("9.0.1", failingAtBoot("9.0.1", HANG));
    const directories = { stateDir: STATE_DIR, runDir: RUN_DIR };
    assert.equal(await unit(), unitText(["/usr/local/bin/agent"], directories));

    await cloud.sh("systemctl stop agent");
    await powerCycle();
    await until(
      "a keep-alive after a minute without a leader",
      async () =>
        await show("WatchdogTimestampMonotonic") - await show("ActiveEnterTimestampMonotonic") >
          60e6 &&
        await show("ActiveState") === "active",
    );
    assert.deepEqual([await show("NRestarts"), await show("WatchdogUSec")], ["0", "2min 10s"]);
    await cloud.sh("systemctl start agent");
    await answers();

    const before = await sas();
    await box.sh(`set -e; touch /run/hang
      rm -r ${STATE_DIR}/runtime/$(head -c 8192 agent | grep -oPm1 'base/\\K\\w{64}')
      ! cat /dev/zero >/full`);
    await returnsTo("0.6.0");
    assert.match(await failure(), /Fell back to 0\.6\.0.* 2 times.* stopped responding/);
    assert.equal(await unit(), oldUnit);
    assert.equal(await show("NeedDaemonReload"), "no");
    assert.notEqual(await show("WatchdogUSec"), "2min 10s");
    const after = await sas();
    assert.deepEqual(before.filter((one) => !after.includes(one)), [], "no SA is installed again");

    await box.sh("rm /full");
    await upgrade("9.0.2");
  }));
