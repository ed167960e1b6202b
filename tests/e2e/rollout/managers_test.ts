// needs: root netns vxlan by-name
import assert from "node:assert/strict";
import { AGENT_VERSION } from "../../../src/agent/version.ts";
import { Signer } from "../../../src/lib/releases/testing/signer.ts";
import { withCluster } from "../../lab/cluster/cluster.ts";
import { installOn, startInstalled, trust, writeRelease } from "../../lab/cluster/releases.ts";
import { waitFor } from "../../lab/cluster/wait.ts";

Deno.test("a rollout among three managers", (t) =>
  withCluster(4, async ({ hosts }) => {
    const [first, second] = [new Signer(), new Signer()];
    for (const host of hosts) await trust(host, first).then(() => installOn(host));
    const [managers, box] = [hosts.slice(0, 3), hosts[3]];
    const { leaderAddress } = await box.ready();
    const leader = managers.find(({ address }) => leaderAddress.startsWith(address));
    const asked = managers.find((host) => host !== leader);
    const view = () => asked.socket.get("/v1/upgrade");
    const stateOf = async (host) =>
      (await view()).rollout.hosts.find(({ hostname }) => hostname === host.name);
    const boxRuns = (version) =>
      waitFor(version, async () =>
        (await box.socket.get("/v1/self")).agentVersion === version, 120_000);

    await t.step("a statement replaces the key, also on a host that was off", async () => {
      await box.killAgent();
      const { text, signature } = first.sign(`agent-release-keys 1\n${second.publicKey}`);
      await asked.sh(`printf %s '${text}' >/run/KEYS; printf %s '${signature}' >/run/KEYS.sig`);
      await asked.must("upgrade", "rekey", "/run/KEYS");
      await startInstalled(box);
      await waitFor("the new key", async () =>
        (await view()).keys.every(({ fingerprint }) =>
          fingerprint === second.fingerprint
        ));
    });
    writeRelease(asked.lab.path("/run/packages"), second, "9.0.0");
    await t.step("a cancellation takes a trial back", async () => {
      await asked.must("upgrade", "start", "/run/packages");
      await boxRuns("9.0.0");
      await asked.must("upgrade", "cancel");
      await boxRuns(AGENT_VERSION);
    });
    await t.step("a new leader goes on, and a trial without a line is repeated", async () => {
      await box.sh("rm /var/lib/agent/programs/*");
      await asked.must("upgrade", "start", "/run/packages", "--trial", "10s");
      await leader.killAgent();
      await boxRuns("9.0.0");
      await box.sh(
        "nft 'table ip cut { chain out { type filter hook output priority 0; tcp dport 7443 reject with tcp reset; }; }'",
      );
      await boxRuns(AGENT_VERSION);
      await box.sh("nft delete table ip cut");
      await waitFor("the upgrade", async () =>
        (await stateOf(box)).state === "upgraded", 120_000);
    });
    await t.step("managers keep their quorum, and go one at a time", async () => {
      assert.match((await stateOf(asked)).detail, /cost the quorum/);
      await startInstalled(leader);
      let most = 0;
      await waitFor("all upgrades", async () => {
        const states = (await view()).rollout.hosts.map(({ state }) =>
          state
        );
        most = Math.max(most, states.filter((state) => state === "trial").length);
        return states.every((state) => state === "upgraded");
      }, 240_000);
      assert.equal(most, 1);
    });
  }, { managers: 3 }));
