// needs: root netns vxlan by-name
import assert from "node:assert/strict";
import { AGENT_VERSION } from "../../../src/agent/version.ts";
import { Signer } from "../../../src/lib/releases/testing/signer.ts";
import { AGENT, withCluster } from "../../lab/cluster/cluster.ts";
import {
  dictate,
  HOSTILE,
  INSTALLED,
  installOn,
  programOf,
  trust,
  withdrawalOf,
  writeRelease,
} from "../../lab/cluster/releases.ts";
import { waitFor } from "../../lab/cluster/wait.ts";

const inHours = (hours) => new Date(Date.now() + hours * 3_600_000).toTimeString().slice(0, 5);

Deno.test("only the release key sends a worker back from a release", (t) =>
  withCluster(2, async ({ hosts: [leader, box] }) => {
    const [owner, thief] = [new Signer(), new Signer()];
    await dictate(leader, null);
    await installOn(leader, programOf(AGENT_VERSION, { prelude: HOSTILE }));
    await trust(box, owner);
    await installOn(box);
    const start = (version, ...flags) => {
      writeRelease(leader.lab.path("/run/packages"), owner, version);
      return leader.agent("upgrade", "start", "/run/packages", "--trial", "10s", ...flags);
    };
    const withdraw = ({ text, signature }) => {
      Deno.writeTextFileSync(leader.lab.path("/run/withdrawal"), text);
      Deno.writeTextFileSync(leader.lab.path("/run/withdrawal.sig"), signature);
      return leader.agent("upgrade", "withdraw", "/run/withdrawal", "--wait");
    };
    const expect = ({ status, stdout, stderr }, isOk, pattern) => {
      assert.match(stderr + stdout, pattern);
      assert.equal(status === 0, isOk, stderr + stdout);
    };
    const self = () => box.socket.get("/v1/self");
    const genuine = owner.sign(withdrawalOf(1, "9.0.2"));

    await t.step(
      "a host upgrades in its window, and the cluster keeps the earlier release",
      async () => {
        expect(await start("9.0.1", "--window", "2-5"), false, /such as 02:00-05:00/);
        expect(
          await start("9.0.1", "--window", `${inHours(3)}-${inHours(6)}`, "--dry-run"),
          true,
          /host2 .* local time/,
        );
        expect(
          await start("9.0.1", "--window", `${inHours(-2)}-${inHours(2)}`, "--wait"),
          true,
          /1 upgraded/,
        );
        expect(
          await start("9.0.2", "--wait"),
          true,
          /9.0.1 stays available[^]*9.0.2 is done: 1 upgraded/,
        );
      },
    );
    await t.step("a withdrawal sends it back to that release", async () => {
      expect(await withdraw(thief.sign(genuine.text)), false, /No host would accept/);
      expect(await withdraw(genuine), true, /No host runs it.\nReturned to 9.0.1: host2/);
      expect(await start("9.0.2"), false, /9.0.2 was withdrawn/);
    });
    await t.step("a replayed and a forged withdrawal change nothing", async () => {
      await dictate(leader, {
        rolloutId: null,
        withdrawals: [genuine, thief.sign(withdrawalOf(2, "9.0.1"))],
      });
      await waitFor(
        "the refusal",
        async () => /Withdrawal refused/.test(JSON.stringify((await self()).hostFaults)),
      );
      await dictate(leader, null);
      assert.match(await box.sh(`${INSTALLED} --version`), /9\.0\.1/);
      assert.equal((await self()).agentVersion, "9.0.1");
    });
    await t.step("the command and the doctor name a host that cannot go back", async () => {
      expect(await withdraw(owner.sign(withdrawalOf(2, AGENT_VERSION))), false, /host1 +unable/);
      expect(
        await withdraw(owner.sign(withdrawalOf(3, "9.0.1"))),
        false,
        /host2 +unable .* was withdrawn/,
      );
      assert.match(
        (await leader.agent("doctor")).stdout,
        /Withdrawn version 9.0.1 is still on host2/,
      );
    });
    await t.step(
      "an older file is installed with a warning, and the doctor reports it",
      async () => {
        assert.match(
          await box.sh(`${AGENT} install --prefix /run 2>&1`),
          /downgrading .* from 9.0.1/,
        );
        assert.match((await box.agent("doctor")).stdout, /will go back to version/);
        await waitFor(
          "the notice",
          async () => /host2 will go back to version/.test((await leader.agent("doctor")).stdout),
        );
      },
    );
  }));
