// needs: root netns vxlan
import assert from "node:assert/strict";
import { Signer } from "../../../src/lib/releases/testing/signer.ts";
import { OWN_LEVEL } from "../../../src/protocol/mod.ts";
import { STATE_DIR, withCluster } from "../../lab/cluster/cluster.ts";
import {
  DEFECTS,
  INSTALLED,
  installOn,
  programOf,
  startInstalled,
  trust,
  writeRelease,
} from "../../lab/cluster/releases.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Pinger } from "../../lab/traffic/pinger.ts";

Deno.test("a rollout strands no host, and loses no packet", (t) =>
  withCluster(2, async ({ hosts, hosts: [leader, box] }) => {
    const signer = new Signer();
    const start = (version, options, ...more) => {
      writeRelease(leader.lab.path("/run/packages"), signer, version, programOf(version, options));
      return leader.agent("upgrade", "start", "/run/packages", "--trial", "10s", ...more);
    };
    const runs = (host, version) =>
      waitFor(
        `${version} on ${host.name}`,
        async () => (await host.ready()).agentVersion === version,
        120_000,
      );
    const level = async () => (await leader.socket.get("/v1/cluster")).level;
    await leader.createNetwork("shop");
    const [web, db] = [
      await leader.addWorkload("web", ["shop"]),
      await box.addWorkload("db", ["shop"]),
    ];
    await waitFor("the network", () => web.reaches(db.ip));
    const pinger = await Pinger.start(web, db.ip);

    await t.step("the command first names the hosts that cannot take part", async () => {
      await trust(box, signer);
      await waitFor("the key", async () => (await leader.socket.get("/v1/upgrade")).keys[0]);
      const { status, stderr } = await start("9.0.0");
      assert.equal(status, 1);
      assert.match(
        stderr,
        /host1. It has no release key[^]*host2. The agent is not a systemd service[^]*nothing was changed/,
      );
      await trust(leader, signer);
      for (const host of hosts) await installOn(host);
      await waitFor("both hosts to report that they can upgrade", async () => {
        const { status, stderr } = await start("9.0.0", {}, "--dry-run");
        return status === 0 && !stderr.includes("Left out");
      });
    });
    await t.step("a program that crashes reaches one worker, which goes back", async () => {
      const { status, stdout, stderr } = await start(
        "9.0.1",
        { prelude: DEFECTS.crashes },
        "--wait",
      );
      assert.equal(status, 1, stderr);
      assert.match(stdout, /is stopped[^]*host1 .* waiting[^]*host2 .* failed .* status 3/);
      assert.match((await leader.agent("doctor")).stdout, /host2 went back from version 9.0.1/);
      assert.match(await leader.must("events"), /rollout 9.0.1: state running → stopped.*host2/);
      assert.match(await leader.must("metrics"), /rollout_hosts\{state="failed"\} 1/);
    });
    await t.step(
      "the next start ends the program of a killed judge, and repeats the trial",
      async () => {
        await start("9.0.2", { isNextLevel: true });
        await runs(box, "9.0.2");
        assert.equal(
          await box.sh(`ls -d ${STATE_DIR}/runtime/*/ | wc -l`),
          "2\n",
          "the old runtime stays, and that of the failed release is freed",
        );
        const orphan = box.agentPid();
        await box.sh(`kill -KILL $(awk '/^PPid/ { print $2 }' /proc/${orphan}/status)`);
        await startInstalled(box);
        await waitFor("the orphan to end", () => !box.processRuns(orphan));
      },
    );
    await t.step("the format level rises only after the manager's trial", async () => {
      await runs(leader, "9.0.2");
      const levels = (await leader.list("nodes")).map((
        { hostname, featureLevel },
      ) => [hostname, featureLevel]);
      assert.deepEqual(Object.fromEntries(levels), { host1: OWN_LEVEL, host2: OWN_LEVEL + 1 });
      assert.equal(await level(), OWN_LEVEL);
      assert.match(await leader.must("upgrade", "status", "--wait"), /is done: 2 upgraded/);
      await waitFor("the next level", async () => await level() === OWN_LEVEL + 1);
      for (const host of hosts) assert.match(await host.sh(`${INSTALLED} --version`), /9\.0\.2/);
    });
    await t.step("each trial had all its probes, and they left nothing behind", async () => {
      for (const host of hosts) {
        assert.match(host.log(1000), /"9.0.2","probes":"dns shop, peer shop, attach shop"/);
        assert.doesNotMatch(await host.sh("ls /run/netns"), /probe/);
      }
      assert.equal((await leader.list("endpoints")).length, 2);
      assert.deepEqual((await leader.socket.get("/v1/endpoints?kept=true")).items, []);
    });
    assert.deepEqual((await pinger.stop()).lost, []);
  }));
